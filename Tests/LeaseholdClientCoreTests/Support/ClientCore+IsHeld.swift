import LeaseholdBase
import LeaseholdClientCore

extension ClientCore {
    func isHeld(_ handle: LeaseHandle, at now: MonotonicTime) -> Bool {
        lease(handle).map { now < $0.heldUntil } ?? false
    }
}

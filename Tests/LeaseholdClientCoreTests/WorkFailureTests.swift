import LeaseholdBase
import LeaseholdClientCore
import TestSupport
import XCTest

/// The reason with which a lease is released after its work.
final class WorkFailureTests: XCTestCase {
    private enum Event { case nothing, cancelled, revoked, expired, resigned }

    private func reason(after event: Event, _ error: WorkError?, isJob: Bool) -> String {
        let end = MonotonicTime(100)
        var validity = TenureValidity(heldUntil: end, isScoped: true, now: .zero)
        _ = validity.beginWork(now: .zero)
        switch event {
        case .nothing: break
        case .cancelled: _ = validity.stop(now: .zero)
        case .revoked: _ = validity.apply(.ending(.revoked(by: "ana", note: ""), until: end), now: .zero)
        case .expired: _ = validity.status(now: end)
        case .resigned: _ = validity.resign(.released, now: .zero)
        }
        let wasStopped = validity.isStopping(now: .zero)
        _ = validity.finishWork(now: .zero)
        validity.recordEndOfWork(error: error, wasStopped: wasStopped, isJob: isJob)
        return validity.failureReason
    }

    func testEachEndOfWorkHasItsReason() {
        let own = WorkError(typeName: "DiskFull", reportsInterruption: false)
        let cancellation = WorkError(typeName: "CancellationError", reportsInterruption: true)
        let cases: [(event: Event, error: WorkError?, ofJob: String, ofOtherWork: String)] = [
            (.nothing, nil, "", ""),
            (.nothing, own, "DiskFull", "DiskFull"),
            (.nothing, cancellation, "CancellationError", "CancellationError"),
            (.cancelled, own, "DiskFull", "DiskFull"),
            (.cancelled, cancellation, "stopped: the call was cancelled", ""),
            (.cancelled, nil, "stopped: the call was cancelled", ""),
            (.revoked, cancellation, "stopped: the lease was revoked", ""),
            (.expired, nil, "stopped: the lease was lost", ""),
            (.resigned, nil, "stopped: the work gave up the lease", ""),
        ]
        forEachCase(cases) { event, error, ofJob, ofOtherWork in
            XCTAssertEqual(reason(after: event, error, isJob: true), ofJob)
            XCTAssertEqual(reason(after: event, error, isJob: false), ofOtherWork)
        }
    }
}

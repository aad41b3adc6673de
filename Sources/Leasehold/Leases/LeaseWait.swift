internal import LeaseModel
internal import LeaseholdBase

/// How long an acquire waits in the queue of a lease that others hold.
///
/// A wait also covers outages and full quotas. If one lasts until the wait ends, the call fails with its error.
/// A short wait shortens the timeout of its requests, but not below one second or a tenth of that timeout.
@nonexhaustive public enum LeaseWait: Hashable, Sendable {
    /// The acquire does not wait, and fails with `.refused(.held)` or `.refused(.paused)`.
    case none
    /// The acquire waits for this time, and then fails with `.refused(.held)` or `.refused(.paused)`.
    case upTo(Duration)
    /// The acquire waits until it is granted.
    ///
    /// A task that holds the lease itself would wait for itself. Inside `withLease`, `withSharedLease`, `withPermit`
    /// and `lead`, such an acquire fails with `.notDone(.deadlock)`. After a plain `acquire` it waits, because another
    /// task may release the lease.
    /// ``LeaseClient/Event/waitingForOwnLease(name:token:)`` reports that.
    case forever

    init(_ wait: Wait) {
        switch wait {
        case .none: self = .none
        case .upTo(let time): self = .upTo(Duration(time))
        case .forever: self = .forever
        }
    }

    var core: Wait {
        switch self {
        case .none: .none
        case .upTo(let time): time > .zero ? .upTo(Nanoseconds(time)) : .none
        case .forever: .forever
        }
    }
}

extension Lease {
    /// The capacity of a reader: it holds the lease beside any number of other readers, but never beside a writer,
    /// whose capacity is 1.
    public static let shared = Int(Limits.shared)

    /// The capacity of a member of a service. A name has either members or other claims, never both.
    public static let unlimited = Int(Limits.unlimited)
}

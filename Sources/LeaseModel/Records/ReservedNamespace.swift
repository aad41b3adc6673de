internal import LeaseholdBase

/// Names whose leases follow the rules of another system. Their claims are made only together with a record, which
/// names the holder. A native acquire is refused with ``LeaseError/nameReserved``.
///
/// Only this file of the replicated core names those systems. All other code asks for the ``rules``.
package enum ReservedNamespace: String, Sendable, CaseIterable {
    /// The Lease object `NAMESPACE/NAME` of Kubernetes. Its record keeps naming a holder that has expired.
    case kubernetes = "k8s/"
    /// The keys of Consul. A key's claim belongs to a session, and is renewed and ended with it.
    case consul = "consul/"

    /// How a namespace differs from ordinary names.
    package struct Rules: Sendable {
        /// Every write must state the version that it expects.
        package var requiresVersion = false
        /// A write may clear the holder of a record while its claim keeps the slot.
        package var allowsVacating = false
        /// Claims are made only for a session, which renews and ends them.
        package var claimsHaveSession = false
    }

    /// The rules of the namespace.
    package var rules: Rules {
        switch self {
        case .kubernetes: Rules(requiresVersion: true, allowsVacating: true)
        case .consul: Rules(claimsHaveSession: true)
        }
    }

    /// The leases whose claims are Consul sessions. They are acquired and renewed like any other lease.
    package static let sessionPrefix = "consul-session/"
    /// The name of the metric that counts these sessions.
    package static let sessionMetric = "leasehold_consul_sessions"

    /// The namespace of a name, if it is in one.
    package init?(of name: RawSpan) {
        guard name.byteCount >= 4 else { return nil }
        switch name[0] {
        case UInt8(ascii: "k"): self = .kubernetes
        case UInt8(ascii: "c"): self = .consul
        default: return nil
        }
        guard name.hasPrefix(text: rawValue) else { return nil }
    }

    /// Whether a name belongs to Kubernetes or Consul, whose clients read a lease before they renew it.
    package static func isReadBeforeRenewal(_ name: RawSpan) -> Bool {
        ReservedNamespace(of: name) != nil || name.hasPrefix(text: sessionPrefix)
    }
}

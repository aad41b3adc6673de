internal import LeaseholdBase
package import LeaseholdWire

/// What has kept the client from the leader since the last outcome of a command.
extension ClientCore {
    /// The most telling failure. Of equal ones, the newest.
    package var lastFailure: EndpointFailure? { failures.mostTelling }

    /// Why no node serves the client.
    package var unreachableReason: Refusal { failures.unreachableReason(in: connections) }

    /// Why all endpoints keep refusing the client. Nil if one may accept it.
    package var settingsRefusal: Refusal? { failures.areSettingsRefused ? unreachableReason : nil }

    /// The failure at a node that refuses the client's identity.
    package var identityRefusal: EndpointFailure? { failures.first(causedBy: .unauthenticated) }

    /// Why the cluster cannot serve, if a node has said that, and no other one leads to a leader.
    package var outage: Refusal? {
        failures.indicateOutage(in: connections, now: context.now) ? unreachableReason : nil
    }
}

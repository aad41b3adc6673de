internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// The audit log, for the driver. ``ReplicaConfiguration/auditPosition`` turns it on.
extension Replica {
    package var hasAuditLines: Bool { audit?.lines.bytes.isEmpty == false }

    /// Removes the lines that wait. The driver appends them all to the file before it takes more.
    package mutating func takeAuditLines() -> AuditBatch? { audit?.takeLines() }

    /// Reports that the file fails or hangs. Fewer lines may wait then, until the driver takes them.
    package mutating func auditFileStalled() { audit?.isStalled = true }

    /// Reports that the driver has refused a connection.
    /// - Parameter address: The address of the other side, without its port.
    package mutating func auditRefusedConnection(from address: String, reason: String, count: Int = 1) {
        audit?.refusals.record("connect", address: address, note: reason, count: count)
    }

    /// Audits that a request was denied by the rules.
    mutating func auditDenial(_ error: LeaseError) {
        guard audit != nil, case .denied(let identity, let right, let name, _) = error else { return }
        audit?.refusals.record("denied", identity: identity, name: name, note: right.name)
    }

    /// Audits that a request was denied for another reason.
    mutating func auditDenial(_ refusal: Refusal, of requester: Requester) {
        guard audit != nil, refusal.code == .denied, let session = sessions[requester.connection] else { return }
        // A forwarded request belongs to a client of the other node, not to that node.
        let identity = session.isClient ? session.identity.description : ""
        audit?.refusals.record("denied", identity: identity, note: refusal.message)
    }
}

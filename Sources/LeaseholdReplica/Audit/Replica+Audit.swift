internal import LeaseModel
internal import LeaseStateMachine
internal import LeaseholdBase
internal import LeaseholdWire
internal import Raft

/// The audit log, for the driver. ``ReplicaConfiguration/auditPosition`` turns it on.
extension Replica {
    /// The bytes that the driver has to append to the audit file, in any turn. Report them with
    /// ``auditLinesWritten(_:)``.
    package var auditLines: ArraySlice<UInt8> { audit?.unwritten ?? [] }

    /// Reports how many of the ``auditLines`` are in the file. The rest is kept.
    package mutating func auditLinesWritten(_ count: Int) { audit?.recordWritten(count) }

    /// Reports that the driver has begun an empty file, because the old one was renamed.
    package mutating func auditFileReplaced() { audit?.beginFile() }

    /// Reports that the driver has refused a connection.
    /// - Parameter address: The address of the other side, without its port.
    package mutating func auditRefusedConnection(from address: String, reason: String, count: Int = 1) {
        audit?.refusals.record("connect", address: address, note: reason, count: count)
    }

    /// Audits that a request was denied by the rules.
    mutating func auditDenial(_ error: LeaseError) {
        guard audit != nil, case .denied(let principal, let right, let name, _) = error else { return }
        audit?.refusals.record("denied", principal: principal, name: name, note: right.name)
    }

    /// Audits that a request was denied for another reason.
    mutating func auditDenial(_ refusal: Refusal, of requester: Requester) {
        guard audit != nil, refusal.code == .denied, let session = sessions[requester.connection] else { return }
        // A forwarded request belongs to a client of the other node, not to that node.
        let principal = session.isClient ? session.principal.description : ""
        audit?.refusals.record("denied", principal: principal, note: refusal.message)
    }
}

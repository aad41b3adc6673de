internal import LeaseModel
internal import LeaseStateMachine
package import LeaseholdBase
package import LeaseholdJournal
package import LeaseholdReplica
internal import Raft

/// The content of a backup file.
package struct BackupReport {
    private let path: String
    private let id: SnapshotID
    private let backup: Backup

    /// Creates a report on a file that was read or written.
    package init(_ path: String, _ id: SnapshotID, _ backup: Backup) {
        self.path = path
        self.id = id
        self.backup = backup
    }

    package var jsonFields: [JSON.Member] {
        let (header, machine) = (backup.header, backup.machine)
        let membership = backup.membership
        let list = membership.members.map { member in
            JSON.object([
                ("id", .number(member.id.rawValue)), ("voter", .bool(membership.isVoter(member.id))),
                ("peer_address", .string(member.peerAddress)), ("client_address", .string(member.clientAddress)),
                ("incarnation", .string(hexadecimal(member.incarnation.rawValue))),
            ])
        }
        return [
            ("file", .string(path)), ("bytes", .number(id.byteCount)), ("checksum", .string(checksum)),
            ("cluster", .string(header.cluster.description)), ("last", .number(header.lastIndex.rawValue)),
            ("last_term", .number(header.lastTerm.rawValue)),
            ("log_time_ms", .number(header.logTime.rawValue / 1_000_000)),
            ("wall_time_ms", .number(header.wallTime.rawValue / 1_000_000)),
            ("quarantine_ms", .number(backup.quarantineRemaining.milliseconds)),
            ("leases", .number(machine.leaseCount)),
            ("claims", .number(machine.claimCount)), ("clients", .number(machine.instanceCount)),
            ("proposed_quarantine_ms", .number(QuarantineProposal(backup).duration.milliseconds)),
            ("digest", .string(machine.digest.description)), ("joint", .bool(membership.isJoint)),
            ("nodes", .array(list)),
        ]
    }

    package var table: String {
        var rows: [(key: String, value: String)] = [
            ("file", path), ("bytes", "\(id.byteCount)"), ("checksum", checksum),
            ("cluster", backup.header.cluster.description),
            ("last entry", "\(backup.header.lastIndex) of term \(backup.header.lastTerm)"),
            ("as of", calendarTime(backup.header.wallTime) + " UTC"),
            ("leases", "\(backup.machine.leaseCount)"), ("claims", "\(backup.machine.claimCount)"),
            ("clients", "\(backup.machine.instanceCount)"), ("digest", backup.machine.digest.description),
        ]
        if backup.quarantineRemaining > .zero {
            rows.append(
                ("quarantine", "no leases are granted for another \(formatRemaining(backup.quarantineRemaining))"))
        }
        rows.append(("if restored", QuarantineProposal(backup).summary))
        var members = Table([.number("id"), .text("votes"), .text("peer"), .text("client"), .text("incarnation")])
        for member in backup.membership.members {
            members.append([
                "\(member.id)", backup.membership.isVoter(member.id) ? "yes" : "no", member.peerAddress,
                member.clientAddress, hexadecimal(member.incarnation.rawValue),
            ])
        }
        return fieldTable(rows) + "\n" + members.text
    }

    private var checksum: String { hexadecimal(UInt64(id.checksum), digits: 8) }
}

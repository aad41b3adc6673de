internal import LeaseholdBase
package import LeaseholdReports
internal import LeaseholdWire
internal import Raft

extension ClusterStatus {
    /// The form for people.
    package var table: String {
        var table = Table([
            .number("id"), .text("role"), .number("term"), .number("leader"), .number("last"), .number("commit"),
            .number("applied"), .number("pid"), .text("client address"), .text("peer address"), .text("clock"),
            .text("level"), .text("timing"), .text("protection"), .text("digest"),
        ])
        for node in nodes {
            let status = node.status
            table.append([
                "\(node.id)", status?.role.name ?? "unreachable", text(status?.term), text(status?.leader),
                text(status?.last), text(status?.commit), text(status?.applied), text(status?.process),
                node.clientAddress, node.peerAddress, status?.clock.name ?? "",
                levels(status), timing(status), protection(status), status?.digest ?? "",
            ])
        }
        let notice =
            quarantineRemaining > .zero
            ? "\nno leases are granted for another \(formatRemaining(quarantineRemaining)): the cluster was "
                + "restored from a backup; see leasehold quarantine end --help\n" : ""
        return "cluster \(cluster)\n\n" + table.text + notice
    }

    /// The level in force and, after a slash, the level that the node supports if that is higher.
    private func levels(_ status: NodeStatus?) -> String {
        guard let levels = status?.levels else { return "" }
        return levels.supported == levels.active ? "\(levels.active)" : "\(levels.active)/\(levels.supported)"
    }

    /// Heartbeat interval and election timeout in milliseconds.
    private func timing(_ status: NodeStatus?) -> String {
        status?.timing.map { "\($0.heartbeat.milliseconds)/\($0.electionTimeout.milliseconds) ms" } ?? ""
    }

    /// The kind of protection, with the days until the certificate expires and, during a migration, the connections
    /// without TLS.
    private func protection(_ status: NodeStatus?) -> String {
        guard let protection = status?.protection, let kind = protection.kind else { return "" }
        let days = protection.certificateDays.map { ", \($0) days" } ?? ""
        return kind.name + days + (kind == .migration ? ", \(protection.plaintextConnections) plaintext" : "")
    }

    private func text(_ value: (some CustomStringConvertible)?) -> String { value?.description ?? "" }
}

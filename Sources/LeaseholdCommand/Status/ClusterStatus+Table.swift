internal import LeaseholdBase
package import LeaseholdReports
internal import LeaseholdWire
internal import Raft

extension ClusterStatus {
    package var table: String {
        var table = Table([
            .number("id"), .text("role"), .number("term"), .number("leader"), .number("last"), .number("commit"),
            .number("applied"), .number("pid"), .text("client address"), .text("peer address"), .text("clock"),
            .text("version"), .text("level"), .text("timing"), .text("protection"), .text("digest"),
        ])
        for node in nodes {
            let status = node.status
            table.append([
                "\(node.id)", status?.role.name ?? "unreachable", text(status?.term), text(status?.leader),
                text(status?.last), text(status?.commit), text(status?.applied), text(status?.process),
                node.clientAddress, node.peerAddress, status?.clock.name ?? "", text(status?.version),
                levels(status), timing(status), protection(status), status?.digest ?? "",
            ])
        }
        let notice =
            quarantineRemaining > .zero
            ? "\nno leases are granted for another \(formatRemaining(quarantineRemaining)): the cluster was "
                + "restored from a backup; see leasehold quarantine end --help\n" : ""
        let rejections = nodes.compactMap { node in
            node.status?.protection.certificateRejection.map { "\nnode \(node.id) keeps its old certificate: \($0)\n" }
        }
        return "cluster \(cluster)\n\n" + table.text + summary + notice + levelReminder + rejections.joined()
    }

    /// The size of the cluster, and what the automation does.
    private var summary: String {
        func counted(_ count: Int, _ noun: String) -> String { "\(count) \(noun)\(count == 1 ? "" : "s")" }
        let learners = nodes.count - voterCount
        let sizes = [
            automation.map { counted($0.declared.count, "node") + " declared" }, counted(voterCount, "voter"),
            learners > 0 ? counted(learners, "learner") : nil,
        ]
        let tolerance =
            !hasQuorum
            ? "no majority"
            : failuresTolerated == 0 ? "tolerates no failure" : "tolerates \(counted(failuresTolerated, "failure"))"
        let text = "\n\(sizes.compactMap(\.self).joined(separator: ", ")); \(tolerance)\n"
        guard let automation else { return text }
        let others = nodes.filter { $0.status?.automation.map { $0.declared != automation.declared } ?? false }
        return text + "automation \(automation.state.name): \(automation.message)\n"
            + others.map { "node \($0.id) has another list of nodes\n" }.joined()
    }

    private var levelReminder: String {
        guard let availableLevel else { return "" }
        return "\nall members support level \(availableLevel): when you no longer need a rollback, run "
            + "leasehold level raise\n"
    }

    /// The level in force and, after a slash, the level that the node supports if that is higher.
    private func levels(_ status: NodeStatus?) -> String {
        guard let levels = status?.levels else { return "" }
        return levels.supported == levels.active ? "\(levels.active)" : "\(levels.active)/\(levels.supported)"
    }

    /// Heartbeat interval and election timeout in milliseconds.
    private func timing(_ status: NodeStatus?) -> String {
        status.map { "\($0.timing.heartbeat.milliseconds)/\($0.timing.electionTimeout.milliseconds) ms" } ?? ""
    }

    /// The kind of protection, with the time until the certificate expires and, during a migration, the connections
    /// without TLS.
    private func protection(_ status: NodeStatus?) -> String {
        guard let protection = status?.protection, let kind = protection.kind else { return "" }
        var parts = [kind.name]
        if let days = protection.certificateDays, let remaining = protection.certificateRemaining {
            parts.append(days > 1 ? "\(days) days" : formatRemaining(remaining))
        }
        if protection.certificateExpiresSoon { parts.append("expires soon") }
        if protection.certificateRejection != nil { parts.append("new files rejected") }
        if kind == .migration { parts.append("\(protection.plaintextConnections) plaintext") }
        return parts.joined(separator: ", ")
    }

    private func text(_ value: (some CustomStringConvertible)?) -> String { value?.description ?? "" }
}

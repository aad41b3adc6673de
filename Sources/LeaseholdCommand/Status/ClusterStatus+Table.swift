internal import LeaseModel
internal import LeaseholdBase
package import LeaseholdReports
internal import LeaseholdWire
internal import Raft

extension ClusterStatus {
    private static var maxColumns: Int { 100 }

    package func table(isWide: Bool) -> String {
        let problems = diagnosis.problems
        var lines = [summary]
        if let automation, !problems.contains(where: { $0.code == .automationWaiting }) {
            lines.append("automation \(automation.state.name): \(automation.message)")
        }
        if let availableLevel {
            lines.append(
                "all nodes support level \(availableLevel): when you no longer need a rollback, run leasehold node raise-level"
            )
        }
        lines += pauses.map(\.summary)
        lines += problems.isEmpty ? ["no problems"] : [""] + problems.map(\.description)
        let text = lines.map(printable).map { (isWide ? $0 : Self.wrapped($0)) + "\n" }.joined()
        return "cluster \(cluster)\n\n\(isWide ? wideTable : narrowTable)\n\(text)"
    }

    private var narrowTable: String {
        var table = Table([
            .number("id"), .text("address"), .text("role"), .text("ready"), .text("reaches"), .text("version"),
        ])
        for node in nodes {
            let condition = diagnosis.condition(of: node.id)
            table.append([
                "\(node.id)", Self.shortened(node.clientAddress, to: 47), roleName(of: node),
                readiness(condition), reach(condition),
                Self.shortened(condition?.version ?? "", to: 14),
            ])
        }
        return table.text
    }

    private static func shortened(_ text: String, to count: Int) -> String {
        text.utf8.count <= count ? text : String(decoding: text.utf8.prefix(count - 3), as: UTF8.self) + "..."
    }

    /// Continues a long line with an indentation.
    static func wrapped(_ line: String) -> String {
        var lines: [String] = []
        for word in line.split(at: " ").map({ shortened($0, to: maxColumns - 2) }) {
            if let last = lines.last, last.utf8.count + 1 + word.utf8.count <= maxColumns {
                lines[lines.count - 1] += " " + word
            } else {
                lines.append(lines.isEmpty ? word : "  " + word)
            }
        }
        return lines.joined(separator: "\n")
    }

    private var wideTable: String {
        var table = Table([
            .number("id"), .text("role"), .text("ready"), .text("reaches"), .number("term"), .number("leader"),
            .number("last"), .number("commit"),
            .number("applied"), .number("pid"), .text("client address"), .text("peer address"), .text("clock"),
            .text("version"), .text("level"), .text("timing"), .text("protection"), .text("digest"),
        ])
        for node in nodes {
            let status = node.status
            let condition = diagnosis.condition(of: node.id)
            table.append([
                "\(node.id)", roleName(of: node), readiness(condition), reach(condition), text(status?.term),
                text(status?.leader),
                text(status?.last), text(status?.commit), text(status?.applied), text(status?.process),
                node.clientAddress, node.peerAddress, status?.clock.name ?? "", text(status?.version),
                levels(status), timing(status), protection(status), status?.digest ?? "",
            ])
        }
        return table.text
    }

    /// The size of the cluster, and how many failures it tolerates.
    private var summary: String {
        func counted(_ count: Int, _ noun: String) -> String { "\(count) \(noun)\(count == 1 ? "" : "s")" }
        let learners = nodes.count - voterCount
        let sizes = [
            automation.map { counted($0.declared.count, "node") + " declared" }, counted(voterCount, "voter"),
            learners > 0 ? counted(learners, "learner") : nil,
        ]
        let tolerance = failuresTolerated.map { "; tolerates \($0 == 0 ? "no failure" : counted($0, "failure"))" }
        return sizes.compactMap(\.self).joined(separator: ", ") + (hasQuorum ? tolerance ?? "" : "; no majority")
    }

    private func readiness(_ condition: NodeCondition?) -> String { condition.map { $0.isReady ? "yes" : "no" } ?? "" }

    /// To how many of the other nodes a node is connected.
    private func reach(_ condition: NodeCondition?) -> String {
        condition.map { "\($0.links.count { $0.error == nil }) of \($0.links.count)" } ?? ""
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

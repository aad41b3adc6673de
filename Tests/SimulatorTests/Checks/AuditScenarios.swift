import LeaseholdBase

@testable import Simulator

/// Audit logs of two nodes that violate property 34, and one pair that does not.
enum AuditScenarios {
    private static func compare(_ first: String, _ second: String, _ findings: inout Findings) {
        var ledger = AuditLedger(nodeCount: 2)
        for (node, text) in [first, second].enumerated() {
            ledger.record(Array(text.utf8)[...], by: node, "node \(node + 1)", &findings)
        }
    }

    private static let lines = #"""
        {"index":3,"action":"grant"}
        {"index":3,"action":"end"}
        {"index":5,"action":"end"}

        """#

    static let scenarios = [
        CheckScenario(nil, "equal lines, one pair of them repeated, and a reported gap") {
            compare(lines, lines + lines, &$0)
            compare(lines, "{\"gap\":[1,4]}\n{\"index\":5,\"action\":\"end\"}\n", &$0)
        },
        CheckScenario(.auditLinesAreEqual, "a line of an entry is missing") {
            compare(lines, "{\"index\":3,\"action\":\"grant\"}\n", &$0)
        },
        CheckScenario(.auditLinesAreEqual, "the lines of an entry are missing") {
            compare(lines, "{\"index\":5,\"action\":\"end\"}\n", &$0)
        },
    ]
}

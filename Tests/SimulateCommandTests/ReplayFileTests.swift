import CommandLineToolkit
import Foundation
import Simulator
import TestSupport
import XCTest
import simulate

final class ReplayFileTests: XCTestCase {
    func complaint(_ text: String) -> String? {
        assertThrows(CommandError.self) { try ReplayFile.decode(Data(text.utf8), name: "a file") }?.message
    }

    var plan: Plan {
        var plan = Plan(seed: 7)
        plan.faults = [
            Fault(number: 3, kind: .split, at: 100, lasts: 50, target: .processIndices([0]), others: [1, 2])
        ]
        return plan
    }

    func testPlansRoundTrip() throws {
        let text = JSONText.pretty(plan)
        XCTAssertEqual(try ReplayFile.decode(Data(text.utf8), name: "a file"), plan)
        XCTAssertEqual(JSONText.pretty(plan), text)
    }

    func testInvalidFileIsRejectedWithItsMember() {
        let text = JSONText.line(plan)
        XCTAssertEqual(complaint(""), "a file is not a replay file: it is not JSON with a format number")
        XCTAssertEqual(complaint("{\"seed\":1}"), "a file is not a replay file: it is not JSON with a format number")
        XCTAssertEqual(complaint(String(text.dropLast(9)))?.contains("is not a replay file"), true)
        XCTAssertEqual(
            complaint(text.replacing("\"format\":1", with: "\"format\":2")),
            "a file has format 2, but this program supports formats 1 to 1")
        XCTAssertEqual(complaint(text.replacing("\"format\":1", with: "\"format\":0"))?.contains("has format 0"), true)
        for (old, new, what) in [
            ("\"seed\":7,", "", "seed is missing"),
            ("\"split\"", "\"splot\"", "faults[0].kind has an unknown value; the kinds are "),
            ("\"at\":100", "\"at\":9000000", "fault #"),
            ("\"at\":100", "\"at\":\"x\"", "faults[0].at is not a valid integer"),
            ("\"at\":100,", "", "faults[0].at is missing"), ("\"processIndices\"", "\"spaces\"", "faults[0].target"),
            ("\"others\":[1,2]", "\"others\":1", "faults[0].others is not a valid array"),
            ("\"others\":[1,2]", "\"others\":[1,1.5]", "faults[0].others[1] is not an integer that fits"),
        ] {
            XCTAssertEqual(
                complaint(text.replacing(old, with: new))?.hasPrefix("a file is invalid: \(what)"), true, "\(what)")
        }
    }

    func testInvalidPlanIsRejected() {
        func refused(_ change: (inout Plan) -> Void) -> String? {
            var plan = plan
            change(&plan)
            return complaint(JSONText.line(plan))
        }
        XCTAssertEqual(refused { $0.nodes = 0 }, "a file is invalid: nodes is 0, but must be within 1 to 7")
        XCTAssertEqual(refused { $0.clients = -1 }?.contains("clients"), true)
        XCTAssertEqual(refused { $0.faultDuration = -1 }?.contains("faultDuration is -1"), true)
        XCTAssertEqual(refused { $0.core = [0] }?.contains("not a majority"), true)
        XCTAssertEqual(refused { $0.faults[0].others = [99] }?.contains("fault #3: unknown process"), true)
        XCTAssertEqual(refused { $0.faults[0].at = -1 }?.contains("fault #3: at is -1, but must"), true)
        XCTAssertEqual(refused { $0.faults[0].strength = 1 }?.contains("strength of split is 1, but must be 0"), true)
        XCTAssertEqual(refused { $0.faults[0].target = .follower(-1) }?.contains("follower is -1"), true)
        let change = SettingsChange.limitingEndedClaims(to: 1, at: 0, client: 4)
        XCTAssertEqual(
            refused { $0.changes = [change] }?.contains("changes[0]: client is 4, but must be within 0 to 3"), true)
        XCTAssertEqual(refused { $0.faults.append($0.faults[0]) }, "a file is invalid: two faults have the same number")
        XCTAssertEqual(
            refused { $0.work.ttlAtLeast = 9_999_999 },
            "a file is invalid: work.ttlAtLeast is 9999999 and work.ttlAtMost 3000: they must be a range within 0 to 15000"
        )
        XCTAssertEqual(refused { $0.work.restAtLeast = -1 }?.contains("work.restAtLeast is -1"), true)
        XCTAssertEqual(refused { $0.process.uncommittedBytes = -1 }?.contains("uncommittedBytes is -1"), true)
        XCTAssertEqual(refused { $0.process.heartbeat = 9_999 }?.contains("heartbeat is 9999"), true)
        XCTAssertEqual(refused { $0.snapshots?.chunkBytes = 0 }?.contains("chunkBytes is 0"), true)
        let promotion = MemberChange(at: 5, client: 0, kind: .promote, node: 12)
        XCTAssertEqual(
            refused { $0.members = [promotion] }?.contains("members[0]: node is 12, but must be within"), true)
    }
}

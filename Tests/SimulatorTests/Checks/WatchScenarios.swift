import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdWire
import Raft
import XCTest

@testable import Simulator

/// A client that watches all leases with the prefix `a`. Entries 1 to 4 changed the leases a, b, a/2 and a/3.
struct WatchFixture {
    var ledger = WatchLedger()
    var watcher = WatchCheck(.prefix("a"))

    init(_ findings: inout Findings) {
        var (machine, output) = (StateMachine(), ApplyOutput())
        for (number, name) in ["a", "b", "a/2", "a/3"].enumerated() {
            let index = UInt64(number + 1)
            var payload: [UInt8] = []
            Command(ClaimFixture.makeHeader(index), .acquire(Acquire(name: name, holder: "x", ttl: .seconds(5))))
                .encode(into: &payload)
            let header = EntryHeader(
                index: LogIndex(index), term: Term(1), logTime: LogTime(index), wallTime: WallTime(0), kind: .command,
                payloadCount: payload.count)
            let stamp = EntryStamp(index: header.index, logTime: header.logTime, wallTime: header.wallTime)
            do { try machine.apply(payload.span.bytes, at: stamp, into: &output) } catch {
                XCTFail("\(error)")
            }
            ledger.recordEvents(output, of: header, &findings)
        }
        watcher.begin(after: .zero, isResync: false, ledger, by: "client 1", &findings)
    }

    /// The client receives the event of an entry.
    mutating func hear(_ index: Int, _ findings: inout Findings) {
        watcher.checkEvent(ledger.events[index - 1], ledger, by: "client 1", &findings)
    }

    /// The client has received everything up to an entry.
    mutating func come(to index: UInt64, _ findings: inout Findings) {
        watcher.checkProgress(to: .end(of: LogIndex(index)), ledger, by: "client 1", &findings)
    }
}

/// Valid and invalid sequences of watch events.
enum WatchScenarios {
    static let scenarios: [CheckScenario] = [
        .init(.watchesAreComplete, "an event is missing") {
            var bench = WatchFixture(&$0)
            bench.hear(1, &$0)
            bench.hear(4, &$0)
        },
        .init(.watchesAreComplete, "an event is repeated") {
            var bench = WatchFixture(&$0)
            bench.hear(1, &$0)
            bench.hear(1, &$0)
        },
        .init(.watchesAreComplete, "an event of another lease is delivered") {
            var bench = WatchFixture(&$0)
            bench.hear(1, &$0)
            bench.hear(2, &$0)
        },
        .init(.watchesAreComplete, "a watch skips events") {
            var bench = WatchFixture(&$0)
            bench.hear(1, &$0)
            bench.come(to: 3, &$0)
        },
        .init(.watchesAreComplete, "a watch restarts without notice") {
            var bench = WatchFixture(&$0)
            bench.hear(1, &$0)
            bench.watcher.begin(after: .end(of: LogIndex(3)), isResync: false, bench.ledger, by: "client 1", &$0)
        },
        .init(.watchesAreComplete, "a watch restarts although no events were removed") {
            var bench = WatchFixture(&$0)
            bench.hear(1, &$0)
            bench.ledger.recordCompaction(through: .end(of: LogIndex(1)))
            bench.come(to: 2, &$0)
            bench.watcher.begin(after: .end(of: LogIndex(3)), isResync: true, bench.ledger, by: "client 1", &$0)
        },
        .init(nil, "all events arrive in order") {
            var bench = WatchFixture(&$0)
            bench.hear(1, &$0)
            bench.come(to: 2, &$0)
            bench.hear(3, &$0)
            bench.hear(4, &$0)
            bench.come(to: 4, &$0)
        },
        .init(nil, "a gap is announced") {
            var bench = WatchFixture(&$0)
            bench.ledger.recordCompaction(through: .end(of: LogIndex(3)))
            bench.watcher.begin(after: .end(of: LogIndex(3)), isResync: true, bench.ledger, by: "client 1", &$0)
            bench.hear(4, &$0)
        },
    ]
}

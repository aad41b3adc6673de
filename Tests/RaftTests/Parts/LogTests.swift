import LeaseholdBase
import TestSupport
import XCTest

@testable import Raft

final class LogTests: XCTestCase {
    private func header(_ log: RaftLog, term: UInt64, count: Int) -> EntryHeader {
        EntryHeader(log.lastIndex.rawValue + 1, term: term, count: count)
    }

    /// Appends, truncates and releases entries, with payloads up to more than a page.
    func testLogMatchesAnArrayThroughGrowthTruncationAndRelease() {
        var released: UInt64 = 0
        for seed in 1...30 as ClosedRange<UInt64> {
            var random = RandomSource(seed: seed)
            var log = RaftLog(memoryLimit: 20_000)
            var model: [(term: UInt64, payload: [UInt8])] = []
            var term: UInt64 = 1
            for step in 0..<600 {
                if random.chance(1, in: 40), log.lastIndex > log.releasedIndex {
                    let kept = log.releasedIndex.rawValue + random.below(log.lastIndex - log.releasedIndex + 1)
                    log.truncate(after: LogIndex(kept))
                    model.removeLast(model.count - Int(kept))
                    term += 1
                } else {
                    let size = Int(random.below(random.chance(1, in: 20) ? 90_000 : 120))
                    let payload = [UInt8](repeating: UInt8(step & 255), count: size)
                    log.append(header(log, term: term, count: size), payload: payload.span.bytes)
                    model.append((term, payload))
                }
                if random.chance(1, in: 10) { log.release(through: LogIndex(UInt64(model.count) / 2)) }
                XCTAssertEqual(log.violations(), [])
                XCTAssertEqual(log.lastIndex.rawValue, UInt64(model.count))
            }
            for (position, entry) in model.enumerated() {
                let index = LogIndex(UInt64(position) + 1)
                XCTAssertEqual(log.term(at: index), Term(entry.term))
                if index > log.releasedIndex {
                    XCTAssertEqual(log.bytes(at: index), entry.payload)
                    XCTAssertEqual(log.header(at: index)?.payloadCount, entry.payload.count)
                } else {
                    XCTAssertNil(log.header(at: index))
                }
            }
            let inMemory = model.dropFirst(Int(log.releasedIndex.rawValue))
            XCTAssertEqual(log.memoryBytes, inMemory.reduce(0) { $0 + $1.payload.count + RaftLog.entryOverheadBytes })
            XCTAssertEqual(log.bytes(after: log.releasedIndex), log.memoryBytes)
            released += log.releasedIndex.rawValue
        }
        XCTAssertGreaterThan(released, 100)
    }

    /// A buffer that doubled at 16 MiB paused all nodes with the same entry, and slow ones held an election.
    func testLogGrowsByPagesAndReusesThem() {
        forEachCase([0, 100, 40_000, 70_000]) { size in
            let limit = 1 << 20
            var log = RaftLog(memoryLimit: limit)
            let payload = [UInt8](repeating: 1, count: size)
            var largestStep = 0
            for _ in 0..<3 * limit / (size + RaftLog.entryOverheadBytes) {
                let before = log.allocatedBytes
                log.append(header(log, term: 1, count: size), payload: payload.span.bytes)
                largestStep = max(largestStep, log.allocatedBytes - before)
                log.release(through: log.lastIndex)
            }
            XCTAssertLessThan(largestStep, 2 * PayloadPages.pageBytes)
            XCTAssertLessThan(log.allocatedBytes, 2 * limit)
        }
    }

    func testCopyOfALogKeepsItsEntriesWhenPagesAreReused() {
        var log = RaftLog(memoryLimit: 0)
        var copies: [RaftLog] = []
        for round in 0..<3 as Range<UInt8> {
            log.compact(through: log.lastIndex)
            let payload = [UInt8](repeating: round, count: 1_000)
            for _ in 0..<300 { log.append(header(log, term: 1, count: payload.count), payload: payload.span.bytes) }
            copies.append(log)
        }
        for (round, copy) in copies.enumerated() {
            XCTAssertEqual(copy.violations(), [])
            XCTAssertEqual(copy.bytes(at: copy.firstIndexInMemory), [UInt8](repeating: UInt8(round), count: 1_000))
        }
    }

    /// Appends, truncates, compacts and releases entries, and resets the log.
    func testLogMatchesAnArrayThroughCompactionAndReset() {
        var compactions = 0
        for seed in 1...30 as ClosedRange<UInt64> {
            var random = RandomSource(seed: seed)
            var log = RaftLog(memoryLimit: 3_000)
            // The terms of the entries after the last compacted one, and that entry.
            var model: [UInt64] = []
            var start: (index: UInt64, term: UInt64) = (0, 0)
            var term: UInt64 = 1
            for step in 0..<600 {
                let last = start.index + UInt64(model.count)
                switch random.below(40) {
                case 0:
                    let index = start.index + random.below(UInt64(model.count) + 1)
                    if index > start.index {
                        start = (index, model[Int(index - start.index) - 1])
                        model.removeFirst(model.count - Int(last - index))
                        log.compact(through: LogIndex(index))
                        compactions += 1
                    }
                case 1:
                    let kept = max(log.releasedIndex.rawValue, last - random.below(UInt64(model.count) + 1))
                    model.removeLast(Int(last - kept))
                    log.truncate(after: LogIndex(kept))
                    term += random.below(2)
                case 2 where random.chance(1, in: 4):
                    start = (last + random.below(50), term)
                    model = []
                    log.reset(
                        to: LogPosition(index: LogIndex(start.index), term: Term(start.term)),
                        logTime: LogTime(UInt64(step)))
                    XCTAssertEqual(log.lastLogTime, LogTime(UInt64(step)))
                    if start.index == 0 { start.term = 0 }
                case 3: log.release(through: LogIndex(start.index + UInt64(model.count) / 2))
                case 4: term += 1
                default:
                    let payload = [UInt8](repeating: UInt8(step & 255), count: Int(random.below(60)))
                    log.append(header(log, term: term, count: payload.count), payload: payload.span.bytes)
                    model.append(term)
                }
                XCTAssertEqual(log.violations(), [])
                XCTAssertEqual(log.lastIndex.rawValue, start.index + UInt64(model.count))
                XCTAssertEqual(log.lastTerm.rawValue, model.last ?? start.term)
            }
            XCTAssertEqual(log.compactedPosition, LogPosition(index: LogIndex(start.index), term: Term(start.term)))
            XCTAssertEqual(log.term(at: LogIndex(start.index)), Term(start.term))
            if start.index > 0 { XCTAssertNil(log.term(at: LogIndex(start.index - 1))) }
            for (position, term) in model.enumerated() {
                let index = LogIndex(start.index + UInt64(position) + 1)
                XCTAssertEqual(log.term(at: index), Term(term))
                XCTAssertTrue(index <= log.releasedIndex || log.header(at: index)?.term == Term(term))
                // The search by terms finds the same index as a linear one.
                for bound in [term, term - 1] {
                    let walked = (0...position).last { model[$0] <= bound }.map { start.index + UInt64($0) + 1 }
                    let expected = walked ?? (start.term <= bound ? start.index : 0)
                    XCTAssertEqual(
                        log.greatestIndex(atOrBelow: index, termAtMost: Term(bound)).index, LogIndex(expected))
                }
            }
        }
        XCTAssertGreaterThan(compactions, 100)
    }

    func testReleaseStopsAtTheIndexAndAtTheLimit() {
        var log = RaftLog(memoryLimit: 1_000)
        let payload = [UInt8](repeating: 7, count: 100)
        for _ in 0..<20 { log.append(header(log, term: 1, count: 100), payload: payload.span.bytes) }
        log.release(through: LogIndex(3))
        XCTAssertEqual(log.releasedIndex, LogIndex(3))
        log.release(through: LogIndex(20))
        XCTAssertLessThanOrEqual(log.memoryBytes, 1_000)
        XCTAssertLessThan(log.releasedIndex, LogIndex(20))
        XCTAssertEqual(log.lastIndex, LogIndex(20))
    }

    func testMessageTakesAtLeastOneEntry() {
        var log = RaftLog(memoryLimit: 1 << 20)
        let payload = [UInt8](repeating: 7, count: 100)
        for _ in 0..<5 { log.append(header(log, term: 1, count: 100), payload: payload.span.bytes) }
        let each = 100 + RaftLog.entryOverheadBytes
        XCTAssertEqual(log.batchEnd(from: LogIndex(2), maxBytes: 1, maxEntries: 10).last, LogIndex(2))
        XCTAssertEqual(log.batchEnd(from: LogIndex(2), maxBytes: 2 * each, maxEntries: 10).last, LogIndex(3))
        XCTAssertEqual(log.batchEnd(from: LogIndex(2), maxBytes: 1_000_000, maxEntries: 10).last, LogIndex(5))
        XCTAssertEqual(log.batchEnd(from: LogIndex(2), maxBytes: 1_000_000, maxEntries: 3).last, LogIndex(4))
        XCTAssertEqual(log.bytes(after: LogIndex(3)), 2 * each)
        XCTAssertEqual(log.bytes(after: LogIndex(5)), 0)
    }

    func testTermRunsMatchAnArray() {
        var random = RandomSource(seed: 3)
        for _ in 0..<50 {
            var runs = TermRuns()
            var model: [UInt64] = []
            var term: UInt64 = 1
            for _ in 0..<60 {
                if random.chance(1, in: 5) { term += 1 + random.below(3) }
                if random.chance(1, in: 10), !model.isEmpty {
                    model.removeLast(Int(random.below(UInt64(model.count) + 1)))
                    runs.truncate(after: LogIndex(UInt64(model.count)))
                }
                model.append(term)
                runs.append(LogIndex(UInt64(model.count)), Term(term))
            }
            for index in 1...model.count {
                XCTAssertEqual(runs.term(at: LogIndex(UInt64(index))), Term(model[index - 1]))
                for bound in 0...term {
                    let expected = (1...index).last { model[$0 - 1] <= bound } ?? 0
                    let found = runs.greatestIndex(atOrBelow: LogIndex(UInt64(index)), termAtMost: Term(bound))
                    XCTAssertEqual(found, LogIndex(UInt64(expected)))
                }
            }
        }
    }
}

final class DequeTests: XCTestCase {
    func testDequeMatchesAnArray() {
        var random = RandomSource(seed: 4)
        var deque = Deque<Int>()
        var model: [Int] = []
        for step in 0..<3_000 {
            switch random.below(5) {
            case 0, 1, 2:
                deque.append(step)
                model.append(step)
            case 3:
                XCTAssertEqual(deque.popFirst(), model.first)
                if !model.isEmpty { model.removeFirst() }
            default:
                let count = Int(random.below(UInt64(min(3, model.count) + 1)))
                if random.chance(1, in: 2) {
                    deque.removeFirst(count)
                    model.removeFirst(count)
                } else {
                    deque.removeLast(count)
                    model.removeLast(count)
                }
            }
            XCTAssertEqual(deque.count, model.count)
            XCTAssertEqual(deque.first, model.first)
            XCTAssertEqual(deque.last, model.last)
        }
        for position in model.indices { XCTAssertEqual(deque[position], model[position]) }
        deque.removeAll()
        XCTAssertTrue(deque.isEmpty)
        XCTAssertNil(deque.popFirst())
    }
}

import LeaseholdBase
import LeaseholdReplica
import LeaseholdSystem
import Testing

@testable import LeaseholdServer

@Suite final class AuditFileTests {
    let directory: String
    var path: String { "\(directory)/audit" }

    init() throws {
        directory = "/tmp/leasehold-audit-\(CurrentProcess.id)-\(try SystemRandom.next())"
        try FileSystem.makeDirectory(directory)
    }

    deinit { try? FileSystem.removeTree(directory) }

    private func append(_ text: String, to file: AuditFile) -> Int { file.append(Array(text.utf8)[...]).count }

    private func text(_ path: String) throws -> String {
        String(decoding: try FileSystem.readAll(path), as: UTF8.self)
    }

    @Test func nextStartContinuesTheFile() throws {
        let file = try AuditFile(path)
        #expect(file.position == .start && append("{\"index\":3,}\n{\"index\":4,}\n{\"ind", to: file) == 31)
        let next = try AuditFile(path)
        #expect(next.position == AuditPosition(index: 4, lineCount: 1))
        #expect(append("{\"index\":5,}\n", to: next) == 13)
        #expect(try text(path) == "{\"index\":3,}\n{\"index\":4,}\n{\"ind\n{\"index\":5,}\n")
    }

    @Test func positionIsFoundBeforeManyLinesWithoutIndex() throws {
        let file = try AuditFile(path)
        let others = String(repeating: "{\"time\":\"2026-12-22T09:19:17.618Z\"}\n", count: 5_000)
        _ = append("{\"index\":3,}\n{\"index\":4,}\n" + others, to: file)
        #expect(try AuditFile(path).position == AuditPosition(index: 4, lineCount: 1))
    }

    @Test func renamedFileIsReplacedAfterItWasClosed() throws {
        let file = try AuditFile(path)
        _ = append("1\n", to: file)
        try FileSystem.rename(path, to: "\(path).1")
        _ = append("2\n", to: file)
        file.close()
        #expect(!file.isOpen)
        #expect(try file.openIfClosed())
        #expect(try !file.openIfClosed())
        _ = append("3\n", to: file)
        #expect(try text("\(path).1") == "1\n2\n" && text(path) == "3\n")
    }

    @Test func failureAndItsEndAreReportedOnce() throws {
        let file = try AuditFile(path)
        let error = SystemError(call: .write, code: .ioError)
        #expect(file.recordResult(nil) == nil)
        #expect(file.recordResult(error)?.event == "audit_failed" && !file.isAttemptDue)
        #expect(file.recordResult(error) == nil)
        #expect(file.recordResult(nil)?.event == "audit_resumed" && file.isAttemptDue)
    }
}

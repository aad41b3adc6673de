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

    private func append(_ text: String, to file: inout AuditFile, reopening: Bool = false) {
        file.append(AuditBatch(lines: Array(text.utf8), after: LogIndex(2)), reopening: reopening)
    }

    private func text(_ path: String) throws -> String {
        String(decoding: try FileSystem.readAll(path), as: UTF8.self)
    }

    @Test func nextStartContinuesTheFile() throws {
        var file = try AuditFile(path)
        #expect(file.position == .start)
        append("{\"index\":3,}\n{\"index\":4,}\n{\"ind", to: &file)
        var next = try AuditFile(path)
        #expect(next.position == AuditPosition(index: 4, lineCount: 1))
        append("{\"index\":5,}\n", to: &next)
        #expect(try text(path) == "{\"index\":3,}\n{\"index\":4,}\n{\"ind\n{\"index\":5,}\n")
    }

    @Test func positionIsFoundBeforeManyLinesWithoutIndex() throws {
        var file = try AuditFile(path)
        let others = String(repeating: "{\"time\":\"2026-12-22T09:19:17.618Z\"}\n", count: 5_000)
        append("{\"index\":3,}\n{\"index\":4,}\n" + others, to: &file)
        #expect(try AuditFile(path).position == AuditPosition(index: 4, lineCount: 1))
    }

    @Test func renamedFileIsReplacedWhenItIsReopened() throws {
        var file = try AuditFile(path)
        append("1\n", to: &file)
        try FileSystem.rename(path, to: "\(path).1")
        append("2\n", to: &file)
        append("3\n", to: &file, reopening: true)
        append("4\n", to: &file, reopening: true)
        #expect(try text("\(path).1") == "1\n2\n" && text(path) == "{\"through\":2}\n3\n4\n")
    }

    @Test func failedBatchIsKeptForTheNextAttempt() throws {
        var file = try AuditFile(path)
        try FileSystem.removeTree(directory)
        append("3\n", to: &file, reopening: true)
        #expect(file.failure?.code == .notFound)
        try FileSystem.makeDirectory(directory)
        file.append(nil, reopening: false)
        #expect(try file.failure == nil && text(path) == "{\"through\":2}\n3\n")
    }
}

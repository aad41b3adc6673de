import LeaseholdBase
import LeaseholdReplica
import LeaseholdSystem
import XCTest

@testable import LeaseholdServer

final class AuditFileTests: XCTestCase {
    var directory = ""
    var path: String { "\(directory)/audit" }

    override func setUpWithError() throws {
        directory = "/tmp/leasehold-audit-\(CurrentProcess.id)-\(try SystemRandom.next())"
        try FileSystem.makeDirectory(directory)
    }

    override func tearDown() { try? FileSystem.removeTree(directory) }

    private func append(_ text: String, to file: inout AuditFile, reopening: Bool = false) {
        file.append(AuditBatch(lines: Array(text.utf8), after: LogIndex(2)), reopening: reopening)
    }

    private func text(_ path: String) throws -> String {
        String(decoding: try FileSystem.readAll(path), as: UTF8.self)
    }

    func testNextStartContinuesTheFile() throws {
        var file = try AuditFile(path)
        XCTAssertEqual(file.position, .start)
        append("{\"index\":3,}\n{\"index\":4,}\n{\"ind", to: &file)
        var next = try AuditFile(path)
        XCTAssertEqual(next.position, AuditPosition(index: 4, lineCount: 1))
        append("{\"index\":5,}\n", to: &next)
        XCTAssertEqual(try text(path), "{\"index\":3,}\n{\"index\":4,}\n{\"ind\n{\"index\":5,}\n")
    }

    func testPositionIsFoundBeforeManyLinesWithoutIndex() throws {
        var file = try AuditFile(path)
        let others = String(repeating: "{\"time\":\"2026-12-22T09:19:17.618Z\"}\n", count: 5_000)
        append("{\"index\":3,}\n{\"index\":4,}\n" + others, to: &file)
        XCTAssertEqual(try AuditFile(path).position, AuditPosition(index: 4, lineCount: 1))
    }

    func testRenamedFileIsReplacedWhenItIsReopened() throws {
        var file = try AuditFile(path)
        append("1\n", to: &file)
        try FileSystem.rename(path, to: "\(path).1")
        append("2\n", to: &file)
        append("3\n", to: &file, reopening: true)
        append("4\n", to: &file, reopening: true)
        XCTAssertEqual(try text("\(path).1"), "1\n2\n")
        XCTAssertEqual(try text(path), "{\"through\":2}\n3\n4\n")
    }

    func testFailedBatchIsKeptForTheNextAttempt() throws {
        var file = try AuditFile(path)
        try FileSystem.removeTree(directory)
        append("3\n", to: &file, reopening: true)
        XCTAssertEqual(file.failure?.code, .notFound)
        try FileSystem.makeDirectory(directory)
        file.append(nil, reopening: false)
        XCTAssertNil(file.failure)
        XCTAssertEqual(try text(path), "{\"through\":2}\n3\n")
    }
}

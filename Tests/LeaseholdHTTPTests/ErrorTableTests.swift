import Foundation
import LeaseholdBase
import LeaseholdHTTP
import LeaseholdReports
import TestSupport
import XCTest

/// The files that are generated from the table of errors. With `UPDATE_ERROR_TABLES=1`, the tests write them.
final class ErrorTableTests: XCTestCase {
    private func file(_ path: String) -> URL {
        URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../\(path)")
    }

    private func read(_ path: String) throws -> String { try String(contentsOf: file(path), encoding: .utf8) }

    private func expect(_ path: String, toBe text: String) throws {
        if ProcessInfo.processInfo.environment["UPDATE_ERROR_TABLES"] == "1" {
            try text.write(to: file(path), atomically: true, encoding: .utf8)
        }
        let isCurrent = try read(path) == text
        XCTAssertTrue(isCurrent, "\(path) is outdated: run UPDATE_ERROR_TABLES=1 Tools/test LeaseholdHTTP")
    }

    func testManualHasTheTable() throws {
        let path = "Tools/manual/reference/error-codes.md"
        var lines = try read(path).components(separatedBy: "\n")
        let header = try XCTUnwrap(lines.firstIndex { $0.hasPrefix("| Code | Class |") })
        let end = try XCTUnwrap(lines[header...].firstIndex { $0.isEmpty })
        let rows = ErrorCode.allCases.map { code in
            let (http, exit) = (code.traits.httpStatus?.description ?? "", code.traits.exitStatus?.description ?? "")
            let cells = ["`\(code.rawValue)`", "`\(code.errorClass.name)`", http, exit, code.meaning, code.furtherKeys]
            return "|" + cells.map { $0.isEmpty ? " |" : " \($0) |" }.joined()
        }
        lines.replaceSubrange(header + 2..<end, with: rows)
        try expect(path, toBe: lines.joined(separator: "\n"))
    }

    func testConformanceSuiteHasTheTable() throws {
        let rows = ErrorCode.allCases.map { code in
            JSON.object([
                ("code", .string(code.rawValue)), ("class", .string(code.errorClass.name)),
                ("http_status", .nullable(code.traits.httpStatus.map { JSON.number($0) })),
                ("exit_status", .nullable(code.traits.exitStatus.map { JSON.number(Int($0)) })),
            ]).text
        }
        try expect("Tests/EndToEnd/conformance/errors.json", toBe: "[\n  \(rows.joined(separator: ",\n  "))\n]\n")
    }

    func testEveryStatusExistsAndIsDescribed() throws {
        let (exitCodes, openAPI) = (try read("Tools/manual/reference/error-codes.md"), APIRoute.description.text)
        for code in ErrorCode.allCases {
            assertContains(exitCodes, "\n| \(code.exitStatus) |", "\(code)")
            guard let status = code.traits.httpStatus else { continue }
            XCTAssertEqual(HTTPError(code, "").status.rawValue, status, "\(code)")
            assertContains(openAPI, "| \(code.rawValue) | \(code.errorClass.name) | \(status) |", "\(code)")
        }
    }
}

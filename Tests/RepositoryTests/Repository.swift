import Foundation
import Synchronization

/// The repository that contains these tests.
enum Repository {
    /// The root folder.
    static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()

    /// The pure targets, in the order of their dependencies.
    static let pureTargets = [
        "LeaseholdBase", "Raft", "LeaseModel", "LeaseStateMachine", "LeaseholdWire", "LeaseholdPeerWire",
        "LeaseholdJournal", "LeaseholdReplica", "LeaseholdClientCore", "LeaseholdReports", "LeaseholdCrontab",
        "LeaseholdHTTP",
    ]

    /// Returns the sorted paths of all files below a folder with one of the extensions.
    static func files(below folder: String, endings: [String] = ["swift"]) throws -> [String] {
        let start = root.appending(path: folder)
        guard let walk = FileManager.default.enumerator(atPath: start.path()) else { return [] }
        return walk.compactMap { $0 as? String }
            .filter { name in endings.contains { name.hasSuffix(".\($0)") } }
            .map { "\(folder)/\($0)" }
            .sorted()
    }

    static func text(_ path: String) throws -> String {
        try String(contentsOf: root.appending(path: path), encoding: .utf8)
    }

    /// Runs a program in the root folder, and returns the lines of its output. Throws if the program fails.
    static func output(of program: String, _ arguments: [String]) throws -> [Substring] {
        let process = Process()
        let output = Pipe()
        process.executableURL = URL(filePath: program)
        process.arguments = arguments
        process.currentDirectoryURL = root
        process.standardOutput = output
        try process.run()
        let bytes = output.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        guard process.terminationStatus == 0 else { throw CocoaError(.executableLoad) }
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
    }
}

/// A Swift file without comments and the contents of string literals.
struct Code {
    let path: String
    let lines: [String]
    private let text: String

    /// The files that were read before. Most of them are read by several tests.
    private static let known = Mutex<[String: Code]>([:])

    init(path: String) throws {
        if let code = Self.known.withLock({ $0[path] }) {
            self = code
            return
        }
        let code = Code(path: path, text: try Repository.text(path))
        Self.known.withLock { $0[path] = code }
        self = code
    }

    init(path: String, text: String) {
        self.path = path
        var stripper = Stripper(text: text)
        self.text = stripper.strip()
        lines = self.text.components(separatedBy: "\n")
    }

    /// Returns `path:line` and the text of every matching line.
    func locations(matching pattern: String) throws -> [String] {
        let expression = try NSRegularExpression(pattern: pattern, options: .anchorsMatchLines)
        // Most files have no match. This finds out much faster than a look at each line.
        guard expression.firstMatch(in: text, range: NSRange(text.startIndex..., in: text)) != nil else { return [] }
        return lines.enumerated().compactMap { index, line in
            let whole = NSRange(line.startIndex..., in: line)
            guard expression.firstMatch(in: line, range: whole) != nil else { return nil }
            return "\(path):\(index + 1): \(line.trimmingCharacters(in: .whitespaces))"
        }
    }
}

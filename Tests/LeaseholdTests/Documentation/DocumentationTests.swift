import Foundation
import Leasehold
import Testing

/// Runs the examples of the comments.
struct DocumentationTests {
    /// A resource that rejects tokens lower than the highest one it has seen.
    actor Database {
        struct Fenced: Error {}
        private(set) var rows: [String] = []
        private var highest = Lease.Token(rawValue: 0)

        func write(_ row: String, fencedBy token: Lease.Token) throws {
            guard token >= highest else { throw Fenced() }
            highest = token
            rows.append(row)
        }
    }

    /// The first example, compiled but not run, because its cluster does not exist.
    static func readme(_ database: Database, _ report: String) async throws {
        let client = try LeaseClient(endpoints: ["127.0.0.1:7401", "127.0.0.1:7402", "127.0.0.1:7403"])

        try await client.withLease("jobs/nightly-billing", ttl: .seconds(15)) { lease in
            try lease.check()  // throws LeaseLostError before a side effect
            try await database.write(report, fencedBy: lease.token)  // the token goes to the resource
        }  // released after the body returned, never before
        await client.close()
    }

    static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent().deletingLastPathComponent()

    /// Returns all files below a folder with this ending.
    static func files(below folder: String, _ ending: String) throws -> [String] {
        try FileManager.default.subpathsOfDirectory(atPath: root.appending(path: folder).path())
            .filter { $0.hasSuffix(ending) }.sorted().map { "\(folder)/\($0)" }
    }

    @Test func documentedCodeIsCompiledByTests() throws {
        var compiled: Set<String> = []
        for file in try Self.files(below: "Tests/LeaseholdTests", ".swift")
            + Self.files(below: "Tests/LeaseholdTestingTests", ".swift")
            + Self.files(below: "Tools/examples", ".swift")
        {
            compiled.formUnion(
                Self.statements(of: try String(contentsOf: Self.root.appending(path: file), encoding: .utf8)))
        }
        // End-to-end tests build and run the examples of the README, the manual and the guides.
        let printing =
            try Self.files(below: "Sources/Leasehold", ".swift")
            + Self.files(below: "Sources/LeaseholdTesting", ".swift")
        var count = 0
        for file in printing {
            let text = try String(contentsOf: Self.root.appending(path: file), encoding: .utf8)
            // An example with an ellipsis is incomplete, and cannot be compiled.
            for example in Self.examples(in: text) where !example.contains(where: { $0.contains("…") }) {
                count += example.count
                for statement in example where !compiled.contains(statement) {
                    Issue.record("\(file) prints what no test compiles: \(statement)")
                }
            }
        }
        #expect(count > 0)
    }

    /// Returns the statements of each Swift example in the comments of a source file.
    static func examples(in text: String) -> [[String]] {
        var (examples, example): ([[String]], String?) = ([], nil)
        for line in text.components(separatedBy: "\n") {
            var line = line.trimmingCharacters(in: .whitespaces)
            if line.hasPrefix("///") { line = line.dropFirst(3).trimmingCharacters(in: .whitespaces) }
            if line == "```swift" {
                example = ""
            } else if line == "```", let code = example {
                examples.append(statements(of: code))
                example = nil
            } else {
                example?.append(line + "\n")
            }
        }
        return examples
    }

    /// Returns the lines of code, without indentation and comments.
    static func statements(of text: String) -> [String] {
        text.components(separatedBy: "\n").compactMap { line in
            let code = line.components(separatedBy: "//")[0].trimmingCharacters(in: .whitespaces)
            return code.isEmpty ? nil : code
        }
    }

    @Test func firstExampleRuns() async throws {
        let (endpoints, database, report) = ([try SharedNode.endpoint], Database(), "all is well")

        let client = try LeaseClient(endpoints: endpoints)

        try await client.withLease("jobs/nightly-billing", ttl: .seconds(15)) { lease in
            try lease.check()  // throws LeaseLostError before a side effect
            try await database.write(report, fencedBy: lease.token)  // the token goes to the resource
        }  // released after the body returned, never before

        await client.close()

        #expect(await database.rows == [report])
    }

    @Test func unscopedExampleRuns() async throws {
        let (client, database) = (try SharedNode.client(), Database())
        var batches = ["one", "two"]

        let lease = try await client.acquire("jobs/nightly", ttl: .seconds(15))
        while let batch = batches.popLast() {
            try lease.check()  // throws LeaseLostError
            try await database.write(batch, fencedBy: lease.token)  // refuses a token lower than it has seen
        }
        try await lease.release()

        #expect(await database.rows == ["two", "one"])
        await #expect(throws: Database.Fenced.self) {
            try await database.write("late", fencedBy: Lease.Token(rawValue: 1))
        }
        await client.close()
    }

    @Test func errorExampleCompilesAndRuns() async throws {
        let (first, client) = (try SharedNode.client(), try SharedNode.client())
        let mine = try await first.acquire("jobs/contended", ttl: .seconds(15))
        var output = ""
        do {
            let lease = try await client.acquire("jobs/contended", ttl: .seconds(15))
            output = "acquired with token \(lease.token)"
        } catch LeaseholdError.refused(.held(let holder, let token, _)) {
            output = "\(holder) holds the lease with token \(token)"
        } catch LeaseholdError.notDone(let reason) {
            output = "nothing was done: \(reason)"
        } catch {
            output = "no answer in time"
        }
        #expect(output.hasSuffix(" holds the lease with token \(mine.token)"))
        await first.close()
        await client.close()
    }

    @Test func clientRunsInAServiceGroup() async throws {
        let client = try SharedNode.client()

        try await withThrowingTaskGroup { group in
            group.addTask { try await client.run() }
            group.addTask { try await client.withLease("services/scheduler", ttl: .seconds(10)) { _ in } }
            try await group.next()
            await client.close()
        }
        await #expect(throws: LeaseholdError.notDone(.stopped)) { _ = try await client.get("services/scheduler") }
    }
}

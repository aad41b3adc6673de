import Foundation
import Testing

/// `Sources/README.md` guides newcomers through the code. These tests keep it true.
struct ArchitectureTests {
    /// The files and functions that a page names: rows with a cell such as `Raft/RaftNode.swift`, followed by one such
    /// as `step()` or `step()`, `endTurn()`.
    static func references(in page: MarkdownPage) -> [(file: String, function: String)] {
        page.rows.flatMap { cells in
            zip(cells, cells.dropFirst()).flatMap { file, functions -> [(file: String, function: String)] in
                let files = MarkdownPage.codes(in: file)
                guard files.count == 1, files[0].hasSuffix(".swift") else { return [] }
                return MarkdownPage.codes(in: functions).map { (files[0], $0) }
            }
        }
    }

    @Test func everyFileAndFunctionOfThePageExists() throws {
        let references = Self.references(in: try MarkdownPage("Sources/README.md"))
        #expect(references.count >= 20)
        for (file, function) in references {
            guard let code = try? Code(path: "Sources/\(file)") else {
                Issue.record("Sources/\(file) does not exist")
                continue
            }
            let name = NSRegularExpression.escapedPattern(for: String(function.prefix { $0 != "(" }))
            let declarations = try code.locations(matching: #"\b(func|var|let|case|struct|enum) "# + name + #"\b"#)
            #expect(!declarations.isEmpty, "\(file) does not declare \(function)")
        }
    }

    /// Swift has no access level for the files of one type.
    @Test(arguments: [
        (pattern: #"\b(connections|pool)\.endpoints\b"#, owner: "Connections/ConnectionPool"),
        (pattern: #"\.lifecycle = "#, owner: "Requests/RequestTable"),
    ])
    func onlyItsOwnerUsesTheStateOfAClient(pattern: String, owner: String) throws {
        let folder = "Sources/LeaseholdClientCore"
        for file in try Repository.files(below: folder) where !file.hasPrefix("\(folder)/\(owner)") {
            #expect(try Code(path: file).locations(matching: pattern) == [])
        }
    }

    /// The targets below `Sources` and their dependencies, as `Package.swift` declares them.
    static func dependencies(in package: String) throws -> [String: Set<String>] {
        let target = try NSRegularExpression(
            pattern: #"\.(?:target|executableTarget)\(\s*name: "(\w+)"(?:,\s*dependencies: \[([^\]]*)\])?"#)
        var dependencies: [String: Set<String>] = [:]
        for match in target.matches(in: package, range: NSRange(package.startIndex..., in: package)) {
            guard let name = Range(match.range(at: 1), in: package) else { continue }
            let list = Range(match.range(at: 2), in: package).map { String(package[$0]) } ?? ""
            let names = list.components(separatedBy: "\"").enumerated().filter { $0.offset % 2 == 1 }.map(\.element)
            dependencies[String(package[name])] = Set(names)
        }
        return dependencies
    }

    /// An application compiles everything that the SDK depends on.
    @Test func sdkDoesNotDependOnTheCodeOfNodes() throws {
        let declared = try Self.dependencies(in: Repository.text("Package.swift"))
        var (reached, unvisited) = (Set<String>(), ["Leasehold"])
        while let target = unvisited.popLast() {
            if reached.insert(target).inserted { unvisited += try #require(declared[target]) }
        }
        #expect(reached.contains("LeaseholdWire"))
        #expect(reached.isDisjoint(with: ["Raft", "LeaseStateMachine"]))
    }
}

import Foundation
import Testing

/// Checks the layout of the repository, and patterns that are never allowed.
struct LayoutTests {
    static let endings = ["swift", "c", "h"]

    static func files(below folders: [String]) throws -> [String] {
        try folders.flatMap { try Repository.files(below: $0, endings: endings) }
    }

    @Test func noForcedUnwrapsOrLeftoverNotes() throws {
        let patterns = [#"\btry!"#, #"\bas!"#, #"\bfatalError\("#]
        for file in try Self.files(below: ["Sources", "Simulation", "Tools"]) {
            let code = try Code(path: file)
            for pattern in patterns {
                let found = try code.locations(matching: pattern)
                #expect(found.isEmpty, "\(found)")
            }
            let text = try Repository.text(file)
            // Assembled from parts, so that a search does not find this file.
            for word in ["TO" + "DO", "FIX" + "ME", "XX" + "X"] {
                #expect(!text.contains(word), "\(file) says \(word)")
            }
        }
    }

    @Test func topLevelFoldersAreKnown() throws {
        let allowed: Set = [
            "Package.swift", "Package.resolved", "Sources", "Tests", "Simulation", "Tools", "README.md", "LICENSE",
        ]
        let found = try FileManager.default.contentsOfDirectory(atPath: Repository.root.path())
        #expect(found.filter { !$0.hasPrefix(".") && !allowed.contains($0) } == [])
    }

    @Test func packageHasNoDependencies() throws {
        #expect(try Code(path: "Package.swift").locations(matching: #"\.package\("#) == [])
    }

    /// They belong in `Simulation/Planted`.
    @Test func productionCodeContainsNoPlantedBugs() throws {
        for file in try Self.files(below: ["Sources"]) + ["Package.swift"] {
            #expect(try !Repository.text(file).lowercased().contains("planted"), "\(file)")
        }
    }

    @Test func productionCodeDoesNotImportFoundation() throws {
        for file in try Self.files(below: ["Sources"]) {
            let found = try Code(path: file).locations(matching: #"\bimport (Foundation|Dispatch)"#)
            #expect(found.isEmpty, "\(found)")
        }
    }

    /// `withoutActuallyEscaping` compiles the length of its file's path into the program. Builds in different folders
    /// then differ, unless the file has a fixed name.
    @Test func productionCodeDoesNotDependOnItsPath() throws {
        for file in try Self.files(below: ["Sources"]) {
            let code = try Code(path: file)
            let found = try code.locations(matching: #"\bwithoutActuallyEscaping\b"#)
            let hasFixedName = try !code.locations(matching: #"#sourceLocation\(file:"#).isEmpty
            #expect(found.isEmpty || hasFixedName, "\(found) needs #sourceLocation, as in BodyTask.swift")
        }
    }
}

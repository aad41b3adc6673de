import Foundation
import Testing

/// Checks what the documentation tool does not: the lists of pages, and the program that a page shows as a whole.
struct PageTests {
    /// `Tests/EndToEnd/clients/test_swift_server.py` builds and runs these files.
    @Test(arguments: ["main.swift", "LeaseAdapters.swift"]) func serverPageShowsTheWholeProgram(file: String) throws {
        let page = try Repository.text("Sources/Leasehold/Leasehold.docc/SwiftServer.md")
        let program = try Repository.text("Tools/examples/server/\(file)")
        #expect(page.contains("```swift\n\(program)```\n"))
    }

    /// The index is also the navigation of the site.
    @Test func manualListsEveryPageAndGuide() throws {
        let index = try Repository.text("Tools/manual/README.md")
        for file in try Repository.files(below: "Tools/manual", endings: ["md"]) where !file.hasSuffix("/README.md") {
            #expect(index.contains("](\(file.dropFirst("Tools/manual/".count))) |"), "\(file)")
        }
        for file in try Repository.files(below: "Sources/Leasehold/Leasehold.docc", endings: ["md"]) {
            #expect(index.contains("](../../\(file)) |"), "\(file)")
        }
    }

    @Test func everyPageIsListed() throws {
        let folder = "Sources/Leasehold/Leasehold.docc"
        let start = try Repository.text("\(folder)/Leasehold.md")
        for file in try Repository.files(below: folder, endings: ["md"]) where !file.hasSuffix("/Leasehold.md") {
            let name = file.dropFirst(folder.count + 1)
            #expect(start.contains("](\(name))\n"), "\(name)")
        }
    }
}

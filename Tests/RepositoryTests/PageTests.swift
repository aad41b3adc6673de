import Foundation
import Testing

/// Checks what the documentation tool does not: the README, and the program that a page shows as a whole.
struct PageTests {
    @Test func readmeIsShortAndItsLinksLeadSomewhere() throws {
        let text = try Repository.text("README.md")
        #expect(text.split(whereSeparator: \.isWhitespace).count <= 900)
        let links = text.components(separatedBy: "](").dropFirst().compactMap { $0.components(separatedBy: ")").first }
        #expect(!links.isEmpty)
        for link in links where !link.hasPrefix("https://") {
            #expect(FileManager.default.fileExists(atPath: Repository.root.appending(path: link).path()), "\(link)")
        }
    }

    @Test func singletonWorkerPageShowsTheWholeProgram() throws {
        let page = try Repository.text("Sources/Leasehold/Leasehold.docc/SingletonWorker.md")
        let program = try Repository.text("Tools/examples/worker/main.swift")
        #expect(page.contains("```swift\n\(program)```\n"))
    }

    /// `Tools/end-to-end/run swift-server` builds and runs these files.
    @Test(arguments: ["main.swift", "LeaseAdapters.swift"]) func serverPageShowsTheWholeProgram(file: String) throws {
        let page = try Repository.text("Sources/Leasehold/Leasehold.docc/SwiftServer.md")
        let program = try Repository.text("Tools/examples/server/\(file)")
        #expect(page.contains("```swift\n\(program)```\n"))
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

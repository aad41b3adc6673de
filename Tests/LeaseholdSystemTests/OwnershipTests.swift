import Glibc
import LeaseholdSystem
import TestSupport
import XCTest

final class OwnershipTests: XCTestCase {
    private var folder: TemporaryDirectory!
    private var data: String { "\(folder.path)/parent/data" }

    override func setUpWithError() throws {
        folder = try TemporaryDirectory()
        try FileSystem.makeDirectory(data)
    }

    override func tearDown() { folder = nil }

    func testPrivateAndMissingDirectoriesAreSafe() throws {
        XCTAssertNil(try FileSystem.pathControlledByOthers(to: data))
        XCTAssertNil(try FileSystem.pathControlledByOthers(to: "\(data)/../missing/too"))
    }

    func testWritableDirectoryIsFoundBehindALink() {
        forEachCase([0o770, 0o707, 0o1777] as [mode_t]) { mode in
            try requireEqual(chmod(data, mode), 0)
            try requireEqual(symlink("parent/data", "\(folder.path)/link"), 0)
            defer { unlink("\(folder.path)/link") }
            XCTAssertEqual(try FileSystem.pathControlledByOthers(to: "\(folder.path)/link"), data)
        }
    }

    func testWritableParentMustBeSticky() throws {
        let parent = "\(folder.path)/parent"
        try requireEqual(chmod(parent, 0o777), 0)
        XCTAssertEqual(try FileSystem.pathControlledByOthers(to: data), parent)
        try requireEqual(chmod(parent, 0o1777), 0)
        XCTAssertNil(try FileSystem.pathControlledByOthers(to: data))
    }

    /// Only root can give a file away.
    func testEntryOfAnotherUserIsFound() throws {
        try XCTSkipUnless(geteuid() == 0, "needs root")
        let cases: [String] = ["parent", "parent/data", "parent/data/1.log"]
        forEachCase(cases) { name in
            try FileSystem.writeAll([], to: "\(data)/1.log")
            try requireEqual(lchown("\(folder.path)/\(name)", 65_534, 65_534), 0)
            XCTAssertEqual(try FileSystem.pathControlledByOthers(to: data), "\(folder.path)/\(name)")
        }
    }
}

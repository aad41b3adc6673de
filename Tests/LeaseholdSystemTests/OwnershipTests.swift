import Glibc
import LeaseholdSystem
import Testing

struct OwnershipTests {
    private let folder: TemporaryDirectory
    private var data: String { "\(folder.path)/parent/data" }

    init() throws {
        folder = try TemporaryDirectory()
        try FileSystem.makeDirectory(data)
    }

    @Test func privateAndMissingDirectoriesAreSafe() throws {
        #expect(try FileSystem.pathControlledByOthers(to: data) == nil)
        #expect(try FileSystem.pathControlledByOthers(to: "\(data)/../missing/too") == nil)
    }

    @Test(arguments: [0o770, 0o707, 0o1777] as [mode_t]) func writableDirectoryIsFoundBehindALink(mode: mode_t) throws {
        try #require(chmod(data, mode) == 0 && symlink("parent/data", "\(folder.path)/link") == 0)
        defer { unlink("\(folder.path)/link") }
        #expect(try FileSystem.pathControlledByOthers(to: "\(folder.path)/link") == data)
    }

    @Test func writableParentMustBeSticky() throws {
        let parent = "\(folder.path)/parent"
        try #require(chmod(parent, 0o777) == 0)
        #expect(try FileSystem.pathControlledByOthers(to: data) == parent)
        try #require(chmod(parent, 0o1777) == 0)
        #expect(try FileSystem.pathControlledByOthers(to: data) == nil)
    }

    /// Only root can give a file away.
    @Test(.enabled(if: geteuid() == 0), arguments: ["parent", "parent/data", "parent/data/1.log"])
    func entryOfAnotherUserIsFound(name: String) throws {
        try FileSystem.writeAll([], to: "\(data)/1.log")
        try #require(lchown("\(folder.path)/\(name)", 65_534, 65_534) == 0)
        #expect(try FileSystem.pathControlledByOthers(to: data) == "\(folder.path)/\(name)")
    }
}

import LeaseholdBase
import LeaseholdSystem
import Testing

struct FileTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory() }

    @Test func writtenBytesAreReadAtTheirOffset() throws {
        let file = try File("\(directory.path)/a", .create)
        try file.write(([1, 2, 3] as [UInt8]).span.bytes, at: 0)
        try file.write(([9] as [UInt8]).span.bytes, at: 1)
        try file.synchronizeData()
        var bytes: [UInt8] = [7]
        #expect(try file.read(at: 0, count: 3, appendingTo: &bytes) == 3)
        #expect(bytes == [7, 1, 9, 3])
        #expect(try file.read(at: 2, count: 10, appendingTo: &bytes) == 1)
        #expect(bytes == [7, 1, 9, 3, 3])
        #expect(try file.size() == 3)
        try file.truncate(to: 1)
        #expect(try FileSystem.readAll("\(directory.path)/a") == [1])
    }

    @Test func filledFileContainsZeros() throws {
        let path = "\(directory.path)/segment"
        try File(path, .create).fillWithZeros(0..<(1 << 20) + 17)
        let bytes = try FileSystem.readAll(path)
        #expect(bytes.count == (1 << 20) + 17)
        #expect(bytes.allSatisfy { $0 == 0 })
        let error = #expect(throws: SystemError.self) { _ = try File(path, .create) }
        #expect(error?.code == .fileExists)
    }

    @Test func filesAreCreatedListedRenamedAndRemoved() throws {
        let inner = "\(directory.path)/x/y/z"
        try FileSystem.makeDirectory(inner)
        try FileSystem.makeDirectory(inner)
        for name in ["b", "a", "B", "ä"] { try FileSystem.writeAll([1], to: "\(inner)/\(name)") }
        #expect(try FileSystem.list(inner) == ["B", "a", "b", "ä"])
        try FileSystem.rename("\(inner)/a", to: "\(inner)/b")
        try FileSystem.synchronizeDirectory(inner)
        #expect(try FileSystem.list(inner) == ["B", "b", "ä"])
        #expect(try FileSystem.kind(of: inner) == .directory)
        #expect(try FileSystem.kind(of: "\(inner)/b") == .file)
        #expect(try FileSystem.kind(of: "\(inner)/b/c") == .missing)
        try FileSystem.removeTree("\(directory.path)/x")
        #expect(try FileSystem.list(directory.path) == [])
        #expect(try FileSystem.freeBytes(at: directory.path) > 0)
    }

    @Test func exclusiveRenameKeepsAnExistingFile() throws {
        let (old, new) = ("\(directory.path)/old", "\(directory.path)/new")
        try FileSystem.writeAll([1], to: old)
        try FileSystem.writeAll([2], to: new)
        let error = #expect(throws: SystemError.self) { try FileSystem.renameWithoutReplacing(old, to: new) }
        #expect(error == SystemError(call: .rename, code: .fileExists))
        #expect(try FileSystem.readAll(old) == [1] && FileSystem.readAll(new) == [2])
        try FileSystem.remove(new)
        try FileSystem.renameWithoutReplacing(old, to: new)
        #expect(try FileSystem.list(directory.path) == ["new"] && FileSystem.readAll(new) == [1])
    }

    @Test func errorsContainTheCallAndTheReason() throws {
        let error = #expect(throws: SystemError.self) { _ = try FileSystem.readAll("\(directory.path)/none") }
        #expect(error == SystemError(call: .open, code: .notFound))
        #expect(error?.description == "open: No such file or directory")
    }

    @Test func directoryHasOneOwner() throws {
        do {
            let lock = try DirectoryLock(directory.path)
            let error = #expect(throws: DirectoryLockError.self) { _ = try DirectoryLock(directory.path) }
            #expect(error == .alreadyLocked(directory: directory.path))
            _ = consume lock
        }
        let again = try DirectoryLock(directory.path)
        _ = consume again
    }
}

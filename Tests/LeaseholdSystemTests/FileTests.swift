import LeaseholdBase
import LeaseholdSystem
import TestSupport
import XCTest

final class FileTests: XCTestCase {
    var directory: TemporaryDirectory!
    override func setUpWithError() throws {
        directory = try TemporaryDirectory()
    }

    override func tearDown() { directory = nil }

    func testWrittenBytesAreReadAtTheirOffset() throws {
        let file = try File("\(directory.path)/a", .create)
        try file.write(([1, 2, 3] as [UInt8]).span.bytes, at: 0)
        try file.write(([9] as [UInt8]).span.bytes, at: 1)
        try file.synchronizeData()
        var bytes: [UInt8] = [7]
        XCTAssertEqual(try file.read(at: 0, count: 3, appendingTo: &bytes), 3)
        XCTAssertEqual(bytes, [7, 1, 9, 3])
        XCTAssertEqual(try file.read(at: 2, count: 10, appendingTo: &bytes), 1)
        XCTAssertEqual(bytes, [7, 1, 9, 3, 3])
        XCTAssertEqual(try file.size(), 3)
        try file.truncate(to: 1)
        XCTAssertEqual(try FileSystem.readAll("\(directory.path)/a"), [1])
    }

    func testTailIsReadFromAFileOfAnySize() throws {
        let path = "\(directory.path)/log"
        try FileSystem.writeAll([1, 2], to: path)
        XCTAssertEqual(try FileSystem.readTail(path, maxBytes: 3), [1, 2])
        try FileSystem.writeAll([UInt8](repeating: 0, count: 2 << 20) + [1, 2], to: path)
        XCTAssertEqual(try FileSystem.readTail(path, maxBytes: 3), [0, 1, 2])
    }

    func testFilledFileContainsZeros() throws {
        let path = "\(directory.path)/segment"
        try File(path, .create).fillWithZeros(0..<(1 << 20) + 17)
        let bytes = try FileSystem.readAll(path, maxBytes: 16 << 20)
        XCTAssertEqual(bytes.count, (1 << 20) + 17)
        assertAll(bytes) { $0 == 0 }
        let error = assertThrows(SystemError.self) { _ = try File(path, .create) }
        XCTAssertEqual(error?.code, .fileExists)
    }

    func testFilesAreCreatedListedRenamedAndRemoved() throws {
        let inner = "\(directory.path)/x/y/z"
        try FileSystem.makeDirectory(inner)
        try FileSystem.makeDirectory(inner)
        for name in ["b", "a", "B", "ä"] { try FileSystem.writeAll([1], to: "\(inner)/\(name)") }
        XCTAssertEqual(try FileSystem.list(inner), ["B", "a", "b", "ä"])
        try FileSystem.rename("\(inner)/a", to: "\(inner)/b")
        try FileSystem.synchronizeDirectory(inner)
        XCTAssertEqual(try FileSystem.list(inner), ["B", "b", "ä"])
        XCTAssertEqual(try FileSystem.kind(of: inner), .directory)
        XCTAssertEqual(try FileSystem.kind(of: "\(inner)/b"), .file)
        XCTAssertEqual(try FileSystem.kind(of: "\(inner)/b/c"), .missing)
        try FileSystem.removeTree("\(directory.path)/x")
        XCTAssertEqual(try FileSystem.list(directory.path), [])
        XCTAssertGreaterThan(try FileSystem.freeBytes(at: directory.path), 0)
    }

    func testExclusiveRenameKeepsAnExistingFile() throws {
        let (old, new) = ("\(directory.path)/old", "\(directory.path)/new")
        try FileSystem.writeAll([1], to: old)
        try FileSystem.writeAll([2], to: new)
        let error = assertThrows(SystemError.self) { try FileSystem.renameWithoutReplacing(old, to: new) }
        XCTAssertEqual(error, SystemError(call: .rename, code: .fileExists, path: new))
        XCTAssertEqual(try FileSystem.readAll(old), [1])
        XCTAssertEqual(try FileSystem.readAll(new), [2])
        try FileSystem.remove(new)
        try FileSystem.renameWithoutReplacing(old, to: new)
        XCTAssertEqual(try FileSystem.list(directory.path), ["new"])
        XCTAssertEqual(try FileSystem.readAll(new), [1])
    }

    func testErrorsContainTheCallTheReasonAndThePath() throws {
        let path = "\(directory.path)/none"
        let error = assertThrows(SystemError.self) { _ = try File(path, .read) }
        XCTAssertEqual(error, SystemError(call: .open, code: .notFound, path: path))
        XCTAssertEqual(error?.description, "open: No such file or directory")
        XCTAssertEqual(error?.descriptionWithPath, "\(path): open: No such file or directory")
    }

    func testFileIsReadUpToItsLimit() throws {
        let path = "\(directory.path)/a"
        let bytes = (0..<128 << 10).map { UInt8($0 % 251) }
        try FileSystem.writeAll(bytes, to: path)
        XCTAssertEqual(try FileSystem.readAll(path, maxBytes: 128 << 10), bytes)
        try FileSystem.writeAll(bytes + [0], to: path)
        for path in [path, "/dev/zero"] {
            let error = assertThrows(FileReadError.self) { _ = try FileSystem.readAll(path, maxBytes: 128 << 10) }
            XCTAssertEqual(error?.description, "it exceeds the limit of 128 KiB")
        }
    }

    func testPipeIsReadOnceButNotRepeatedly() throws {
        let path = "\(directory.path)/pipe"
        XCTAssertEqual(mkfifo(path, 0o600), 0)
        for path in [path, "-"] {
            let error = assertThrows(FileReadError.self) { _ = try FileSystem.readAll(path, .repeatedly) }
            XCTAssertEqual(error, .notRepeatable)
        }
        // More than a pipe holds.
        let bytes = (0..<200_000).map { UInt8($0 % 251) }
        Thread.detachNewThread {
            let descriptor = open(path, O_WRONLY)
            try? StandardStream(descriptor: descriptor).writeAll(bytes)
            close(descriptor)
        }
        XCTAssertEqual(try FileSystem.readAll(path, .once), bytes)
    }

    func testDirectoryHasOneOwner() throws {
        do {
            let lock = try DirectoryLock(directory.path)
            let error = assertThrows(DirectoryLockError.self) { _ = try DirectoryLock(directory.path) }
            XCTAssertEqual(error, .alreadyLocked(directory: directory.path))
            _ = consume lock
        }
        let again = try DirectoryLock(directory.path)
        _ = consume again
    }
}

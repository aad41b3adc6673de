import LeaseholdBase
import LeaseholdSystem
import TestSupport
import XCTest

final class DirectoryLockTests: XCTestCase {
    var directory: TemporaryDirectory!
    var lockFile: String!

    override func setUpWithError() throws {
        directory = try TemporaryDirectory()
        lockFile = "\(directory.path)/lock"
    }

    override func tearDown() { directory = nil }

    private func expect(_ state: DirectoryLock.State, _ expected: DirectoryLock.State) {
        XCTAssertEqual(state, expected)
    }

    func testDeletedLockFileDoesNotUnlockTheDirectory() throws {
        let lock = try DirectoryLock(directory.path)
        let isDirectoryLocked = lock.isDirectoryLocked
        XCTAssertTrue(isDirectoryLocked)
        try FileSystem.remove(lockFile)
        let error = assertThrows(DirectoryLockError.self) { _ = try DirectoryLock(directory.path) }
        XCTAssertEqual(error, .alreadyLocked(directory: directory.path))
        XCTAssertEqual(try FileSystem.list(directory.path), [], "the refused process left a file")
        _ = consume lock
    }

    /// On some network file systems, a process on another machine locks only the file.
    func testLockOfTheFileAloneIsRespected() throws {
        do {
            let old = try File(lockFile, .openOrCreate)
            try old.lock()
            let error = assertThrows(DirectoryLockError.self) { _ = try DirectoryLock(directory.path) }
            XCTAssertEqual(error, .alreadyLocked(directory: directory.path))
            _ = consume old
        }
        let lock = try DirectoryLock(directory.path)
        let old = try File(lockFile, .openOrCreate)
        let error = assertThrows(SystemError.self) { try old.lock() }
        XCTAssertEqual(error?.code, .wouldBlock)
        _ = consume lock
    }

    func testDeletedLockFileIsCreatedAndLockedAgain() throws {
        var lock = try DirectoryLock(directory.path)
        expect(lock.check(), .held)
        try FileSystem.remove(lockFile)
        expect(lock.check(), .restored)
        expect(lock.check(), .held)
        let old = try File(lockFile, .openOrCreate)
        assertThrows(SystemError.self) { try old.lock() }
    }

    func testReplacedLockFileIsDetected() throws {
        var lock = try DirectoryLock(directory.path)
        try FileSystem.remove(lockFile)
        let other = try File(lockFile, .openOrCreate)
        try other.lock()
        expect(lock.check(), .takenOver)
        _ = consume other
    }

    func testMovedDirectoryIsDetected() {
        forEachCase([true, false]) { isReplaced in
            let path = "\(directory.path)/data"
            try FileSystem.makeDirectory(path)
            var lock = try DirectoryLock(path)
            try FileSystem.rename(path, to: path + "-moved")
            if isReplaced { try FileSystem.makeDirectory(path) }
            expect(lock.check(), .directoryReplaced)
            XCTAssertEqual(try FileSystem.kind(of: "\(path)/lock"), .missing, "the other directory was changed")
        }
    }

    func testCallsUseTheOpenDirectoryAfterAMove() throws {
        let path = "\(directory.path)/data"
        try FileSystem.makeDirectory(path)
        let open = try Directory(path)
        try FileSystem.rename(path, to: path + "-moved")
        try FileSystem.makeDirectory(path)
        try open.makeDirectory("inner")
        try open.makeDirectory("inner")
        _ = try File("inner/a", in: open, .create)
        try open.rename("inner/a", to: "inner/b")
        try open.synchronize("inner")
        XCTAssertEqual(try open.list("inner"), ["b"])
        XCTAssertEqual(try open.list(""), ["inner"])
        XCTAssertEqual(try FileSystem.list(path), [])
        XCTAssertEqual(try FileSystem.list(path + "-moved/inner"), ["b"])
        try open.remove("inner/b")
        XCTAssertEqual(try open.list("inner"), [])
        XCTAssertFalse(open.isStillAtPath)
    }
}

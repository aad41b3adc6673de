import LeaseholdBase
import LeaseholdSystem
import Testing

struct DirectoryLockTests {
    let directory: TemporaryDirectory
    let lockFile: String

    init() throws {
        directory = try TemporaryDirectory()
        lockFile = "\(directory.path)/lock"
    }

    private func expect(_ state: DirectoryLock.State, _ expected: DirectoryLock.State) { #expect(state == expected) }

    @Test func deletedLockFileDoesNotUnlockTheDirectory() throws {
        let lock = try DirectoryLock(directory.path)
        let isDirectoryLocked = lock.isDirectoryLocked
        #expect(isDirectoryLocked)
        try FileSystem.remove(lockFile)
        let error = #expect(throws: DirectoryLockError.self) { _ = try DirectoryLock(directory.path) }
        #expect(error == .alreadyLocked(directory: directory.path))
        #expect(try FileSystem.list(directory.path) == [], "the refused process left a file")
        _ = consume lock
    }

    /// On some network file systems, a process on another machine locks only the file.
    @Test func lockOfTheFileAloneIsRespected() throws {
        do {
            let old = try File(lockFile, .openOrCreate)
            try old.lock()
            let error = #expect(throws: DirectoryLockError.self) { _ = try DirectoryLock(directory.path) }
            #expect(error == .alreadyLocked(directory: directory.path))
            _ = consume old
        }
        let lock = try DirectoryLock(directory.path)
        let old = try File(lockFile, .openOrCreate)
        let error = #expect(throws: SystemError.self) { try old.lock() }
        #expect(error?.code == .wouldBlock)
        _ = consume lock
    }

    @Test func deletedLockFileIsCreatedAndLockedAgain() throws {
        var lock = try DirectoryLock(directory.path)
        expect(lock.check(), .held)
        try FileSystem.remove(lockFile)
        expect(lock.check(), .restored)
        expect(lock.check(), .held)
        let old = try File(lockFile, .openOrCreate)
        #expect(throws: SystemError.self) { try old.lock() }
    }

    @Test func replacedLockFileIsDetected() throws {
        var lock = try DirectoryLock(directory.path)
        try FileSystem.remove(lockFile)
        let other = try File(lockFile, .openOrCreate)
        try other.lock()
        expect(lock.check(), .takenOver)
        _ = consume other
    }

    @Test(arguments: [true, false]) func movedDirectoryIsDetected(isReplaced: Bool) throws {
        let path = "\(directory.path)/data"
        try FileSystem.makeDirectory(path)
        var lock = try DirectoryLock(path)
        try FileSystem.rename(path, to: path + "-moved")
        if isReplaced { try FileSystem.makeDirectory(path) }
        expect(lock.check(), .directoryReplaced)
        #expect(try FileSystem.kind(of: "\(path)/lock") == .missing, "the other directory was changed")
    }

    @Test func callsUseTheOpenDirectoryAfterAMove() throws {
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
        #expect(try open.list("inner") == ["b"] && open.list("") == ["inner"])
        #expect(try FileSystem.list(path) == [] && FileSystem.list(path + "-moved/inner") == ["b"])
        try open.remove("inner/b")
        #expect(try open.list("inner") == [] && !open.isStillAtPath)
    }
}

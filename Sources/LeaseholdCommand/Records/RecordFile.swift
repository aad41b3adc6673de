internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdSystem

/// The record of a lease as a file, which the command of `leasehold run --record` reads and changes.
final class RecordFile {
    /// A new directory that only this user can read. The command may replace the file by renaming another one.
    private let directory: String
    private var original: [UInt8] = []
    /// The directory, locked. systemd-tmpfiles removes old files in `/tmp`, but skips a locked directory.
    private var lock: File?

    /// The path of the file.
    var path: String { "\(directory)/record" }

    /// Chooses a path. Nothing is created yet.
    init() throws(SystemError) { directory = try FileSystem.temporaryPath() }

    /// Creates the file. It is empty if the lease has no record.
    func create(_ record: StoredRecord?) throws(SystemError) {
        original = record?.content ?? []
        try FileSystem.makeDirectory(directory)
        lock = try Self.openLocked(directory)
        try FileSystem.writeAll(original, to: path)
    }

    /// The cleaner itself locks each directory while it looks at it, so this retries for a moment. On a file system
    /// without locks, the directory stays unlocked.
    private static func openLocked(_ directory: String) throws(SystemError) -> File {
        let file = try File(directory, .directory)
        let end = SystemClocks.monotonic + .milliseconds(100)
        while true {
            do throws(SystemError) { try file.lock() } catch {
                if error.code == .wouldBlock {
                    guard SystemClocks.monotonic < end else { throw error }
                    SystemClocks.sleep(.milliseconds(1))
                    continue
                }
            }
            return file
        }
    }

    /// The write that saves what the command has left. Nil if the file is unchanged, or missing: a cleaner that ignores
    /// the lock may have removed it.
    func change(of name: String, claim: RecordWrite.ClaimAction) throws(CommandError) -> RecordWrite? {
        guard (try? FileSystem.kind(of: path)) != .missing else {
            Runner.warn("the record file of \(printable(name)) is missing, so the record stays as it is")
            return nil
        }
        let content = try Self.read(path, .repeatedly)
        return content == original ? nil : RecordWrite(name: name, content: content, claim: claim)
    }

    /// Removes the file and its directory.
    func remove() { try? FileSystem.removeTree(directory) }

    /// Reads the content of a record from a file.
    static func read(_ path: String, _ frequency: FileSystem.ReadFrequency) throws(CommandError) -> [UInt8] {
        do throws(FileReadError) { return try FileSystem.readAll(path, maxBytes: Limits.recordBytes, frequency) } catch
        {
            if case .tooLarge = error { throw CommandError(LeaseError.recordTooLong) }
            throw CommandError(.ioError, "\(path): \(error)")
        }
    }
}

extension FileSystem {
    /// A random path in the folder for temporary files. Nothing is created.
    static func temporaryPath() throws(SystemError) -> String {
        let parent = CurrentProcess.environment("TMPDIR").flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
        return "\(parent)/leasehold-\(hexadecimal(try SystemRandom.next()))"
    }
}

internal import CommandLineToolkit
internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdSystem

/// The record of a lease as a file, which the command of `leasehold run --record` reads and changes.
struct RecordFile {
    /// A new directory that only this user can read. The command may replace the file by renaming another one.
    private let directory: String
    private var original: [UInt8] = []

    /// The path of the file.
    var path: String { "\(directory)/record" }

    /// Chooses a path. Nothing is created yet.
    init() throws(SystemError) { directory = try FileSystem.temporaryPath() }

    /// Creates the file. It is empty if the lease has no record.
    mutating func create(_ record: StoredRecord?) throws(SystemError) {
        original = record?.content ?? []
        try FileSystem.makeDirectory(directory)
        try FileSystem.writeAll(original, to: path)
    }

    /// The write that saves what the command has left. Nil if the file is unchanged. Without a file, it is a deletion.
    func change(of name: String, claim: RecordWrite.ClaimAction) throws(CommandError) -> RecordWrite? {
        let content = (try? FileSystem.kind(of: path)) == .missing ? nil : try Self.read(path)
        return content == original ? nil : RecordWrite(name: name, content: content, claim: claim)
    }

    /// Removes the file and its directory.
    func remove() { try? FileSystem.removeTree(directory) }

    /// Reads the content of a record from a file.
    static func read(_ path: String) throws(CommandError) -> [UInt8] {
        do throws(SystemError) {
            if try File(path, .read).size() <= Limits.recordBytes { return try FileSystem.readAll(path) }
        } catch { throw CommandError(.ioError, "\(path): \(error)") }
        throw CommandError(LeaseError.recordTooLong)
    }
}

extension FileSystem {
    /// A random path in the folder for temporary files. Nothing is created.
    static func temporaryPath() throws(SystemError) -> String {
        let parent = CurrentProcess.environment("TMPDIR").flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
        return "\(parent)/leasehold-\(hexadecimal(try SystemRandom.next()))"
    }
}

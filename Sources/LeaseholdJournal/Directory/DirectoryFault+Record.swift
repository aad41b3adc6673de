package import LeaseholdBase

/// The record of a fault is an empty file, so a crash cannot tear it. Its name contains the incarnation, so it does not
/// apply after a ``DirectoryReplacement``.
extension DirectoryFault {
    private var filePrefix: String {
        switch self {
        case .rolledBack: "rolled-back-"
        case .diverged: "diverged-"
        case .stateDiverged: "state-diverged-"
        }
    }

    private func file(for incarnation: Incarnation) -> String { filePrefix + hexadecimal(incarnation.rawValue) }

    /// How many directories have had this fault since the folder was last emptied.
    package func count(on disk: inout some Disk) throws(JournalError) -> Int {
        do {
            return try disk.list("").count { $0.hasPrefix(filePrefix) }
        } catch {
            throw .disk(error, call: "list", file: "")
        }
    }

    /// Writes the record. It is durable when this returns.
    package func record(for incarnation: Incarnation, on disk: inout some Disk) throws(JournalError) {
        try disk.journalCreate(file(for: incarnation))
        try disk.journalSync(file(for: incarnation))
        try disk.journalSyncDirectory("")
    }

    /// Returns the recorded fault, or nil.
    package static func read(for incarnation: Incarnation, on disk: inout some Disk) throws(JournalError) -> Self? {
        for fault in allCases where try disk.journalFileExists(fault.file(for: incarnation)) { return fault }
        return nil
    }
}

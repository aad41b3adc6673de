package import LeaseholdBase

/// The record that an empty node has seen a cluster. Its directory never takes part in initializing another one.
///
/// The record is an empty file with the cluster's ID in its name, so a crash cannot tear it. It outlives a
/// ``DirectoryReplacement``.
package enum SeenCluster {
    private static let prefix = "seen-cluster-"

    /// Writes the record. It is durable when this returns.
    package static func record(_ cluster: ClusterID, on disk: inout some Disk) throws(JournalError) {
        let file = prefix + cluster.description
        try disk.journalCreate(file)
        try disk.journalSync(file)
        try disk.journalSyncDirectory("")
    }

    /// Returns the recorded cluster, or nil.
    package static func read(on disk: inout some Disk) throws(JournalError) -> ClusterID? {
        let files: [String]
        do { files = try disk.list("").sorted() } catch { throw .disk(error, call: "list", file: "") }
        for file in files {
            guard let text = file.removingPrefix(prefix) else { continue }
            guard let cluster = ClusterID(parsing: text) else {
                throw .corrupt(file: file, offset: 0, reason: "the name contains no cluster ID")
            }
            // The process that created the file may have ended before its name was durable.
            try disk.journalSyncDirectory("")
            return cluster
        }
        return nil
    }
}

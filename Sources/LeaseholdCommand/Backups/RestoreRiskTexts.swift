internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdWire

/// Says which data a restore would lose, and how to keep it. No advice may lose other data instead.
struct RestoreRiskTexts {
    let backup: SnapshotHeader
    /// Where the backup was read from.
    let path: String
    let target: RestoreTarget
    let directory: String

    private var previousFolder: String { "\(directory)/\(DirectoryReplacement.previous)" }
    private var source: String {
        Self.describe(LogPosition(index: backup.lastIndex, term: backup.lastTerm), at: backup.wallTime)
    }

    /// For running nodes whose logs are longer than the backup.
    func survivors(_ nodes: [NodeStatus]) -> String {
        let logs = nodes.map { "the node at \($0.clientAddress) has entry \($0.last)" }.joined(separator: ", and ")
        return "Surviving nodes may have newer data than the backup, which ends with \(source): \(logs). They would "
            + "join the new cluster without that data. To restore it, run leasehold backup save FILE --data DIR --force "
            + "on each of them, and restore the file with the highest term and, among those, the highest entry. If that "
            + "is still this backup, stop those nodes during the restore."
    }

    /// For the data directory itself.
    func current(_ contents: RestoreTarget.Contents, _ difference: RestoreTarget.Difference) -> String {
        let move = "would move to \(previousFolder)" + (target.deletesPrevious ? ", and replace the data there" : "")
        let fate = target.keepsCurrent ? move : "would be deleted"
        let preparation = target.deletesPrevious ? "move \(shellQuoted(previousFolder)) to a safe place, and " : ""
        let advice =
            difference == .newer
            ? "To restore the newer data, \(preparation)\(replacement(by: directory))."
            : "To keep both, stop the node, move the contents of \(shellQuoted(directory)) to a safe place, and then "
                + "restore the data that you choose."
        return "\(comparison(directory, contents, difference)) The data in \(directory) \(fate). \(advice)"
    }

    /// For its folder `previous`.
    func previous(_ contents: RestoreTarget.Contents, _ difference: RestoreTarget.Difference) -> String {
        let advice =
            difference == .newer
            ? "To restore the newer data, \(replacement(by: previousFolder))."
            : "To keep it, move that directory to a safe place first."
        return "\(comparison(previousFolder, contents, difference)) The data in \(previousFolder) would be deleted. "
            + advice
    }

    private func replacement(by folder: String) -> String {
        "give \(shellQuoted(folder)) instead of \(shellQuoted(path))"
    }

    private func comparison(
        _ folder: String, _ contents: RestoreTarget.Contents, _ difference: RestoreTarget.Difference
    ) -> String {
        let last = Self.describe(contents.last, at: contents.wallTime)
        switch difference {
        case .newer:
            let origin = contents.cluster == backup.cluster ? "" : ", in a cluster that was restored from the same one"
            return "\(folder) has newer data than the backup: \(last)\(origin), against \(source). The new cluster "
                + "would lack all changes to records, jobs, rules and settings between the two."
        case .otherHistory:
            return "\(folder) and the backup are two histories, which an earlier restore has separated: cluster "
                + "\(contents.cluster) up to \(last), and cluster \(backup.cluster) up to \(source). Whichever you "
                + "restore, the new cluster lacks any changes that the other one has had since they separated."
        case .unknownLineage:
            return "\(folder) may have changes that the backup lacks: it has data of cluster \(contents.cluster) up to "
                + "\(last), whose relation to the backup's cluster \(backup.cluster) is unknown."
        }
    }

    private static func describe(_ last: LogPosition, at time: WallTime) -> String {
        "entry \(last.index) of term \(last.term) from \(calendarTime(time)) UTC"
    }
}

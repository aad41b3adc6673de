internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdJournal
internal import LeaseholdReplica
internal import LeaseholdSystem
internal import LeaseholdWire

/// The reasons to refuse a restore. `--force` overrides all of them at once, so a refusal must list them all.
package struct RestoreGuards {
    private let isForced: Bool
    private var reasons: [(code: ErrorCode, text: String)] = []
    /// The other nodes that have answered. This node is judged by its directory.
    private var survivors: [NodeStatus] = []

    /// Guards that have found nothing yet.
    package init(isForced: Bool = false) { self.isForced = isForced }

    /// A restore would take a voter from a working cluster, and start a second one beside it.
    mutating func lookForLeader(among declaration: Declaration) throws(CommandError) {
        guard !isForced else { return }
        let addresses = (declaration.list.nodes + [declaration.own]).compactMap { Endpoint($0.clientAddress) }
        let probe = try ClusterProbe.askOrFail(
            .statusOfMembers, at: addresses, within: OldClusterEvidence.timeout,
            answerTime: OldClusterEvidence.answerTime)
        let evidence = OldClusterEvidence(probe, ownAddress: declaration.own.clientAddress) {
            Endpoint($0)?.isConfirmedMissing() == true
        }
        survivors = evidence.survivors
        if let status = evidence.workingNode {
            add(
                "The node at \(status.clientAddress) belongs to cluster \(status.cluster), which has a leader. This node "
                    + "would start a second cluster, which the other nodes do not join.")
        }
        for failure in evidence.refusingNodes {
            add(
                "The node at \(failure.address) is running, but does not say whether it has a leader (\(failure.detail)). "
                    + "Give the same settings as to leasehold serve, or stop all old nodes.")
        }
        if let hidden = evidence.hiddenEndpoint {
            add(
                "No name server has answered for \(hidden), so the old cluster may still be working. Repair the lookup of "
                    + "that name, or make sure that all old nodes have stopped.", .unreachable)
        }
    }

    /// Throws if any guard applies, including those that depend on the directory.
    func requireNone(
        restoring backup: borrowing Backup, from path: String, onto target: RestoreTarget, in directory: String,
        quarantine: Nanoseconds
    ) throws(CommandError) {
        guard !isForced else { return }
        var all = self
        let header = backup.header
        let texts = RestoreRiskTexts(backup: header, path: path, target: target, directory: directory)
        let ahead = survivors.filter { RestoreTarget.mayBeAhead($0, of: header) }
        if !ahead.isEmpty { all.add(texts.survivors(ahead)) }
        for risk in target.risks(ofRestoring: backup, quarantine: quarantine) {
            switch risk {
            case .current(let contents, let difference): all.add(texts.current(contents, difference))
            case .previous(let contents, let difference): all.add(texts.previous(contents, difference))
            case .shortQuarantine(let longestHold):
                let needed = formatDuration(QuarantineProposal(longestHold: longestHold).duration)
                all.add(
                    "A quarantine of \(formatDuration(quarantine)) is too short: clients have requested leases that last "
                        + "\(formatDuration(longestHold)), so two clients could hold the same lease. Give at least "
                        + "--quarantine \(needed), or leave the flag out.")
            }
        }
        guard let first = all.reasons.first else { return }
        // The message of an error is one line.
        let numbered = zip(1..., all.reasons).map { "(\($0)) \($1.text)" }.joined(separator: " ")
        let list = all.reasons.count == 1 ? first.text : numbered
        throw CommandError(first.code, "nothing was restored. \(list) Add --force only if you accept these risks")
    }

    private mutating func add(_ text: String, _ code: ErrorCode = .usage) { reasons.append((code, text)) }
}

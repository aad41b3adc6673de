import DiskSimulator
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft

/// Takes a backup from one node's disk in the middle of the run, with the production code, and restores new clusters
/// from it.
///
/// The backup contains exactly what was committed (property 4), in the state that all nodes had at that index (6), and
/// its file can be read back unchanged. A restored cluster starts above every index that the old cluster ever uses (13,
/// trap 45), and a later restore starts above an earlier one. The proposed quarantine outlasts every claim in the
/// backup (11).
struct BackupCheck {
    private let label: String
    private let backup: Backup
    /// The wall clock of the machine that restores, one second after the backup.
    private let clock: WallTime
    private let firstRestoration: Restoration

    /// Takes a backup from what the disk of one node would keep after a loss of power. The seed chooses the node. Nil
    /// if the disk contains nothing to back up.
    init?(_ world: World) {
        guard world.isBootstrapped, !world.nodes.isEmpty else { return nil }
        let node = world.nodes[Int(world.plan.seed % UInt64(world.nodes.count))]
        // The directory may be in the middle of its replacement.
        guard node.declared.belongsToCluster else { return nil }
        label = node.label
        var disk = node.disk.durableCopy(repaired: true)
        let stopped: StoppedNode
        do throws(BackupError) {
            stopped = try StoppedNode(
                recoveredFrom: &disk, seed: world.plan.seed, knownLevel: world.knownLevel)
        } catch {
            switch error {
            // The directory is empty, never belonged to a member, or contains no committed entry.
            case .journal(.notInitialized), .nothingCommitted: break
            default:
                world.violate(
                    .recoveryLosesNothing, by: node.label, "cannot create a backup of its disk: \(error)",
                    "the disk is not damaged")
            }
            return nil
        }
        backup = stopped.backup
        Self.checkRoundTrip(backup, label, world)
        clock = WallTime(backup.header.wallTime.rawValue + 1_000_000_000)
        guard let first = Self.restore(backup, at: clock, label, world) else { return nil }
        self.firstRestoration = first
    }

    /// Compares the backup with everything that the old cluster committed, also after the backup.
    func checkAtEnd(of world: World) {
        let (last, header) = (world.checks.committedIndex, backup.header)
        // Checked only now: the node may have learned of a commit before the ledger did.
        let ledger = world.checks.commitLedger
        guard header.lastIndex <= last, ledger.term(at: header.lastIndex) == header.lastTerm else {
            return world.violate(
                .logMatching, by: label,
                "created a backup that ends with entry \(header.lastIndex) of term \(header.lastTerm)",
                "the cluster has committed \(last), and that entry has term "
                    + "\(ledger.term(at: header.lastIndex) ?? .zero)"
            )
        }
        let digest = ClaimLedger.digest64(backup.machine.digest) | 1
        if let known = ledger.digest(at: header.lastIndex), known != digest {
            return world.violate(
                .stateMachineSafety, by: label, "created a backup of entry \(header.lastIndex) with digest \(digest)",
                "another backup of that entry has digest \(known)")
        }
        world.findings.countEvaluation(of: .tokensAfterRestore)
        guard firstRestoration.firstIndex > last else {
            return world.violate(
                .tokensIncrease, by: label,
                "a cluster restored from its backup starts at \(firstRestoration.firstIndex)",
                "the old cluster has reached \(last)")
        }
        // A cluster that begins ahead of the clock is above one that is installed or restored after it.
        if world.hasCorrectWallClocks, !clock.isUnset, firstRestoration.firstIndex > LogIndex(ticksAt: clock).next {
            return world.violate(
                .tokensIncrease, by: label,
                "a cluster restored from its backup starts at \(firstRestoration.firstIndex)",
                "the clock has only reached \(LogIndex(ticksAt: clock))")
        }
        checkQuarantineProposal(world)
        let later = WallTime(clock.rawValue + 1_000_000_000)
        guard let second = Self.restore(backup, at: later, label, world) else { return }
        guard second.firstIndex.rawValue >= firstRestoration.firstIndex.rawValue + 1 << 20 else {
            return world.violate(
                .tokensIncrease, by: label, "a second restoration one second later starts at \(second.firstIndex)",
                "the first one starts at \(firstRestoration.firstIndex)")
        }
        checkRestoredCluster(second, world)
    }

    /// A holder from before the backup may still consider itself the holder, but for no longer than the proposed
    /// quarantine: a renewal extends a claim by its TTL at most.
    private func checkQuarantineProposal(_ world: World) {
        let proposal = backup.machine.suggestedQuarantine
        for (name, tracked) in world.checks.claims.activeClaims
        where tracked.claim.rawValue <= backup.header.lastIndex.rawValue {
            // A member of a service excludes nobody.
            guard !tracked.isRevoked, tracked.capacity != Limits.unlimited,
                max(tracked.ttl, tracked.fullTTL) + tracked.lockDelay > UInt64(proposal.rawValue)
            else { continue }
            world.violate(
                .mutualExclusion, by: label, "its backup proposes a quarantine of \(proposal)",
                "the client of claim \(tracked.claim) of \(name) may rely on it for \(seconds(tracked.ttl))")
        }
    }

    /// Writes the backup to a file and reads it back.
    private static func checkRoundTrip(_ backup: Backup, _ label: String, _ world: World) {
        var bytes: [UInt8] = []
        var writer = BackupWriter(backup)
        while true { if writer.write(into: &bytes) != nil { break } }
        do throws(JournalError) {
            var reader = BackupReader(
                name: "backup", hashSeed: world.plan.seed, knownLevel: world.knownLevel)
            try unsafe reader.feed(bytes.span.bytes)
            let (read, _) = try reader.finish()
            if read.machine.digest != backup.machine.digest || read.header != backup.header {
                world.violate(
                    .stateMachineSafety, by: label, "a backup changed when it was read again", "\(backup.header)")
            }
        } catch {
            world.violate(
                .recoveryLosesNothing, by: label, "cannot read its new backup: \(error)", "the backup is not damaged")
        }
    }

    private static func restore(_ backup: Backup, at clock: WallTime, _ label: String, _ world: World) -> Restoration? {
        do throws(RestoreError) {
            return try Restoration(
                backup, as: Self.restoredNode, at: clock, quarantine: .seconds(86_400),
                seed: world.choices.bits(.seed, Int(clock.rawValue % 997)))
        } catch {
            // A wall clock may have jumped to the end of the indices.
            if error == .exhausted, LogIndex(ticksAt: clock).next >= .maxFirst { return nil }
            world.violate(
                .recoveryLosesNothing, by: label, "cannot restore its backup: \(error)", "its clock is correct")
            return nil
        }
    }

    private static var restoredNode: ListedNode {
        ListedNode(id: NodeID(1), peerAddress: "restored:7501", clientAddress: "restored:7401")
    }

    /// Starts a node in the restored directory. It must have every lease, without claims that could be renewed.
    private func checkRestoredCluster(_ restoration: Restoration, _ world: World) {
        var disk = SimulatedDisk()
        var mutableRestoration = restoration
        do throws(JournalError) {
            var configuration = JournalConfiguration(budgetBytes: world.plan.disk.journalBytes)
            configuration.segmentBytes = world.plan.disk.segmentBytes
            try mutableRestoration.make(on: &disk, configuration: configuration)
            let own = DeclaredNode(
                peerAddress: Self.restoredNode.peerAddress, clientAddress: Self.restoredNode.clientAddress)
            var running = ReplicaConfiguration(Declaration(alone: own))
            running.segmentBytes = configuration.segmentBytes
            running.knownLevel = world.knownLevel
            let replica = try Replica.open(
                running, disk: &disk, seed: 1,
                now: TimeReading(monotonic: MonotonicTime(1_000_000_000), wall: clock))
            for broken in replica.machine.violations() {
                world.violate(.stateMachineSafety, by: "a cluster restored from \(label)", broken, "")
            }
            // Waiters are not restored; they have to ask again.
            let before = backup.machine.claimCount - backup.machine.waiterCount
            let after = replica.machine.claimCount
            if before != after {
                world.violate(
                    .stateMachineSafety, by: "a cluster restored from \(label)", "has \(after) claims",
                    "the backup has \(before)")
            }
        } catch {
            world.violate(
                .recoveryLosesNothing, by: "a cluster restored from \(label)", "does not start: \(error)",
                "the disk is not damaged")
        }
    }
}

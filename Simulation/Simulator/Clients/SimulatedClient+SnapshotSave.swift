import DiskSimulator
import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire

/// Saves snapshots like the command `backup save`, with the same ``SnapshotDownload``, and reads them like a restore.
extension SimulatedClient {
    struct SnapshotSave {
        var download: SnapshotDownload
        /// The commit index when the save began. The snapshot must include it.
        let committedAtStart: LogIndex
        /// True if the save continues although the client has stopped its other work.
        let mustComplete: Bool
        var bytes: [UInt8] = []
        var reference: SnapshotReference?
    }

    /// Starts to save a snapshot unless one is in progress.
    func beginSnapshotSave(_ world: World, mustComplete: Bool = false) {
        guard snapshotSave == nil, core != nil else { return }
        var random = randomSource(.save, operationCount)
        let now = steadyNow(world)
        // Small chunks make the download slow, so that the state changes meanwhile.
        let most = max(1, world.plan.snapshots?.chunkBytes ?? 4_096)
        // A node that sends a snapshot to a client that does not read it creates no other for up to 30 s.
        let timeout = mustComplete ? .seconds(40) : random.duration(in: .milliseconds(300)...(.seconds(4)))
        var plan = SnapshotDownloadOptions(
            chunkBytes: mustComplete ? most : random.integer(in: max(1, most / 16)...most), timeout: timeout,
            creationTimeout: .seconds(mustComplete ? 40 : 15))
        if !mustComplete, random.chance(1, in: 3) {
            plan.node = NodeID(UInt64(random.integer(in: 1...world.plan.nodes)))
        }
        snapshotSave = SnapshotSave(
            download: SnapshotDownload(plan, now: now), committedAtStart: world.checks.committedIndex,
            mustComplete: mustComplete)
        world.scheduleTurn(self)
    }

    /// Continues the download, or cancels it if the client stops.
    func continueSnapshotSave(_ world: World, _ now: MonotonicTime) {
        guard let mustComplete = snapshotSave?.mustComplete else { return }
        guard mustComplete || acceptsNewWork, !isStopping else {
            if let request = snapshotSave?.download.request { core?.abandon(request, now: now) }
            return snapshotSave = nil
        }
        core?.mutate { core in snapshotSave?.download.step(&core, now: now) }
    }

    /// Handles the result of a request if it belongs to the download.
    func handleSnapshotResult(_ handle: RequestHandle, _ result: RequestResult, _ world: World) {
        guard snapshotSave?.download.request == handle, let core else { return }
        let now = steadyNow(world)
        world.record(.client, processIndex, value: 0) { "save: \(Self.describe(result))" }
        handleDownloadEvents(snapshotSave?.download.handleCompletion(of: handle, result, core, now: now) ?? [], world)
        // The next chunk is requested in a turn of its own.
        if snapshotSave != nil { world.scheduleTurn(self) }
    }

    private func handleDownloadEvents(_ events: [SnapshotDownload.Event], _ world: World) {
        for item in events {
            switch item {
            case .began(let reference, _):
                snapshotSave?.bytes = []
                snapshotSave?.reference = reference
            case .bytes(let bytes): snapshotSave?.bytes += bytes
            case .complete: checkSavedSnapshot(world)
            case .failed(let failure):
                world.record(.client, processIndex, value: 0) { "save failed: \(failure)" }
                snapshotSave = nil
            }
        }
    }

    /// Checks the complete snapshot.
    private func checkSavedSnapshot(_ world: World) {
        guard let done = snapshotSave, let reference = done.reference, let core else { return }
        do throws(JournalError) {
            var reader = BackupReader(name: "a save", hashSeed: 1, knownLevel: world.knownLevel)
            unsafe try reader.feed(done.bytes.span.bytes)
            let (backup, id) = try reader.finish()
            snapshotSave = nil
            counters.saves += 1
            world.checks.checkSavedSnapshot(
                backup, id, as: reference, committedBefore: done.committedAtStart, by: label, &world.findings)
        } catch {
            // Damage on the serving node's disk may be found by the client. Other nodes have an intact copy.
            let server = done.download.server
            guard
                world.nodes.contains(where: { $0.id == server && world.atlas.hasDamagedSnapshots(of: $0.processIndex) })
            else {
                world.violate(
                    .recoveryLosesNothing, by: label, "received an invalid snapshot: \(error)",
                    "the snapshot was not damaged on its node")
                return snapshotSave = nil
            }
            world.statistics.detectedDamage += 1
            let now = steadyNow(world)
            let events = snapshotSave?.download.rejectSnapshot(core, now: now) ?? []
            handleDownloadEvents(events, world)
        }
    }
}

extension RandomSource {
    /// Decides whether to save a snapshot now. Uses a copy of the random source, so that other choices stay the same.
    var startsSnapshotSave: Bool {
        var random = self
        return random.chance(1, in: 120)
    }
}

extension FaultAtlas {
    fileprivate func hasDamagedSnapshots(of index: Int) -> Bool {
        entries.contains { $0.nodeIndex == index && $0.file.hasSuffix(".snap") }
    }
}

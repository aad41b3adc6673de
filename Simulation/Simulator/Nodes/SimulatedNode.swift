package import DiskSimulator
import LeaseModel
import LeaseStateMachine
package import LeaseholdBase
import LeaseholdJournal
package import LeaseholdReplica
import Raft

/// A node's process: the production replica with a simulated disk, driven in turns like the server's event loop.
package final class SimulatedNode: SimulatedProcess {
    /// The node ID. It changes with the directory.
    package private(set) var id: NodeID
    /// Its list, its address and what is known about its directory.
    var declared = DeclaredProcess()
    /// The data directory.
    package internal(set) var disk: SimulatedDisk {
        didSet { diskVersion &+= 1 }
    }
    /// Changes whenever the disk may have changed.
    private(set) var diskVersion: UInt64 = 0
    /// The last result of ``durableImage(_:)``, and the version of the disk that it belongs to.
    var recoveredImage: (version: UInt64, image: DurableImage)?
    /// The replica while the process runs.
    package var replica: Replica? { running?.replica }
    /// The replica for access in place.
    var running: RunningReplica?
    /// Why the process stopped or refused to start.
    package internal(set) var exitReason: String?
    /// Whether the operator has requested a stop.
    var isStopRequested = false
    /// Whether the node is about to stop: on request, because its next sync will fail, or because its journal has
    /// failed.
    package var isExiting: Bool {
        isStopRequested || disk.failsNextSync || running?.inPlace { $0.journal.failure != nil } ?? false
    }
    /// The highest command level that the program understands after its next start.
    package var knownLevel = Settings.knownLevel
    /// The disk contents when the directory was deleted under the running process.
    var imageAtDeletion: DurableImage?
    /// Whether the directory, or an open file, was deleted or replaced since the process started.
    var isDirectoryReplaced = false
    /// The node's name and client address.
    var listing: DeclaredNode
    /// Whether its data belongs to ``World/formerCluster``, or is a copy. The checks of members ignore it then.
    var isOutsideCluster = false
    /// Whether a ``NodeIsolation`` is in effect.
    var isIsolated = false
    /// Received bytes that are not consumed, by connection.
    private var unread = ConnectionMap<[UInt8]>()
    /// The input of the current turn. It takes turns with `inbox`, so that both keep their memory.
    private var inputs: [ProcessInput] = []
    var driver = NodeDriver()
    /// Accounts for the processor time while the process runs, if the plan limits it.
    private(set) var processor: NodeProcessor?
    /// Time of the last completed sync and of the latest turn, on the node's clock.
    var syncedAt = MonotonicTime.never
    private var turnStartedAt = MonotonicTime.zero
    /// The verified identities of open connections, if rights change.
    private var callers: [(connection: ConnectionID, identity: Identity)] = []
    /// The credentials of open connections, if the node knew them when they arrived.
    private var credentials: [(connection: ConnectionID, credential: CredentialID)] = []
    /// The wall clock in the latest turn, and the highest that any turn has seen.
    private var wallTime = WallTime.zero
    private(set) var highestWallTime = WallTime.zero
    /// Dialed connections whose certificates are renewed in time.
    private var lifetimes: [(connection: ConnectionID, lifetime: ConnectionLifetime)] = []

    init(processIndex: Int, listing: DeclaredNode, clock: SimulatedClock, disk: SimulatedDisk) {
        self.disk = disk
        self.listing = listing
        id = NodeID(UInt64(processIndex + 1))
        super.init(processIndex: processIndex, label: "node \(processIndex + 1)", clock: clock)
    }

    /// The newest connection of the flooder.
    private(set) var floodConnection: ConnectionID?

    override var deadline: MonotonicTime {
        processor?.hasInput != true ? running?.inPlace { $0.deadline } ?? .never : .zero
    }

    override func unconsumedBytes(on connection: ConnectionID) -> Int {
        unread[connection]?.count ?? 0
    }

    /// The state of the node in one line.
    package var summary: String {
        guard let replica else { return "\(label) is down\(exitReason.map { ": \($0)" } ?? "")" }
        let raft = replica.raft
        let role = "\(raft.currentRole)" + (raft.isLeader ? "" : raft.leader.map { " of \($0)" } ?? "")
        // The first digits are the date of the initialization.
        let indices = [raft.lastIndex, raft.commitIndex, replica.appliedIndex].map { "\($0.rawValue % 100_000)" }
        return "\(label) \(role) in term \(raft.term), last/commit/applied ~\(indices.joined(separator: "/")), "
            + "\(replica.machine.claimCount) claims, log time \(seconds(replica.appliedLogTime))"
    }

    func start(in world: World) {
        unread = ConnectionMap()
        callers = []
        floodConnection = nil
        credentials = []
        lifetimes = []
        exitReason = nil
        isStopRequested = false
        isDirectoryReplaced = false
        isInTurn = false
        syncedAt = .never
        var configuration = ReplicaConfiguration(world.declaration(of: self))
        configuration.journalBytesMax = UInt64(world.plan.disk.journalBytes)
        configuration.segmentBytes = world.plan.disk.segmentBytes
        configuration.logMemoryBytes = world.plan.disk.logMemoryBytes
        configuration.uncommittedBytes = world.plan.process.uncommittedBytes
        world.installProgram(on: self)
        configuration.knownLevel = knownLevel
        configuration.hasSmallTokens = world.plan.clocks.wallError == nil
        if world.plan.mistakes == nil { configuration.auditPosition = world.checks.audit.end(ofFile: processIndex) }
        world.plan.snapshots?.apply(to: &configuration)
        if let watching = world.plan.watching {
            configuration.eventLogBytes = watching.eventBytes
            configuration.watchWindowBytes = watching.windowBytes
        }
        if !world.faultEngine.hasStopped {
            world.plan.http?.reduce(&configuration.admissionLimits)
            world.plan.flood?.reduce(&configuration.admissionLimits)
        }
        if let processor = world.plan.processor {
            configuration.failoverMessagesPerTurn = processor.scaled(configuration.failoverMessagesPerTurn)
        }
        configuration.electionTimeout = .milliseconds(Int64(world.plan.process.electionTimeout(of: processIndex)))
        configuration.heartbeat = .milliseconds(Int64(world.plan.process.heartbeat))
        driver = NodeDriver()
        // Check before the start, because a start that misses the damage may overwrite it.
        let damage = damageToDetect(world)
        do throws(JournalError) {
            let replica = try Replica.open(
                configuration, disk: &disk, seed: world.choices.bits(.seed, processIndex, choiceKey),
                now: reading(at: world.now))
            running = RunningReplica(replica)
            processor = world.plan.processor.map {
                NodeProcessor($0, of: self, appliedIndex: replica.appliedIndex, world)
            }
            id = replica.configuration.id
            world.recordDeclaredStart(of: self, replica)
            updateCluster(world)
            world.checks.recordStart(of: self, world)
            if let damage {
                world.violate(
                    .recoveryLosesNothing, by: label, "starts",
                    "\(damage.kind.rawValue) destroyed acknowledged data in \(damage.file) at \(damage.ranges)"
                )
            }
        } catch {
            isUp = false
            exitReason = error.description
            world.endedProcessCoverage.add(error)
            if disk.isCrashDue {
                if disk.isPowerLossDue { world.losePower(self) } else { disk.endProcess() }
                scheduleRestart(world)
            } else if case .disk = error, disk.hasFailed || disk.hasRefusedSpace {
                disk.endProcess()
                world.statistics.diskFailures += 1
                scheduleRestart(world)
            } else if case .unsupportedCommand = error, isTooOld(world) {
                // The operator must install a newer program.
            } else if world.atlas.explains(error, of: processIndex) {
                world.statistics.detectedDamage += 1
            } else {
                world.violate(
                    .recoveryLosesNothing, by: label, "does not start: \(error.description)", "its disk is not damaged")
            }
        }
    }

    /// The damage for which the next start must be refused. Files that a staged directory replaces do not count.
    private func damageToDetect(_ world: World) -> FaultAtlas.Entry? {
        guard world.atlas.isDamaged(processIndex) else { return nil }
        var copy = disk
        _ = try? DirectoryReplacement.complete(on: &copy)
        return world.atlas.undetectedDamage(of: processIndex, on: copy)
    }

    /// Whether the cluster uses commands that the program does not understand. A planned upgrade never leads to that.
    private func isTooOld(_ world: World) -> Bool {
        world.plan.upgrade == nil && world.checks.claims.level > knownLevel
    }

    /// The supervisor of the process restarts it, even if the fault persists.
    func scheduleRestart(_ world: World) {
        world.schedule(after: .seconds(1)) { [unowned world] in if self.downHoldCount == 0 { world.start(self) } }
    }

    func terminate() {
        running = nil
        processor = nil
        unread = ConnectionMap()
        driver = NodeDriver()
        isInTurn = false
    }

    /// Whether the journal has been idle long enough to mark its last batch as synced, without obstacles.
    func isIdle(_ world: World) -> Bool {
        guard isUp, !isInTurn, !isExiting, let running, running.replica.raft.persistRequestsInFlight == 0 else {
            return false
        }
        guard !disk.hasRefusedSpace, disk.faults.capacityBytes == nil, driver.diskJobs.allSatisfy(\.isEmpty),
            driver.completions.isEmpty
        else {
            return false
        }
        let slack = UInt64(10_000_000)
        guard disk.faults.stalledUntil + slack < world.now, pausedUntil + slack < world.now else { return false }
        return syncedAt < .never && turnStartedAt >= syncedAt + .milliseconds(100)
    }

    // MARK: Turns

    override func beginTurn(_ world: World) {
        inputs.removeAll(keepingCapacity: true)
        swap(&inbox, &inputs)
        processor?.poll(&inputs, world)
        // Read the clock after the bytes arrived, so that a timestamp is never older than its input.
        let now = reading(at: world.now)
        turnStartedAt = now.monotonic
        for input in inputs { handleInput(input, now, world) }
        world.clusterOperator?.deliverRequests(to: self, now: now)
        // Results of disk threads come last in a turn.
        deliverCompletions(now)
        endTurn(now, world)
    }

    /// Ends the replica's turn and starts to carry out its effects.
    private func endTurn(_ now: TimeReading, _ world: World) {
        replaceConnections(now, world)
        running?.replica.endTurn(now: now)
        wallTime = now.wall + (running?.inPlace { $0.dateCorrection } ?? .zero)
        highestWallTime = max(highestWallTime, now.wall, wallTime)
        if isStopRequested, running?.inPlace({ $0.acceptsConnections }) == false { isListening = false }
        processor?.chargeTurn(appliedThrough: running?.inPlace { $0.appliedIndex } ?? .zero, world)
        world.checks.checkTurn(of: self, world)
        driver.nextEffect = 0
        driver.stallBefore = world.randomStallPoint(of: self, among: running?.inPlace { $0.effects.count } ?? 0)
        isInTurn = true
        resumeTurn(world)
    }

    override func resumeTurn(_ world: World) {
        while let effect = nextEffect {
            if driver.stallBefore == driver.nextEffect {
                driver.stallBefore = nil
                return world.stall(self, for: world.randomStallDuration(of: self))
            }
            driver.nextEffect += 1
            perform(effect, world)
            guard isUp else { return }
        }
        running?.replica.clearEffects()
        writeAuditLines(world)
        sendPackets(world)
        checkIdentities(world)
        checkCredentials(world)
        if world.formerCluster == nil, !isOutsideCluster { disturbMembers(world) }
        isInTurn = false
        guard exitReason != nil else { return }
        let configuration = running?.inPlace { $0.configuration }
        world.crash(self, losingPower: false)
        if let next = declared.nextDirectory.take(), let configuration {
            world.startOver(self, with: next, configuration)
        }
    }

    /// The next effect of the turn. Keeps no reference to the replica's effects, which would be copied when they are
    /// cleared.
    private var nextEffect: ReplicaEffect? {
        running?.inPlace { driver.nextEffect < $0.effects.count ? $0.effects[driver.nextEffect] : nil } ?? nil
    }

    private func handleInput(_ input: ProcessInput, _ now: TimeReading, _ world: World) {
        switch input {
        case .accepted(let connection, let kind, let identity):
            unread[connection] = []
            if world.plan.identities?.rightsInterval != nil { callers.append((connection, identity)) }
            if let flood = world.plan.flood, identity == Identity(flood.identity) { floodConnection = connection }
            let source = declared.sourceHosts.removeValue(forKey: connection)
            running?.replica.accepted(connection, on: kind, as: identity, from: source, now: now)
        case .dialed(let tag, let connection, let address):
            unread[connection] = []
            beginLifetime(of: connection, now, world)
            running?.replica.dialed(declared.target(of: tag), connection, at: address, now: now)
        case .dialFailed(let tag, let address):
            running?.replica.dialFailed(declared.target(of: tag), at: address, now: now)
        case .received(let connection, let bytes): receive(connection, bytes, now, world)
        case .writable(let connection): world.resumeWriting(processIndex, connection)
        case .readingPaused(let connection, let isHeldBack):
            running?.replica.setBackpressure(on: connection, isHeldBack)
        case .closed(let connection):
            unread[connection] = nil
            callers.removeAll { $0.connection == connection }
            credentials.removeAll { $0.connection == connection }
            running?.replica.closed(connection, now: now)
        case .listChanged:
            running?.replica.declare(world.declaration(of: self).list, now: now)
        case .stopRequested:
            running?.replica.stop(now: now)
        case .diskCompleted: break
        }
    }

    private func receive(_ connection: ConnectionID, _ arrived: [UInt8], _ now: TimeReading, _ world: World) {
        guard let earlier = unread[connection],
            let bytes = world.read(processIndex, connection, arrived, unconsumed: earlier.count)
        else { return }
        world.network.recordRead(of: bytes.count, by: processIndex, connection, now: world.now)
        if earlier.isEmpty { receiveFlood(before: bytes, now, world) }
        let waiting = earlier.isEmpty ? bytes : earlier + bytes
        let isAbandoned = world.network.endpoint(of: processIndex, connection) == nil
        let consumed =
            unsafe running?.replica.received(connection, waiting.span.bytes, isAbandoned: isAbandoned, now: now) ?? 0
        unread[connection] = consumed < waiting.count ? Array(waiting[consumed...]) : []
    }

    private func deliverCompletions(_ now: TimeReading) {
        guard !driver.completions.isEmpty else { return }
        for (completion, read) in driver.completions {
            if let read {
                unsafe running?.replica.diskRead(completion, bytes: read.span.bytes, now: now)
            } else {
                running?.replica.diskCompleted(completion, now: now)
            }
        }
        driver.completions.removeAll(keepingCapacity: true)
    }

    // MARK: Effects

    private func perform(_ effect: ReplicaEffect, _ world: World) {
        switch effect {
        case .send(let connection, let range):
            // An array made of the whole range would share its memory, which the replica could then not reuse.
            var bytes: [UInt8] = []
            running?.inPlace { bytes.append(contentsOf: $0.outgoing[range]) }
            if !isOutsideCluster || declared.runsOnCopy { world.durability.checkSentBytes(bytes, from: self, world) }
            // The slot of a connection that has ended may have a packet for its successor.
            if unread.contains(connection) { driver.enqueue(bytes, for: connection) }
        case .close(let connection):
            if let bytes = driver.dequeue(for: connection) { world.send(from: processIndex, connection, bytes) }
            unread[connection] = nil
            callers.removeAll { $0.connection == connection }
            credentials.removeAll { $0.connection == connection }
            processor?.chargeClose(of: connection, world)
            world.close(from: processIndex, connection)
        case .hashCredential(let connection, let range):
            // A secret of 32 bytes is its own hash.
            var secret: [UInt8] = []
            running?.inPlace { secret.append(contentsOf: $0.outgoing[range]) }
            if let hash = unsafe CredentialHash(secret.span.bytes) {
                running?.replica.credentialHashed(connection, hash)
                let credential = running?.inPlace { $0.machine.credentials.credential(withHash: hash)?.id }
                // The client may have closed the connection in the same turn.
                let isOpen = unread.contains(connection)
                if isOpen, let credential = credential ?? nil { credentials.append((connection, credential)) }
            }
        case .raiseOutputLimit, .logRefusal: break
        case .dial(let node, let address): world.dial(from: self, tag: declared.tag(of: node), address: address)
        case .disk(let effect): submit(effect, world)
        case .recordSeenCluster(let cluster): world.recordSeenCluster(cluster, on: self)
        case .log(let line): world.recordLogLine(self, line)
        case .stop(let reason):
            exitReason = exitReason ?? "\(reason)"
            checkStopReason(reason, world)
        }
    }

    /// With identities, every fourth connection to another node has a certificate for a few more seconds.
    private func beginLifetime(of connection: ConnectionID, _ now: TimeReading, _ world: World) {
        guard world.plan.identities != nil, !world.faultEngine.hasStopped else { return }
        var random = RandomSource(seed: now.monotonic.rawValue ^ connection.rawValue)
        guard random.chance(1, in: 4) else { return }
        let end = now.wall + .seconds(10)
        lifetimes.append((connection, ConnectionLifetime(otherEnd: .never, ownEnd: end, now: now.wall, &random)))
    }

    private func replaceConnections(_ now: TimeReading, _ world: World) {
        while !world.faultEngine.hasStopped, let due = lifetimes.firstIndex(where: { $0.lifetime.deadline <= now.wall })
        {
            let connection = lifetimes.remove(at: due).connection
            running?.replica.replaceConnection(connection, now: now)
        }
    }

    /// A node that has applied a block keeps no connection of that identity (property 32).
    private func checkIdentities(_ world: World) {
        guard !callers.isEmpty, let running else { return }
        let callers = callers
        let blocked = running.inPlace { replica in
            replica.machine.rights.areRestricted
                ? callers.first { unsafe replica.machine.rights.isBlocked($0.identity.bytes.span.bytes) } : nil
        }
        if running.inPlace({ $0.machine.rights.areRestricted }) {
            world.findings.countEvaluation(of: .blockedIdentitiesAreDisconnected)
        }
        guard let blocked else { return }
        world.violate(
            .blockedIdentitiesAreDisconnected, by: label, "keeps a connection of \(blocked.identity)",
            "it has applied the block of that identity")
    }

    /// A node keeps no connection whose credential has expired, or whose revocation it has applied (property 32).
    private func checkCredentials(_ world: World) {
        guard !credentials.isEmpty, let running else { return }
        let known = credentials
        let revoked = running.inPlace { replica in known.first { replica.machine.credentials[$0.credential] == nil } }
        world.findings.countEvaluation(of: .credentialConnections)
        let ledger = world.checks.claims.credentials
        for (_, id) in known where (ledger[id]?.validUntil ?? .never) + .seconds(1) <= wallTime && exitReason == nil {
            world.violate(
                .blockedIdentitiesAreDisconnected, by: label, "keeps a connection with credential \(id)",
                "it has expired on its clock")
        }
        guard let revoked else { return }
        world.violate(
            .blockedIdentitiesAreDisconnected, by: label, "keeps a connection with credential \(revoked.credential)",
            "it has applied the revocation of that credential")
    }

    /// Sends the queued packet of each connection.
    func sendPackets(_ world: World) {
        guard !driver.packets.isEmpty else { return }
        for packet in driver.packets where !packet.bytes.isEmpty {
            processor?.chargeWrite(to: packet.connection, world)
            world.send(from: processIndex, packet.connection, packet.bytes)
        }
        driver.removePackets()
    }

    /// A node may stop by itself only for a reason that exists.
    private func checkStopReason(_ reason: StopReason, _ world: World) {
        switch reason {
        case .requested where isStopRequested: break
        case .diskFailed where disk.hasFailed:
            world.statistics.diskFailures += 1
            scheduleRestart(world)
        case .startOver(let next): declared.nextDirectory = next
        case .withdraw(let fault, let incarnation): world.withdraw(self, for: fault, of: incarnation)
        case .directoryReplaced where isDirectoryReplaced: scheduleRestart(world)
        case .programTooOld where isTooOld(world): break
        case .journalCorrupt(let message) where world.atlas.explains(message, of: processIndex):
            world.statistics.detectedDamage += 1
        default:
            world.violate(.moduleInvariants, by: label, "stopped by itself: \(reason)", "there is no reason for it")
        }
    }
}

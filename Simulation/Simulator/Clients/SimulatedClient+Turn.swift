import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire

/// A client's turns follow the SDK's event loop: it collects input, reads the clock, passes the input to the core and
/// carries out the effects. The loop may stall after the clock reading and before it sends. Work under leases continues
/// meanwhile.
extension SimulatedClient {
    /// The state of the current turn.
    struct Turn {
        /// Input that the core has not received yet.
        var inputs: [ProcessInput] = []
        /// The clock reading of this turn.
        var now = MonotonicTime.zero
        /// Where the turn is stalled.
        var stallPoint = StallPoint.none
        /// Index of the next effect to carry out.
        var nextEffect = 0

        enum StallPoint {
            case none
            case afterReading
            case beforeSending
        }
    }

    func startTurn(_ world: World) {
        // The two arrays take turns, so that both keep their memory.
        swap(&inbox, &turn.inputs)
        turn.now = reading(at: world.now).monotonic
        let stumble = world.randomStallPoint(of: self, among: 2)
        turn.stallPoint = stumble == 0 ? .afterReading : stumble == 1 ? .beforeSending : .none
        if turn.stallPoint == .afterReading { return stallTurn(world) }
        runTurn(world)
    }

    func continueTurn(_ world: World) {
        isInTurn = false
        if turn.stallPoint == .afterReading {
            turn.stallPoint = .none
            return runTurn(world)
        }
        turn.stallPoint = .none
        finishTurn(world)
    }

    private func stallTurn(_ world: World) {
        isInTurn = true
        world.stall(self, for: world.randomStallDuration(of: self))
    }

    private func runTurn(_ world: World) {
        let now = turn.now
        for tenure in tenuresWithProgress {
            core?.mutate { core in tenureManager.updateWorkDeadline(of: tenure, &core, now: now) }
        }
        tenuresWithProgress.removeAll(keepingCapacity: true)
        handleOverruns(world, now)
        beginStop(world, now)
        for input in turn.inputs { handleInput(input, world, now) }
        turn.inputs.removeAll(keepingCapacity: true)
        core?.tick(now: now)
        processEffects(world, now)
        performWork(world, now)
        sendPendingReleases(world, now)
        if core?.needsNonce == true { core?.setNonce(world.nonce) }
        core?.endTurn(now: now)
        if turn.stallPoint == .beforeSending { return stallTurn(world) }
        finishTurn(world)
    }

    private func finishTurn(_ world: World) {
        recordRequestIDs(world)
        processEffects(world, turn.now)
        // Requests that ended just now have freed their slots.
        if sendPendingReleases(world, turn.now) {
            processEffects(world, turn.now)
            world.scheduleTurn(self)
        }
        saveWatchPositions(world)
        core?.mutate { [label] core in world.observeTurn(of: core, by: label) }
        core?.clearEffects()
        turn.nextEffect = 0
        finishStop(world)
    }

    private func handleInput(_ input: ProcessInput, _ world: World, _ now: MonotonicTime) {
        switch input {
        case .dialed(let tag, let connection, _):
            guard let position = dials.firstIndex(where: { $0.tag == tag }) else {
                // The core abandoned the dial in the turn in which it succeeded.
                return world.close(from: processIndex, connection)
            }
            let (_, endpoint, resolved) = dials.remove(at: position)
            connections.append((connection, endpoint, []))
            core?.connected(
                endpoint, connection, resolved: resolved, proof: credential(world).map { .credential($0) }, now: now)
        case .dialFailed(let tag, _):
            guard let position = dials.firstIndex(where: { $0.tag == tag }) else { return }
            core?.dialFailed(dials.remove(at: position).endpoint, now: now)
        case .received(let connection, let arrived):
            guard let position = connections.firstIndex(where: { $0.connection == connection }),
                let bytes = world.read(
                    processIndex, connection, arrived, unconsumed: connections[position].unread.count)
            else { return }
            connections[position].unread.append(contentsOf: bytes)
            let waiting = connections[position].unread
            let consumed = unsafe core?.received(connection, waiting.span.bytes, now: now) ?? 0
            connections[position].unread.removeFirst(min(consumed, waiting.count))
        case .writable(let connection): world.resumeWriting(processIndex, connection)
        case .closed(let connection):
            connections.removeAll { $0.connection == connection }
            core?.closed(connection, now: now)
        case .accepted, .diskCompleted, .listChanged, .stopRequested, .readingPaused: break
        }
    }

    func processEffects(_ world: World, _ now: MonotonicTime) {
        while let effects = core?.effects, turn.nextEffect < effects.count {
            let effect = effects[turn.nextEffect]
            turn.nextEffect += 1
            switch effect {
            case .dial(let endpoint, let address):
                lastDialTag += 1
                let resolved = world.resolve(address, for: self, avoiding: core?.occupiedAddresses ?? [])
                dials.append((lastDialTag, endpoint, resolved))
                world.dial(from: self, tag: lastDialTag, address: resolved?.reachedAddress ?? address)
            case .cancelDial(let endpoint):
                for dial in dials where dial.endpoint == endpoint { world.abandonDial(of: self, tag: dial.tag) }
                dials.removeAll { $0.endpoint == endpoint }
            case .send(let connection, let range):
                world.send(from: processIndex, connection, core.map { Array($0.outgoing[range]) } ?? [])
            case .close(let connection):
                connections.removeAll { $0.connection == connection }
                world.close(from: processIndex, connection)
            case .completed(let handle, let result): handleCompletion(handle, result, world)
            case .leaseChanged(let lease, let state): handleLeaseState(lease, state, world)
            case .watchUpdated(let watch, let update): handleWatchEvent(update, of: watch, world)
            case .clusterChanged(let old, let new):
                world.violate(.moduleInvariants, by: label, "switches to cluster \(new)", "\(old) is the only cluster")
            }
        }
    }
}

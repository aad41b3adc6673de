import DiskSimulator
import LeaseholdBase
import LeaseholdReplica

/// Connection requests, with the timeouts of a real kernel.
///
/// A request without an answer is repeated after one and three seconds. The caller gives up after its own timeout.
extension World {
    /// When an unanswered request is repeated, in nanoseconds after the first.
    static var retryDelays: [UInt64] { [1_000_000_000, 3_000_000_000] }
    /// Number of connections that the kernel accepts for a process that does not run. It is small, so that the limit is
    /// reached.
    private static var maxBacklog: Int { 8 }

    /// A process requests a connection. Returns the number of the request.
    @discardableResult
    func dial(from process: SimulatedProcess, tag: UInt64, address: String) -> Int {
        let number = network.dials.add(
            process: process.processIndex, startCount: process.startCount, tag: tag,
            address: destination(of: address, from: process),
            at: now)
        let path = network.path(from: process.processIndex, to: process.processIndex)
        let delay = packetDelay(
            process.processIndex, process.processIndex, network.nextPacketNumber(on: path), PathState())
        eventQueue.schedule(.dial(number, attempt: 0), at: now + delay)
        let limit = process.reading(at: now).monotonic + ConnectionTimeouts.dial
        eventQueue.schedule(.dialTimeout(number), at: process.clock.trueTime(of: limit, after: now))
        return number
    }

    /// A process gives up a connection request. If it succeeds later, the kernel closes the connection.
    func abandonDial(of process: SimulatedProcess, tag: UInt64) {
        network.dials.removeAll(of: process.processIndex, tag: tag)
    }

    /// A connection request and its process, if the process still waits.
    private func pending(_ number: Int) -> (dial: PendingDials.Dial, dialer: SimulatedProcess)? {
        guard let dial = network.dials[number] else { return nil }
        let process = processes[dial.process]
        return process.isUp && process.startCount == dial.startCount ? (dial, process) : nil
    }

    func handleDial(_ number: Int, attempt: Int) {
        guard let (dial, dialer) = pending(number), !isSilent(dial.address) else { return }
        guard let listener = network.listeners.first(where: { $0.address == dial.address }) else {
            return eventQueue.schedule(.dialTimeout(number), at: now)
        }
        let server = processes[listener.process]
        let (forward, back) = (
            network.path(from: dialer.processIndex, to: server.processIndex),
            network.path(from: server.processIndex, to: dialer.processIndex)
        )
        let clog = max(network.paths[forward].cloggedUntil, network.paths[back].cloggedUntil)
        if clog > now { return eventQueue.schedule(.dial(number, attempt: attempt), at: clog) }
        let isLost =
            dialer.isUnreachable || server.isUnreachable
            || isPacketLost(forward, dialer.processIndex, server.processIndex)
            || isPacketLost(back, server.processIndex, dialer.processIndex) || isBacklogFull(server)
            || listener.kind == .client && plan.processor != nil
                && (server as? SimulatedNode)?.processor?.isBacklogFull == true
        if isLost {
            server.lastDroppedDialAt[dialer.processIndex] = now
            guard attempt < Self.retryDelays.count else { return }
            return eventQueue.schedule(
                .dial(number, attempt: attempt + 1), at: dial.startedAt + Self.retryDelays[attempt])
        }
        let delay = packetDelay(
            server.processIndex, dialer.processIndex, network.nextPacketNumber(on: back), network.paths[back])
        guard server.isUp, server.isListening else {
            // The machine is up, but nobody listens.
            return eventQueue.schedule(.dialTimeout(number), at: now + delay)
        }
        let link = connect(dialer, server, FlowControl(limits: limits(listener.kind)))
        network.links[link].isHTTP = listener.isHTTP
        let connection = network.links[link].sides[1].connection
        if let (source, target) = (dialer, server) as? (SimulatedNode, SimulatedNode), let host = source.declared.host {
            target.declared.sourceHosts[connection] = host
        }
        deliver(.accepted(connection, listener.kind, as: identity(of: dialer)), to: server)
        network.links[link].sides[0].lastArrival = now + delay
        eventQueue.schedule(.dialAnswer(link: link, dial: number), at: now + delay)
    }

    private func isPacketLost(_ path: Int, _ from: Int, _ to: Int) -> Bool {
        let state = network.paths[path]
        return state.blocks > 0
            || state.loss > 0 && choices.below(10_000, .loss, from, to, network.nextPacketNumber(on: path)) < state.loss
    }

    /// Whether the process is paused, and the kernel's queue of connections for it is full.
    private func isBacklogFull(_ server: SimulatedProcess) -> Bool {
        guard server.isPaused(at: now) else { return false }
        return server.inbox.count { if case .accepted = $0 { true } else { false } } >= Self.maxBacklog
    }

    private func connect(_ dialer: SimulatedProcess, _ server: SimulatedProcess, _ flow: FlowControl) -> Int {
        let link = network.links.count
        let hasOnlyStreams = plan.slowdown != nil || plan.lasting != nil || plan.scenario != nil
        let hasClientStreams = plan.watching != nil || plan.http != nil
        let isStream = hasOnlyStreams || (hasClientStreams && dialer.processIndex >= nodes.count)
        network.links.append(SimulatedLink(isStream: isStream, sides: []))
        let accepted = network.attach(process: server.processIndex, link: link, side: 1)
        let dialed = network.attach(process: dialer.processIndex, link: link, side: 0)
        network.links[link].sides = [
            .init(
                process: dialer.processIndex, startCount: dialer.startCount, connection: dialed, isOpen: true,
                flow: flow),
            .init(
                process: server.processIndex, startCount: server.startCount, connection: accepted, isOpen: true,
                flow: flow),
        ]
        return link
    }

    /// The answer to a connection request arrives. If the connection has ended already, the request has failed.
    func handleDialAnswer(_ link: Int, _ number: Int) {
        let side = network.links[link].sides[0]
        let process = processes[side.process]
        if process.isUnreachable, process.startCount == side.startCount {
            return eventQueue.schedule(.dialAnswer(link: link, dial: number), at: now + 200_000_000)
        }
        guard let (dial, _) = pending(number) else {
            // Nobody waits for the connection, so the kernel closes it.
            if side.isOpen { close(from: side.process, side.connection) }
            return
        }
        guard side.isOpen else { return handleDialFailure(number) }
        network.dials.remove(number)
        deliver(.dialed(tag: dial.tag, side.connection, address: dial.address), to: process)
    }

    /// A connection request was refused or timed out.
    func handleDialFailure(_ number: Int) {
        guard let (dial, process) = pending(number) else { return }
        network.dials.remove(number)
        deliver(.dialFailed(tag: dial.tag, address: dial.address), to: process)
    }
}

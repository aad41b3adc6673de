import DiskSimulator
import LeaseholdBase

/// A process that sends HTTP requests, written as a chain of callbacks.
///
/// It keeps idle connections for its next requests, and closes a connection whose request has timed out.
class HTTPProcess: SimulatedProcess {
    private struct Exchange {
        let number: UInt64
        let address: String
        let request: HTTPMessage
        let timeoutAt: MonotonicTime
        /// Gets nil after a timeout, or if the connection has failed.
        let completion: (HTTPMessage?) -> Void
        var connection: ConnectionID?
        var input: [UInt8] = []
    }

    unowned let world: World
    var random: RandomSource
    private var exchanges: [Exchange] = []
    private var idle: [(address: String, connection: ConnectionID)] = []
    private var timers: [(at: MonotonicTime, action: () -> Void)] = []
    private var exchangeCount: UInt64 = 0

    /// Adds the process to the world, on a machine of its own or on that of another process.
    init(_ label: String, beside host: SimulatedProcess?, in world: World) {
        let index = world.processes.count
        (self.world, random) = (world, world.choices.randomSource(.work, index << 8 | 0xFD))
        super.init(processIndex: index, label: label, clock: world.clock(of: index))
        world.add(self, beside: host)
    }

    /// The reading of its steady clock.
    var now: MonotonicTime { reading(at: world.now).monotonic }

    /// The true time at which its clock shows a reading.
    func trueTime(of time: MonotonicTime) -> UInt64 { clock.trueTime(of: time, after: world.now) }

    override var deadline: MonotonicTime {
        min(timers.reduce(.never) { min($0, $1.at) }, exchanges.reduce(.never) { min($0, $1.timeoutAt) })
    }

    // MARK: The process

    /// Starts the process, which then calls ``run()``.
    func start() {
        world.prepareStart(of: self)
        after(.zero) { [unowned self] in run() }
        world.scheduleTurn(self)
    }

    /// What the program does when it starts.
    func run() {}

    /// Ends the process without any cleanup.
    func stop() {
        cancelAll()
        (idle, isUp) = ([], false)
        world.closeConnections(of: processIndex, notifiesPeers: true)
    }

    /// Abandons all requests and timers. Their callbacks are never called.
    func cancelAll() {
        for exchange in exchanges { disconnect(exchange) }
        (exchanges, timers) = ([], [])
    }

    /// Calls a closure after some time on its clock.
    func after(_ delay: Nanoseconds, _ action: @escaping () -> Void) {
        timers.append((now + max(delay, .zero), action))
    }

    // MARK: Requests

    /// Sends a request such as `GET /v1/kv/a`.
    func send(
        _ line: String, _ body: String = "", fields: [String] = [], to address: String, timeout: Nanoseconds?,
        then completion: @escaping (HTTPMessage?) -> Void
    ) {
        send(
            HTTPMessage(line + " HTTP/1.1", fields: fields, body: body), to: address, timeout: timeout, then: completion
        )
    }

    func send(
        _ request: HTTPMessage, to address: String, timeout: Nanoseconds?,
        then completion: @escaping (HTTPMessage?) -> Void
    ) {
        exchangeCount += 1
        var exchange = Exchange(
            number: exchangeCount, address: address, request: request, timeoutAt: timeout.map { now + $0 } ?? .never,
            completion: completion)
        if let position = idle.lastIndex(where: { $0.address == address }) {
            let connection = idle.remove(at: position).connection
            exchange.connection = connection
            world.send(from: processIndex, connection, request.bytes)
        } else {
            world.dial(from: self, tag: exchange.number, address: address)
        }
        exchanges.append(exchange)
    }

    private func disconnect(_ exchange: Exchange) {
        guard let connection = exchange.connection else { return world.abandonDial(of: self, tag: exchange.number) }
        world.close(from: processIndex, connection)
    }

    // MARK: Turns

    override func beginTurn(_ world: World) {
        let started = startCount
        for input in exchange(&inbox, with: []) where isUp && startCount == started { handle(input) }
        while let position = exchanges.firstIndex(where: { $0.timeoutAt <= now }) {
            let exchange = exchanges.remove(at: position)
            disconnect(exchange)
            exchange.completion(nil)
        }
        while let position = timers.firstIndex(where: { $0.at <= now }) { timers.remove(at: position).action() }
    }

    /// Handles input for connections that the process has opened.
    func handle(_ input: ProcessInput) {
        switch input {
        case .dialed(let tag, let connection, _):
            guard let position = exchanges.firstIndex(where: { $0.number == tag }) else {
                return world.close(from: processIndex, connection)
            }
            exchanges[position].connection = connection
            world.send(from: processIndex, connection, exchanges[position].request.bytes)
        case .dialFailed(let tag, _): fail { $0.number == tag }
        case .received(let connection, let arrived):
            guard let bytes = world.read(processIndex, connection, arrived, unconsumed: 0),
                let position = exchanges.firstIndex(where: { $0.connection == connection })
            else { return }
            exchanges[position].input += bytes
            guard let response = HTTPMessage(takingFrom: &exchanges[position].input) else { return }
            let exchange = exchanges.remove(at: position)
            idle.append((exchange.address, connection))
            exchange.completion(response)
        case .closed(let connection):
            idle.removeAll { $0.connection == connection }
            fail { $0.connection == connection }
        case .writable(let connection): world.resumeWriting(processIndex, connection)
        case .accepted, .diskCompleted, .listChanged, .stopRequested, .readingPaused: break
        }
    }

    private func fail(where matches: (Exchange) -> Bool) {
        if let position = exchanges.firstIndex(where: matches) { exchanges.remove(at: position).completion(nil) }
    }
}

import LeaseholdBase
import LeaseholdReplica

/// A reverse proxy as the server cannot detect it: it adds no field, shares its connections among all callers, and
/// completes the request of a caller that has gone.
final class SimulatedProxy: HTTPProcess {
    private let upstream: String
    private var callers: [(connection: ConnectionID, input: [UInt8])] = []

    /// The address at which it listens.
    var address: String { "proxy-" + upstream }

    init(for gateway: SimulatedGateway, in world: World) {
        upstream = gateway.address
        super.init("the proxy of \(gateway.label)", beside: gateway, in: world)
        world.network.listeners.append(.init(address: address, process: processIndex, kind: .client, isHTTP: true))
    }

    override func handle(_ input: ProcessInput) {
        switch input {
        case .accepted(let connection, _, _): callers.append((connection, []))
        case .received(let connection, let arrived):
            guard let position = callers.firstIndex(where: { $0.connection == connection }) else { fallthrough }
            callers[position].input += world.read(processIndex, connection, arrived, unconsumed: 0) ?? []
            guard let request = HTTPMessage(takingFrom: &callers[position].input) else { return }
            send(request, to: upstream, timeout: nil) { [unowned self] response in
                world.send(from: processIndex, connection, (response ?? HTTPMessage("HTTP/1.1 502 Bad Gateway")).bytes)
            }
        default:
            if case .closed(let connection) = input { callers.removeAll { $0.connection == connection } }
            super.handle(input)
        }
    }
}

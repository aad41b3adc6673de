import LeaseModel
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire

struct WorkloadFailure: Error { let message: String }

/// The load for `Tools/benchmarks/instructions/count`: `leasehold-instructions acquire|renew leader|follower|client ROUNDS`.
///
/// In each round, 64 clients send one request each to the leader. Prints the number of counted requests.
@main struct Workload {
    private struct Client {
        let instance: ClientInstance
        let socket: Int
        var claim = ClaimID(0)
    }

    private var cluster: LockstepCluster
    private let leader: Int
    private var clients: [Client] = []
    private var round: UInt64 = 0

    static func main() throws {
        let arguments = CommandLine.arguments
        guard arguments.count == 4, ["acquire", "renew"].contains(arguments[1]),
            ["leader", "follower", "client"].contains(arguments[2]), let rounds = UInt(arguments[3])
        else {
            throw WorkloadFailure(message: "usage: leasehold-instructions acquire|renew leader|follower|client ROUNDS")
        }
        let renews = arguments[1] == "renew"
        if arguments[2] == "client" { return print(try ClientWorkload.run(renews: renews, rounds: Int(rounds))) }
        var workload = try Workload()
        // The buffers reach their sizes before the count begins.
        for _ in 0..<4 { try workload.runRound(renews: false) }
        for _ in 0..<4 { try workload.runRound(renews: renews) }
        workload.cluster.countedNode = arguments[2] == "leader" ? workload.leader : (workload.leader + 1) % 3
        for _ in 0..<rounds { try workload.runRound(renews: renews) }
        print(Int(rounds) * workload.clients.count)
    }

    private init() throws {
        cluster = try LockstepCluster()
        for _ in 0..<1_000 where cluster.leader == nil { cluster.advance(by: .milliseconds(10)) }
        guard let leader = cluster.leader else { throw WorkloadFailure(message: "the nodes have elected no leader") }
        self.leader = leader
        for number in 1...64 as ClosedRange<UInt64> {
            let client = Client(instance: ClientInstance(number), socket: cluster.connect(to: leader))
            var hello: [UInt8] = []
            ClientHello(instance: client.instance).encodeFrame(into: &hello)
            cluster.send(hello, from: client.socket)
            cluster.advance(by: .milliseconds(1))
            _ = cluster.receive(at: client.socket)
            clients.append(client)
        }
    }

    private mutating func runRound(renews: Bool) throws {
        round += 1
        for client in clients {
            var (body, frame): ([UInt8], [UInt8]) = ([], [])
            (renews ? .renew([Renewal(claimID: client.claim)]) : acquire(by: client)).encode(into: &body)
            let header = ClientRequestHeader(
                correlation: CorrelationID(round), timeout: .seconds(5), operation: .command)
            _ = header.encodeFrame(body: body.span.bytes, into: &frame)
            cluster.send(frame, from: client.socket)
        }
        cluster.advance(by: .milliseconds(2))
        for index in clients.indices {
            switch try outcome(at: clients[index].socket) {
            case (.acquired(let claim, .holding), _) where !renews: clients[index].claim = claim
            case (_, .holding?) where renews: break
            case let other: throw WorkloadFailure(message: "a request has failed: \(other)")
            }
        }
    }

    private func acquire(by client: Client) -> Command {
        let request = RequestID(instance: client.instance, sequence: RequestSequence(round))
        let header = RequestHeader(
            request: request, lowestUnanswered: request.sequence, newestSeen: cluster.replicas[leader].appliedLogTime)
        let number = client.instance.rawValue
        return Command(
            header, .acquire(Acquire(name: "bench/\(number)/\(round)", holder: "worker-\(number)", ttl: .seconds(60))))
    }

    /// The outcome of a client's request, with the status of the claim that it has renewed.
    private mutating func outcome(at socket: Int) throws -> (Outcome, ClaimStatus?) {
        var input = cluster.receive(at: socket)
        while case .frame(let header, let body, let consumed) = FrameParser.next(in: input.span.bytes) {
            if header.kind == .response {
                let frame = Array(input[body])
                let response = try ClientResponseView(decoding: frame.span.bytes)
                var reader = ByteReader(response.body)
                var statuses: [ClaimStatus] = []
                return (try Outcome(decoding: &reader, statuses: &statuses), statuses.first)
            }
            input.removeFirst(consumed)
        }
        throw WorkloadFailure(message: "a request has no response")
    }
}

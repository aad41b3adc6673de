import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdReplica
import LeaseholdWire
import Raft

/// Sequences of connections, messages and pauses, as a node sees them.
extension FuzzTarget {
    /// A step consists of its kind, the connection, and what the kind needs.
    private enum Step: UInt8, CaseIterable {
        case connect, greet, request, frame, bytes, pause, close, backpressure
        // Only other nodes can do these.
        case connectNode, greetAsNode, consensus, snapshot, forward, acceptDial, greetAsDialed, acceptReportDial, report
    }

    private static let identities = ["", "client/a", "admin/a", "node/2", "spiffe://a/b"].compactMap { Identity($0) }

    private static func run(_ input: [UInt8], _ kinds: [Step]) -> NodeInMemory {
        var (steps, node) = (Scenario(input), NodeInMemory.prepared)
        for _ in 0..<64 where !steps.isAtEnd && node.stopReason == nil {
            let kind = kinds[Int(steps.byte()) % kinds.count]
            let slot = Int(steps.byte()) % NodeInMemory.slots
            switch kind {
            case .connect: node.connect(slot, on: .client, as: identities[Int(steps.byte()) % identities.count])
            case .greet: node.greet(slot, isClient: true)
            case .request:
                let operation = RequestOperation.allCases[Int(steps.byte()) % RequestOperation.allCases.count]
                node.request(slot, operation, steps.field())
            case .frame:
                let kind = FrameKind.allCases[Int(steps.byte()) % FrameKind.allCases.count]
                node.receive(slot, kind, steps.field())
            case .bytes: node.receive(slot, steps.field())
            case .pause: node.wait(milliseconds: steps.number())
            case .close: node.close(slot)
            case .backpressure: node.setBackpressure(slot, steps.byte() & 1 == 1)
            case .connectNode: node.connect(slot, on: .peer, as: identities[Int(steps.byte()) % identities.count])
            case .greetAsNode: node.greet(slot, isClient: false)
            case .consensus:
                let kind: FrameKind = steps.byte() & 1 == 0 ? .raftMessage : .raftAppendEntries
                node.receive(slot, kind, node.envelope + steps.field())
            case .snapshot: node.receive(slot, .snapshot, node.envelope + steps.field())
            case .forward: node.receive(slot, .forwardedRequest, steps.field())
            case .acceptDial, .acceptReportDial: node.acceptDial(slot, isForReports: kind == .acceptReportDial)
            case .report: node.receive(slot, .nodeReport, steps.field())
            case .greetAsDialed: node.greet(slot, isClient: false, isResponse: true)
            }
        }
        requireNone(node.replica.machine.violations())
        return node
    }

    private static func step(_ kind: Step, _ slot: UInt8 = 0, _ rest: [UInt8] = []) -> [UInt8] {
        [kind.rawValue, slot] + rest
    }

    private static func request(_ operation: RequestOperation, _ body: [UInt8], _ slot: UInt8 = 0) -> [UInt8] {
        let number = UInt8(RequestOperation.allCases.firstIndex(of: operation) ?? 0)
        return step(.request, slot, [number] + Scenario.field(body))
    }

    /// An administrator changes the rights of a client that watches.
    private static var changingRights: [UInt8] {
        let changes: [RightsChange] = [
            .setRules([RightsRule(identity: "client/*", right: .read, prefix: "jobs/")], replacing: 0),
            .setRules([], replacing: 0), .block("client/a"),
        ]
        let commands = changes.enumerated().map { index, change in
            let id = RequestID.of(9, UInt64(index) + 20)
            let header = RequestHeader(
                request: id, lowestUnanswered: id.sequence, newestSeen: .zero, identity: "admin/a")
            return request(.command, Command(header, .changeRights(change)).bytes, 1)
        }
        let watch = bytes { WatchRequest.encode(.prefix("jobs/"), after: nil, into: &$0) }
        return step(.connect, 0, [1]) + step(.greet) + step(.connect, 1, [2]) + step(.greet, 1) + commands[0]
            + request(.watch, watch) + commands.dropFirst().flatMap(\.self)
    }

    private static let clientSteps: [Step] = [
        .connect, .greet, .request, .frame, .bytes, .pause, .close, .backpressure,
    ]

    private static var clientSeeds: [[UInt8]] {
        let commands = NodeInMemory.commands.map { (RequestOperation.command, $0.bytes) }
        let requests =
            commands + [
                (.get, bytes { GetRequest.encode(name: "jobs/a", stale: false, into: &$0) }),
                (.list, bytes { ListRequest.encode(prefix: "jobs/", after: "", limit: 5, stale: true, into: &$0) }),
                (.status, []), (.settings, []), (.members, []), (.rights, []),
                (.transfer, bytes { TransferRequest(target: nil).encode(into: &$0) }),
                (.token, bytes { TokenRequest.encode(name: "jobs/a", token: FencingToken(7), into: &$0) }),
                (.history, bytes { HistoryRequest.encode(name: "jobs/a", into: &$0) }),
                (.queue, bytes { HistoryRequest.encode(name: "jobs/a", into: &$0) }),
                (.watch, bytes { WatchRequest.encode(.prefix("jobs/"), after: nil, into: &$0) }),
                (.cancelWatch, bytes { CancelWatchRequest(watch: CorrelationID(7)).encode(into: &$0) }),
                (.snapshot, bytes { SnapshotRequest.begin(atLeast: LogIndex(1)).encode(into: &$0) }),
                (.changeMembers, bytes { MembershipChangeRequest(remove: [MessageKind.member.id]).encode(into: &$0) }),
            ]
        let encoded = requests.map { request($0, $1) }
        let greeting = step(.connect, 0, [0]) + step(.greet)
        return encoded.map { greeting + $0 + step(.pause, 0, [9, 0]) } + [
            greeting + encoded.flatMap(\.self), changingRights,
        ]
    }

    /// Reports of the learner, as requests and as responses. Some ask the node to give up its directory.
    private static var reportSeeds: [[UInt8]] {
        let plain = NodeInMemory.prepared.learnerReport
        var (rollback, joining, diverged) = (plain, plain, plain)
        rollback.rolledBackProcess = NodeInMemory.prepared.replica.process
        (joining.joinRequest, diverged.fault) = (plain.cluster, .diverged)
        return [plain, rollback, joining, diverged].flatMap { report -> [[UInt8]] in
            let rest =
                step(.report, 3, Scenario.field(body { report.encodeFrame(into: &$0) })) + step(.pause, 0, [200, 0])
            return [step(.connectNode, 3, [0]) + rest, step(.acceptReportDial, 3) + rest]
        }
    }

    /// Clients can make a node refuse and forget them, but never stop it.
    static let clientPort = FuzzTarget(
        name: "client-port", seeds: { clientSeeds },
        run: { input in
            let reason = run(input, clientSteps).stopReason
            require(reason == nil, "clients cannot stop a node: \(String(describing: reason))")
        })

    /// A node trusts its members. They can make it stop, but not because its own data is damaged.
    static let peerPort = FuzzTarget(
        name: "peer-port",
        seeds: {
            let greeting = step(.connectNode, 1, [0]) + step(.greetAsNode, 1)
            let link = step(.acceptDial, 2) + step(.greetAsDialed, 2)
            let messages = MessageKind.raftBodies.map { message -> [UInt8] in
                let frame = body {
                    RaftMessageCodec.encodeFrame(
                        RaftMessage(term: Term(9), body: message), MessageKind.envelope, into: &$0)
                }
                let isAppend = if case .appendEntries = message { true } else { false }
                let content = Array(frame.dropFirst(PeerEnvelope.byteCount))
                return step(.consensus, 1, [isAppend ? 1 : 0] + Scenario.field(content))
            }
            return messages.map { greeting + link + $0 + step(.pause, 0, [200, 0]) } + [
                greeting + link + messages.flatMap(\.self)
            ] + reportSeeds.map { greeting + link + $0 } + clientSeeds.suffix(2)
        },
        run: { input in
            switch run(input, Step.allCases).stopReason {
            case .diskFailed(let reason)?, .directoryReplaced(let reason)?, .journalCorrupt(let reason)?:
                require(false, "no message damages the data: \(reason)")
            case .requested?, .programTooOld?, .startOver?, .withdraw?, nil: break
            }
        })
}

import LeaseholdBase

/// Everything that a seed decides: the calls, cancellations, closes and faults of a run, and their simulated times.
struct SearchPlan: Equatable {
    enum Method: CaseIterable { case withLease, lead, runJob, runPartitions }

    /// What a body does after its steps. Only leaders and partitions run until they are stopped.
    enum Ending: CaseIterable { case returns, fails, runsUntilStopped }

    struct Call: Equatable {
        let method: Method
        let ttl: Duration
        let grace: Duration
        /// Whether `withLease` or `runJob` waits in the queue without a limit.
        let waitsForever: Bool
        let occurrence: Int
        let stepCount: Int
        let ending: Ending
        /// Whether the body continues for some seconds after its task is cancelled.
        let isSlowToStop: Bool

        /// Whether the call must return on a healthy cluster without a cancellation.
        var isFinite: Bool { method == .withLease || method == .runJob }
    }

    enum Action: Equatable {
        case start(Call)
        /// Cancels the call that an earlier step has started.
        case cancel(step: Int)
        /// Closes the client, and replaces it with a new client.
        case close(limit: Duration?)
        case changeLeader
        case beginOutage
        case isolate
        case loseNextReply(isolation: Duration)
        case delayReplies(Duration)
        /// Ends all faults.
        case heal
    }

    struct Step: Equatable {
        let client: Int
        let action: Action
        /// The time until the next step. With zero, the two steps race.
        let pause: Duration
    }

    static let clientCount = 3
    static let maxTTLSeconds = 8

    private(set) var steps: [Step] = []

    init(seed: UInt64) {
        var random = RandomSource(seed: seed)
        var uncancelled: [Int] = []
        for index in 0..<60 {
            let action: Action
            switch random.below(20) {
            case 0...2 where !uncancelled.isEmpty:
                action = .cancel(step: uncancelled.remove(at: random.integer(in: 0...uncancelled.count - 1)))
            case 3: action = .close(limit: random.pick([nil, nil, .zero, .seconds(1)]))
            case 4: action = .changeLeader
            case 5: action = .beginOutage
            case 6: action = .isolate
            case 7, 8: action = .loseNextReply(isolation: .seconds(random.pick([0, 0, 2, 12])))
            case 9: action = .delayReplies(.milliseconds(random.pick([20, 300, 900, 3_000])))
            case 10...12: action = .heal
            default:
                action = .start(Self.makeCall(&random))
                uncancelled.append(index)
            }
            let pause = Duration.milliseconds(random.pick([0, 0, 10, 300, 1_000, 2_000, 5_000]))
            steps.append(Step(client: random.integer(in: 0...Self.clientCount - 1), action: action, pause: pause))
        }
    }

    private static func makeCall(_ random: inout RandomSource) -> Call {
        Call(
            method: random.pick(Method.allCases), ttl: .seconds(random.integer(in: 2...maxTTLSeconds)),
            grace: .seconds(random.pick([0, 2])), waitsForever: random.chance(2, in: 3),
            occurrence: random.integer(in: 1...4), stepCount: random.integer(in: 0...5),
            ending: random.pick(Ending.allCases), isSlowToStop: random.chance(1, in: 4))
    }
}

extension RandomSource {
    fileprivate mutating func pick<Value>(_ values: [Value]) -> Value { values[integer(in: 0...values.count - 1)] }
}

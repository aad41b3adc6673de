import LeaseModel
import LeaseStateMachine
import LeaseholdBase

extension FuzzTarget {
    /// A state of the newest level, with claims, requests, quotas, rights, records, jobs and a pause.
    static let state = state(level: Settings.knownLevel)
    /// One state for each level, the newest first.
    private static let states = (1...Settings.knownLevel).reversed().map(state(level:))

    private static func state(level: UInt64) -> TestLog {
        var log = TestLog.varied(level: level)
        let rules = [
            RightsRule(identity: "client/*", right: .hold, prefix: "jobs/"),
            RightsRule(identity: "*", right: .manage, prefix: ""),
        ]
        log.apply(Command(log.header(), .changeRights(.setRules(rules, replacing: 0))))
        log.apply(Command(log.header(), .changeRights(.block("client/eve"))))
        log.acquire("consul-session/s")
        let session = ClaimReference(id: ClaimID(log.index), name: "consul-session/s")
        for write in [
            RecordWrite(name: "n", content: [1], version: 0, ttl: .seconds(5)),
            RecordWrite(
                name: "consul/a", content: [2],
                claim: .lock(session: session, lockDelay: .seconds(1), deletesWithSession: false)),
        ] { log.apply(Command(log.header(), .writeRecord(write))) }
        return log
    }

    private static func machine(of state: TestLog, hashSeed: UInt64) -> StateMachine {
        guard let machine = try? StateMachine(snapshot: state.machine.snapshotBytes(), hashSeed: hashSeed) else {
            fatalError("the snapshot of a state cannot be loaded")
        }
        return machine
    }

    private static let machines = states.map { (machine(of: $0, hashSeed: 1), machine(of: $0, hashSeed: 2)) }

    /// Commands that end the pause of a state, run its failed job with a next run, raise the level, and pause the job again.
    private static func jobRun(in state: TestLog) -> [Command] {
        var log = state
        let resume = Command(log.header(7), .resume(prefix: "cron/"))
        let job = JobRequest("3", period: .seconds(3_600))
        var acquire = Command(log.header(7), .acquire(Acquire(name: "cron/a", holder: "h", ttl: .seconds(9), job: job)))
        acquire.nextRunIn = .seconds(5)
        let complete = Command(log.header(7), .complete(ClaimReference(id: ClaimID(log.index + 2))))
        let raise = Command(log.header(7), .settings([SettingChange(.level, Settings.knownLevel)]))
        let pause = Command(log.header(7), .pause(PauseRequest(prefix: "cron/a", by: "a")))
        return [resume, acquire, complete, raise, pause]
    }

    /// A byte that chooses the level, then log entries. Each has the time since the one before, and its bytes. All nodes must do the same.
    static let commands = FuzzTarget(
        name: "commands",
        seeds: {
            let commands = Fixtures.commands.map { [1] + Scenario.field($0.bytes) }
            let sequences = [commands.prefix(9).flatMap(\.self), commands.suffix(9).flatMap(\.self)]
            let runs = states.indices.map { position -> [UInt8] in
                [UInt8(position)] + jobRun(in: states[position]).flatMap { [1] + Scenario.field($0.bytes) }
            }
            return (commands + sequences).map { [0] + $0 } + runs
        },
        run: { input in
            var (steps, output) = (Scenario(input), ApplyOutput())
            var machines = machines[Int(steps.byte()) % machines.count]
            var (index, time) = (machines.0.appliedIndex, machines.0.logTime)
            for _ in 0..<64 where !steps.isAtEnd {
                time = time + .milliseconds(Int64(steps.byte()) * 100)
                index = index.next
                let bytes = steps.field()
                checkDecoding(bytes)
                let stamp = EntryStamp(index: index, logTime: time, wallTime: WallTime(time.rawValue))
                do {
                    try machines.0.apply(bytes.span.bytes, at: stamp, into: &output)
                } catch {
                    // A node stops here.
                    require(
                        (try? machines.1.apply(bytes.span.bytes, at: stamp, into: &output)) == nil,
                        "all nodes know the same commands")
                    break
                }
                if isTimed { continue }
                _ = try? machines.1.apply(bytes.span.bytes, at: stamp, into: &output)
                require(machines.0.digest == machines.1.digest, "all nodes have the same state")
            }
            requireNone(machines.0.violations())
        })

    /// Decoding replaces invalid text. After that, encoding a command and decoding it again changes nothing.
    private static func checkDecoding(_ bytes: [UInt8]) {
        guard let command = try? Command(decoding: bytes.span.bytes),
            let again = try? Command(decoding: command.bytes.span.bytes)
        else { return }
        require((try? Command(decoding: again.bytes.span.bytes)) == again, "\(again) can be decoded again")
    }

    /// Snapshots of the state.
    static let snapshots = FuzzTarget(
        name: "snapshots",
        seeds: { (states + [TestLog()]).map { $0.machine.snapshotBytes() } },
        run: { input in
            var loader = SnapshotLoader(hashSeed: 3)
            let middle = input.count / 2
            do {
                try loader.load(input.span.bytes.extracting(0..<middle))
                try loader.load(input.span.bytes.extracting(middle..<input.count))
                let machine = try loader.finish()
                requireNone(machine.violations())
                require(
                    (try? StateMachine(snapshot: machine.snapshotBytes()))?.digest == machine.digest,
                    "a loaded state can be saved and loaded again")
            } catch {}
        })

    /// Encoded rights, then an identity, a right and a name.
    static let rights = FuzzTarget(
        name: "rights",
        seeds: {
            let rights = bytes { state.machine.rights.encode(into: &$0) }
            return ["client/a", "client/eve", "admin/a", "node/2", "", "cn/a"].map {
                Scenario.field(rights) + Scenario.field(Array($0.utf8)) + [2] + Array("jobs/a".utf8)
            }
        },
        run: { input in
            var steps = Scenario(input)
            let encoded = steps.field()
            var reader = ByteReader(encoded.span.bytes)
            guard let rights = try? ClusterRights(decoding: &reader) else { return }
            let identity = steps.field()
            guard let right = Right(rawValue: steps.byte() % 6) else { return }
            let name = steps.rest()
            require(
                rights.allows(identity.span.bytes, right, name.span.bytes)
                    == isAllowed(identity, right, name, by: rights), "\(identity) \(right) \(name) \(rights.rules)")
            let again = bytes { rights.encode(into: &$0) }
            reader = ByteReader(again.span.bytes)
            require((try? ClusterRights(decoding: &reader)) == rights, "\(rights) can be decoded again")
        })

    /// Decides like ``ClusterRights/allows(_:_:_:)``, one rule after the other.
    private static func isAllowed(
        _ identity: [UInt8], _ right: Right, _ name: [UInt8], by rights: ClusterRights
    ) -> Bool {
        if identity.isEmpty, rights.version == 0 { return true }
        guard let kind = Identity(identity.span.bytes)?.kind,
            !rights.blocked.contains(where: { Array($0.utf8) == identity })
        else { return false }
        if kind == .administrator { return true }
        if kind.isNode { return false }
        return right != .administer
            && rights.rules.contains { rule in
                let pattern = Array(rule.identity.utf8)
                let isMatch = pattern.last == 0x2A ? identity.starts(with: pattern.dropLast()) : identity == pattern
                return isMatch && rule.right.includes(right) && name.starts(with: Array(rule.prefix.utf8))
            }
    }
}

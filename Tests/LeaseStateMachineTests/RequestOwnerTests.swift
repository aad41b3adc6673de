import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import Testing

/// Request IDs belong to a principal. A client may guess those of others.
struct RequestOwnerTests {
    private func log(level: UInt64 = Settings.rightsLevel) -> TestLog {
        var settings = Settings.initial
        settings.level = level
        return TestLog(settings: settings)
    }

    /// A header for request `sequence` of client instance 7.
    private func header(_ principal: String, _ sequence: UInt64, _ log: TestLog) -> RequestHeader {
        RequestHeader(
            request: RequestID(instance: ClientInstance(7), sequence: RequestSequence(sequence)),
            lowestUnanswered: RequestSequence(1), newestSeen: log.machine.logTime, principal: principal)
    }

    private func acquire(_ name: String, _ header: RequestHeader) -> Command {
        .acquire(header, Acquire(name: name, holder: "h", ttl: .seconds(10)))
    }

    @Test func principalsShareNoRequestIDs() {
        var log = log()
        let commands = ["client/a", "client/b", ""].map { acquire("jobs" + $0, header($0, 1, log)) }
        for (index, command) in commands.enumerated() { #expect(log.apply(command) == granted(UInt64(index) + 1)) }
        // Each retry finds its own request.
        for (index, command) in commands.enumerated() { #expect(log.apply(command) == granted(UInt64(index) + 1)) }
        #expect(log.machine.instanceCount == 3 && log.violations == [])
    }

    @Test func cancelDoesNotFindAnotherPrincipalsRequest() {
        var log = log()
        let target = RequestID(instance: ClientInstance(7), sequence: RequestSequence(2))
        #expect(log.apply(acquire("jobs/a", header("client/a", 2, log))) == granted(1))
        for name in ["", "jobs/a"] {
            var foreign = log.header(9)
            foreign.principal = "client/b"
            #expect(log.apply(.cancel(foreign, Cancel(target: target, name: name))) == .cancelled(.remembered))
            // Nor does it block a later one.
            let next = RequestID(instance: ClientInstance(7), sequence: RequestSequence(3))
            _ = log.apply(.cancel(foreign, Cancel(target: next, name: name)))
        }
        #expect(log.machine.claimCount == 1)
        guard case .acquired(_, .holding)? = log.apply(acquire("jobs/b", header("client/a", 3, log))) else {
            Issue.record("another principal has blocked the request")
            return
        }
        #expect(
            log.apply(.cancel(header("client/a", 4, log), Cancel(target: target, name: "jobs/a")))
                == .cancelled(.ended(claim: ClaimID(1))))
        #expect(log.violations == [])
    }

    @Test func olderLevelsShareRequestIDs() {
        var log = log(level: Settings.completionLevel)
        #expect(log.apply(acquire("jobs/a", header("client/a", 1, log))) == granted(1))
        #expect(log.apply(acquire("jobs/b", header("client/b", 1, log))) == .refused(.requestReused))
    }

    /// The first attempt may have been executed before the level was raised, when its principal was not stored.
    @Test func requestFromBeforeTheLevelWasRaisedIsNotExecutedAgain() throws {
        var log = log(level: Settings.completionLevel)
        log.pulse(after: .seconds(5))
        let (old, anonymous) = (acquire("jobs/a", header("client/a", 1, log)), acquire("jobs/b", header("", 9, log)))
        guard case .acquired? = log.apply(old), case .acquired(let claim, _)? = log.apply(anonymous) else {
            Issue.record("not granted")
            return
        }
        log.now = log.now + .seconds(1)
        log.apply(bytes: Settings.raiseLevel(to: Settings.rightsLevel, newestSeen: log.machine.logTime).bytes)
        log.pulse(after: .seconds(1))
        #expect(log.apply(bytes: old.bytes) == .refused(.requestExpired))
        guard case .acquired(claim, .holding)? = log.apply(bytes: anonymous.bytes) else {
            Issue.record("an anonymous client's request was forgotten")
            return
        }
        // The time of the raise is part of the snapshot.
        let loaded = try StateMachine(snapshot: log.machine.snapshotBytes())
        #expect(loaded.digest == log.machine.digest)
        log.machine = loaded
        #expect(log.apply(bytes: old.bytes) == .refused(.requestExpired))
        guard case .acquired? = log.apply(acquire("jobs/c", header("client/a", 2, log))) else {
            Issue.record("a new request was refused")
            return
        }
        #expect(log.violations == [])
    }

    /// Programs of earlier versions read such snapshots.
    @Test(arguments: [(2, 27), (3, 28)] as [(UInt64, Int)])
    func snapshotHasTheFieldsOfItsLevel(level: UInt64, bytes: Int) throws {
        var log = log(level: level)
        log.acquire("jobs/a")
        let chunks = SnapshotBytes(log.machine.snapshotBytes()).chunks
        let records = chunks.flatMap { SnapshotBytes.records($0.payload) }
        #expect(records.filter { $0[2] == 5 }.map(\.count) == [bytes])
        let headBytes: Int = 3 + (level == 2 ? 17 : 18) * 8
        #expect(records.first { $0[2] == 1 }?.count == headBytes)
    }

    @Test func snapshotContainsTheOwnersOfRequests() throws {
        var log = log()
        let command = acquire("jobs/a", header("client/ü", 1, log))
        #expect(log.apply(command) == granted(1))
        _ = log.apply(acquire("jobs/b", header("", 1, log)))
        log.machine = try StateMachine(snapshot: log.machine.snapshotBytes())
        #expect(log.apply(bytes: command.bytes) == granted(1))
        #expect(log.apply(acquire("jobs/c", header("client/b", 1, log))) == granted(4))
        #expect(log.machine.instanceCount == 3 && log.violations == [])
    }
}

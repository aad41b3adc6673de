import LeaseModel
import LeaseStateMachine
import LeaseholdBase

@testable import Simulator

/// Random commands for records and sessions.
extension ModelRun {
    private static let keys = ["consul/a", "consul/b", "consul/c"]
    static let recordNames = ["a", "a/b", "b", "k8s/n/a"] + keys

    mutating func recordCommand() -> Command {
        let session = model.claims.last { $0.name.hasPrefix("consul-session/") }
        guard let session, !random.chance(1, in: 10) else {
            return Command(
                header(), .acquire(Acquire(name: "consul-session/\(random.below(3))", holder: "h", ttl: .seconds(6))))
        }
        let name = Self.recordNames[random.integer(in: 0...Self.recordNames.count - 1)]
        let holder = model.claims.first { $0.name == name && $0.grant != nil }
        var header = header()
        if random.chance(1, in: 8) {
            header.request = RequestID(instance: ClientInstance(5 + random.below(6)), sequence: .keyed)
            header.lowestUnanswered = .keyed
        }
        var write = RecordWrite(name: name, content: random.chance(1, in: 6) ? nil : value(), flags: random.below(2))
        write.claim = action(on: name, holder?.id, ClaimReference(id: session.id, name: session.name))
        if random.chance(4, in: 5) {
            write.version = random.chance(1, in: 8) ? 1 : model.records[name]?.shown.version ?? 0
        }
        if random.chance(1, in: name.utf8.count < 4 ? 2 : 20) {
            write.ttl = .milliseconds(500 * Int64(random.below(8)))
        }
        if random.chance(1, in: 60) { write.content = [UInt8](repeating: 1, count: Limits.recordBytes + 1) }
        return random.chance(1, in: 30)
            ? Command(header, .acquire(Acquire(name: name, holder: "h", ttl: .seconds(1))))
            : Command(header, .writeRecord(write))
    }

    /// Mostly an action that the name allows.
    private mutating func action(on name: String, _ holder: ClaimID?, _ session: ClaimReference)
        -> RecordWrite.ClaimAction
    {
        let (claim, ttl) = (holder ?? claim(), Nanoseconds.milliseconds(500 * Int64(1 + random.below(8))))
        if random.chance(Self.keys.contains(name) ? 14 : 1, in: 20) {
            let delay = Nanoseconds.milliseconds(500 * Int64(random.below(3)))
            return .lock(session: session, lockDelay: delay, deletesWithSession: random.chance(1, in: 3))
        }
        return switch random.below(10) {
        case 0, 1: .none
        case 2: .keep(claim)
        case 3, 4: .renew(claim, ttl: ttl)
        case 5: .release(claim)
        case 6: random.chance(1, in: 2) ? .complete(claim) : .vacate
        default: .acquire(holder: "holder", ttl: ttl)
        }
    }

    mutating func compareRecords(_ machine: StateMachine, _ model: ReferenceModel) {
        let all = machine.recordPage(prefix: RawSpan(), after: RawSpan(), limit: 100)
        let expected = model.recordPage("", isPrefix: true)
        if all != expected { differences.append("entry \(index): records \(all) instead of \(expected)") }
        let name = Self.recordNames[Int(index % UInt64(Self.recordNames.count))]
        if machine.recordPage(named: Array(name.utf8).span.bytes) != model.recordPage(name, isPrefix: false) {
            differences.append("entry \(index): the record of \(name) differs")
        }
    }
}

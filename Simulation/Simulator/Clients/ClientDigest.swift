import LeaseModel
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdWire

/// A digest of what a client tells its application: results, changes of leases, and watched events.
///
/// It is part of a run's hash. Otherwise two builds could differ in the end of a validity, and still have equal hashes. It
/// uses only values, so that renaming a case or a field changes nothing.
struct ClientDigest {
    private var bytes: [UInt8] = []

    var isEmpty: Bool { bytes.isEmpty }
    var value: UInt64 { unsafe SeededHash(seed: 0)(bytes.span.bytes) }

    /// Adds an effect. The network's effects are left out, because the hash includes each packet.
    mutating func add(_ effect: ClientEffect, of core: borrowing ClientCore) {
        switch effect {
        case .completed(let request, let result):
            add(1, UInt64(request.slot), core.wasQueued(request) ? 1 : 0)
            add(result, of: core)
        case .leaseChanged(let lease, let state):
            add(2, UInt64(lease.slot))
            add(state)
            // The SDK explains a loss with this failure.
            if case .lost = state { add(core.lastFailure?.description ?? "") }
        case .watchUpdated(let watch, let update):
            add(3, UInt64(watch.slot))
            add(update, of: core)
        case .clusterChanged(_, let new): add(new.description)
        case .dial, .cancelDial, .send, .close: break
        }
    }

    private mutating func add(_ numbers: UInt64...) { for number in numbers { bytes.append(uint64: number) } }

    private mutating func add(_ text: String) {
        add(UInt64(text.utf8.count))
        bytes.append(text: text)
    }

    // MARK: Results

    private mutating func add(_ result: RequestResult, of core: borrowing ClientCore) {
        switch result {
        case .done(let answer): add(answer, of: core)
        case .notDone(.unreachable(let refusal)): add(refusal, tag: 10)
        case .notDone(.refused(let refusal)): add(refusal, tag: 11)
        case .notDone(.declined(let error)):
            add(12)
            error.encode(into: &bytes)
        case .notDone(.rolledBack(let rollback)): add(13, rollback.token.rawValue, rollback.earlierToken.rawValue)
        case .notDone(.abandoned): add(14)
        case .notDone(.shutDown): add(15)
        case .unknown: add(16)
        }
    }

    private mutating func add(_ refusal: Refusal, tag: UInt64) {
        add(tag)
        add(refusal.code.rawValue)
        add(refusal.message)
    }

    private mutating func add(_ answer: RequestAnswer, of core: borrowing ClientCore) {
        switch answer {
        case .acquired(let acquired):
            add(20, acquired.claim.rawValue, acquired.sentAt.rawValue, acquired.heldUntil.rawValue)
            add(UInt64(acquired.lease?.slot ?? .max), acquired.record?.version ?? 0)
            acquired.status.encode(into: &bytes)
        case .renewed(let range):
            for claim in core.renewedClaims[range] {
                add(21, claim.heldUntil.rawValue, claim.granted?.record?.version ?? 0)
                claim.status.encode(into: &bytes)
            }
        case .claimChanged(let notice): add(22, notice?.claim.rawValue ?? 0, notice?.token.rawValue ?? 0)
        case .outcome(let outcome):
            add(23)
            outcome.encode(into: &bytes)
        // The client passes other answers on as they are in their packet.
        default: add(24)
        }
    }

    // MARK: Leases

    mutating func add(_ state: LeaseState) {
        switch state {
        case .held(let until): add(30, until.rawValue)
        case .atRisk(let until): add(31, until.rawValue)
        case .ending(let reason, let until, let addedTime):
            add(32, until.rawValue)
            if let addedTime { add(34, addedTime.lossAt.rawValue) }
            add(reason)
        case .lost(let reason):
            add(33)
            add(reason)
        }
    }

    private mutating func add(_ reason: LossReason) {
        switch reason {
        case .expiredLocally: add(40)
        case .processPaused(let time): add(41, UInt64(bitPattern: time.rawValue))
        case .released: add(42)
        case .cancelled: add(43)
        case .expired: add(44)
        case .revoked(let administrator, let note):
            add(45)
            add(administrator)
            add(note)
        case .transferred(let successor): add(46, successor?.rawValue ?? 0)
        case .restored: add(47)
        case .claimUnknown: add(48)
        case .unauthorized: add(49)
        case .shutDown: add(50)
        case .hung: add(51)
        case .dropped: add(52)
        }
    }

    // MARK: Watches

    private mutating func add(_ update: WatchUpdate, of core: borrowing ClientCore) {
        switch update {
        case .begins(let position, let isResync):
            add(60, position.index.rawValue, UInt64(position.ordinal), isResync ? 1 : 0)
        case .events(let range):
            for event in core.watchedEvents[range] {
                add(61, event.position.index.rawValue, UInt64(event.position.ordinal), event.claim.rawValue)
            }
        case .refused(let error):
            add(62)
            error.encode(into: &bytes)
        }
    }
}

extension World {
    /// Checks the invariants of a client's core, and adds its output to the hash. Call it before the effects are cleared.
    func observeTurn(of core: borrowing ClientCore, by label: String) {
        if let broken = core.brokenInvariant {
            violate(.moduleInvariants, by: label, broken, "an invariant of its client")
        }
        var digest = ClientDigest()
        for effect in core.context.effects { digest.add(effect, of: core) }
        if !digest.isEmpty { mixIntoHash(digest.value) }
    }

    /// A number for ``ClientCore/setNonce(_:)``. No simulated process is copied, so it need not be random.
    var nonce: UInt64 { mix64(now) | 1 }
}

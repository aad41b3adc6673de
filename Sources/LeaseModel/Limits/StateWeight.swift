/// What each item counts against ``Settings/stateBytes``, in bytes.
///
/// A weight estimates the most memory that the item takes with its indexes. Outcomes depend on the weights, so they are
/// part of the format: changing one needs a new ``Settings/level``.
package enum StateWeight {
    /// What a disruption budget, or the worker of a partition group, adds to a claim.
    @inlinable package static var claimOption: Int { 512 }
    /// A remembered client instance, without its requests.
    @inlinable package static var instance: Int { 128 }
    @inlinable package static var credential: Int { 1_024 }

    /// A claim with its lease. The text is its name, label, identity, value and the note of a forced end.
    @inlinable package static func claim(textBytes: Int) -> Int { 384 + padded(textBytes) }

    /// A remembered request with its encoded outcome.
    @inlinable package static func request(answerBytes: Int) -> Int { 96 + padded(answerBytes) }

    /// A record, with the longest label of a holder. Its name is stored twice.
    @inlinable package static func record(nameBytes: Int, ownerBytes: Int, contentBytes: Int) -> Int {
        768 + 2 * nameBytes + ownerBytes + contentBytes
    }

    /// A scheduled job with all its occurrences. The weight is fixed, so a job never grows into the reserve. The claim
    /// of a run counts it in advance, so that its result always has room.
    ///
    /// The weight is the same at all levels, because a higher one would make a cluster refuse jobs when its level is
    /// raised. It covers all hashed occurrences with labels of ordinary length. With the longest labels, occurrences and
    /// notes, a job takes up to twice as much.
    @inlinable package static func job(nameBytes: Int, ownerBytes: Int) -> Int { 6_400 + nameBytes + ownerBytes }

    /// A past tenure. The text is its name, label, identity, note and ``EndDetails``.
    @inlinable package static func tenure(textBytes: Int) -> Int { 160 + padded(textBytes) }

    @inlinable package static func endedClaim(noteBytes: Int) -> Int { 64 + padded(noteBytes) }

    /// Arenas round sizes up, and leave the ends of pages unused.
    @inlinable static func padded(_ bytes: Int) -> Int { bytes + bytes / 2 }
}

/// What takes room in the state. Errors contain the numbers.
package enum StateKind: UInt8, CaseIterable, Sendable {
    /// Claims and lock-delays.
    case leases = 1
    case records = 2
    case jobs = 3
    /// Remembered clients and requests.
    case requests = 4

    /// The word for people and for scripts.
    package var name: String {
        switch self {
        case .leases: "leases"
        case .records: "records"
        case .jobs: "jobs"
        case .requests: "requests"
        }
    }
}

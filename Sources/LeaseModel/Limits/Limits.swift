package import LeaseholdBase

/// The fixed limits of commands, each with the error for exceeding it.
///
/// They are the same on every node, because applying an entry may depend only on the state and the entry. Limits that
/// an operator can change are replicated ``Settings``. Limits of connections and frames belong to the network protocol.
package enum Limits {
    /// A lease name has 1 to 255 bytes of UTF-8 without control characters, otherwise ``LeaseError/nameInvalid``.
    package static let nameBytes = 255
    /// A holder's label has 1 to 255 bytes of UTF-8 without control characters, otherwise ``LeaseError/holderInvalid``.
    package static let holderBytes = 255
    /// An identity has up to 255 bytes of UTF-8 without control characters, otherwise ``LeaseError/malformed``.
    package static let identityBytes = Identity.maxBytes
    /// A value has up to 4 KiB, otherwise ``LeaseError/valueTooLong``.
    package static let valueBytes = 4096
    /// The content of a record has up to 16 KiB, otherwise ``LeaseError/recordTooLong``.
    package static let recordBytes = 16 << 10
    /// There are up to 100,000 records, otherwise ``LeaseError/recordQuotaExceeded(prefix:)``. This bounds
    /// the work of one entry.
    package static let records = 100_000
    /// The range of the TTL of a record that has one, otherwise ``LeaseError/malformed``.
    package static let recordTTL: ClosedRange<Nanoseconds> = .seconds(1)...(.seconds(366 * 86_400))
    /// A session locks up to 1,000 keys, because one entry ends them all. Otherwise
    /// ``LeaseError/quotaExceeded(prefix:limit:)``.
    package static let keysPerSession = 1_000
    /// A command may use a reserve of the state only if it adds up to 1 KiB to a value or record, otherwise
    /// ``LeaseError/stateFull``.
    package static let growthInReserve = 1 << 10
    /// A new past tenure or ended claim evicts up to 32 old ones by weight. The heaviest outweighs 20 others.
    package static let evictionsByWeight = 32
    /// A client's renewal names up to 1,000 claims, otherwise ``LeaseError/malformed``.
    package static let claimsPerRenewal = 1_000
    /// An entry that combines the renewals of several clients names up to 16,000 claims, otherwise
    /// ``LeaseError/malformed``.
    package static let claimsPerRenewalEntry = 16_000
    /// The optional fields at the end of a command have up to 16 bytes, otherwise it is malformed. They are logged
    /// although this version may not know them.
    package static let extensionBytes = 16
    /// One command changes up to 64 settings, otherwise ``LeaseError/malformed``.
    package static let settingsPerCommand = 64
    /// How many requests of one client instance are stored beyond their limit for changes of settings. Without this
    /// reserve, an operator could not raise the limit once it is reached.
    package static let operatorReserve: UInt64 = 16
    /// The most jobs that an acquire removes to make room for a new job. If that is not enough, a retry continues.
    package static let evictionsPerJob = 64
    /// One identity uses up to a quarter of the number of records, jobs and requests with a key. So no client can take
    /// them from all others. Anonymous clients count as many, and have no such limit.
    package static func identityShare(of limit: UInt64) -> UInt64 { max(1, limit / 4) }
    /// A request's sequence number is less than 1,048,576 above its client's lowest unanswered one, otherwise
    /// ``LeaseError/malformed``. This bounds how many stored requests a single client can hold back.
    package static let sequenceWindow: UInt64 = 1 << 20
    /// A page of a list has up to 1,000 leases.
    package static let leasesPerPage = 1_000
    /// A page also ends after this many claims were examined to find those that have expired.
    package static let examinedClaimsPerPage = 100_000
    /// The capacity of a member of a service. A lease has either members or other claims, never both.
    package static let unlimited: UInt32 = .max
    /// The capacity of a reader: it holds beside any number of claims. Unlike a member's, its lock-delay runs in full.
    package static let shared: UInt32 = unlimited - 1
    /// The name of an administrator has 1 to 255 bytes, and the reason up to 255 bytes, of UTF-8 without control
    /// characters; otherwise ``LeaseError/malformed``.
    package static let noteBytes = 255
    /// The maximum length of the text in a stored note: the name that an administrator has given, and the reason.
    package static let storedNoteTextBytes = 2 * noteBytes + 2
    /// The maximum size of a stored note.
    package static let storedNoteBytes = 2 + 8 + 1 + noteBytes + storedNoteTextBytes
    /// The reason of a failed release has up to 128 bytes of UTF-8 without control characters. Clients shorten a longer
    /// one, and nodes ignore an invalid one.
    package static let failureReasonBytes = 128
    /// The maximum size of encoded ``EndDetails``.
    package static let endDetailsBytes = 2 + occurrenceBytes + 2 + failureReasonBytes + storedNoteBytes
    /// A view of a lease has up to 1,000 holders. The next page continues after the last one.
    package static let holdersPerView = 1_000
    /// A view of a lease has the lock-delays of its 100 oldest claims.
    package static let lockDelaysPerView = 100
    /// Positions in a queue are counted up to 1,000. Waiters further back report 1,000, and so do those for which an
    /// entry has no counting left (``queuePositionsPerEntry``).
    package static let maxQueuePosition: UInt32 = 1_000
    /// How many queue positions one entry counts for all claims that it renews.
    package static let queuePositionsPerEntry = 20_000
    /// After an entry has recorded this many expirations of the leases that it accesses, it leaves further leases to
    /// later entries.
    package static let expirationsOnAccessPerEntry = 2_000
    /// A view of a lease ends with the holder that exceeds this size, so that a view with long values fits into a
    /// frame.
    package static let viewBytes = 256 << 10
    /// A read of past tenures ends with the one that exceeds this size, so that it fits into a frame.
    package static let historyBytes = 960 << 10
    /// There are up to 64 quotas, otherwise ``LeaseError/overloaded``.
    package static let quotas = 64
    /// There are up to 64 pauses, otherwise ``LeaseError/overloaded``.
    package static let pauses = 64
    /// From this number of pauses on, only administrators can add one. So no client can prevent their maintenance.
    package static let pausesForClients = 48
    /// The range of the duration of a pause that has one, otherwise ``LeaseError/malformed``.
    package static let pauseDuration: ClosedRange<Nanoseconds> = .seconds(1)...(.seconds(366 * 86_400))
    /// There are up to 1,000 rules with 64 KiB of text, of which 64 match one identity, otherwise
    /// ``LeaseError/malformed``.
    package static let rules = 1_000
    /// The maximum length of all patterns and prefixes in the rules.
    package static let ruleBytes = 64 << 10
    /// The maximum number of rules that match one identity.
    package static let rulesPerIdentity = 64
    /// Up to 1,000 identities are blocked, otherwise ``LeaseError/overloaded``.
    package static let blockedIdentities = 1_000
    /// There are up to 10,000 credentials, otherwise ``CredentialOutcome/limitReached``.
    package static let credentials = 10_000
    /// How long a credential that expires can be valid.
    package static let credentialTTL = Nanoseconds.seconds(1)...Nanoseconds.seconds(3_650 * 86_400)
    /// A partition group has up to 4,096 partitions, otherwise ``LeaseError/malformed``.
    package static let partitionsPerGroup = 4_096
    /// A partition group has up to 1,024 workers, otherwise ``LeaseError/quotaExceeded(prefix:limit:)``.
    package static let workersPerGroup = 1_024
    /// A service has up to 1,000 claims that wait or hold under its disruption budgets, otherwise
    /// ``LeaseError/overloaded``.
    package static let budgetsPerService = 1_000
    /// The range of ``JobTerms/period``, otherwise ``LeaseError/malformed``.
    package static let jobPeriod: ClosedRange<Nanoseconds> = .seconds(60)...(.seconds(366 * 86_400))
    /// The longest ``Command/nextRunIn``; a longer one is shortened. A schedule for 29 February can pause for 8 years.
    package static let nextRun = Nanoseconds.seconds(9 * 366 * 86_400)
    /// The maximum length of ``JobRequest/occurrence``, otherwise ``LeaseError/malformed``.
    package static let occurrenceBytes = 64
    /// How many completed occurrences a job remembers in full, and how many that have only failed.
    package static let occurrencesPerJob = 8
    /// How many older completed occurrences a job remembers as hashes, from level 2 on. It forgets the oldest.
    package static let hashedOccurrencesPerJob = 400
    /// The range within which settings can limit TTLs. The upper bound also applies to lock-delays and to the grace
    /// period of a revocation, otherwise ``LeaseError/malformed``.
    package static let ttl: ClosedRange<Nanoseconds> = .milliseconds(500)...(.seconds(86_400))
}

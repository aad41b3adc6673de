package import LeaseholdBase

/// A lease as of a log index. A name without live claims looks like an unused one, with capacity 1 and no holders.
package struct LeaseView: Hashable, Sendable {
    package var name: String
    /// ``Limits/unlimited`` for a service. Otherwise the smallest capacity among ``holders``, or 1 without any.
    package var capacity: UInt32
    /// The holders in the order of their claims, up to ``Limits/holdersPerView``.
    package var holders: [Holder]
    /// The total number of holders.
    package var holderCount: UInt32
    /// The number of waiting claims.
    package var waiterCount: UInt32
    /// The version of the lease's record. Zero if there is none.
    package var recordVersion: UInt64
    /// The running lock-delays in the order of their claims, up to ``Limits/lockDelaysPerView``.
    package var lockDelays: [LockDelay]

    /// Creates a view. `holderCount` defaults to the number of holders given.
    package init(
        name: String, capacity: UInt32, holders: [Holder], holderCount: UInt32? = nil, waiterCount: UInt32,
        recordVersion: UInt64 = 0, lockDelays: [LockDelay] = []
    ) {
        self.name = name
        self.capacity = capacity
        self.holders = holders
        self.holderCount = holderCount ?? UInt32(clamping: holders.count)
        self.waiterCount = waiterCount
        self.recordVersion = recordVersion
        self.lockDelays = lockDelays
    }

    /// A former holder whose slot is still taken. In a service, it is a missing member.
    package struct LockDelay: Hashable, Sendable {
        package var claimID: ClaimID
        package var token: FencingToken
        package var label: String
        /// How long the slot stays taken, as of the index.
        package var remaining: Nanoseconds

        package init(claimID: ClaimID, token: FencingToken, label: String, remaining: Nanoseconds) {
            self.claimID = claimID
            self.token = token
            self.label = label
            self.remaining = remaining
        }
    }

    package struct Holder: Hashable, Sendable {
        package var claimID: ClaimID
        /// The fencing token. Later tenures of the lease have higher tokens.
        package var token: FencingToken
        package var label: String
        package var value: [UInt8]
        /// The claim's time to live without a renewal.
        package var ttl: Nanoseconds
        /// How long the claim lasts unless it is renewed, as of the index. For information only: clients must not rely
        /// on it.
        package var remaining: Nanoseconds
        /// The claim holds only while at most this many slots are taken.
        package var capacity: UInt32
        /// Nil unless the node has sent the details of the response.
        package var details: HolderDetails?

        package init(
            claimID: ClaimID, token: FencingToken, label: String, value: [UInt8], ttl: Nanoseconds,
            remaining: Nanoseconds, capacity: UInt32 = 1, details: HolderDetails? = nil
        ) {
            self.details = details
            self.claimID = claimID
            self.token = token
            self.label = label
            self.value = value
            self.ttl = ttl
            self.remaining = remaining
            self.capacity = capacity
        }
    }
}

/// The encoding of a view, little-endian: name with a two-byte length, capacity 4, waiter count 4, total holder count
/// 4, record version 8, count of the holders that follow 4; then for each holder claim 8, token 8, TTL 8, remaining time
/// 8, capacity 4, label and value with a two-byte length each; then the count of the lock-delays 1, and for each claim
/// 8, token 8, remaining time 8, label with a two-byte length.
extension LeaseView {
    /// The minimum size of an encoded holder, used to reject impossible counts.
    private static let minHolderBytes = 40

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(prefixedText: name)
        bytes.append(uint32: capacity)
        bytes.append(uint32: waiterCount)
        bytes.append(uint32: holderCount)
        bytes.append(uint64: recordVersion)
        bytes.append(uint32: UInt32(clamping: holders.count))
        for holder in holders {
            bytes.append(uint64: holder.claimID.rawValue)
            bytes.append(uint64: holder.token.rawValue)
            bytes.append(uint64: UInt64(bitPattern: holder.ttl.rawValue))
            bytes.append(uint64: UInt64(bitPattern: holder.remaining.rawValue))
            bytes.append(uint32: holder.capacity)
            bytes.append(prefixedText: holder.label)
            bytes.append(uint16: UInt16(clamping: holder.value.count))
            bytes.append(contentsOf: holder.value.prefix(Int(UInt16.max)))
        }
        bytes.append(UInt8(min(lockDelays.count, Limits.lockDelaysPerView)))
        for delay in lockDelays.prefix(Limits.lockDelaysPerView) {
            bytes.append(uint64: delay.claimID.rawValue)
            bytes.append(uint64: delay.token.rawValue)
            bytes.append(uint64: UInt64(bitPattern: delay.remaining.rawValue))
            bytes.append(prefixedText: delay.label)
        }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        name = try reader.prefixedText()
        capacity = try reader.uint32()
        waiterCount = try reader.uint32()
        holderCount = try reader.uint32()
        recordVersion = try reader.uint64()
        let count = Int(try reader.uint32())
        guard count <= reader.remaining / Self.minHolderBytes else { throw .truncated }
        holders = []
        for _ in 0..<count {
            let claim = ClaimID(try reader.uint64())
            let token = FencingToken(try reader.uint64())
            let ttl = try reader.nanoseconds()
            let remaining = try reader.nanoseconds()
            let capacity = try reader.uint32()
            let holder = try reader.prefixedText()
            let value = try reader.slice(Int(try reader.uint16())).array
            holders.append(
                Holder(
                    claimID: claim, token: token, label: holder, value: value, ttl: ttl, remaining: remaining,
                    capacity: capacity))
        }
        let delayCount = Int(try reader.byte())
        guard delayCount <= Limits.lockDelaysPerView else { throw .invalid }
        lockDelays = []
        for _ in 0..<delayCount {
            let claim = ClaimID(try reader.uint64())
            let token = FencingToken(try reader.uint64())
            let remaining = try reader.nanoseconds()
            let label = try reader.prefixedText()
            lockDelays.append(LockDelay(claimID: claim, token: token, label: label, remaining: remaining))
        }
    }
}

/// The details of a view: the ``HolderDetails`` of each holder.
extension LeaseView {
    package mutating func decodeDetails(from reader: inout ByteReader) throws(ByteDecodingError) {
        for position in holders.indices { holders[position].details = try HolderDetails(decoding: &reader) }
    }
}

/// One page of a list of leases, in the byte order of their names.
package struct LeaseViewPage: Hashable, Sendable {
    /// The leases with live claims or lock-delays.
    package var leases: [LeaseView]
    /// Whether more leases follow. The next page starts after the last name of this one.
    package var hasMore: Bool
    /// The log index that the page reflects.
    package var index: LogIndex

    package init(leases: [LeaseView], hasMore: Bool, index: LogIndex) {
        self.leases = leases
        self.hasMore = hasMore
        self.index = index
    }

    /// Appends the encoded page: index 8, whether more leases follow 1, count 4, then each view.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: index.rawValue)
        bytes.append(hasMore ? 1 : 0)
        bytes.append(uint32: UInt32(clamping: leases.count))
        for lease in leases { lease.encode(into: &bytes) }
    }

    /// Decodes a page.
    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        index = LogIndex(try reader.uint64())
        let more = try reader.byte()
        guard more <= 1 else { throw .invalid }
        hasMore = more == 1
        let count = try reader.uint32()
        leases = []
        for _ in 0..<count { leases.append(try LeaseView(decoding: &reader)) }
    }

    /// Reads the details of each lease.
    package mutating func decodeDetails(from reader: inout ByteReader) throws(ByteDecodingError) {
        for position in leases.indices { try leases[position].decodeDetails(from: &reader) }
    }
}

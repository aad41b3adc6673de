package import LeaseholdBase

/// The waiting claims of a lease in queue order.
package struct QueueView: Hashable, Sendable {
    package struct Waiter: Hashable, Sendable {
        /// The claim ID. A holder can transfer its lease to this claim.
        package var claimID: ClaimID
        package var label: String
        /// How long the claim lasts unless it is renewed, as of the index.
        package var remaining: Nanoseconds
        /// The claim will hold only while at most this many slots are taken.
        package var capacity: UInt32
        /// How long the claim has waited, by the wall clock of the last applied entry. Nil if it was queued at level 1.
        package var waited: Nanoseconds?

        package init(
            claimID: ClaimID, label: String, remaining: Nanoseconds, capacity: UInt32 = 1, waited: Nanoseconds? = nil
        ) {
            self.waited = waited
            self.claimID = claimID
            self.label = label
            self.remaining = remaining
            self.capacity = capacity
        }
    }

    /// The waiting claims, first in the queue first; up to ``Limits/holdersPerView``.
    package var waiters: [Waiter]

    package init(waiters: [Waiter]) { self.waiters = waiters }

    /// Appends the encoded view: count 4, then for each waiter claim 8, remaining time 8, capacity 4, label with a
    /// two-byte length.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint32: UInt32(clamping: waiters.count))
        for waiter in waiters {
            bytes.append(uint64: waiter.claimID.rawValue)
            bytes.append(uint64: UInt64(bitPattern: waiter.remaining.rawValue))
            bytes.append(uint32: waiter.capacity)
            bytes.append(prefixedText: waiter.label)
        }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        waiters = []
        for _ in 0..<(try reader.uint32()) {
            let claim = ClaimID(try reader.uint64())
            let remaining = try reader.nanoseconds()
            let capacity = try reader.uint32()
            waiters.append(
                Waiter(claimID: claim, label: try reader.prefixedText(), remaining: remaining, capacity: capacity))
        }
    }
}

/// The details of a view: for each waiter, how long it has waited 8 (all bits set if that is unknown).
extension QueueView {
    package func encodeDetails(into bytes: inout [UInt8]) {
        for waiter in waiters { bytes.append(uint64: waiter.waited.map { UInt64(clamping: $0.rawValue) } ?? .max) }
    }

    package mutating func decodeDetails(from reader: inout ByteReader) throws(ByteDecodingError) {
        for position in waiters.indices {
            waiters[position].waited = Int64(exactly: try reader.uint64()).map { Nanoseconds($0) }
        }
    }
}

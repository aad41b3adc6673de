package import LeaseholdBase

/// A recorded success of work under a lease, as reported to clients that asked for the lease once per period.
package struct Completion: Hashable, Sendable {
    /// The claim under which the work ran.
    package var claimID: ClaimID
    package var token: FencingToken
    /// The claim's label.
    package var holder: String
    /// When the lease was granted, in wall-clock time.
    package var startedAt: WallTime
    /// When the success was recorded, in wall-clock time.
    package var endedAt: WallTime

    package init(
        claimID: ClaimID, token: FencingToken, holder: String, startedAt: WallTime, endedAt: WallTime
    ) {
        self.claimID = claimID
        self.token = token
        self.holder = holder
        self.startedAt = startedAt
        self.endedAt = endedAt
    }

    /// Appends the encoded success: claim 8, token 8, started 8, ended 8, label with a two-byte length.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: claimID.rawValue)
        bytes.append(uint64: token.rawValue)
        bytes.append(uint64: startedAt.rawValue)
        bytes.append(uint64: endedAt.rawValue)
        bytes.append(prefixedText: holder)
    }

    /// Decodes a success.
    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        claimID = ClaimID(try reader.uint64())
        token = FencingToken(try reader.uint64())
        startedAt = WallTime(try reader.uint64())
        endedAt = WallTime(try reader.uint64())
        holder = try reader.prefixedText()
    }
}

/// A recorded success that still satisfies acquires of the same period.
package struct RecentCompletion: Hashable, Sendable {
    package var completion: Completion
    /// How much longer it satisfies acquires of the same period.
    package var remaining: Nanoseconds

    package init(_ completion: Completion, remaining: Nanoseconds) {
        self.completion = completion
        self.remaining = remaining
    }

    /// Appends the encoded value: remaining time 8, ``Completion``.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: UInt64(bitPattern: remaining.rawValue))
        completion.encode(into: &bytes)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        remaining = try reader.nanoseconds()
        completion = try Completion(decoding: &reader)
    }
}

package import LeaseholdBase

/// The run that has completed an occurrence of a scheduled job.
package struct Completion: Hashable, Sendable {
    package var occurrence: String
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
        of occurrence: String, claimID: ClaimID, token: FencingToken, holder: String, startedAt: WallTime,
        endedAt: WallTime
    ) {
        self.occurrence = occurrence
        self.claimID = claimID
        self.token = token
        self.holder = holder
        self.startedAt = startedAt
        self.endedAt = endedAt
    }

    /// The success of an occurrence that its job remembers only as a hash. Its holder is empty, and its numbers are zero.
    package init(ofOlder occurrence: String) {
        self.init(
            of: occurrence, claimID: ClaimID(0), token: FencingToken(0), holder: "", startedAt: .zero, endedAt: .zero)
    }

    /// Appends the encoded success: claim 8, token 8, started 8, ended 8, label and occurrence with two-byte lengths.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: claimID.rawValue)
        bytes.append(uint64: token.rawValue)
        bytes.append(uint64: startedAt.rawValue)
        bytes.append(uint64: endedAt.rawValue)
        bytes.append(prefixedText: holder)
        bytes.append(prefixedText: occurrence)
    }

    /// Decodes a success.
    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        claimID = ClaimID(try reader.uint64())
        token = FencingToken(try reader.uint64())
        startedAt = WallTime(try reader.uint64())
        endedAt = WallTime(try reader.uint64())
        holder = try reader.prefixedText()
        occurrence = try reader.prefixedText()
    }
}

/// How often an occurrence of a scheduled job has failed.
package struct FailedAttempts: Hashable, Sendable {
    package var occurrence: String
    package var count: UInt16

    package init(_ occurrence: String, count: UInt16) { (self.occurrence, self.count) = (occurrence, count) }

    /// Layout: occurrence with a two-byte length, count 2.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(prefixedText: occurrence)
        bytes.append(uint16: count)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        (occurrence, count) = (try reader.prefixedText(), try reader.uint16())
    }
}

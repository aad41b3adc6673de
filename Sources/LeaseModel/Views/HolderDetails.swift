package import LeaseholdBase

/// What a read reports about a holder beyond its claim.
package struct HolderDetails: Hashable, Sendable {
    /// When the lease was granted, in wall-clock time.
    package var grantedAt: WallTime
    /// How long ago that was, by the wall clock of the last applied entry.
    package var duration: Nanoseconds
    /// The verified identity of the holder. Empty without one.
    package var identity: String
    /// The occurrence, if the claim is the run of a job. Otherwise empty.
    package var occurrence: String
    /// The administrator's note, if the claim was revoked and has not ended yet.
    package var revocation: EndNote?

    /// The size of the encoding without its texts.
    package static let fixedBytes = 22
    /// An upper bound of the size of the encoding.
    package static let maxEncodedBytes =
        fixedBytes + Limits.identityBytes + Limits.occurrenceBytes + Limits.storedNoteBytes

    package init(
        grantedAt: WallTime, duration: Nanoseconds, identity: String = "", occurrence: String = "",
        revocation: EndNote? = nil
    ) {
        self.grantedAt = grantedAt
        self.duration = duration
        self.identity = identity
        self.occurrence = occurrence
        self.revocation = revocation
    }

    /// Layout: granted at 8, duration 8, identity and occurrence with a two-byte length each, ``EndNote``.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: grantedAt.rawValue)
        bytes.append(duration: duration)
        bytes.append(prefixedText: identity)
        bytes.append(prefixedText: occurrence)
        revocation.encode(into: &bytes)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        grantedAt = WallTime(try reader.uint64())
        duration = try reader.duration()
        identity = try reader.prefixedText()
        occurrence = try reader.prefixedText()
        revocation = try EndNote?(decoding: &reader)
    }
}

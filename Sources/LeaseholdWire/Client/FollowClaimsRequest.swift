internal import LeaseModel
package import LeaseholdBase

/// Asks any node whether claims of the client's identity still wait, and for a notice when one no longer does.
///
///     | count u16 | claim u64 … | optional …
///
/// It changes nothing.
package struct FollowClaimsRequest: Hashable, Sendable {
    /// From 1 to 1,000 claims.
    package var claims: [ClaimID]

    package init(claims: [ClaimID]) { self.claims = claims }

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint16: UInt16(clamping: claims.count))
        for claim in claims { bytes.append(uint64: claim.rawValue) }
        bytes.appendNoOptionalFields()
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        let count = Int(try reader.uint16())
        guard (1...Limits.claimsPerRenewal).contains(count) else { throw .invalid }
        claims = []
        for _ in 0..<count { claims.append(ClaimID(try reader.uint64())) }
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}

/// The response to a ``FollowClaimsRequest``.
///
///     | shortest TTL u64, zero if a claim has left its queue | then: has grant u8 | grant |
package enum FollowedClaims: Hashable, Sendable {
    /// All claims wait. The node responds again when that changes.
    case waiting(shortestTTL: Nanoseconds)
    /// A claim holds its lease. Without a notice, it has ended or is about to.
    case changed(GrantNotice?)

    package func encodeFrame(_ header: ResponseHeader, into bytes: inout [UInt8]) {
        let start = header.begin(in: &bytes)
        switch self {
        case .waiting(let ttl): bytes.append(nanoseconds: ttl)
        case .changed(let notice):
            bytes.append(nanoseconds: .zero)
            bytes.append(flag: notice != nil)
            notice?.encode(into: &bytes)
        }
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        let ttl = try reader.nanoseconds()
        var notice: GrantNotice?
        if ttl <= .zero, try reader.flag() { notice = try GrantNotice(decoding: &reader) }
        try reader.expectEnd()
        self = ttl > .zero ? .waiting(shortestTTL: ttl) : .changed(notice)
    }
}

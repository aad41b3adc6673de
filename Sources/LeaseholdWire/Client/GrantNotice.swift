package import LeaseModel
package import LeaseholdBase

/// Reports that a committed entry has granted the lease to a claim that waited. Any node can send it.
///
///     | claim u64 | token u64 | TTL u64 | has record u8 | record |
///
/// It can be of any age, and a grant does not extend a claim. So the lease is valid for the TTL from the last request that
/// is known to have extended the claim, never from the notice (trap 67).
package struct GrantNotice: Hashable, Sendable {
    package var claim: ClaimID
    package var token: FencingToken
    package var ttl: Nanoseconds
    /// The record of the lease, no older than the grant. Nil if the lease has none.
    package var granted: GrantedRecord?

    package init(claim: ClaimID, token: FencingToken, ttl: Nanoseconds, granted: GrantedRecord? = nil) {
        (self.claim, self.token, self.ttl, self.granted) = (claim, token, ttl, granted)
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: claim.rawValue)
        bytes.append(uint64: token.rawValue)
        bytes.append(nanoseconds: ttl)
        bytes.append(flag: granted != nil)
        granted?.encode(into: &bytes)
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        claim = ClaimID(try reader.uint64())
        token = FencingToken(try reader.uint64())
        ttl = try reader.nanoseconds()
        if try reader.flag() { granted = try GrantedRecord(decoding: &reader) }
    }
}

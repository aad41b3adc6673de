package import LeaseholdBase

package struct QuotaUsage: Hashable, Sendable {
    /// The quota. Its limit is never nil here.
    package var quota: Quota
    /// The number of claims and lock-delays under the prefix. Nil while the claims that existed before the quota
    /// are being counted; until then, the quota refuses nothing.
    package var claimCount: UInt64?

    package init(quota: Quota, claimCount: UInt64?) {
        self.quota = quota
        self.claimCount = claimCount
    }

    /// Appends the encoded usage: limit 4, claims 8 (all bits set while counting), prefix with a two-byte length.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint32: quota.maxClaims ?? .max)
        bytes.append(uint64: claimCount ?? .max)
        bytes.append(prefixedText: quota.prefix)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        let limit = try reader.uint32()
        let claims = try reader.uint64()
        quota = Quota(prefix: try reader.prefixedText(), maxClaims: limit)
        self.claimCount = claims == .max ? nil : claims
    }
}

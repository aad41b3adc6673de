internal import LeaseholdBase

/// A limit on the number of claims under a name prefix (trap 51).
package struct Quota: Hashable, Sendable {
    /// The prefix: 1 to 255 bytes.
    package var prefix: String
    /// The maximum number of claims, or nil for no limit.
    package var maxClaims: UInt32?

    package init(prefix: String, maxClaims: UInt32?) {
        self.prefix = prefix
        self.maxClaims = maxClaims
    }
}

/// A ``Quota`` read in place.
package struct QuotaView: ~Escapable {
    package let prefix: RawSpan
    package let maxClaims: UInt64?

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        let limit = try reader.uint64()
        maxClaims = limit == .max ? nil : limit
        prefix = try reader.slice(Int(try reader.uint16()))
    }
}

/// Layout: claims 8 (all bits set for no limit), prefix length 2, prefix.
extension Quota {
    init(_ view: borrowing QuotaView) {
        self.init(prefix: Text.string(view.prefix), maxClaims: view.maxClaims.map { UInt32(clamping: $0) })
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: maxClaims.map(UInt64.init) ?? .max)
        bytes.append(prefixedText: prefix)
    }
}

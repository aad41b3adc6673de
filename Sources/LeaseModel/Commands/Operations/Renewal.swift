package import LeaseholdBase

package struct Renewal: Hashable, Sendable {
    package var claimID: ClaimID
    /// The lease that the claim must belong to. An empty name matches any lease.
    package var name: String
    /// The identity that the claim must belong to. Claims made without authentication have an empty identity.
    package var identity: String
    /// Whether the answer has the record of the lease if the claim holds it (``GrantedRecord``). Such claims must come
    /// first in their renewal.
    package var wantsRecord = false

    package init(claimID: ClaimID, name: String = "", identity: String = "") {
        self.claimID = claimID
        self.name = name
        self.identity = identity
    }
}

/// A ``Renewal`` read in place.
package struct RenewalView: ~Escapable {
    package let claimID: ClaimID
    package let name: RawSpan
    package let identity: RawSpan

    /// Reads the next claim of ``RenewalsView/items``.
    @_lifetime(copy reader)
    package init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        claimID = ClaimID(try reader.uint64())
        let (nameBytes, identityBytes) = (Int(try reader.uint16()), Int(try reader.uint16()))
        name = try reader.slice(nameBytes)
        identity = try reader.slice(identityBytes)
    }
}

/// The claims of a renewal, read in place.
package struct RenewalsView: ~Escapable {
    package let count: Int
    /// The claims, encoded one after the other. They are known to be well-formed.
    package let items: RawSpan
    private let hasIdentities: Bool

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        count = Int(try reader.uint16())
        var (start, hasIdentities) = (reader.offset, false)
        for _ in 0..<count where try RenewalView(&reader).identity.byteCount > 0 { hasIdentities = true }
        items = reader.bytes.extracting(start..<reader.offset)
        self.hasIdentities = hasIdentities
    }

    /// Whether a claim names a lease that cannot exist. A node refuses such a renewal, so that the log stays small.
    /// - Complexity: O(claims).
    package var hasOverlongName: Bool {
        guard items.byteCount > Limits.nameBytes else { return false }
        var reader = ByteReader(items)
        while reader.remaining > 0, let item = try? RenewalView(&reader) {
            if item.name.byteCount > Limits.nameBytes { return true }
        }
        return false
    }

    /// Whether every claim names this identity.
    func belong(to identity: RawSpan) -> Bool {
        if identity.byteCount == 0 { return !hasIdentities }
        var reader = ByteReader(items)
        for _ in 0..<count {
            guard let item = try? RenewalView(&reader), item.identity.hasSameBytes(as: identity) else { return false }
        }
        return true
    }
}

/// Layout: count 2, then for each claim: claim 8, name length 2, identity length 2, name, identity.
extension [Renewal] {
    init(_ view: borrowing RenewalsView, wantedRecordCount: Int) throws(ByteDecodingError) {
        self = []
        var reader = ByteReader(view.items)
        for position in 0..<view.count {
            let item = try RenewalView(&reader)
            append(Renewal(claimID: item.claimID, name: Text.string(item.name), identity: Text.string(item.identity)))
            self[position].wantsRecord = position < wantedRecordCount
        }
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(uint16: UInt16(clamping: count))
        for renewal in prefix(Int(UInt16.max)) {
            bytes.append(uint64: renewal.claimID.rawValue)
            bytes.append(uint16: UInt16(clamping: renewal.name.utf8.count))
            bytes.append(uint16: UInt16(clamping: renewal.identity.utf8.count))
            bytes.append(startOf: renewal.name)
            bytes.append(startOf: renewal.identity)
        }
    }
}

package import LeaseholdBase

/// A transfer of a lease from its holder to a waiting claim.
package struct LeaseTransfer: Hashable, Sendable {
    /// The holding claim.
    package var claim: ClaimReference
    /// A claim that waits for the same lease.
    package var successor: ClaimID

    package init(claim: ClaimReference, successor: ClaimID) {
        self.claim = claim
        self.successor = successor
    }
}

/// A ``LeaseTransfer`` read in place.
package struct LeaseTransferView: ~Escapable {
    package let claim: ClaimView
    package let successor: ClaimID

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        let id = ClaimID(try reader.uint64())
        successor = ClaimID(try reader.uint64())
        claim = ClaimView(id: id, name: try reader.slice(Int(try reader.uint16())))
    }
}

/// Layout: claim 8, successor 8, name length 2, name.
extension LeaseTransfer {
    init(_ view: borrowing LeaseTransferView) {
        self.init(claim: ClaimReference(view.claim), successor: view.successor)
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: claim.id.rawValue)
        bytes.append(uint64: successor.rawValue)
        bytes.append(prefixedText: claim.name)
    }
}

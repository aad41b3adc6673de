package import LeaseholdBase

package struct ClaimReference: Hashable, Sendable {
    package var id: ClaimID
    /// The lease that the claim must belong to. An empty name matches any lease.
    package var name: String

    package init(id: ClaimID, name: String = "") {
        self.id = id
        self.name = name
    }
}

/// A ``ClaimReference`` read in place.
package struct ClaimView: ~Escapable {
    package let id: ClaimID
    package let name: RawSpan

    @_lifetime(copy name)
    init(id: ClaimID = ClaimID(0), name: RawSpan) {
        self.id = id
        self.name = name
    }

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        id = ClaimID(try reader.uint64())
        name = try reader.slice(Int(try reader.uint16()))
    }

    var validationError: LeaseError? { name.byteCount == 0 ? nil : name.leaseNameError }
}

/// Layout of a release or a completion: claim 8, name length 2, name.
extension ClaimReference {
    init(_ view: borrowing ClaimView) { self.init(id: view.id, name: Text.string(view.name)) }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: id.rawValue)
        bytes.append(prefixedText: name)
    }
}

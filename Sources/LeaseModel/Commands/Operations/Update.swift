internal import LeaseholdBase

package struct Update: Hashable, Sendable {
    package var claim: ClaimReference
    /// The value; up to 4 KiB.
    package var value: [UInt8]

    package init(claim: ClaimReference, value: [UInt8]) {
        self.claim = claim
        self.value = value
    }
}

/// An ``Update`` read in place.
package struct UpdateView: ~Escapable {
    package let claim: ClaimView
    package let value: RawSpan

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        let id = ClaimID(try reader.uint64())
        let (nameBytes, valueBytes) = (Int(try reader.uint16()), Int(try reader.uint32()))
        claim = ClaimView(id: id, name: try reader.slice(nameBytes))
        value = try reader.slice(valueBytes)
    }

    var validationError: LeaseError? { value.byteCount > Limits.valueBytes ? .valueTooLong : claim.validationError }
}

/// Layout: claim 8, name length 2, value length 4, name, value.
extension Update {
    init(_ view: borrowing UpdateView) { self.init(claim: ClaimReference(view.claim), value: view.value.array) }

    func encode(into bytes: inout [UInt8]) {
        let (name, value) = (claim.name.utf8.prefix(Int(UInt16.max)), value.prefix(Int(UInt16.max)))
        bytes.append(uint64: claim.id.rawValue)
        bytes.append(uint16: UInt16(name.count))
        bytes.append(uint32: UInt32(value.count))
        bytes.append(contentsOf: name)
        bytes.append(contentsOf: value)
    }
}

package import LeaseholdBase

/// The optional fields of a message. Their block begins with its size as u16.
///
/// A field has a tag, a length of one byte, and its value. A longer value continues in further fields with the same
/// tag. Fields with an unknown tag are skipped.
package enum OptionalField: UInt8 {
    /// In a read: the client understands the details of the response. It has no value.
    case wantsDetails = 1
    /// In a response: the size of its details as u32. See ``ResponseHeader``.
    case detailBytes = 2
    /// In the refusal of a command whose claim was revoked: the author and the reason, as an `EndNote`.
    case revocation = 3
    /// In the outcome of an acquire that waits: the entry of this attempt has created the claim. It has no value.
    case createdClaim = 4
}

extension ByteReader {
    /// Reads a block of optional fields, and returns the value of one field as a number. Nil if the block lacks it.
    package mutating func optionalFields(finding field: OptionalField) throws(ByteDecodingError) -> UInt32? {
        guard let value = try optionalFields(joining: field) else { return nil }
        var reader = ByteReader(unsafe value.span.bytes)
        return value.isEmpty ? 0 : try reader.uint32()
    }

    /// Reads a block of optional fields, and returns the bytes of one field. Nil if the block lacks it.
    mutating func optionalFields(joining field: OptionalField) throws(ByteDecodingError) -> [UInt8]? {
        let size = Int(try uint16())
        guard size > 0 else { return nil }
        var block = ByteReader(try slice(size))
        var joined: [UInt8]?
        while let tag = try? block.byte(), let length = try? block.byte(), let value = try? block.slice(Int(length)) {
            guard tag == field.rawValue else { continue }
            if joined == nil { joined = [] }
            joined?.append(bytes: value)
        }
        return joined
    }

    /// Reads the optional fields of a request, and returns whether it asks for details.
    package mutating func wantsDetails() throws(ByteDecodingError) -> Bool {
        try optionalFields(finding: .wantsDetails) != nil
    }
}

extension [UInt8] {
    /// Appends the optional fields of a read that asks for the details of its response.
    package mutating func appendRequestForDetails() {
        let start = count
        appendNoOptionalFields()
        insert(.wantsDetails, value: [], intoBlockAt: start)
    }

    /// Adds a field to the block that begins at an offset.
    mutating func insert(_ field: OptionalField, value: [UInt8], intoBlockAt start: Int) {
        var fields: [UInt8] = []
        var rest = value[...]
        repeat {
            let part = rest.prefix(Int(UInt8.max))
            fields += [field.rawValue, UInt8(part.count)] + part
            rest = rest.dropFirst(part.count)
        } while !rest.isEmpty
        let size = (Int(self[start]) | Int(self[start + 1]) << 8) + fields.count
        self[start] = UInt8(truncatingIfNeeded: size)
        self[start + 1] = UInt8(truncatingIfNeeded: size >> 8)
        insert(contentsOf: fields, at: start + 2)
    }
}

package import LeaseholdBase

/// The optional fields of a message. Their block begins with its size as u16, and version 0.1.0 skips all of it.
///
/// A field has a tag, a length of one byte, and its value. Fields with an unknown tag are skipped.
package enum OptionalField: UInt8 {
    /// In a read: the client understands the details of the response. It has no value.
    case wantsDetails = 1
    /// In a response: the size of its details as u32. See ``ResponseHeader``.
    case detailBytes = 2
}

extension ByteReader {
    /// Reads a block of optional fields, and returns the value of one field as a number. Nil if the block lacks it.
    package mutating func optionalFields(finding field: OptionalField) throws(ByteDecodingError) -> UInt32? {
        var block = ByteReader(try slice(Int(try uint16())))
        while let tag = try? block.byte(), let length = try? block.byte(), let value = try? block.slice(Int(length)) {
            guard tag == field.rawValue else { continue }
            var reader = ByteReader(value)
            return length == 0 ? 0 : try reader.uint32()
        }
        return nil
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
        let size = (Int(self[start]) | Int(self[start + 1]) << 8) + 2 + value.count
        self[start] = UInt8(truncatingIfNeeded: size)
        self[start + 1] = UInt8(truncatingIfNeeded: size >> 8)
        insert(contentsOf: [field.rawValue, UInt8(value.count)] + value, at: start + 2)
    }
}

/// Writes little-endian fields to an array. All formats of the project are written this way.
///
/// To avoid allocations, reuse an array: empty it with `removeAll(keepingCapacity: true)`.
extension [UInt8] {
    /// Appends two bytes.
    @inlinable public mutating func append(uint16 value: UInt16) { appendInteger(value.littleEndian) }
    /// Appends four bytes.
    @inlinable public mutating func append(uint32 value: UInt32) { appendInteger(value.littleEndian) }
    /// Appends eight bytes.
    @inlinable public mutating func append(uint64 value: UInt64) { appendInteger(value.littleEndian) }

    /// Appends two fields of eight bytes, at the cost of one append.
    @inlinable public mutating func append(uint64 first: UInt64, _ second: UInt64) {
        appendInteger((UInt128(second) << 64 | UInt128(first)).littleEndian)
    }

    /// Appends borrowed bytes.
    @inlinable public mutating func append(bytes: RawSpan) {
        guard bytes.byteCount > 0 else { return }
        unsafe bytes.withUnsafeBytes { source in unsafe append(copying: source) }
    }

    /// Appends a text in UTF-8.
    package mutating func append(text: String) { text.withBytes { append(bytes: $0) } }

    /// Overwrites four existing bytes at an offset.
    @inlinable public mutating func overwrite(uint32 value: UInt32, at offset: Int) {
        precondition(offset >= 0 && offset + 4 <= count, "the field is outside the array")
        unsafe withUnsafeMutableBytes { buffer in
            unsafe buffer.storeBytes(of: value.littleEndian, toByteOffset: offset, as: UInt32.self)
        }
    }

    /// Overwrites eight existing bytes at an offset.
    @inlinable public mutating func overwrite(uint64 value: UInt64, at offset: Int) {
        precondition(offset >= 0 && offset + 8 <= count, "the field is outside the array")
        unsafe withUnsafeMutableBytes { buffer in
            unsafe buffer.storeBytes(of: value.littleEndian, toByteOffset: offset, as: UInt64.self)
        }
    }

    @inlinable mutating func appendInteger<Value: FixedWidthInteger & BitwiseCopyable>(_ value: Value) {
        unsafe Swift.withUnsafeBytes(of: value) { source in unsafe append(copying: source) }
    }

    /// Half the cost of `append(contentsOf:)`. Inlined, so that the copy of an integer is one instruction.
    @inlinable @inline(__always) mutating func append(copying source: UnsafeRawBufferPointer) {
        append(addingCapacity: source.count) { output in
            unsafe output.withUnsafeMutableBufferPointer { target, count in
                unsafe UnsafeMutableRawBufferPointer(target).copyMemory(from: source)
                count = source.count
            }
        }
    }
}

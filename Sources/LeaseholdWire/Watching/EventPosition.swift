package import LeaseholdBase

/// The position of an event in a watch. It includes all events before it.
///
/// The events of a log entry are numbered from 0. The text form is `INDEX.ORDINAL`, or `INDEX` for the position after
/// all events of an entry. So the index of a read is a position, too.
package struct EventPosition: Hashable, Comparable, BitwiseCopyable, Sendable {
    package var index: LogIndex
    /// The number of the event within the entry.
    package var ordinal: UInt32

    @inlinable package init(index: LogIndex, ordinal: UInt32) {
        self.index = index
        self.ordinal = ordinal
    }

    /// The position after all events of an entry.
    @inlinable package static func end(of index: LogIndex) -> EventPosition {
        EventPosition(index: index, ordinal: .max)
    }

    /// The position before all events.
    package static let zero = EventPosition(index: .zero, ordinal: 0)

    @inlinable package static func < (left: EventPosition, right: EventPosition) -> Bool {
        left.index == right.index ? left.ordinal < right.ordinal : left.index < right.index
    }

    package init?(_ text: String) {
        let parts = text.split(at: ".", omittingEmptySubsequences: false)
        guard parts.count <= 2, let first = parts.first, let index = UInt64(first) else { return nil }
        self = .end(of: LogIndex(index))
        guard parts.count == 2 else { return }
        guard let ordinal = UInt32(parts[1]) else { return nil }
        self.ordinal = ordinal
    }

    static let byteCount = 12

    func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: index.rawValue)
        bytes.append(uint32: ordinal)
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        index = LogIndex(try reader.uint64())
        ordinal = try reader.uint32()
    }
}

extension EventPosition: CustomStringConvertible {
    package var description: String { ordinal == .max ? "\(index)" : "\(index).\(ordinal)" }
}

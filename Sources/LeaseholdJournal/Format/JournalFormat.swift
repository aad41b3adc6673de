import LeaseholdBase

/// The on-disk format of the journal.
///
///     DIR/identity                              the owner of the directory: ``DirectoryIdentity``
///     DIR/journal/<16 hex digits>.seg           a segment, named after its first index
///     DIR/journal/<16 hex digits>-<16 hex>.seg  a segment whose usual name was taken: see ``SegmentName``
///     DIR/journal/spare.tmp                     the preallocated next segment; ignored at startup
///     DIR/journal/recovery.tmp                  a copy that recovery makes; ignored at startup
///     DIR/journal/<16 hex digits>.snap          a snapshot: see ``SnapshotFileFormat``
///
/// A segment consists of a ``SegmentHeader``, a sync marker, consecutive batches, and zeros up to the end of the file:
///
///     0                128           224                                                      size
///     | segment header | sync marker | batch | batch | batch | 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 |
///
/// The sync marker is a ``BatchHeader`` with the number of a batch that was already durable when the marker was written.
/// It is overwritten in place, and ignored if it is invalid. It shares its sector with the segment header. So a damaged
/// block either spares the marker, or destroys the header too, which recovery always reports.
///
/// A batch consists of a ``BatchHeader``, records, and zeros up to a multiple of eight bytes. The payload length and
/// checksum include the zeros.
///
///     0              96
///     | batch header | record | record | … | 0…7 zeros |
///
/// The format of a record:
///
///     0     1      4             8
///     | kind| zero | body length | body … |
///
/// All numbers are little-endian, and all checksums are CRC-32C. See ``RecordKind`` for the kinds. Readers skip unknown
/// kinds from 128 on, and reject all other unknown kinds.
enum JournalFormat {
    /// The format version that this build writes and reads. Versions 1 and 2 were never released.
    static let version: UInt8 = 3
    /// The size of a segment header in bytes.
    static let segmentHeaderBytes = 128
    /// The size of a batch header, and of a sync marker, in bytes.
    static let batchHeaderBytes = 96
    /// The offset of the sync marker in a segment.
    static let syncMarkerOffset = segmentHeaderBytes
    /// The offset of the first batch in a segment.
    static let firstBatchOffset = syncMarkerOffset + batchHeaderBytes
    /// The size of a record's header in bytes.
    static let recordHeaderBytes = 8
    /// The alignment of batches in bytes.
    static let alignment = 8
    /// "LHJS", the magic number of a segment.
    static let segmentMagic: UInt32 = 0x534A_484C
    /// "LHJB", the magic number of a batch.
    static let batchMagic: UInt32 = 0x424A_484C
    /// "LHID", the magic number of the identity file.
    static let identityMagic: UInt32 = 0x4449_484C

    /// Rounds a number up to the alignment.
    static func aligned(_ count: Int) -> Int { (count + alignment - 1) & ~(alignment - 1) }

    /// Returns whether the bytes start with the magic number and an intact header. All headers start alike:
    ///
    ///     0      4          8        9            10
    ///     | magic| checksum | format | length / 8 | …
    ///
    /// The checksum covers the header from byte 8, including its length. A damaged length is therefore never used (trap
    /// 44), and headers of newer formats can be distinguished from damaged ones.
    static func hasValidHeader(_ bytes: RawSpan, magic: UInt32) -> Bool {
        guard bytes.byteCount >= 16 else { return false }
        guard unsafe bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: 0, as: UInt32.self).littleEndian == magic
        else { return false }
        let length = Int(unsafe bytes.unsafeLoad(fromUncheckedByteOffset: 9, as: UInt8.self)) * 8
        guard length >= 16, length <= bytes.byteCount else { return false }
        let checksum = unsafe bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: 4, as: UInt32.self).littleEndian
        return CRC32C.checksum(bytes.extracting(8..<length)) == checksum
    }
}

internal import LeaseholdBase

/// The format of state machine snapshots.
///
/// The bytes are the same on every node that has applied the same log. They depend neither on the seeds of lookup
/// tables nor on how the node obtained its state or divided the work. Due times are not stored, because they follow
/// from the deadlines.
///
/// A snapshot is a sequence of chunks. Integers are little-endian.
///
///     0          4        5         6       8        12       16                 20
///     | checksum | format | section | flags | number | length | payload checksum | payload …
///
/// The first checksum covers bytes 4 to 20, so the length is never trusted without a checksum of its own (trap 44).
/// Chunks are numbered from 0. Sections come in the order of ``SnapshotSection`` and may span chunks. An unknown
/// section is an error unless its flags mark it as optional. The payload is a sequence of items, and no item spans
/// chunks:
///
///     0        2      3
///     | length | kind | body …
///
/// The length includes all three fields. Unknown fields at the end of a body are skipped. Unknown kinds below 128 are
/// errors, and higher ones are skipped. A number after a field is its size in bytes:
///
///     position   index 8, log time 8, retention floor 8, wall-clock time 8, digest 16, restored through 8,
///                quarantine until 8, counts of leases 8, claims 8, instances 8, requests 8, ended claims 8, tenures 8,
///                longest hold time 8, that of the previous window 8, start of the window 8, number of periods without a
///                leader 1, each with index 8, log time 8, duration 8; length of the quarantine 8, held until 8,
///                unused since the restore 1
///     setting    key 2, value 8; all settings in the order of their keys
///     quota      limit 8, whether existing claims are still being counted 1, name length 1, last name counted,
///                prefix length 1, prefix; in the byte order of prefixes, after the settings
///     pause      end 8, paused at 8 in wall-clock time; prefix, author and note with two-byte lengths; in the byte order
///                of prefixes, after the quotas
///     rights     version of the rules 8; after the pauses, if there have ever been rules
///     rule       right 1, identity length 1, prefix length 1, identity, prefix; in the order of the list
///     block      identity; in byte order
///     credential      hash 32, id 8, created 8 in wall-clock time, identity length 1, creator length 1, note length 1,
///                identity, creator, note; in the order of IDs
///     lease      is a service 1, name length 1, name; in the byte order of names, each followed by its claims
///     claim      id 8, token 8 (zero if waiting), deadline 8, ttl 8 (zero during a lock-delay, which ends at the
///                deadline), instance 8, sequence 8, granted 8 in log time and 8 in wall-clock time, label length 1,
///                identity length 1, value length 2, whether details follow 1, details, label, identity, value;
///                in the order of IDs.
///                Details: lock-delay 8, wait deadline 8, full TTL 8, occurrence length 2, occurrence, with an
///                occurrence ``JobTerms``, capacity 4 (1 for a member of a service), reason of a forced
///                end 1, note length 2, note, budget kind 1 (zero for none), and with a budget amount 4, member 8,
///                service length 2, service
///     instance   instance 8, lowest unanswered 8, last contact 8, identity length 1, identity; least recent first,
///                each followed by its requests
///     request    sequence 8, content hash 8, claim 8, kind 1, answer length 2, answer; in the order of sequences
///     ended      id 8, ended 8, name tag 4, identity tag 4, reason 1, note with its length; oldest first
///     tenure     claim 8, token 8, granted 8 and ended 8 in log time, granted 8 and ended 8 in wall-clock time,
///                last renewal 8 in wall-clock time (zero if unknown), time without a leader 8,
///                reason 1, name length 1, label length 1, note length 2, name, label, note with ``EndDetails``,
///                identity length 1, identity; in the order of recording
///     job        period 8, awaited since 8, last run 8, name and owner with two-byte lengths, last success and last
///                failure as ``JobRun``, count 1, each ``Completion``, count 1, each ``FailedAttempts``; after the tenures, in the
///                byte order of names. After a run at level 2, the ``EndDetails`` of the last success and the last
///                failure, the token of the newest scheduled success 8, count 1, each unrepaired occurrence with a
///                two-byte length, count 2, each hash 8. If level 3 has added anything: for each unrepaired occurrence, its
///                claim 8 and whether it had a period 1; whether a next run follows 1, due 8 in log time and 8 in
///                wall-clock time, hash of the occurrence that stated it 8
///     record     ``StoredRecord``, expiration 8, session 8, whether it is deleted with the session 1, creator with a
///                two-byte length; after the jobs, in the byte order of names
///     end        total size of all payloads before this item 8, checksum of their checksums 4
enum SnapshotFormat {
    /// The format version that this build reads and writes. No released version wrote an earlier one.
    static let format: UInt8 = 7
    static let chunkHeaderBytes = 20
    /// The size of an item's header.
    static let itemHeaderBytes = 3
    /// A chunk ends with the item that brings its payload to at least this size.
    static let chunkBytes = 64 << 10
    /// The maximum size of a payload: its last item begins before ``chunkBytes``.
    static let payloadBytesMax = chunkBytes + Int(UInt16.max)
    /// The flag of a section that may be skipped if it is unknown.
    static let optionalFlag: UInt16 = 1

    /// Begins an item. Append the body next. Returns the start of the item for ``endItem(_:in:)``.
    static func beginItem(_ kind: SnapshotItemKind, in bytes: inout [UInt8]) -> Int {
        let start = bytes.count
        bytes.append(uint16: 0)
        bytes.append(kind.rawValue)
        return start
    }

    /// Ends an item by writing its length.
    static func endItem(_ start: Int, in bytes: inout [UInt8]) {
        let length = bytes.count - start
        precondition(length <= Int(UInt16.max), "items must fit into their length field")
        bytes[start] = UInt8(truncatingIfNeeded: length)
        bytes[start + 1] = UInt8(truncatingIfNeeded: length >> 8)
    }
}

/// The sections of a snapshot in order. The numbers are part of the format and never reused.
enum SnapshotSection: UInt8, CaseIterable, CustomStringConvertible {
    case position = 1
    case settings = 2
    case leases = 3
    case instances = 4
    case endedClaims = 5
    case tenures = 6
    case end = 7

    /// The name in error messages.
    var description: String {
        switch self {
        case .position: "position"
        case .settings: "settings"
        case .leases: "leases"
        case .instances: "client instances"
        case .endedClaims: "ended claims"
        case .tenures: "history"
        case .end: "end"
        }
    }
}

/// The kind of an item. The numbers are part of the format and never reused.
enum SnapshotItemKind: UInt8 {
    case position = 1
    case setting = 2
    case lease = 3
    case claim = 4
    case instance = 5
    case request = 6
    case endedClaim = 7
    case end = 8
    case tenure = 9
    case quota = 10
    case job = 11
    case rights = 12
    case rule = 13
    case block = 14
    case credential = 15
    case storedRecord = 16
    case pause = 17
}

struct SnapshotChunkHeader: Hashable {
    var format: UInt8
    var section: UInt8
    var flags: UInt16
    var number: UInt32
    var length: Int
    var payloadChecksum: UInt32

    func encode(into bytes: inout [UInt8]) {
        let start = bytes.count
        bytes.append(uint32: 0)
        bytes.append(format)
        bytes.append(section)
        bytes.append(uint16: flags)
        bytes.append(uint32: number)
        bytes.append(uint32: UInt32(truncatingIfNeeded: length))
        bytes.append(uint32: payloadChecksum)
        let checksum = unsafe CRC32C.checksum(bytes.span.bytes.extracting(start + 4..<bytes.count))
        bytes.overwrite(uint32: checksum, at: start)
    }

    /// Reads a header. Returns nil if the bytes are too short or the checksum does not match.
    static func read(_ bytes: RawSpan) -> SnapshotChunkHeader? {
        guard bytes.byteCount >= SnapshotFormat.chunkHeaderBytes else { return nil }
        do {
            var reader = ByteReader(bytes)
            let checksum = try reader.uint32()
            guard CRC32C.checksum(bytes.extracting(4..<SnapshotFormat.chunkHeaderBytes)) == checksum else { return nil }
            return SnapshotChunkHeader(
                format: try reader.byte(), section: try reader.byte(), flags: try reader.uint16(),
                number: try reader.uint32(), length: Int(try reader.uint32()), payloadChecksum: try reader.uint32())
        } catch { return nil }
    }
}

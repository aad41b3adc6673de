/// A Raft term (thesis §3.3). Zero precedes the first election.
@frozen public struct Term: TypedUInt64 {
    /// The raw value.
    public let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    /// The term before the first election.
    @inlinable public static var zero: Term { Term(0) }
}

/// The index of an entry in the replicated log. The first entry has index 1.
@frozen public struct LogIndex: TypedUInt64 {
    /// The raw value.
    public let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    /// The index before the first entry.
    @inlinable public static var zero: LogIndex { LogIndex(0) }
}

/// Identifies a claim: the index of the log entry that created it.
@frozen public struct ClaimID: TypedUInt64 {
    /// The raw value.
    public let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// Orders the tenures of a lease: the index of the committed entry that granted the claim.
///
/// A resource is safe under any clock if it remembers the highest token and rejects lower ones.
@frozen public struct FencingToken: TypedUInt64 {
    /// The raw value.
    public let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// Identifies a credential: the index of the log entry that created it.
@frozen public struct CredentialID: TypedUInt64 {
    /// The raw value. Zero means that there is no token.
    public let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// Identifies a node of the cluster. Chosen by the operator, at least 1.
@frozen public struct NodeID: TypedUInt64 {
    /// The raw value.
    public let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// Identifies the lifetime of a data directory. Drawn at random when the directory is created (trap 36).
///
/// A node ID with a new incarnation has a new disk, without the earlier votes and entries.
@frozen public struct Incarnation: TypedUInt64 {
    /// The raw value. Zero means unknown.
    public let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    /// An incarnation that is not known yet.
    @inlinable public static var unknown: Incarnation { Incarnation(0) }
}

/// Identifies one run of a client. Drawn at random at its start.
@frozen public struct ClientInstance: TypedUInt64 {
    /// The raw value.
    public let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// The sequence number of a request within its client instance, starting at 1.
@frozen public struct RequestSequence: TypedUInt64 {
    /// The raw value.
    public let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// Identifies a request across all its retries (trap 24).
@frozen public struct RequestID: Hashable, Sendable, CustomStringConvertible {
    /// The run of the client.
    public let instance: ClientInstance
    /// The sequence number within that run.
    public let sequence: RequestSequence

    /// Creates an ID from its parts.
    @inlinable public init(instance: ClientInstance, sequence: RequestSequence) {
        self.instance = instance
        self.sequence = sequence
    }

    /// `instance-sequence`, the instance in 16 hexadecimal digits.
    public var description: String { "\(hexadecimal(instance.rawValue))-\(sequence)" }
}

/// Matches a response to one attempt of a request. A client never reuses it on the same connection.
@frozen public struct CorrelationID: TypedUInt64 {
    /// The raw value.
    public let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// The sequence number of a persistence request from Raft to the journal, within one run of the process.
@frozen public struct PersistNumber: TypedUInt64 {
    /// The raw value.
    public let rawValue: UInt64
    /// Creates an instance from its raw value.
    @inlinable public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    /// The number before the first request.
    @inlinable public static var zero: PersistNumber { PersistNumber(0) }
}

/// Identifies a cluster: 128 random bits, drawn at its bootstrap.
@frozen public struct ClusterID: Hashable, Sendable, CustomStringConvertible {
    /// The upper 64 bits.
    public let high: UInt64
    /// The lower 64 bits.
    public let low: UInt64

    /// Creates an ID from its halves.
    @inlinable public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// Parses the ID of an existing cluster: 32 hexadecimal digits, not all zero.
    package init?(parsing text: String) {
        guard text.utf8.count == 32, text.utf8.allSatisfy({ hexadecimalDigit($0) != nil }),
            let value = UInt128(text, radix: 16), value != 0
        else { return nil }
        self.init(high: UInt64(value >> 64), low: UInt64(truncatingIfNeeded: value))
    }

    /// The ID before the bootstrap.
    @inlinable public static var uninitialized: ClusterID { ClusterID(high: 0, low: 0) }

    /// 32 hexadecimal digits.
    public var description: String {
        String(maxBytes: 32) { text in
            text.append(hexadecimal: high, digits: 16)
            text.append(hexadecimal: low, digits: 16)
        }
    }
}

/// Returns the last hexadecimal digits of a number, with leading zeros.
/// - Parameter digits: From 1 to 16.
public func hexadecimal(_ value: UInt64, digits: Int = 16) -> String {
    String(maxBytes: digits) { $0.append(hexadecimal: value, digits: digits) }
}

/// The value of a hexadecimal digit in ASCII. Nil for any other byte.
package func hexadecimalDigit(_ byte: UInt8) -> UInt8? {
    switch byte {
    case UInt8(ascii: "0")...UInt8(ascii: "9"): byte - UInt8(ascii: "0")
    case UInt8(ascii: "a")...UInt8(ascii: "f"): byte - UInt8(ascii: "a") + 10
    case UInt8(ascii: "A")...UInt8(ascii: "F"): byte - UInt8(ascii: "A") + 10
    default: nil
    }
}

internal import LeaseModel
internal import LeaseholdBase

/// A small value that belongs to a lease name and outlives its holders: the last processed offset, the time of the last
/// run. Each holder reads it from ``Lease/record``, and leaves its progress with
/// ``Lease/save(_:ttl:replacing:timeout:)``.
public struct LeaseRecord: Hashable, Sendable {
    /// The name of the lease.
    public let name: String
    /// The content; at most 16 KiB.
    public let content: [UInt8]
    /// Increases with every write.
    public let version: UInt64
    /// How long the record is kept after its last write and its last holder. Nil if it is kept until it is deleted.
    public let ttl: Duration?

    /// The content as a string, if it is valid UTF-8.
    public var contentString: String? { String(validating: content, as: UTF8.self) }

    init(name: String, content: [UInt8], version: UInt64, ttl: Duration?) {
        (self.name, self.content, self.version, self.ttl) = (name, content, version, ttl == .zero ? nil : ttl)
    }

    init(_ record: StoredRecord) {
        self.init(name: record.name, content: record.content, version: record.version, ttl: Duration(record.ttl))
    }
}

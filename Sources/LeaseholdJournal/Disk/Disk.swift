internal import LeaseholdBase

/// Why a call to a ``Disk`` failed.
package struct DiskError: Error, Hashable, Sendable {
    /// The reasons that the journal distinguishes.
    package enum Reason: Hashable, Sendable {
        /// The file or directory does not exist.
        case notFound
        /// The disk is full.
        case outOfSpace
        /// Any other error, with the number and the words of the system.
        case failed(code: Int32, text: String = "")
    }
    /// The reason.
    package var reason: Reason
    /// Creates an error from a reason.
    package init(_ reason: Reason) { self.reason = reason }
}

/// The blocking file operations for recovery and initialization. A running journal emits ``DiskEffect`` values instead.
///
/// Names are paths relative to the data directory, with `/` as separator. The empty name is the data directory itself.
/// File contents are durable after ``sync(_:)``, and names after ``syncDirectory(_:)`` of their directory.
/// Implementations must keep a file open from its creation to its sync, so that no write error is lost.
package protocol Disk {
    /// Lists the names in a directory, in any order.
    mutating func list(_ directory: String) throws(DiskError) -> [String]
    /// Returns the size of a file in bytes.
    mutating func size(_ file: String) throws(DiskError) -> Int
    /// Appends up to `count` bytes of the file to the buffer. Fewer if the file ends before.
    mutating func read(_ file: String, at offset: Int, count: Int, into bytes: inout [UInt8]) throws(DiskError)
    /// Creates an empty file, or truncates an existing one.
    mutating func create(_ file: String) throws(DiskError)
    /// Writes all of the bytes at an offset.
    mutating func write(_ file: String, at offset: Int, _ bytes: RawSpan) throws(DiskError)
    /// Makes the contents and the size of a file durable. Never called again for a file after a failure (trap 42).
    mutating func sync(_ file: String) throws(DiskError)
    /// Renames a file and replaces an existing one.
    mutating func rename(_ file: String, to name: String) throws(DiskError)
    /// Removes a file.
    mutating func remove(_ file: String) throws(DiskError)
    /// Creates a directory. Succeeds if it exists.
    mutating func makeDirectory(_ directory: String) throws(DiskError)
    /// Makes the names in a directory durable.
    mutating func syncDirectory(_ directory: String) throws(DiskError)
}

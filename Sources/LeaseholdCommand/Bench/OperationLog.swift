package import LeaseholdBase
package import LeaseholdSystem

/// Writes a log of acknowledged operations, one JSON line each, which can be verified against the cluster.
///
/// Lines are buffered and written several times a second. A release with an unknown outcome is logged as `unknown`: it
/// is no acknowledgement, but it may explain why a lease is free.
///
/// Not thread-safe. Share it only behind a lock.
package final class OperationLog: @unchecked Sendable {
    /// The kind of a line.
    package enum Operation: String, Sendable {
        case acquire, renew, release, read
        /// A release with an unknown outcome.
        case unknown
    }

    /// The content of a line.
    package struct Record: Hashable, Sendable {
        /// The acknowledged operation.
        package var operation: Operation
        /// The name of the lease.
        package var name: String
        /// The claim, if any.
        package var claim: ClaimID?
        /// The token, if any.
        package var token: FencingToken?
        /// When the request was sent, on the steady clock, which all processes of a machine share.
        package var sent: MonotonicTime
        /// When the answer was received; nil if there was none.
        package var replied: MonotonicTime?
        /// The TTL that the operation started.
        package var ttl: Nanoseconds?

        package init(
            _ operation: Operation, name: String, claim: ClaimID?, token: FencingToken?, sent: MonotonicTime,
            replied: MonotonicTime?, ttl: Nanoseconds?
        ) {
            self.operation = operation
            self.name = name
            self.claim = claim
            self.token = token
            self.sent = sent
            self.replied = replied
            self.ttl = ttl
        }
    }

    private let file: File
    private var offset = 0
    private var buffer: [UInt8] = []
    private var flushed = MonotonicTime.zero

    private static var bufferBytes: Int { 256 << 10 }
    private static var flushInterval: Nanoseconds { .milliseconds(50) }

    /// Creates a log file, replacing an existing one.
    package init(_ path: String) throws(SystemError) {
        file = try File(path, .replace)
        buffer.reserveCapacity(Self.bufferBytes * 2)
    }

    /// Appends a line.
    package func record(_ line: Record) throws(SystemError) {
        Self.append(line, to: &buffer)
        if buffer.count >= Self.bufferBytes { try flush() }
    }

    /// Writes the buffer if the last time was a while ago.
    package func flush(ifDueAt now: MonotonicTime) throws(SystemError) {
        guard !buffer.isEmpty, now - flushed >= Self.flushInterval else { return }
        flushed = now
        try flush()
    }

    /// Writes the buffer.
    package func flush() throws(SystemError) {
        var written: [UInt8] = []
        swap(&written, &buffer)
        try unsafe file.write(written.span.bytes, at: offset)
        offset += written.count
        written.removeAll(keepingCapacity: true)
        swap(&written, &buffer)
    }

    /// Encodes a line.
    package static func append(_ line: Record, to bytes: inout [UInt8]) {
        bytes.append(contentsOf: "{\"op\": \"".utf8)
        bytes.append(contentsOf: line.operation.rawValue.utf8)
        bytes.append(contentsOf: "\", \"name\": ".utf8)
        bytes.append(jsonString: line.name)
        bytes.append(contentsOf: ", \"claim\": ".utf8)
        append(quoted: line.claim?.rawValue, to: &bytes)
        bytes.append(contentsOf: ", \"token\": ".utf8)
        append(quoted: line.token?.rawValue, to: &bytes)
        bytes.append(contentsOf: ", \"t_send_ns\": ".utf8)
        append(line.sent.rawValue, to: &bytes)
        bytes.append(contentsOf: ", \"t_reply_ns\": ".utf8)
        append(line.replied?.rawValue, to: &bytes)
        bytes.append(contentsOf: ", \"ttl_ms\": ".utf8)
        append(line.ttl.map { UInt64(max(0, $0.milliseconds)) }, to: &bytes)
        bytes.append(contentsOf: "}\n".utf8)
    }

    private static func append(quoted number: UInt64?, to bytes: inout [UInt8]) {
        guard number != nil else { return append(number, to: &bytes) }
        bytes.append(UInt8(ascii: "\""))
        append(number, to: &bytes)
        bytes.append(UInt8(ascii: "\""))
    }

    /// Appends a decimal number without allocating a string.
    private static func append(_ number: UInt64?, to bytes: inout [UInt8]) {
        guard var rest = number else {
            bytes.append(contentsOf: "null".utf8)
            return
        }
        let start = bytes.count
        repeat {
            bytes.append(UInt8(ascii: "0") + UInt8(rest % 10))
            rest /= 10
        } while rest > 0
        bytes[start...].reverse()
    }
}

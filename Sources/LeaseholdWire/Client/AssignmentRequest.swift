package import LeaseModel
package import LeaseholdBase

/// Asks any node for the assignment of a partition group, or for a notice when it may have changed.
///
///     | worker u64 | known version u64 | minimum index u64 | name length u16 | name | optional …
package struct AssignmentRequest: Hashable, Sendable {
    /// The name of the group, not validated.
    package var group: String
    /// The worker whose partitions are wanted. Nil for the whole group.
    package var worker: WorkerID?
    /// The version that the client has. Zero if it has none.
    package var knownVersion: UInt64
    /// A node that has not applied this entry refuses the request, so that a client never goes back in time.
    package var minIndex: LogIndex

    package init(group: String, worker: WorkerID? = nil, knownVersion: UInt64 = 0, minIndex: LogIndex = .zero) {
        (self.group, self.worker, self.knownVersion, self.minIndex) = (group, worker, knownVersion, minIndex)
    }

    /// The prefix of the group's leases. A client needs the right to read it.
    package var prefix: [UInt8] { Array(group.utf8) + [UInt8(ascii: "/")] }

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: worker?.rawValue ?? 0)
        bytes.append(uint64: knownVersion)
        bytes.append(uint64: minIndex.rawValue)
        bytes.append(longText: group, upTo: 65_535)
        bytes.appendNoOptionalFields()
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        let id = WorkerID(try reader.uint64())
        worker = id == .none ? nil : id
        knownVersion = try reader.uint64()
        minIndex = LogIndex(try reader.uint64())
        group = try reader.longText(upTo: 65_535)
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}

/// The response to an ``AssignmentRequest``.
///
///     | metadata | version u64 | kind u8 | assignment or group …
package struct AssignmentResponse: Hashable, Sendable {
    package enum Content: Hashable, Sendable {
        /// The client has the current version. The node responds again when the group changes, unless the request was
        /// forwarded.
        case unchanged
        /// That second response. The client asks again.
        case notice
        case worker(WorkerAssignment)
        case group(GroupView)
    }

    package var metadata: ReadMetadata
    /// A hash of the assignment or the group, which is the same on every node. Not zero, except in a notice.
    package var version: UInt64
    package var content: Content

    package init(metadata: ReadMetadata, version: UInt64, content: Content) {
        (self.metadata, self.version, self.content) = (metadata, version, content)
    }

    package func encodeFrame(_ header: ResponseHeader, into bytes: inout [UInt8]) {
        let start = header.begin(in: &bytes)
        metadata.encode(into: &bytes)
        bytes.append(uint64: version)
        content.encode(into: &bytes)
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        metadata = try ReadMetadata(decoding: &reader)
        version = try reader.uint64()
        switch try reader.byte() {
        case 1: content = .unchanged
        case 2: content = .notice
        case 3: content = .worker(try WorkerAssignment(decoding: &reader))
        case 4: content = .group(try GroupView(decoding: &reader))
        default: throw .unsupported
        }
        try reader.expectEnd()
    }
}

extension AssignmentResponse.Content {
    /// The version of this content, and the number of bytes that were hashed for it.
    package func version() -> (version: UInt64, byteCount: Int) {
        var bytes: [UInt8] = []
        encode(into: &bytes)
        var hash = StateHash(.content)
        unsafe hash.add(bytes.span.bytes)
        return (max(1, hash.value64), bytes.count)
    }

    fileprivate func encode(into bytes: inout [UInt8]) {
        switch self {
        case .unchanged: bytes.append(1)
        case .notice: bytes.append(2)
        case .worker(let assignment):
            bytes.append(3)
            assignment.encode(into: &bytes)
        case .group(let group):
            bytes.append(4)
            group.encode(into: &bytes)
        }
    }
}

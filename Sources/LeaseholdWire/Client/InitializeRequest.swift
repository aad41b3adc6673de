package import LeaseholdBase

/// Asks the declared nodes to initialize a cluster. `leasehold init` repeats it until it has a result.
///
///     | has ticket u8 | process u64 | issued at u64 | optional fields |
package struct InitializeRequest: Hashable, Sendable {
    /// Binds a request to one process of one node, and to a short time. So a delayed request has no effect, and the
    /// node stores nothing between two requests.
    package struct Ticket: Hashable, Sendable {
        package var process: Incarnation
        /// On the clock of that process.
        package var issuedAt: MonotonicTime

        package init(process: Incarnation, issuedAt: MonotonicTime) {
            self.process = process
            self.issuedAt = issuedAt
        }

        fileprivate func encode(into bytes: inout [UInt8]) { bytes.append(uint64: process.rawValue, issuedAt.rawValue) }

        fileprivate init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
            process = Incarnation(try reader.uint64())
            issuedAt = MonotonicTime(try reader.uint64())
        }
    }

    /// Without a valid ticket, the request changes nothing.
    package var ticket: Ticket?

    package init(ticket: Ticket? = nil) { self.ticket = ticket }

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(flag: ticket != nil)
        ticket?.encode(into: &bytes)
        bytes.appendNoOptionalFields()
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        if try reader.flag() { ticket = try Ticket(decoding: &reader) }
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}

/// The node that responds to an ``InitializeRequest``. It precedes the response in its frame.
package struct InitializeResponder: Hashable, Sendable {
    /// Its declared name.
    package var name: String
    package var process: Incarnation

    package init(name: String, process: Incarnation) { (self.name, self.process) = (name, process) }

    /// Decodes the body of a response frame.
    package static func decode(_ body: RawSpan) throws(ByteDecodingError) -> (InitializeResponder, InitializeResponse) {
        var reader = ByteReader(body)
        let name = try reader.shortText(upTo: WireLimits.addressBytes)
        let responder = InitializeResponder(name: name, process: Incarnation(try reader.uint64()))
        return (responder, try InitializeResponse(decoding: try reader.slice(reader.remaining)))
    }
}

/// The response to an ``InitializeRequest``.
package enum InitializeResponse: Hashable, Sendable {
    /// This node or a declared one belongs to a cluster.
    case exists(ClusterID, isReady: Bool)
    /// This node stores the first entry of a new cluster. A crash can still undo that.
    case initializing(ClusterID)
    /// Nothing prevents a new cluster. Repeat the request with this ticket.
    case confirm(InitializeRequest.Ticket)
    /// Only the first node of the list initializes a cluster.
    case redirect(clientAddress: String)
    /// A condition does not hold now.
    case wait(String)
    /// The empty directory of this node records that it has seen a cluster.
    case seen(ClusterID, by: String)

    package func encode(into bytes: inout [UInt8]) {
        switch self {
        case .exists(let cluster, let isReady):
            bytes.append(1)
            bytes.append(cluster: cluster)
            bytes.append(flag: isReady)
        case .initializing(let cluster):
            bytes.append(2)
            bytes.append(cluster: cluster)
        case .confirm(let ticket):
            bytes.append(3)
            ticket.encode(into: &bytes)
        case .redirect(let address):
            bytes.append(4)
            bytes.append(shortText: address)
        case .wait(let reason):
            bytes.append(5)
            bytes.append(longText: reason, upTo: WireLimits.messageBytes)
        case .seen(let cluster, let name):
            bytes.append(6)
            bytes.append(cluster: cluster)
            bytes.append(shortText: name)
        }
    }

    package func encodeFrame(_ header: ResponseHeader, from responder: InitializeResponder, into bytes: inout [UInt8]) {
        let start = header.begin(in: &bytes)
        bytes.append(shortText: responder.name)
        bytes.append(uint64: responder.process.rawValue)
        encode(into: &bytes)
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        switch try reader.byte() {
        case 1: self = .exists(try reader.cluster(), isReady: try reader.flag())
        case 2: self = .initializing(try reader.cluster())
        case 3: self = .confirm(try InitializeRequest.Ticket(decoding: &reader))
        case 4: self = .redirect(clientAddress: try reader.shortText(upTo: WireLimits.addressBytes))
        case 5: self = .wait(try reader.longText(upTo: WireLimits.messageBytes))
        case 6: self = .seen(try reader.cluster(), by: try reader.shortText(upTo: WireLimits.addressBytes))
        default: throw .unsupported
        }
        try reader.expectEnd()
    }
}

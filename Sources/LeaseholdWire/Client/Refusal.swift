internal import LeaseModel
package import LeaseholdBase

/// Why an attempt of a request was not done: a node has neither appended nor forwarded it, or no node was reached.
///
/// It applies to one attempt only: an earlier one may still succeed elsewhere (trap 25). If the contents of the request
/// are invalid, a node sends a `LeaseError` instead.
///
///     | code short text | class u8 | retry after ms u32 | message long text | scope u8 |
package struct Refusal: Hashable, Sendable {
    /// What a refusal applies to. Clients use it to decide whether another connection would help.
    package enum Scope: UInt8, Sendable, CaseIterable {
        /// The node that serves the request. For a forwarded request, that is the leader.
        case node = 0
        /// Only this request, for example because it names an index that is not applied yet. The node is healthy.
        case request = 1
        /// The follower that was asked to forward the request. The leader has not seen it.
        case forwarder = 2
    }

    /// The code `unrecognized` if this build does not know the one that was sent.
    package let code: ErrorCode
    /// The class of the code, or the one that a newer node has sent.
    package let errorClass: ErrorClass
    /// When to retry. Zero if the node does not say. Whole milliseconds.
    package var retryAfter: Nanoseconds
    /// An explanation. May be empty.
    package var message: String
    /// ``Scope/node`` if this build does not know it.
    package var scope: Scope

    /// Whether a client repeats the request until its timeout.
    package var isTransient: Bool {
        switch errorClass {
        case .busy, .unavailable: true
        // A transfer of leadership has no request ID, and each attempt pauses the cluster.
        case .unknown: code != .outcomeUnknown
        case .final, .access, .ended: false
        }
    }

    /// The message, and what to do next.
    package var reason: String {
        switch code {
        // Only a refusal by the state machine has no message.
        case .overloaded where message.isEmpty: LeaseError.overloaded.reason
        case .overloaded: "a node is overloaded: \(message); try again later"
        case .notReady where message.isEmpty: "the node is not ready; see leasehold status"
        case _ where message.isEmpty: "a node has refused the request"
        case .diskLow: "\(Self.diskLowReason): \(message)"
        case .inProgress, .backupInterrupted: "\(message); try again later"
        case .notFound: "\(message); leasehold node list shows the nodes"
        case .forceRequired: "\(message); --force does it anyway, and the cluster then stops until a majority is back"
        case .outcomeUnknown: "\(message); the transfer may still complete, and leasehold status shows who leads"
        default: message
        }
    }

    package static var diskLowReason: String {
        "the disk space reserved for the journal is nearly used up, and any rest is kept for renewals and releases"
    }

    package init(_ code: ErrorCode, scope: Scope = .node, retryAfter: Nanoseconds = .zero, message: String = "") {
        (self.code, errorClass) = (code, code.errorClass)
        self.scope = scope
        self.retryAfter = retryAfter
        self.message = message
    }

    /// Appends the response as a complete frame. Sets the header's kind.
    package func encodeFrame(_ header: ResponseHeader, into bytes: inout [UInt8]) {
        var header = header
        header.kind = .refused
        let start = header.begin(in: &bytes)
        bytes.append(shortText: code.rawValue)
        bytes.append(errorClass.rawValue)
        bytes.append(milliseconds: retryAfter)
        bytes.append(longText: message, upTo: WireLimits.messageBytes)
        bytes.append(scope.rawValue)
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        let known = ErrorCode(named: try reader.shortText(upTo: 255)) ?? .unrecognized
        let sentClass = try ErrorClass(decoding: &reader)
        (code, errorClass) = (known, known == .unrecognized ? sentClass : known.errorClass)
        retryAfter = try reader.milliseconds()
        message = try reader.longText(upTo: WireLimits.messageBytes)
        scope = Scope(rawValue: try reader.byte()) ?? .node
        try reader.expectEnd()
    }
}

package import LeaseholdBase

/// The fields that every command except a renewal carries, so that it takes effect once over all its retries (trap 24).
package struct RequestHeader: Hashable, Sendable {
    /// Identifies the request. Retries use the same ID.
    package var request: RequestID
    /// The client's lowest request without an answer, at most `request.sequence`. The cluster discards the outcomes of
    /// lower ones.
    package var lowestUnanswered: RequestSequence
    /// The newest log time that the client had seen when it first sent the request. Retries use the same value.
    package var newestSeen: LogTime
    /// The authenticated identity of the client; empty without authentication.
    package var identity: String

    package init(
        request: RequestID, lowestUnanswered: RequestSequence, newestSeen: LogTime, identity: String = ""
    ) {
        self.request = request
        self.lowestUnanswered = lowestUnanswered
        self.newestSeen = newestSeen
        self.identity = identity
    }
}

/// The header of a command, read in place.
package struct RequestHeaderView: ~Escapable {
    package var request = RequestID(instance: ClientInstance(0), sequence: RequestSequence(0))
    package var lowestUnanswered = RequestSequence(0)
    package var newestSeen = LogTime.zero
    package var identity: RawSpan

    /// Reads the header, or nothing if the command has none.
    @_lifetime(copy reader)
    init(_ reader: inout ByteReader, isPresent: Bool) throws(ByteDecodingError) {
        if isPresent {
            request = try reader.requestID()
            lowestUnanswered = RequestSequence(try reader.uint64())
            newestSeen = LogTime(try reader.uint64())
        }
        identity = try reader.slice(isPresent ? Int(try reader.uint16()) : 0)
    }

    /// Whether the request ID and the other fields are consistent.
    package var isValid: Bool {
        request.instance.rawValue > 0 && request.sequence.rawValue > 0 && lowestUnanswered <= request.sequence
            && request.sequence - lowestUnanswered < Limits.sequenceWindow
            && identity.byteCount <= Limits.identityBytes && identity.isPrintableText
    }
}

/// Layout: instance 8, sequence 8, lowest unanswered 8, newest log time seen 8, identity length 2, identity.
extension RequestHeader {
    /// The header of a command that has none.
    static var empty: RequestHeader {
        RequestHeader(
            request: RequestID(instance: ClientInstance(0), sequence: RequestSequence(0)),
            lowestUnanswered: RequestSequence(0), newestSeen: .zero)
    }

    init(_ view: borrowing RequestHeaderView) {
        self.init(
            request: view.request, lowestUnanswered: view.lowestUnanswered, newestSeen: view.newestSeen,
            identity: Text.string(view.identity))
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(request)
        bytes.append(uint64: lowestUnanswered.rawValue, newestSeen.rawValue)
        bytes.append(prefixedText: identity)
    }
}

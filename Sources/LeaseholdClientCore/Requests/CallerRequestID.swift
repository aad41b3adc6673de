internal import LeaseModel
package import LeaseholdBase

/// The request ID that a gateway's caller has chosen, so that any gateway can repeat a command without a second effect.
///
/// The caller may get the answer through another gateway. So a client never cancels such a command, and never releases
/// what it has granted.
package struct CallerRequestID: Hashable, Sendable {
    /// The caller's instance, and the number of the request.
    package let request: RequestID
    /// The caller's lowest number without an answer.
    package let lowestUnanswered: RequestSequence
    /// The newest log time that the caller had seen before its first attempt. Nil for a key: the client uses its own.
    package let newestSeen: LogTime?

    /// Creates the ID of a library that numbers its requests as a native client does.
    package init(_ request: RequestID, lowestUnanswered: RequestSequence, newestSeen: LogTime) {
        (self.request, self.lowestUnanswered, self.newestSeen) = (request, lowestUnanswered, newestSeen)
    }

    /// Creates the ID of a request that is a client instance of its own.
    package init(key: ClientInstance) {
        (request, lowestUnanswered, newestSeen) = (RequestID(instance: key, sequence: .keyed), .keyed, nil)
    }

    /// Whether the ID is derived from a key.
    package var isKey: Bool { newestSeen == nil }
}

/// What a client does after an error. The class travels with each error, so that an old client handles a new code.
///
/// The numbers are part of the protocol and of stored outcomes. They never change, and neither does the class of a code.
package enum ErrorClass: UInt8, Hashable, Sendable, CaseIterable {
    /// No retry helps.
    case final = 1
    /// The identity or the settings of the client are refused.
    case access = 2
    /// A definite refusal that waiting can cure.
    case busy = 3
    /// Nothing has happened. Another attempt or another node may succeed.
    case unavailable = 4
    /// The request may have taken effect.
    case unknown = 5
    /// The claim is gone.
    case ended = 6

    /// The stable name in JSON.
    package var name: String {
        switch self {
        case .final: "final"
        case .access: "access"
        case .busy: "busy"
        case .unavailable: "unavailable"
        case .unknown: "unknown"
        case .ended: "ended"
        }
    }

    /// Whether a client that waits for a lease gives up.
    /// - Parameter wasAccepted: Whether the cluster has accepted a claim of this call. A wrong identity shows at the
    ///   start. Later, an operator may restore the rights or the certificate.
    package func endsStandby(wasAccepted: Bool) -> Bool {
        switch self {
        case .final: true
        case .access: !wasAccepted
        case .busy, .unavailable, .unknown, .ended: false
        }
    }

    /// Reads a class. One that this build does not know is ``unknown``.
    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        self = ErrorClass(rawValue: try reader.byte()) ?? .unknown
    }
}

package import LeaseholdBase
package import LeaseholdClientCore
package import LeaseholdReports

/// Why a request fails, with the status of the response.
package struct HTTPError: Error, Sendable {
    package private(set) var status: HTTPStatus
    /// The code and the message.
    package let report: ErrorReport
    /// The methods that the resource supports, for ``HTTPStatus/methodNotAllowed``.
    package var allowedMethods: [HTTPMethod] = []
    /// After how many seconds the client may retry. Nil: the status decides.
    var retryDelay: Int?

    /// Creates an error.
    /// - Parameter status: Replaces the status of the code, where HTTP, Kubernetes or Consul prescribes another one.
    package init(_ code: ErrorCode, _ message: String, status: HTTPStatus? = nil) {
        self.init(ErrorReport(code, message))
        if let status { self.status = status }
    }

    /// Creates an error with the status that belongs to its code.
    package init(_ report: ErrorReport) {
        status = report.code.traits.httpStatus.flatMap { HTTPStatus(rawValue: $0) } ?? .internalError
        self.report = report
    }

    /// The request was not done.
    package init(_ reason: NotDone) {
        let report = ErrorReport(reason)
        // The settings of this server are wrong, not those of its client, which would stop retrying.
        if case .unreachable = reason,
            [.wrongCluster, .usage, .tlsRequired, .tlsNotEnabled, .untrustedNode].contains(report.code)
        {
            self.init(.unreachable, report.message)
        } else {
            self.init(report)
        }
    }

    /// The bytes are not a valid request.
    static func malformed(_ message: String) -> HTTPError { HTTPError(.malformed, message) }
    /// The caller has no valid identity.
    package static func unauthenticated(_ message: String) -> HTTPError {
        HTTPError(.unauthenticated, message)
    }
    static var unexpectedAnswer: HTTPError { HTTPError(ErrorReport.unexpectedAnswer) }
    /// The resource exists, but supports only other methods.
    static func methodNotAllowed(_ path: String, allowing methods: [HTTPMethod]) -> HTTPError {
        var error = HTTPError(.usage, "\(path) does not support this method", status: .methodNotAllowed)
        error.allowedMethods = methods.flatMap { $0 == .get ? [.get, .head] : [$0] }
        return error
    }
    /// A parameter is missing or wrong.
    static func usage(_ message: String) -> HTTPError { HTTPError(.usage, message) }
}

extension HTTPStatus {
    /// After how many seconds a client may retry. Nil if waiting does not help, or if the client must first check the
    /// outcome.
    package var retryDelay: Int? { self == .tooManyRequests || self == .unavailable ? 1 : nil }
}

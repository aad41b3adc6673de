internal import LeaseholdBase
package import LeaseholdReports

/// Why a request fails, with the status of the response.
package struct HTTPError: Error, Sendable {
    package let status: HTTPStatus
    /// The code and the message.
    package let report: ErrorReport
    /// The methods that the resource supports, for ``HTTPStatus/methodNotAllowed``.
    package var allowedMethods: [HTTPMethod] = []

    /// Creates an error with a status of its own.
    package init(_ status: HTTPStatus, _ code: String, _ message: String) {
        self.status = status
        report = ErrorReport(code, message)
    }

    /// Creates an error with the status that belongs to its code.
    package init(_ report: ErrorReport) {
        status = HTTPStatus(errorCode: report.code)
        self.report = report
    }

    /// The bytes are not a valid request.
    static func malformed(_ message: String) -> HTTPError { HTTPError(.badRequest, "malformed", message) }
    /// The caller has no valid identity.
    package static func unauthenticated(_ message: String) -> HTTPError {
        HTTPError(.unauthorized, "unauthenticated", message)
    }
    static var unexpectedAnswer: HTTPError { HTTPError(ErrorReport.unexpectedAnswer) }
    /// The resource exists, but supports only other methods.
    static func methodNotAllowed(_ path: String, allowing methods: [HTTPMethod]) -> HTTPError {
        var error = HTTPError(.methodNotAllowed, "method_not_allowed", "\(path) does not support this method")
        error.allowedMethods = methods.flatMap { $0 == .get ? [.get, .head] : [$0] }
        return error
    }
    /// A parameter is missing or wrong.
    static func usage(_ message: String) -> HTTPError { HTTPError(.badRequest, "usage", message) }
}

extension HTTPStatus {
    /// The error codes of the command line and of this interface, with the status of the response. Errors that only
    /// nodes and commands report have none.
    package static let errorCodes: [(code: String, status: HTTPStatus)] = [
        ("usage", .badRequest), ("malformed", .badRequest), ("name_invalid", .badRequest),
        ("holder_invalid", .badRequest), ("value_too_long", .badRequest), ("ttl_out_of_range", .badRequest),
        ("budget_invalid", .badRequest), ("name_reserved", .badRequest), ("version_mismatch", .preconditionFailed),
        ("version_required", .preconditionRequired), ("record_too_long", .contentTooLarge),
        ("key_reused", .unprocessableContent), ("tls_required", .badRequest), ("unauthenticated", .unauthorized),
        ("denied", .forbidden), ("cross_origin", .forbidden), ("not_found", .notFound), ("claim_unknown", .notFound),
        ("method_not_allowed", .methodNotAllowed), ("request_timeout", .requestTimeout), ("held", .conflict),
        ("partition_count_mismatch", .conflict),
        ("capacity_mismatch", .conflict), ("budget_exceeded", .conflict), ("not_waiting", .conflict),
        ("transfer_blocked", .conflict), ("wrong_cluster", .conflict), ("already_done", .conflict),
        ("attempts_exhausted", .conflict),
        ("ended", .gone), ("request_expired", .gone), ("body_too_long", .contentTooLarge),
        ("uri_too_long", .uriTooLong), ("host_unknown", .misdirectedRequest), ("overloaded", .tooManyRequests),
        ("quota_exceeded", .tooManyRequests), ("state_full", .tooManyRequests),
        ("header_too_long", .headerTooLarge), ("internal", .internalError),
        ("not_supported", .notImplemented), ("unreachable", .unavailable), ("not_ready", .unavailable),
        ("disk_low", .unavailable), ("quarantined", .unavailable), ("wrong_identity", .unavailable),
        ("tls_unavailable", .unavailable),
        ("too_many_connections", .unavailable), ("outcome_unknown", .gatewayTimeout),
    ]

    /// The status for an error code.
    package init(errorCode: String) {
        self = Self.errorCodes.first { $0.code == errorCode }?.status ?? .internalError
    }

    /// After how many seconds a client may retry. Nil if waiting does not help, or if the client must first check the
    /// outcome.
    package var retryDelay: Int? { self == .tooManyRequests || self == .unavailable ? 1 : nil }
}

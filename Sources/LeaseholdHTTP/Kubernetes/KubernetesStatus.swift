internal import LeaseholdBase
internal import LeaseholdReports

/// An error in the format of Kubernetes. Clients decide by its code and its reason.
struct KubernetesStatus {
    let code: HTTPStatus
    let reason: String
    let message: String
    let details: [JSON.Member]

    init(_ error: HTTPError) {
        message = error.report.message
        let (code, reason): (HTTPStatus, String) =
            switch (error.report.code, error.status) {
            case (.versionMismatch, .conflict): (.conflict, "AlreadyExists")
            case (.ttlOutOfRange, _), (.nameInvalid, _), (_, .unprocessableContent):
                (.unprocessableContent, "Invalid")
            case (.quotaExceeded, _), (_, .forbidden): (.forbidden, "Forbidden")
            case (.lost, _), (.claimUnknown, _), (_, .conflict), (_, .preconditionFailed): (.conflict, "Conflict")
            case (_, .gone): (.gone, "Expired")
            case (_, .unauthorized): (.unauthorized, "Unauthorized")
            case (_, .notFound): (.notFound, "NotFound")
            case (_, .methodNotAllowed): (.methodNotAllowed, "MethodNotAllowed")
            case (_, .contentTooLarge): (.contentTooLarge, "RequestEntityTooLarge")
            case (_, .unsupportedMediaType): (.unsupportedMediaType, "UnsupportedMediaType")
            case (_, .tooManyRequests): (.tooManyRequests, "TooManyRequests")
            case (_, .unavailable): (.unavailable, "ServiceUnavailable")
            case (_, .gatewayTimeout): (.gatewayTimeout, "Timeout")
            case (_, let status): (status, status.rawValue < 500 ? "BadRequest" : "InternalError")
            }
        (self.code, self.reason) = (code, reason)
        if reason == "Invalid" {
            // Of an invalid object, kubectl prints only the causes.
            details = [("kind", .string("Lease")), Self.causes("FieldValueInvalid", message)]
        } else if error.report.code == .versionMismatch, code == .gatewayTimeout {
            // With this cause, informers list again without a version.
            details = [Self.causes("ResourceVersionTooLarge", "Too large resource version")]
        } else {
            details = []
        }
    }

    private static func causes(_ reason: String, _ message: String) -> JSON.Member {
        ("causes", .array([.object([("reason", .string(reason)), ("message", .string(message))])]))
    }

    var json: JSON {
        .object([
            ("kind", .string("Status")), ("apiVersion", .string("v1")), ("metadata", .object([])),
            ("status", .string("Failure")), ("message", .string(message)), ("reason", .string(reason)),
            ("details", .object(details)), ("code", .number(code.rawValue)),
        ])
    }
}

extension HTTPError {
    /// An object or a parameter breaks a rule of Kubernetes or of Leasehold.
    static func invalid(_ message: String) -> HTTPError { HTTPError(.usage, message, status: .unprocessableContent) }

    static func notFound(_ name: ObjectName) -> HTTPError { HTTPError(.notFound, "\(name) not found") }

    /// A write does not fit the current object. Clients read it again.
    static func conflict(_ name: ObjectName, _ reason: String) -> HTTPError {
        HTTPError(.held, "Operation cannot be fulfilled on \(name): \(reason)")
    }
}

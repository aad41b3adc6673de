package import CommandLineToolkit
package import LeaseModel
internal import Leasehold
package import LeaseholdBase
package import LeaseholdClientCore
package import LeaseholdReports
package import LeaseholdSystem
internal import LeaseholdWire

/// Command errors for the results of requests.
extension CommandError {
    /// An error with the exit status of its code.
    package init(_ report: ErrorReport) {
        self.init(report.code, report.message, details: report.details)
        errorClass = report.errorClass
    }

    /// A system call failed.
    package init(_ error: SystemError) { self.init(.ioError, "\(error)") }

    /// The cluster declined the request.
    package init(_ error: LeaseError) { self.init(ErrorReport(error, describe: LeaseholdError.describe)) }

    /// The JSON keys of a `held` error without a known holder.
    static func noHolderDetails(name: String) -> [JSON.Member] { ErrorReport.noHolderDetails(name: name) }

    /// The claim has ended.
    package static func ended(_ reason: EndReason) -> CommandError {
        CommandError(ErrorReport.ended(reason, describe: LeaseholdError.describe))
    }

    /// The request was not done.
    package init(_ reason: NotDone, endpoints: [Endpoint], timeout: Nanoseconds) {
        self.init(ErrorReport(reason, asking: Self.list(endpoints), within: timeout, describe: LeaseholdError.describe))
    }

    /// A node has closed the connection because of this side's identity. Nil if it had another reason.
    init?(identityRefusal error: ConnectionErrorMessage, at endpoints: [Endpoint]) {
        guard let report = ErrorReport(identityRefusal: error, at: Self.list(endpoints)) else { return nil }
        self.init(report)
    }

    /// A node has closed the connection because of a limit on its clients. Nil if it had another reason.
    init?(limitRefusal error: ConnectionErrorMessage, at endpoints: [Endpoint]) {
        guard let report = ErrorReport(limitRefusal: error, at: Self.list(endpoints)) else { return nil }
        self.init(report)
    }

    /// All endpoints are ports for HTTP or for other nodes.
    static func wrongPort(_ endpoints: [Endpoint]) -> CommandError {
        CommandError(.usage, "wrong port in \(list(endpoints)); \(SettingsRefusal.wrongPortAdvice)")
    }

    /// No endpoint has accepted a connection.
    static func notConnected(_ endpoints: [Endpoint], within timeout: Nanoseconds) -> CommandError {
        CommandError(
            .unreachable,
            "nothing was done: no endpoint accepted a connection within \(formatDuration(timeout)) at "
                + "\(list(endpoints)); check the addresses, and that the nodes are running")
    }

    /// Nothing listens at the default endpoints.
    static var notListening: CommandError { CommandError(.unreachable, SettingsRefusal.notListeningAdvice) }

    private static func list(_ endpoints: [Endpoint]) -> String {
        endpoints.map(\.description).joined(separator: ",")
    }

    /// The outcome of the request is unknown. `command` shows its effect.
    package static func unknownOutcome(shownBy command: String = "leasehold get") -> CommandError {
        CommandError(ErrorReport.unknownOutcome(shownBy: command))
    }

    /// The client rejected the request before sending it.
    package init(_ error: SubmissionError) { self.init(ErrorReport(error, describe: LeaseholdError.describe)) }
}

package import CommandLineToolkit
package import LeaseModel
internal import LeaseholdBase
package import LeaseholdClientCore
package import LeaseholdReports
package import LeaseholdSystem
package import LeaseholdWire

/// Command errors for the results of requests.
extension CommandError {
    /// An error with the exit status of its code.
    package init(_ report: ErrorReport) {
        self.init(report.code, report.message, details: report.details)
        errorClass = report.errorClass
    }

    /// A system call failed.
    package init(_ error: SystemError) { self.init(.ioError, error.descriptionWithPath) }

    /// The cluster declined the request.
    package init(_ error: LeaseError) { self.init(ErrorReport(error, ifHeld: "--wait says how long to wait for it")) }

    /// The JSON keys of a `held` error without a known holder.
    static func noHolderDetails(name: String) -> [JSON.Member] { ErrorReport.noHolderDetails(name: name) }

    /// The claim has ended.
    package static func ended(_ reason: EndReason) -> CommandError { CommandError(LeaseError.ended(reason)) }

    /// The request was not done.
    package init(_ reason: NotDone) { self.init(ErrorReport(reason)) }

    /// A node has refused the request, or none was reached.
    package init(_ refusal: Refusal) { self.init(ErrorReport(refusal)) }

    /// The outcome of the request is unknown. `command` shows its effect.
    package static func unknownOutcome(shownBy command: String = "leasehold get") -> CommandError {
        CommandError(ErrorReport.unknownOutcome(shownBy: command))
    }

    /// A change of rights is committed, but some nodes may not have applied it.
    /// - Parameter nodes: Empty if no node has answered.
    static func unconfirmed(_ change: String, by nodes: [NodeID]) -> CommandError {
        let list = nodes.map(\.description).joined(separator: ", ")
        let silence = nodes.isEmpty ? "no node has confirmed it" : "node \(list) has not confirmed it"
        return CommandError(
            .outcomeUnknown,
            "\(change), but \(silence). A node that runs may answer reads of that client until it has caught up; see "
                + "leasehold status")
    }

    /// The client rejected the request before sending it.
    package init(_ error: SubmissionError) { self.init(ErrorReport(error)) }
}

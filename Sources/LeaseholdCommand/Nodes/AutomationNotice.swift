internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem
package import LeaseholdWire

/// Tells an operator which parts of a manual membership change the automation would undo.
package struct AutomationNotice {
    private let automation: AutomationStatus
    /// The peer addresses of the nodes before the change.
    private let before: [String]

    package init(_ status: NodeStatus) {
        (automation, before) = (status.automation, status.members.map(\.peerAddress))
    }

    /// Asks any node. A failure is left for the change itself to report.
    init?(_ session: inout ClientSession) {
        let answer = try? session.perform { (core, now) throws(SubmissionError) in
            try core.getStatus(of: nil, timeout: .seconds(2), now: now)
        }
        guard case .status(let status) = answer else { return nil }
        self.init(status)
    }

    /// - Parameter after: The peer addresses of the nodes after the change.
    package func lines(after: [String]) -> [String] {
        let (when, advice) =
            automation.state == .paused
            ? (" once it is resumed", "") : ("", ", or pause it with: leasehold settings set automation off")
        let returning = automation.declared.filter { before.contains($0) && !after.contains($0) }.map {
            "\($0) is still in --nodes, so the automation adds it again\(when); take it off the list\(advice)"
        }
        return returning
            + after.filter { !automation.declared.contains($0) }.map {
                "\($0) is not in --nodes, so the automation removes it\(when); add it to the list\(advice)"
            }
    }

    func write(after list: MemberList) {
        for line in lines(after: list.members.map(\.member.peerAddress)) {
            StandardStream.error.write("leasehold: warning: \(printable(line))\n")
        }
    }
}

internal import LeaseholdBase
package import LeaseholdWire

/// Tells an operator which parts of a manual membership change the automation would undo.
package struct AutomationNotice {
    private let automation: AutomationStatus
    /// The peer addresses of the nodes before the change.
    private let before: [String]

    package init(_ status: NodeStatus) {
        (automation, before) = (status.automation, status.members.map(\.peerAddress))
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
}

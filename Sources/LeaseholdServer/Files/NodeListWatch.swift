internal import LeaseholdBase
package import LeaseholdReplica

/// Decides when a changed list of nodes in a file is used.
///
/// An editor may be in the middle of writing the file, and half a list is valid too. So a reading counts only when the
/// next one is the same.
package struct NodeListWatch: Sendable {
    /// What a file says.
    package enum Reading: Hashable, Sendable {
        case list(NodeList)
        /// It cannot be used, for this reason. The node keeps its list.
        case invalid(String)
    }

    private var last: Reading?
    private var reported: Reading?

    package init() {}

    /// Why the file cannot be used now.
    var rejection: String? { if case .invalid(let reason)? = reported { reason } else { nil } }

    /// Returns a reading once, when it has become stable.
    package mutating func record(_ reading: Reading) -> Reading? {
        defer { last = reading }
        guard reading == last, reading != reported else { return nil }
        reported = reading
        return reading
    }
}

package import Simulator

/// The data of the HTML view: bars, arrows and marks. Times are in microseconds of true time.
///
/// It uses arrays of numbers instead of objects, because a run has hundreds of thousands of events.
package struct Timeline: Encodable, Sendable {
    /// The text that the page shows beside the picture of a scenario.
    package struct Story: Encodable, Sendable {
        package var about: String
        /// Their times are in milliseconds.
        package var lines: [ScenarioStory.Line]
        package var conclusion: [String]
    }

    package var title: String
    package var story: Story?
    package var verdict: String
    package var hash: String
    package var command: String
    /// The statistics in one line, as printed by `run`.
    package var size: String
    /// The report of a failed run, or an empty array.
    package var report: [String]
    /// The contradicting facts, or an empty array.
    package var facts: [String] = []
    /// The violation in one line, and its time.
    package var violation: String
    package var violationAt: Int?
    package var violationLanes: [Int] = []
    /// End of the run.
    package var end: Int
    /// Names of the lanes, nodes first.
    package var lanes: [String]
    package var nodes: Int
    /// Lease names in the order in which they were first held.
    package var names: [String] = []
    /// Lane, start, end, reason of the end: when a process was up.
    package var up: [[Int]] = []
    /// Lane, start, end: when a process was paused.
    package var paused: [[Int]] = []
    /// Lane, start, end, role (index in `roleNames`), term.
    package var roles: [[Int]] = []
    package var roleNames: [String] = []
    /// Lane, time, index.
    package var commits: [[Int]] = []
    /// Sender, receiver, time sent, time of arrival (−1 if lost), index of the text.
    package var messages: [[Int]] = []
    /// Number, start, end, index of the text, group, lanes…
    package var faults: [[Int]] = []
    package var groups: [String] = []
    /// Lane, lease name, token, start, end.
    package var holdings: [[Int]] = []
    /// Lease name, start, end and both lanes: when two clients held a lease at once.
    package var overlaps: [[Int]] = []
    /// Lane, time, lease name, token: when a resource refused the write of a former holder.
    package var refusedWrites: [[Int]] = []
    /// Lane, time, index of the text, source (0: the process, 1: log message, 2: disk).
    package var notes: [[Int]] = []
    /// All texts without duplicates.
    package var words: [String] = []
    /// Number of events beyond the recorder's limit.
    package var dropped = 0
}

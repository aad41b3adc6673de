internal import CLeaseholdSystem

package struct ProcessGroup: Hashable, Sendable {
    /// The process ID of the group leader.
    package let id: Int32

    package init(id: Int32) { self.id = id }

    package static var current: ProcessGroup { ProcessGroup(id: leasehold_process_group()) }

    /// Sends a signal to the group. Returns false if it is empty.
    @discardableResult
    package func send(_ signal: Signal) -> Bool { leasehold_kill_group(id, signal.number) == 0 }

    /// Whether the group has any members.
    package var exists: Bool { leasehold_kill_group(id, 0) != -leasehold_error_no_such_process }

    /// Stops this process and its group, as Ctrl-Z does. Returns after they have been resumed. The kernel does not stop
    /// a group that nobody could resume.
    package static func stopCurrent() { _ = leasehold_stop_group() }
}

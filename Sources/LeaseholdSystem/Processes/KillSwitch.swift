internal import CLeaseholdSystem

/// Makes the kernel kill a process group when this process ends, even by KILL. Linux only.
///
/// It holds both ends of a pipe. When one end closes, the kernel signals the owner of the other end (`O_ASYNC`), and the
/// signal is set to KILL. The kernel remembers the group itself and not its ID, so a later group with the same ID is safe.
/// Releasing this object kills the group too.
package final class KillSwitch {
    private let readEnd: FileDescriptor
    private let writeEnd: FileDescriptor

    /// Creates a switch that kills nothing yet.
    package init() throws(SystemError) {
        var ends: [Int32] = [-1, -1]
        _ = try syscall(.pipe) { unsafe leasehold_kill_switch_create(&ends) }
        readEnd = FileDescriptor(owning: ends[0])
        writeEnd = FileDescriptor(owning: ends[1])
    }

    /// Sets the group to kill. It must exist.
    package func arm(for group: ProcessGroup) throws(SystemError) {
        for end in [readEnd.number, writeEnd.number] {
            _ = try syscall(.fcntl) { leasehold_kill_switch_arm(end, group.id) }
        }
    }
}

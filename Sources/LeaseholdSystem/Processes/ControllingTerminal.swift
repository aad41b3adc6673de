internal import CLeaseholdSystem

/// The controlling terminal of this process. Only its foreground process group may read from it.
package final class ControllingTerminal: Sendable {
    private let descriptor: FileDescriptor

    /// Opens the terminal. Returns nil if there is none, for example in a service.
    package init?() {
        let number = leasehold_terminal_open()
        guard number >= 0 else { return nil }
        descriptor = FileDescriptor(owning: number)
    }

    /// The descriptor.
    package var number: Int32 { descriptor.number }

    /// The foreground process group. It receives input and Ctrl-C.
    package var foregroundGroup: ProcessGroup? {
        let id = leasehold_terminal_group(descriptor.number)
        return id > 0 ? ProcessGroup(id: id) : nil
    }

    /// Makes a group the foreground process group. Returns false if that is not allowed.
    @discardableResult
    package func setForegroundGroup(_ group: ProcessGroup) -> Bool {
        leasehold_terminal_set_group(descriptor.number, group.id) == 0
    }
}

internal import CLeaseholdSystem

/// Owns an open descriptor, and closes it when the value is destroyed.
package struct FileDescriptor: ~Copyable, Sendable {
    /// The descriptor's number. Valid for the lifetime of this value.
    package let number: Int32

    /// Takes ownership of an open descriptor.
    package init(owning number: Int32) { self.number = number }

    deinit { _ = leasehold_close(number) }

    /// Returns the descriptor without closing it, and gives up ownership.
    package consuming func release() -> Int32 {
        let number = number
        discard self
        return number
    }
}

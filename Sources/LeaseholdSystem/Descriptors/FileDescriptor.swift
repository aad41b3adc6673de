internal import CLeaseholdSystem

/// Owns an open descriptor, and closes it when the value is destroyed.
package struct FileDescriptor: ~Copyable, Sendable {
    /// The descriptor's number. Valid for the lifetime of this value.
    package let number: Int32

    /// Takes ownership of an open descriptor.
    package init(owning number: Int32) { self.number = number }

    deinit { _ = leasehold_close(number) }

    /// Closes the descriptor, and throws if the file system reports only now that written data is lost, as NFS and
    /// mounted buckets can. The descriptor is closed in either case, so an interrupted call is not repeated.
    package consuming func close() throws(SystemError) {
        let result = leasehold_close(release())
        guard result >= 0 else { throw SystemError(call: .close, code: Errno(rawValue: -result)) }
    }

    /// Returns the descriptor without closing it, and gives up ownership.
    package consuming func release() -> Int32 {
        let number = number
        discard self
        return number
    }
}

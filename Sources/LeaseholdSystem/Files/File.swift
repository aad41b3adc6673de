internal import CLeaseholdSystem

/// An open file. Reads and writes specify their offset. There is no buffer in this process.
package struct File: ~Copyable, Sendable {
    private let descriptor: FileDescriptor

    package enum Mode: Hashable, Sendable {
        /// Opens an existing file for reading.
        case read
        /// Opens an existing file for reading and writing.
        case write
        /// Creates a file. Fails if the name exists, even as a symbolic link.
        case create
        /// Creates a file or truncates an existing one.
        case replace
        /// Opens a file for reading and writing, and creates it if needed.
        case openOrCreate
        /// Opens or creates a file. Writes always append, whatever their offset is.
        case append
        /// Opens a directory, to synchronize it.
        case directory

        var flags: Int {
            switch self {
            case .read: Int(leasehold_open_read)
            case .write: Int(leasehold_open_write)
            case .create: Int(leasehold_open_write | leasehold_open_create | leasehold_open_exclusive)
            case .replace: Int(leasehold_open_write | leasehold_open_create | leasehold_open_truncate)
            case .openOrCreate: Int(leasehold_open_write | leasehold_open_create)
            case .append: Int(leasehold_open_write | leasehold_open_create | leasehold_open_append)
            case .directory: Int(leasehold_open_directory)
            }
        }
    }

    /// Opens a file. A new file is only accessible to its owner.
    package init(_ path: String, _ mode: Mode) throws(SystemError) {
        let flags = Int32(mode.flags)
        descriptor = FileDescriptor(owning: try syscall(.open, at: path) { unsafe leasehold_open(path, flags, 0o600) })
    }

    package init(_ name: String, in directory: Directory, _ mode: Mode) throws(SystemError) {
        let flags = Int32(mode.flags)
        descriptor = FileDescriptor(
            owning: try syscall(.open) { unsafe leasehold_open_at(directory.number, name, flags, 0o600) })
    }

    /// Takes ownership of an open file, such as one that was inherited from the parent.
    package init(owning number: Int32) { descriptor = FileDescriptor(owning: number) }

    /// Creates an empty file without a name, to pass data to a child.
    package static func anonymous() throws(SystemError) -> File {
        File(owning: try syscall(.open) { leasehold_open_anonymous() })
    }

    /// Whether the path leads to this file. Also true if that cannot be determined.
    package func isAt(_ path: String) -> Bool { unsafe leasehold_is_at(number, path) != 0 }

    /// Whether the file has no name any more.
    package var isDeleted: Bool { leasehold_is_deleted(number) != 0 }

    /// Locks the file against other processes while it is open. Fails with ``Errno/wouldBlock`` if another process
    /// holds the lock.
    package func lock() throws(SystemError) { _ = try syscall(.lock) { leasehold_lock(number) } }

    /// The descriptor, for jobs on other threads while the file stays open.
    package var number: Int32 { descriptor.number }

    /// Whether only the owner and the group of the file can read it. Kubernetes grants access to a Secret by its group.
    var isPrivate: Bool { leasehold_is_private(number) != 0 }

    /// Returns the size of the file in bytes.
    package func size() throws(SystemError) -> Int { Int(try syscall(.stat) { leasehold_size(number) }) }

    /// Appends up to `count` bytes at an offset to the buffer. Fewer if the file ends before.
    ///
    /// - Returns: The number of bytes that were read.
    @discardableResult
    package func read(
        at offset: Int, count: Int, appendingTo buffer: inout [UInt8]
    ) throws(SystemError) -> Int {
        let start = buffer.count
        // Appending an array is fast in debug builds, unlike appending a sequence.
        buffer.append(contentsOf: [UInt8](repeating: 0, count: count))
        var done = 0
        defer { buffer.removeLast(count - done) }
        while done < count {
            let moved = try syscall(.read) {
                unsafe buffer.withUnsafeMutableBytes { bytes in
                    unsafe leasehold_read_at(
                        number, bytes.baseAddress?.advanced(by: start + done), count - done, Int64(offset + done))
                }
            }
            if moved == 0 { break }
            done += moved
        }
        return done
    }

    /// Writes all of the bytes at an offset. They are not durable before a sync.
    package func write(_ bytes: RawSpan, at offset: Int) throws(SystemError) {
        var done = 0
        while done < bytes.byteCount {
            let moved = try syscall(.write) {
                unsafe bytes.withUnsafeBytes { source in
                    unsafe leasehold_write_at(
                        number, source.baseAddress?.advanced(by: done), source.count - done, Int64(offset + done))
                }
            }
            if moved == 0 { throw SystemError(call: .write, code: .ioError) }
            done += moved
        }
    }

    /// Makes written data durable, and the metadata that is needed to read it.
    ///
    /// If this fails, all writes since the last successful sync may be lost. Never retry: the kernel may have marked
    /// the pages as clean, and the retry would succeed without writing them (trap 42).
    package func synchronizeData() throws(SystemError) { _ = try syscall(.fsync) { leasehold_sync_data(number) } }

    /// Like ``synchronizeData()``, with all metadata.
    package func synchronize() throws(SystemError) { _ = try syscall(.fsync) { leasehold_sync(number) } }

    /// Closes the file, and reports an error that destroying the value would ignore. See ``FileDescriptor/close()``.
    package consuming func close() throws(SystemError) { try descriptor.close() }

    package func truncate(to size: Int) throws(SystemError) {
        _ = try syscall(.truncate) { leasehold_truncate(number, Int64(size)) }
    }

    /// Writes zeros to a range. Later writes to the range need no allocation, which halves the time of their syncs.
    package func fillWithZeros(_ range: Range<Int>) throws(SystemError) {
        let zeros = [UInt8](repeating: 0, count: min(range.count, 1 << 20))
        var offset = range.lowerBound
        while offset < range.upperBound {
            let length = min(zeros.count, range.upperBound - offset)
            try write(unsafe zeros.span.bytes.extracting(first: length), at: offset)
            offset += length
        }
    }
}

internal import CLeaseholdSystem

/// One end of a connection between a process and its child. It preserves message boundaries and reports when the other
/// end closes.
///
/// No call blocks. The kernel queues a few hundred unread messages and then rejects more.
///
/// macOS has no `SOCK_SEQPACKET`, so the channel is a stream, and each message begins with its length in one byte.
/// Such a short write is all or nothing: Linux puts it into one buffer, and on macOS it is below `SO_SNDLOWAT`.
package struct MessageChannel: ~Copyable {
    let descriptor: FileDescriptor
    package static var maxMessageBytes: Int { 255 }

    package enum ReceiveResult: Hashable, Sendable {
        case message([UInt8])
        /// No message is available.
        case wouldBlock
        /// The other end is closed, because its process has ended.
        case closed
    }

    package static func pair() throws(SystemError) -> ChannelPair {
        var ends: [Int32] = [-1, -1]
        _ = try syscall(.socketpair) { unsafe leasehold_channel_create(&ends) }
        return ChannelPair(near: MessageChannel(owning: ends[0]), far: MessageChannel(owning: ends[1]))
    }

    /// Takes ownership of a channel that was inherited from the parent. Child processes do not inherit it, so that the
    /// other end notices when this process ends.
    package init(owning number: Int32) {
        _ = leasehold_close_at_exec(number)
        descriptor = FileDescriptor(owning: number)
    }

    /// The descriptor, to pass it to a child.
    package var number: Int32 { descriptor.number }

    /// Sends a message. Returns false if the other end is closed or has not read for a long time.
    @discardableResult
    package func send(_ message: [UInt8]) -> Bool {
        precondition((1...Self.maxMessageBytes).contains(message.count), "the message is empty or too long")
        let frame = [UInt8(message.count)] + message
        return unsafe frame.withUnsafeBytes { bytes in
            unsafe leasehold_send(descriptor.number, bytes.baseAddress, bytes.count) == bytes.count
        }
    }

    package func receive() -> ReceiveResult {
        let header = receive(exactly: 1)
        guard case .message(let length) = header else { return header }
        return receive(exactly: Int(length[0]))
    }

    private func receive(exactly length: Int) -> ReceiveResult {
        var bytes = [UInt8](repeating: 0, count: length)
        while true {
            let count = unsafe bytes.withUnsafeMutableBytes { buffer in
                unsafe leasehold_receive(descriptor.number, buffer.baseAddress, buffer.count)
            }
            if count == length { return .message(bytes) }
            if count == -Int(leasehold_error_interrupted) { continue }
            return count == -Int(leasehold_error_would_block) ? .wouldBlock : .closed
        }
    }
}

package struct ChannelPair: ~Copyable {
    /// The end for this process.
    package let near: MessageChannel
    /// The end for the child.
    package let far: MessageChannel

    /// Closes the child's end in this process and returns the other one.
    package consuming func takeNearEnd() -> MessageChannel { near }
}

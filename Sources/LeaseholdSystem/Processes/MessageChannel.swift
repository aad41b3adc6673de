internal import CLeaseholdSystem

/// One end of a connection between a process and its child. It preserves message boundaries and reports when the other
/// end closes.
///
/// No call blocks. The kernel queues a few hundred unread messages and then rejects more.
package struct MessageChannel: ~Copyable {
    let descriptor: FileDescriptor
    package static var maxMessageBytes: Int { 256 }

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
        precondition(message.count <= Self.maxMessageBytes, "the message is too long")
        return unsafe message.withUnsafeBytes { bytes in
            unsafe leasehold_send(descriptor.number, bytes.baseAddress, bytes.count) == bytes.count
        }
    }

    package func receive() -> ReceiveResult {
        var bytes = [UInt8](repeating: 0, count: Self.maxMessageBytes)
        var wasReset = false
        while true {
            let count = unsafe bytes.withUnsafeMutableBytes { buffer in
                unsafe leasehold_receive(descriptor.number, buffer.baseAddress, buffer.count)
            }
            if count > 0 { return .message(Array(bytes.prefix(count))) }
            if count == -Int(leasehold_error_interrupted) { continue }
            // The other end closed with unread messages. The kernel reports this once, before the messages that the
            // other end had sent.
            if count == -Int(leasehold_error_connection_reset), !wasReset {
                wasReset = true
                continue
            }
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

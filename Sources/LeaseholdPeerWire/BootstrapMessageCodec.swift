package import LeaseholdBase
internal import LeaseholdWire
package import Raft

/// A received bootstrap message.
package struct ReceivedBootstrapMessage: Hashable, Sendable {
    /// The sender and the intended receiver.
    package var envelope: PeerEnvelope
    package var message: BootstrapMessage
}

/// Encodes and decodes bootstrap messages, the bodies of ``FrameKind/bootstrap`` frames.
///
///     | envelope 32 | kind u8 | by kind: 1 incarnation u64, heard u64, count u16, ids u64… · 2 payload … · 3 reason u8 |
package enum BootstrapMessageCodec {
    package static func encodeFrame(_ message: BootstrapMessage, _ envelope: PeerEnvelope, into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.bootstrap, in: &bytes)
        envelope.encode(into: &bytes)
        switch message {
        case .announcement(let listed, let incarnation, let heard):
            bytes.append(1)
            bytes.append(uint64: incarnation.rawValue)
            bytes.append(uint64: heard.rawValue)
            let sent = listed.prefix(WireLimits.listedNodes)
            bytes.append(uint16: UInt16(sent.count))
            for node in sent { bytes.append(uint64: node.rawValue) }
        case .initialized(let payload):
            bytes.append(2)
            bytes.append(contentsOf: payload)
        case .refused(let reason):
            bytes.append(3)
            bytes.append(reason.rawValue)
        }
        FrameWriter.finish(at: start, in: &bytes)
    }

    /// Decodes a frame's body. Does not validate the payload of a bootstrap entry.
    package static func decode(_ body: RawSpan) throws(ByteDecodingError) -> ReceivedBootstrapMessage {
        var reader = ByteReader(body)
        let envelope = try PeerEnvelope(decoding: &reader)
        let message: BootstrapMessage
        switch try reader.byte() {
        case 1:
            let incarnation = Incarnation(try reader.uint64())
            let heard = Incarnation(try reader.uint64())
            let count = Int(try reader.uint16())
            guard count <= WireLimits.listedNodes else { throw .invalid }
            var listed: [NodeID] = []
            for _ in 0..<count { listed.append(NodeID(try reader.uint64())) }
            message = .announcement(listed: listed, incarnation: incarnation, heard: heard)
        case 2:
            var payload: [UInt8] = []
            payload.append(bytes: try reader.slice(reader.remaining))
            message = .initialized(payload: payload)
        case 3:
            guard let reason = BootstrapRefusal(rawValue: try reader.byte()) else { throw .unsupported }
            message = .refused(reason)
        default: throw .unsupported
        }
        try reader.expectEnd()
        return ReceivedBootstrapMessage(envelope: envelope, message: message)
    }
}

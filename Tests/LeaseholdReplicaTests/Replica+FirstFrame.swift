import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire

extension Replica {
    /// The body of the first frame of a kind that a new client receives after these bytes. The node processes
    /// nothing else before.
    mutating func firstFrame(_ kind: FrameKind, afterSending sentBytes: [UInt8], now: TimeReading) -> [UInt8]? {
        let client = ConnectionID(slot: 900, generation: 1)
        clearEffects()
        accepted(client, on: .client, as: .anonymous, now: now)
        var bytes: [UInt8] = []
        ClientHello(instance: ClientInstance(9)).encodeFrame(into: &bytes)
        bytes += sentBytes
        _ = received(client, bytes.span.bytes, now: now)
        for effect in effects {
            guard case .send(client, let range) = effect else { continue }
            let sent = Array(outgoing[range])
            if case .frame(let header, let body, _) = FrameParser.next(in: sent.span.bytes), header.kind == kind {
                return Array(sent[body])
            }
        }
        return nil
    }
}

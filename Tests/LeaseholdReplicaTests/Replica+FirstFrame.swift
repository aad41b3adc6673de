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

    /// The staleness that a node reports at a time, before it processes anything else.
    mutating func reportedStaleness(at time: UInt64) throws -> Nanoseconds? {
        let now = TimeReading(monotonic: MonotonicTime(time), wall: WallTime(time))
        var request: [UInt8] = []
        var body: [UInt8] = []
        GetRequest.encode(name: "a", stale: true, into: &body)
        let header = ClientRequestHeader(correlation: CorrelationID(1), timeout: .seconds(1), operation: .get)
        _ = header.encodeFrame(body: body.span.bytes, into: &request)
        guard let response = firstFrame(.response, afterSending: request, now: now) else { return nil }
        let view = try ClientResponseView(decoding: response.span.bytes)
        return try LeaseResponse(decoding: view.body, details: view.details).metadata.staleness
    }
}

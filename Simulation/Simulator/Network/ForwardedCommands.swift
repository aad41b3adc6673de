import LeaseModel
import LeaseholdBase
import LeaseholdPeerWire
import LeaseholdWire

/// The client commands in packets that a follower forwards to the leader.
enum ForwardedCommands {
    /// The clients of the commands. Renewals do not name their client.
    static func instances(in bytes: [UInt8]) -> [ClientInstance] {
        var found: [ClientInstance] = []
        var rest = unsafe bytes.span.bytes
        while case .frame(let header, let body, let consumed) = FrameParser.next(in: rest) {
            if header.kind == .forwardedRequest,
                let request = try? ForwardedRequest(decoding: rest.extracting(body)), request.operation == .command,
                let command = try? CommandView(request.body), command.kind != .renew
            {
                found.append(command.header.request.instance)
            }
            rest = rest.extracting(consumed..<rest.byteCount)
        }
        return found
    }
}

import LeaseholdPeerWire
import LeaseholdWire
import Raft

/// Describes packets in the trace.
enum PacketDescription {
    /// The type, term and main fields of each frame, for example `append 7 +2` or `vote 8`.
    static func describe(in bytes: [UInt8]) -> String {
        var names: [String] = []
        var batch = EntryBatch()
        var rest = unsafe bytes.span.bytes
        while names.count < 4, case .frame(let header, let body, let consumed) = FrameParser.next(in: rest) {
            if header.kind == .raftMessage || header.kind == .raftAppendEntries,
                let received = try? RaftMessageCodec.decode(rest.extracting(body), into: &batch)
            {
                names.append(describe(received.message))
            } else if header.kind == .push, let push = try? ServerPush(decoding: rest.extracting(body)) {
                names.append(describe(push))
            } else {
                names.append("\(header.kind)")
            }
            rest = rest.extracting(consumed..<rest.byteCount)
        }
        if names.isEmpty { return "\(bytes.count) bytes" }
        return names.joined(separator: ", ")
    }

    private static func describe(_ push: borrowing ServerPush) -> String {
        switch push {
        case .events(let events): "events of \(events.topic) after \(events.from) to \(events.through)"
        case .progress(let mark): "mark \(mark.through)"
        case .compacted(_, let floor): "compacted to \(floor)"
        case .warning(let text): "warning: \(text)"
        case .granted(let claim): "granted \(claim)"
        }
    }

    private static func describe(_ message: RaftMessage) -> String {
        switch message.body {
        case .requestPreVote: "pre-vote \(message.term)"
        case .preVoteResponse(let granted): "pre-vote \(granted ? "granted" : "refused") \(message.term)"
        case .requestVote: "vote \(message.term)"
        case .voteResponse(let granted): "vote \(granted ? "granted" : "refused") \(message.term)"
        case .appendEntries(let previous, _, let commit, _, let count):
            count == 0
                ? "heartbeat \(message.term) commit \(commit)" : "append \(message.term) \(previous)+\(count)"
        case .appendEntriesResponse(.accepted(let match), _): "accepted \(message.term) \(match)"
        case .appendEntriesResponse(.rejected(let previous, _, _), _): "rejected \(message.term) \(previous)"
        case .timeoutNow: "timeout now \(message.term)"
        case .removalNotice(let index, _): "removed \(message.term) \(index)"
        }
    }
}

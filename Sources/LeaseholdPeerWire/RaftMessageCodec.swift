package import LeaseholdBase
internal import LeaseholdWire
package import Raft

/// A received Raft message. The decoder puts the entries into a separate batch.
package struct ReceivedRaftMessage: Hashable, Sendable {
    /// The sender and the intended receiver.
    package var envelope: PeerEnvelope
    package var message: RaftMessage
}

/// Encodes and decodes Raft messages, the bodies of ``FrameKind/raftMessage`` and ``FrameKind/raftAppendEntries``
/// frames.
///
///     | envelope 32 | term u64 | kind u8 | fields by kind … | in an append: entries, see EntryHeader …
///
/// The entries of an append follow `previousIndex` without gaps. Their terms neither decrease nor exceed the message's
/// term. The decoder rejects anything else.
package enum RaftMessageCodec {
    private enum Kind: UInt8 {
        case preVote = 1
        case preVoteAnswer = 2
        case vote = 3
        case voteAnswer = 4
        case append = 5
        case accepted = 6
        case rejected = 7
        case timeoutNow = 8
        case removed = 9
    }

    /// The size of an append frame without its entries, in bytes.
    package static let appendOverheadBytes = FrameHeader.byteCount + PeerEnvelope.byteCount + 9 + 36

    /// Starts a frame with a message and returns its offset.
    ///
    /// For an append, add exactly as many entries as the message states, in their encoded form. For every kind, then
    /// call ``FrameWriter/finish(at:in:)``.
    package static func begin(_ message: RaftMessage, _ envelope: PeerEnvelope, in bytes: inout [UInt8]) -> Int {
        let start: Int
        if case .appendEntries = message.body {
            start = FrameWriter.begin(.raftAppendEntries, in: &bytes)
        } else {
            start = FrameWriter.begin(.raftMessage, in: &bytes)
        }
        envelope.encode(into: &bytes)
        bytes.append(uint64: message.term.rawValue)
        encode(message.body, into: &bytes)
        return start
    }

    /// Appends a message without entries as a complete frame.
    package static func encodeFrame(_ message: RaftMessage, _ envelope: PeerEnvelope, into bytes: inout [UInt8]) {
        if case .appendEntries(_, _, _, _, let count) = message.body {
            precondition(count == 0, "a message with entries needs begin and finish")
        }
        let start = begin(message, envelope, in: &bytes)
        FrameWriter.finish(at: start, in: &bytes)
    }

    private static func encode(_ body: RaftMessage.Body, into bytes: inout [UInt8]) {
        switch body {
        case .requestPreVote(let lastIndex, let lastTerm):
            bytes.append(Kind.preVote.rawValue)
            bytes.append(uint64: lastIndex.rawValue)
            bytes.append(uint64: lastTerm.rawValue)
        case .preVoteResponse(let granted):
            bytes.append(Kind.preVoteAnswer.rawValue)
            bytes.append(flag: granted)
        case .requestVote(let lastIndex, let lastTerm, let transfer):
            bytes.append(Kind.vote.rawValue)
            bytes.append(uint64: lastIndex.rawValue)
            bytes.append(uint64: lastTerm.rawValue)
            bytes.append(flag: transfer)
        case .voteResponse(let granted):
            bytes.append(Kind.voteAnswer.rawValue)
            bytes.append(flag: granted)
        case .appendEntries(let previousIndex, let previousTerm, let commit, let round, let entryCount):
            bytes.append(Kind.append.rawValue)
            bytes.append(uint64: previousIndex.rawValue)
            bytes.append(uint64: previousTerm.rawValue)
            bytes.append(uint64: commit.rawValue)
            bytes.append(uint64: round)
            bytes.append(uint32: UInt32(clamping: entryCount))
        case .appendEntriesResponse(.accepted(let match), let round):
            bytes.append(Kind.accepted.rawValue)
            bytes.append(uint64: match.rawValue)
            bytes.append(uint64: round)
        case .appendEntriesResponse(.rejected(let previousIndex, let hintIndex, let hintTerm), let round):
            bytes.append(Kind.rejected.rawValue)
            bytes.append(uint64: previousIndex.rawValue)
            bytes.append(uint64: hintIndex.rawValue)
            bytes.append(uint64: hintTerm.rawValue)
            bytes.append(uint64: round)
        case .timeoutNow:
            bytes.append(Kind.timeoutNow.rawValue)
        case .removalNotice(let index, let indexTerm):
            bytes.append(Kind.removed.rawValue)
            bytes.append(uint64: index.rawValue)
            bytes.append(uint64: indexTerm.rawValue)
        }
    }

    /// Decodes a frame's body of either kind. Replaces the contents of the batch with the entries.
    /// - Complexity: O(bytes). Does not allocate once the batch has grown to its working size.
    package static func decode(
        _ body: RawSpan, into batch: inout EntryBatch
    ) throws(ByteDecodingError) -> ReceivedRaftMessage {
        batch.removeAll()
        var reader = ByteReader(body)
        let envelope = try PeerEnvelope(decoding: &reader)
        let term = Term(try reader.uint64())
        let message = RaftMessage(term: term, body: try decodeBody(&reader))
        if case .appendEntries(let previousIndex, let previousTerm, _, _, let count) = message.body {
            try decodeEntries(
                count, from: &reader, behind: previousIndex, previousTerm, term: term, into: &batch)
        }
        try reader.expectEnd()
        return ReceivedRaftMessage(envelope: envelope, message: message)
    }

    private static func decodeBody(_ reader: inout ByteReader) throws(ByteDecodingError) -> RaftMessage.Body {
        guard let kind = Kind(rawValue: try reader.byte()) else { throw .unsupported }
        switch kind {
        case .preVote:
            return .requestPreVote(lastIndex: LogIndex(try reader.uint64()), lastTerm: Term(try reader.uint64()))
        case .preVoteAnswer:
            return .preVoteResponse(granted: try reader.flag())
        case .vote:
            return .requestVote(
                lastIndex: LogIndex(try reader.uint64()), lastTerm: Term(try reader.uint64()),
                transfer: try reader.flag())
        case .voteAnswer:
            return .voteResponse(granted: try reader.flag())
        case .append:
            return .appendEntries(
                previousIndex: LogIndex(try reader.uint64()), previousTerm: Term(try reader.uint64()),
                commit: LogIndex(try reader.uint64()), round: try reader.uint64(),
                entryCount: Int(try reader.uint32()))
        case .accepted:
            return .appendEntriesResponse(
                .accepted(match: LogIndex(try reader.uint64())), round: try reader.uint64())
        case .rejected:
            return .appendEntriesResponse(
                .rejected(
                    previousIndex: LogIndex(try reader.uint64()), hintIndex: LogIndex(try reader.uint64()),
                    hintTerm: Term(try reader.uint64())), round: try reader.uint64())
        case .timeoutNow:
            return .timeoutNow
        case .removed:
            return .removalNotice(index: LogIndex(try reader.uint64()), indexTerm: Term(try reader.uint64()))
        }
    }

    private static func decodeEntries(
        _ count: Int, from reader: inout ByteReader, behind previousIndex: LogIndex, _ previousTerm: Term, term: Term,
        into batch: inout EntryBatch
    ) throws(ByteDecodingError) {
        guard count <= reader.remaining / EntryCodec.headerBytes else { throw .truncated }
        var previous = (index: previousIndex, term: previousTerm)
        for _ in 0..<count {
            let header = try EntryCodec.decodeHeader(&reader)
            let isNext =
                previous.index == .zero ? header.canBeginLog : header.index.rawValue == previous.index.rawValue &+ 1
            guard isNext, header.index > .zero, header.term >= previous.term, header.term <= term else {
                throw .invalid
            }
            batch.append(header, payload: try reader.slice(header.payloadCount))
            previous = (header.index, header.term)
        }
    }
}

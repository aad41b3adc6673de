package import LeaseholdBase

/// Details about the end of a claim beyond the reason. Stored indirectly, because few claims have any.
package indirect enum EndNote: Hashable, Sendable {
    /// An administrator ended the claim. `by` is a verified principal, or a name that the administrator has given.
    case administrator(by: String, note: String)
    /// The client transferred the lease to another claim.
    case transferred(to: ClaimID)
    /// The claim was released after its work had succeeded and the success was recorded.
    case succeeded
    /// The claim waited for work that another claim completed.
    case alreadyDone(Completion)

    /// Creates the note of an administrator. The reason may be empty.
    package init(by: String, note: String) { self = .administrator(by: by, note: note) }

    package init(successor: ClaimID) { self = .transferred(to: successor) }

    /// The administrator who ended the claim; empty in other notes.
    package var by: String { if case .administrator(let by, _) = self { by } else { "" } }
    /// The administrator's reason; may be empty.
    package var note: String { if case .administrator(_, let note) = self { note } else { "" } }
    /// The claim that received the lease; zero in other notes.
    package var successor: ClaimID { if case .transferred(let claim) = self { claim } else { ClaimID(0) } }
    /// The success that ended the wait, if there is one.
    package var completion: Completion? { if case .alreadyDone(let completion) = self { completion } else { nil } }
}

/// The encoding of a note, preceded by its length in two bytes. The length is zero if there is no note.
///
///     claim 8, label length 1, label, rest
///
///     administrator  0, the administrator, the reason
///     transferred    the successor, no label, empty
///     succeeded      0, no label, "succeeded"
///     already done   the claim that did the work, its label, token 8, started 8, ended 8
extension EndNote? {
    private static let headerBytes = 9

    package func encode(into bytes: inout [UInt8]) {
        guard let note = self else { return bytes.append(uint16: 0) }
        switch note {
        case .administrator(let by, let text): Self.encode(ClaimID(0), by, text, into: &bytes)
        case .transferred(let successor): Self.encode(successor, "", "", into: &bytes)
        case .succeeded: Self.encode(ClaimID(0), "", "succeeded", into: &bytes)
        case .alreadyDone(let completion):
            let start = bytes.count
            Self.encode(completion.claimID, completion.holder, "", into: &bytes)
            for field in [completion.token.rawValue, completion.startedAt.rawValue, completion.endedAt.rawValue] {
                bytes.append(uint64: field)
            }
            let length = bytes.count - start - 2
            (bytes[start], bytes[start + 1]) = (
                UInt8(truncatingIfNeeded: length), UInt8(truncatingIfNeeded: length >> 8)
            )
        }
    }

    private static func encode(_ claim: ClaimID, _ label: String, _ text: String, into bytes: inout [UInt8]) {
        let label = label.utf8.prefix(Limits.noteBytes)
        let text = text.utf8.prefix(Limits.storedNoteTextBytes)
        bytes.append(uint16: UInt16(headerBytes + label.count + text.count))
        bytes.append(uint64: claim.rawValue)
        bytes.append(UInt8(label.count))
        bytes.append(contentsOf: label)
        bytes.append(contentsOf: text)
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        let length = Int(try reader.uint16())
        guard length > 0 else {
            self = nil
            return
        }
        guard length >= Self.headerBytes else { throw .invalid }
        let claim = ClaimID(try reader.uint64())
        let labelLength = Int(try reader.byte())
        guard labelLength <= length - Self.headerBytes else { throw .invalid }
        let label = try reader.slice(labelLength)
        let rest = try reader.slice(length - Self.headerBytes - labelLength)
        switch (claim.rawValue > 0, labelLength > 0) {
        case (false, false): self = .succeeded
        case (false, true): self = EndNote(by: Text.string(label), note: Text.string(rest))
        case (true, false): self = EndNote(successor: claim)
        case (true, true):
            var reader = ByteReader(rest)
            let token = FencingToken(try reader.uint64())
            let (startedAt, endedAt) = (WallTime(try reader.uint64()), WallTime(try reader.uint64()))
            self = .alreadyDone(
                Completion(
                    claimID: claim, token: token, holder: Text.string(label), startedAt: startedAt, endedAt: endedAt))
        }
    }
}

extension EndNote {
    /// Decodes a stored note. Returns nil if there is none.
    package static func stored(_ bytes: RawSpan) -> EndNote? {
        guard bytes.byteCount > 0 else { return nil }
        var reader = ByteReader(bytes)
        do { return try EndNote?(decoding: &reader) } catch { return nil }
    }
}

package import LeaseholdBase

/// Details about the end of a claim beyond the reason. Stored indirectly, because few claims have any.
package indirect enum EndNote: Hashable, Sendable {
    /// An administrator ended the claim. `by` is a verified identity, or a name that the administrator has given.
    case administrator(by: String, note: String)
    /// The client transferred the lease to another claim.
    case transferred(to: ClaimID)
    /// The claim was released after its work had succeeded and the success was recorded.
    case succeeded
    /// The claim waited for work that another claim completed.
    case alreadyDone(Completion)
    /// The claim waited for work that has failed as often as the claim allows.
    case attemptsExhausted(FailedAttempts)

    /// Creates the note of an administrator. The reason may be empty.
    package init(by: String, note: String) { self = .administrator(by: by, note: note) }

    package init(successor: ClaimID) { self = .transferred(to: successor) }

    /// The administrator who ended the claim; empty in other notes.
    package var by: String { if case .administrator(let by, _) = self { by } else { "" } }
    /// The administrator's reason; may be empty.
    package var note: String { if case .administrator(_, let note) = self { note } else { "" } }
    /// The claim that received the lease; zero in other notes.
    package var successor: ClaimID { if case .transferred(let claim) = self { claim } else { ClaimID(0) } }

    /// This note if it is an administrator's, otherwise nil.
    package var revocation: EndNote? { if case .administrator = self { self } else { nil } }

    /// Names the administrator and the reason, to follow a word such as "revoked".
    package var attribution: String { " by \(by)" + (note.isEmpty ? "" : ": \(note)") }

    /// Whether a command may name this administrator and this reason.
    static func isValid(by: RawSpan, note: RawSpan) -> Bool {
        (1...Limits.noteBytes).contains(by.byteCount) && note.byteCount <= Limits.noteBytes && by.isPrintableText
            && note.isPrintableText
    }

    /// Why a waiting run of a job may not start. Nil in other notes.
    package var jobRefusal: LeaseError? {
        switch self {
        case .alreadyDone(let completion): .alreadyDone(completion)
        case .attemptsExhausted(let attempts): .attemptsExhausted(attempts)
        case .administrator, .transferred, .succeeded: nil
        }
    }
}

/// The encoding of a note, preceded by its length in two bytes. The length is zero if there is no note.
///
///     claim 8, label length 1, label, rest
///
///     administrator  0, the administrator, the reason
///     transferred    the successor, no label, empty
///     succeeded      0, no label, empty
///     exhausted      0, no label, ``FailedAttempts``
///     already done   the claim that did the work, its label, token 8, started 8, ended 8, occurrence length 2, occurrence
extension EndNote? {
    private static let headerBytes = 9

    package func encode(into bytes: inout [UInt8]) {
        guard let note = self else { return bytes.append(uint16: 0) }
        switch note {
        case .administrator(let by, let text): Self.encode(ClaimID(0), by, text.utf8, into: &bytes)
        case .transferred(let successor): Self.encode(successor, "", [], into: &bytes)
        case .succeeded: Self.encode(ClaimID(0), "", [], into: &bytes)
        case .attemptsExhausted(let attempts):
            var rest: [UInt8] = []
            attempts.encode(into: &rest)
            Self.encode(ClaimID(0), "", rest, into: &bytes)
        case .alreadyDone(let completion):
            var rest: [UInt8] = []
            for field in [completion.token.rawValue, completion.startedAt.rawValue, completion.endedAt.rawValue] {
                rest.append(uint64: field)
            }
            rest.append(prefixedText: completion.occurrence)
            Self.encode(completion.claimID, completion.holder, rest, into: &bytes)
        }
    }

    private static func encode(
        _ claim: ClaimID, _ label: String, _ rest: some Collection<UInt8>, into bytes: inout [UInt8]
    ) {
        let label = label.utf8.prefix(Limits.noteBytes)
        let rest = rest.prefix(Limits.storedNoteTextBytes)
        bytes.append(uint16: UInt16(headerBytes + label.count + rest.count))
        bytes.append(uint64: claim.rawValue)
        bytes.append(UInt8(label.count))
        bytes.append(contentsOf: label)
        bytes.append(contentsOf: rest)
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
        case (false, false):
            var reader = ByteReader(rest)
            self = rest.byteCount == 0 ? .succeeded : .attemptsExhausted(try FailedAttempts(decoding: &reader))
        case (false, true): self = EndNote(by: Text.string(label), note: Text.string(rest))
        case (true, false): self = EndNote(successor: claim)
        case (true, true):
            var reader = ByteReader(rest)
            let token = FencingToken(try reader.uint64())
            let (startedAt, endedAt) = (WallTime(try reader.uint64()), WallTime(try reader.uint64()))
            self = .alreadyDone(
                Completion(
                    of: try reader.prefixedText(), claimID: claim, token: token, holder: Text.string(label),
                    startedAt: startedAt, endedAt: endedAt))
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

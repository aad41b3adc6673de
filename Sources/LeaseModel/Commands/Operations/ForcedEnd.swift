package import LeaseholdBase

/// When a forced end takes effect.
package enum ForcedEndMode: Hashable, Sendable {
    /// At the claim's deadline or after the grace period, whichever is later. The claim can no longer be renewed.
    case afterGrace(Nanoseconds)
    /// Immediately. No lock-delay follows, and a running lock-delay ends. The holder may consider the lease its own
    /// until its deadline; until then, only the fencing token protects the resource.
    case now
}

/// A request by an administrator to end a claim.
package struct ForcedEnd: Hashable, Sendable {
    /// The claim, which may belong to any client.
    package var claim: ClaimReference
    /// When the end takes effect.
    package var mode: ForcedEndMode
    /// Who ends the claim: 1 to 255 bytes of printable text. If there is a verified identity, it is recorded
    /// instead, and this becomes part of the note.
    package var by: String
    /// The reason: up to 255 bytes of printable text.
    package var note: String

    package init(claim: ClaimReference, mode: ForcedEndMode, by: String, note: String = "") {
        self.claim = claim
        self.mode = mode
        self.by = by
        self.note = note
    }

    /// What ``isValidText(_:)`` requires, for error messages.
    package static var textRule: String {
        "up to \(Limits.noteBytes) bytes without line breaks, tabs or other control characters"
    }

    /// Whether the cluster accepts a text as ``note``, or as ``by`` if it is not empty.
    package static func isValidText(_ text: String) -> Bool {
        let bytes = Array(text.utf8)
        return unsafe bytes.count <= Limits.noteBytes && bytes.span.bytes.isPrintableText
    }
}

/// A ``ForcedEnd`` read in place.
package struct ForcedEndView: ~Escapable {
    package let claim: ClaimView
    package let mode: ForcedEndMode
    package let by: RawSpan
    package let note: RawSpan

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        let id = ClaimID(try reader.uint64())
        switch (try reader.byte(), try reader.duration()) {
        case (2, let grace): mode = .afterGrace(grace)
        case (3, _): mode = .now
        default: throw .unsupported
        }
        let (nameBytes, byBytes) = (Int(try reader.uint16()), Int(try reader.uint16()))
        let noteBytes = Int(try reader.uint16())
        claim = ClaimView(id: id, name: try reader.slice(nameBytes))
        by = try reader.slice(byBytes)
        note = try reader.slice(noteBytes)
    }

    var validationError: LeaseError? {
        guard EndNote.isValid(by: by, note: note) else { return .malformed }
        if case .afterGrace(let grace) = mode, grace > Limits.ttl.upperBound { return .malformed }
        return claim.validationError
    }
}

/// Layout: claim 8, mode 1 (2 after the grace, 3 now), grace 8, name length 2, administrator length 2, note
/// length 2, name, administrator, note.
extension ForcedEnd {
    init(_ view: borrowing ForcedEndView) {
        self.init(
            claim: ClaimReference(view.claim), mode: view.mode, by: Text.string(view.by), note: Text.string(view.note))
    }

    func encode(into bytes: inout [UInt8]) {
        let (number, grace): (UInt8, Nanoseconds) =
            switch mode {
            case .afterGrace(let grace): (2, grace)
            case .now: (3, .zero)
            }
        bytes.append(uint64: claim.id.rawValue)
        bytes.append(number)
        bytes.append(duration: grace)
        bytes.append(prefixedTexts: claim.name, by, note)
    }
}

package import LeaseholdBase

/// A request to grant no lease under a prefix of names. It replaces a pause of the same prefix.
package struct PauseRequest: Hashable, Sendable {
    /// The prefix: 1 to 255 bytes.
    package var prefix: String
    /// How long the pause lasts, within ``Limits/pauseDuration``. Nil if only a resume ends it.
    package var duration: Nanoseconds?
    /// Who pauses the leases. See ``ForcedEnd/by``.
    package var by: String
    /// The reason: up to 255 bytes of printable text.
    package var note: String

    package init(prefix: String, duration: Nanoseconds? = nil, by: String, note: String = "") {
        self.prefix = prefix
        self.duration = duration
        self.by = by
        self.note = note
    }
}

/// A ``PauseRequest`` read in place.
package struct PauseRequestView: ~Escapable {
    package let prefix: RawSpan
    package let duration: Nanoseconds?
    package let by: RawSpan
    package let note: RawSpan

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        let time = try reader.duration()
        duration = time == PauseRequest.noDuration ? nil : time
        let prefixBytes = Int(try reader.uint16())
        let byBytes = Int(try reader.uint16())
        let noteBytes = Int(try reader.uint16())
        prefix = try reader.slice(prefixBytes)
        by = try reader.slice(byBytes)
        note = try reader.slice(noteBytes)
    }

    var validationError: LeaseError? {
        guard EndNote.isValid(by: by, note: note) else { return .malformed }
        if let duration, !Limits.pauseDuration.contains(duration) { return .malformed }
        return prefix.leaseNameError
    }
}

/// Layout: duration 8 (2⁶³ − 1 for none), prefix length 2, author length 2, note length 2, prefix, author, note.
extension PauseRequest {
    fileprivate static var noDuration: Nanoseconds { Nanoseconds(.max) }

    init(_ view: borrowing PauseRequestView) {
        self.init(
            prefix: Text.string(view.prefix), duration: view.duration, by: Text.string(view.by),
            note: Text.string(view.note))
    }

    func encode(into bytes: inout [UInt8]) {
        // A duration that has saturated is refused, and never mistaken for none.
        bytes.append(duration: duration.map { min($0, Nanoseconds(.max - 1)) } ?? Self.noDuration)
        bytes.append(prefixedTexts: prefix, by, note)
    }
}

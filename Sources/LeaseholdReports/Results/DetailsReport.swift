internal import LeaseModel
internal import LeaseholdBase

extension JSON {
    /// A text, or null if it is empty.
    static func text(_ text: String) -> JSON { text.isEmpty ? .null : .string(text) }

    /// A wall-clock time in milliseconds since 1970.
    static func time(_ time: WallTime) -> JSON { .number(time.rawValue / 1_000_000) }
}

extension EndNote? {
    /// The keys `by` and `note`. They are null unless this is the note of an administrator.
    var authorMembers: [JSON.Member] { [("by", .text(self?.by ?? "")), ("note", .text(self?.note ?? ""))] }
}

extension HolderDetails? {
    /// Writes since when and for what a holder has a lease.
    func writeMembers(to json: inout JSONWriter) {
        json.member("identity", .text(self?.identity ?? ""))
        json.member("occurrence", .text(self?.occurrence ?? ""))
        json.member("granted_at_ms", .nullable(map { .time($0.grantedAt) }))
        json.member("duration_ms", .nullable(map { .number($0.duration.milliseconds) }))
        let revocation = self?.revocation
        json.member("revocation", revocation == nil ? .null : .object(revocation.authorMembers))
    }
}

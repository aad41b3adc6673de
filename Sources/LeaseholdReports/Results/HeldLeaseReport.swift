package import LeaseModel
package import LeaseholdBase

/// The result of an acquire or a renewal.
package struct HeldLeaseReport: Hashable, Sendable {
    package let name: String
    /// The claim ID, which identifies the claim for renewals and releases.
    package let claim: ClaimID
    /// The fencing token for the resource.
    package let token: FencingToken
    /// The label; nil after a renewal.
    package let holder: String?
    package let ttl: Nanoseconds
    /// How long the lease is certainly held, from now on.
    package let validFor: Nanoseconds
    /// The record of the lease at its grant; nil after a renewal.
    package var record: StoredRecord??

    package init(
        name: String, claim: ClaimID, token: FencingToken, holder: String?, ttl: Nanoseconds, validFor: Nanoseconds
    ) {
        self.name = name
        self.claim = claim
        self.token = token
        self.holder = holder
        self.ttl = ttl
        self.validFor = validFor
    }

    package var json: JSON { json(validityKey: "valid_for_ms") }

    /// The form for scripts, with another name for the validity.
    package func json(validityKey: String) -> JSON {
        .object(omittingNil: [
            ("name", .string(name)), ("claim", .claim(claim)),
            ("token", .decimalString(token.rawValue)),
            ("holder", holder.map(JSON.string)), ("ttl_ms", .number(ttl.milliseconds)),
            (validityKey, .number(validFor.milliseconds)),
            ("record", record.map { JSON.nullable($0.map { JSON.record($0) }) }),
        ])
    }

    /// A sentence for an error that replaces the result.
    package var summary: String { "\(name) is held under claim \(claim) and token \(token)" }

    /// The JSON keys for such an error.
    package var errorDetails: [JSON.Member] {
        [("name", .string(name)), ("claim", .claim(claim)), ("token", .decimalString(token.rawValue))]
    }
}

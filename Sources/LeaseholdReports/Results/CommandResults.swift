package import LeaseModel
package import LeaseholdBase
package import LeaseholdWire

/// The results of commands that change a claim, or check a token.
extension JSON {
    /// The result of `release`.
    package static func released(_ claim: ClaimReference, _ reason: EndReason) -> JSON {
        .object([
            ("name", .string(claim.name)), ("claim", .claim(claim.id)),
            ("released", .bool(reason == .released)),
            ("reason", reason == .released ? .null : .string(reason.code)),
        ])
    }

    /// The result of `update`.
    package static func updated(_ claim: ClaimReference) -> JSON {
        .object([("name", .string(claim.name)), ("claim", .claim(claim.id))])
    }

    /// The result of `cancel`.
    package static func cancelled(_ name: String, _ cancellation: Cancellation) -> JSON {
        .object([("name", .string(name)), ("cancelled", .bool(cancellation.isEffective))])
    }

    /// The result of `transfer`.
    package static func transferred(_ name: String, to claim: ClaimID, _ token: FencingToken) -> JSON {
        .object([
            ("name", .string(name)), ("claim", .claim(claim)),
            ("token", .decimalString(token.rawValue)),
        ])
    }

    /// The result of `revoke`.
    /// - Parameter remaining: How much longer the claim holds the lease at most. Not positive if it has ended.
    package static func endForced(_ claim: ClaimReference, remaining: Nanoseconds) -> JSON {
        .object([
            ("name", .string(claim.name)), ("claim", .claim(claim.id)),
            ("ended", .bool(remaining <= .zero)), ("remaining_ms", .number(remaining.milliseconds)),
        ])
    }

    /// The result of `check`.
    /// - Parameter validityKey: The name of the key for how long the token stays current.
    package static func checked(
        _ token: FencingToken, of name: String, _ response: TokenResponse, validityKey: String = "valid_for_ms"
    ) -> JSON {
        let (validFor, capacity, newest): (Nanoseconds?, UInt32?, FencingToken?) =
            switch response.validity {
            case .current(let time, let capacity): (time, capacity, token)
            case .notCurrent(let newest): (nil, nil, newest)
            }
        return .object([
            ("name", .string(name)), ("token", .decimalString(token.rawValue)), ("current", .bool(validFor != nil)),
            (validityKey, .nullable(validFor.map { .number($0.milliseconds) })),
            ("capacity", .nullable(capacity.map(JSON.capacity))),
            ("newest", .nullable(newest.map { .decimalString($0.rawValue) })),
            ("index", .number(response.metadata.index.rawValue)),
        ])
    }
}

extension ClaimStatus {
    /// How much longer a claim holds the lease after an administrator has ended it. Zero if it does not.
    package var remainingAfterForcedEnd: Nanoseconds {
        if case .ending(_, let validFor, _) = self { validFor } else { .zero }
    }
}

extension ErrorReport {
    /// The failure of `check`.
    package static func staleToken(_ token: FencingToken, of name: String, newest: FencingToken?) -> ErrorReport {
        ErrorReport(
            .staleToken, "token \(token) belongs to no current holder of \(name); refuse its request",
            details: [
                ("name", .string(name)), ("token", .decimalString(token.rawValue)),
                ("newest", .nullable(newest.map { .decimalString($0.rawValue) })),
            ])
    }
}

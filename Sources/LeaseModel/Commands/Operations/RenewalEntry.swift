internal import LeaseholdBase

/// Combines the renewals of several clients into one command. Renewals create no tokens, so many can share a log entry.
/// The claims are copied as the clients encoded them (``RenewalsView/items``).
package enum RenewalEntry {
    /// The size of everything before the first claim.
    private static let headerBytes = 6

    /// Begins the command in an empty buffer. Append the encoded claims next.
    package static func begin(in bytes: inout [UInt8]) {
        precondition(bytes.isEmpty, "the buffer must be empty")
        bytes.append(Command.format)
        bytes.append(CommandKind.renew.rawValue)
        bytes.append(uint16: 0)
        bytes.append(uint16: 0)
    }

    /// Finishes the command with the number of appended claims, at most ``Limits/claimsPerRenewalEntry``.
    package static func finish(claims: Int, in bytes: inout [UInt8]) {
        precondition(
            bytes.count >= headerBytes && claims <= Limits.claimsPerRenewalEntry, "too many claims for one entry")
        bytes[4] = UInt8(truncatingIfNeeded: claims)
        bytes[5] = UInt8(truncatingIfNeeded: claims >> 8)
    }
}

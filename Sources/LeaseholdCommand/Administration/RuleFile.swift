package import CommandLineToolkit
package import LeaseModel
package import LeaseholdBase

/// Parses a right that rules can grant.
package func parseRight(_ text: String) throws(CommandError) -> Right {
    guard let right = Right.allCases.first(where: { $0.name == text && $0 != .administer }) else {
        throw CommandError(.usage, "a permission is read, hold, manage or backup, not '\(text)'")
    }
    return right
}

/// Whether a pattern can match an identity: `client/…`, `admin/…`, `cn/…`, a URI, or everybody. Without its kind, the
/// name of a client would match nobody.
private func namesKind(_ pattern: String) -> Bool {
    pattern == "*" || pattern.utf8.contains(UInt8(ascii: "/")) || pattern.utf8.contains(UInt8(ascii: ":"))
}

/// Checks that an identity can exist.
package func parseIdentity(_ text: String) throws(CommandError) -> String {
    guard Identity(text) != nil, !text.isEmpty else {
        throw CommandError(.usage, "'\(text)' is no identity, such as client/worker or admin/ana")
    }
    try rejectPattern(text)
    return text
}

/// Only rules take patterns. Elsewhere, a pattern would be taken for a name that nobody has.
func rejectPattern(_ identity: String) throws(CommandError) {
    // Another CA can issue a certificate for cn/*.example.org, and an administrator must be able to block it.
    let isWildcardCertificate = identity.hasPrefix("cn/*.") && !identity.hasSuffix("*")
    guard identity.utf8.contains(UInt8(ascii: "*")), !isWildcardCertificate else { return }
    throw CommandError(
        .usage, "nothing was done: '\(identity)' is a pattern, but one identity is needed; name each in full")
}

/// Parses a rule that a file can contain.
package func parseRule(identity: String, right: String, prefix: String) throws(CommandError) -> RightsRule {
    let rule = RightsRule(identity: identity, right: try parseRight(right), prefix: prefix)
    // Otherwise the comment would be a part of the prefix, and the rule would match no lease.
    guard !prefix.hasPrefix("#"), !prefix.contains(" #"), !prefix.contains("\t#") else {
        throw CommandError(.usage, "a comment needs a line of its own, and no word of a prefix can begin with #")
    }
    guard !TypedValue.hasQuotes(identity), !TypedValue.hasQuotes(prefix) else {
        throw CommandError(.usage, "quotes would be part of the identity or the prefix; remove them")
    }
    guard rule.right != .backup || prefix.isEmpty else {
        throw CommandError(.usage, "a backup contains all leases, so its rule takes no prefix")
    }
    guard rule.isValid else {
        throw CommandError(
            .usage,
            "'\(identity)' or '\(prefix)' is invalid: identities and prefixes have up to 255 bytes without control "
                + "characters, and an identity is not empty, and has a * only at its end")
    }
    guard namesKind(identity) else {
        throw CommandError(.usage, "no client is called '\(identity)'; did you mean client/\(identity)?")
    }
    // Such a rule would change on its way through rule list and rule set.
    guard !identity.contains(" "), !TypedValue.hasStraySpace(identity), !TypedValue.hasStraySpace(prefix) else {
        throw CommandError(.usage, "a rule can have no spaces in its identity, or around its prefix")
    }
    return rule
}

/// Throws if a cluster cannot have so many rules.
func requireWithinLimits(_ rules: [RightsRule], context: String) throws(CommandError) {
    var rights = ClusterRights()
    guard !rights.setRules(rules, version: 1) else { return }
    throw CommandError(
        .usage,
        "\(context): there can be \(Limits.rules) rules with \(Limits.ruleBytes >> 10) KiB of text, and "
            + "\(Limits.rulesPerIdentity) of them may match one identity")
}

/// A file of rules.
package struct RuleFile: Hashable, Sendable {
    /// The maximum size of a file. The longest output of `rule list` has about a third of that.
    static let maxBytes = 1 << 20

    /// The rules, in their order.
    package let rules: [RightsRule]
    /// The version of the rules that the file was made from. Nil if the file does not name it.
    package private(set) var version: UInt64?

    /// Parses a file. Empty lines and lines that begin with # are ignored, except for the one that names the version.
    package init(_ text: String, path: String) throws(CommandError) {
        var rules: [RightsRule] = []
        for (number, line) in text.fileLines.enumerated() {
            let words = Self.words(of: line)
            guard let identity = words.first, !identity.hasPrefix("#") else {
                if words.count == 3, words[0] == "#", words[1] == "version",
                    let number = words[2].split(at: " ").first.flatMap({ UInt64($0) })
                {
                    version = number
                }
                continue
            }
            let location = "\(path), line \(number + 1)"
            guard words.count > 1 else {
                throw CommandError(
                    .usage, "\(location): a rule needs an identity, a permission and a prefix of lease names")
            }
            let prefix = words.count > 2 ? words[2] : ""
            do { rules.append(try parseRule(identity: identity, right: words[1], prefix: prefix)) } catch {
                throw CommandError(.usage, "\(location): \(error.message)")
            }
        }
        try requireWithinLimits(rules, context: path)
        self.rules = rules
    }

    /// Whether the file needs `--force` because it has no rules. A command that fails in a pipe leaves such a file. The
    /// output of `rule list` for a cluster without rules is an exception.
    package func isUnexpectedlyEmpty(replacing current: ClusterRights) -> Bool {
        let isListOfNoRules = version != nil && current.rules.isEmpty
        return rules.isEmpty && !isListOfNoRules
    }

    /// The first two words of a line, and the rest without the blanks around it.
    private static func words(of line: String) -> [String] {
        func isBlank(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }
        var bytes = Array(line.utf8)
        while bytes.last.map(isBlank) == true { bytes.removeLast() }
        return bytes.split(maxSplits: 2, whereSeparator: isBlank).map {
            String(decoding: $0.drop(while: isBlank), as: UTF8.self)
        }
    }
}

extension ClusterRights {
    package var json: JSON {
        .object([
            ("rules", .array(jsonRules)), ("blocked", .array(blocked.map { .string($0) })),
            ("version", .number(version)),
        ])
    }

    /// The rules in JSON.
    var jsonRules: [JSON] {
        rules.map {
            .object([
                ("identity", .string($0.identity)), ("right", .string($0.right.name)), ("prefix", .string($0.prefix)),
            ])
        }
    }

    /// The same text as in a rights file.
    package var text: String {
        "# version \(version) of the rules; leasehold rule set refuses this file if they have changed since\n"
            + (rules.isEmpty ? "# without rules, clients with TLS have no permissions\n" : "") + list
    }

    /// The rules and blocks, in the form of a file.
    package var list: String {
        let lines = rules.map { "\($0.identity) \($0.right.name) \($0.prefix)" }
        return (lines + blocked.map { "# blocked: \(printable($0))" }).map { $0 + "\n" }.joined()
    }
}

package import LeaseholdBase

/// Who may do what: the replicated rules and blocks of a cluster.
///
/// Whatever no rule allows is denied. There are two exceptions. Administrators can do everything, so that the owner of the
/// CA key can always repair the rules. And callers without TLS can do everything until an administrator sets rules.
package struct ClusterRights: Hashable, Sendable {
    /// The rights of the principals that a pattern matches.
    private struct Pattern: Hashable, Sendable {
        var text: [UInt8]
        var grants: [Grant]

        var readablePrefixes: [[UInt8]] { grants.filter { $0.right.includes(.read) }.map(\.prefix) }
    }

    private struct Grant: Hashable, Sendable {
        var right: Right
        var prefix: [UInt8]
    }

    /// The rules, in the order in which they were given.
    package private(set) var rules: [RightsRule] = []
    /// Changes with every list of rules that an administrator sets. Zero before the first one.
    package private(set) var version: UInt64 = 0
    /// The blocked principals, in byte order.
    package var blocked: [String] { blockedNames.map { String(decoding: $0, as: UTF8.self) } }
    private var blockedNames: [[UInt8]] = []

    /// The rules by principal, in byte order. Derived from ``rules``.
    private var exact: [Pattern] = []
    /// The patterns that end with `*`, without it, in byte order; and the lengths that occur.
    private var prefixPatterns: [Pattern] = []
    private var prefixLengths: [Int] = []
    /// The hash of all rules and blocks. Zero if there have never been any. Stored, because each status contains it.
    package private(set) var digest: UInt128 = 0

    package init() {}

    /// Whether there have ever been rules, or there are blocks. If not, holders never lose a right.
    package var areRestricted: Bool { version > 0 || !rules.isEmpty || !blockedNames.isEmpty }

    /// Whether callers without an identity may do everything. Removing the last rule does not make this true again.
    package var areOpenWithoutTLS: Bool { version == 0 }

    // MARK: Changes

    /// Replaces all rules.
    /// - Returns: False if the list exceeds a limit or has an invalid rule. Nothing changes then.
    /// - Complexity: O(n log n) for n rules.
    package mutating func setRules(_ new: [RightsRule], version: UInt64) -> Bool {
        guard new.count <= Limits.rules, new.allSatisfy(\.isValid),
            new.reduce(0, { $0 + $1.principal.utf8.count + $1.prefix.utf8.count }) <= Limits.ruleBytes
        else { return false }
        var changed = self
        (changed.rules, changed.version, changed.exact, changed.prefixPatterns) = (new, version, [], [])
        for rule in new {
            let isPrefix = rule.principal.utf8.last == UInt8(ascii: "*")
            let text = Array(isPrefix ? rule.principal.utf8.dropLast() : rule.principal.utf8[...])
            let grant = Grant(right: rule.right, prefix: Array(rule.prefix.utf8))
            if isPrefix {
                Self.add(grant, to: text, in: &changed.prefixPatterns)
            } else {
                Self.add(grant, to: text, in: &changed.exact)
            }
        }
        changed.prefixLengths = Array(Set(changed.prefixPatterns.map(\.text.count))).sorted()
        for pattern in changed.exact + changed.prefixPatterns {
            guard unsafe changed.ruleCount(matching: pattern.text.span.bytes) <= Limits.rulesPerPrincipal else {
                return false
            }
        }
        changed.digest = changed.computedDigest
        self = changed
        return true
    }

    /// Blocks a principal, or ends its block.
    /// - Returns: False if too many principals are blocked.
    package mutating func setBlocked(_ principal: RawSpan, _ isBlocked: Bool) -> Bool {
        let position = blockedPosition(of: principal)
        if !isBlocked {
            if self.isBlocked(principal) { blockedNames.remove(at: position) }
            digest = computedDigest
            return true
        }
        if self.isBlocked(principal) { return true }
        guard blockedNames.count < Limits.blockedPrincipals else { return false }
        blockedNames.insert(principal.array, at: position)
        digest = computedDigest
        return true
    }

    private static func add(_ grant: Grant, to text: [UInt8], in patterns: inout [Pattern]) {
        let position = unsafe position(of: text.span.bytes, in: patterns)
        if position < patterns.count, patterns[position].text == text {
            patterns[position].grants.append(grant)
        } else {
            patterns.insert(Pattern(text: text, grants: [grant]), at: position)
        }
    }

    // MARK: Questions

    /// Whether a principal has a right to a lease, or to all leases with `name` as their prefix.
    /// - Complexity: O(log rules) for each length of a pattern, and at most 64 rules are compared. Does not allocate.
    package func allows(_ principal: RawSpan, _ right: Right, _ name: RawSpan) -> Bool {
        allows(principal, right) { $0.isPrefix(of: name) }
    }

    /// Whether there is any lease to which a principal has a right.
    package func allowsAnyLease(_ principal: RawSpan, _ right: Right) -> Bool { allows(principal, right) { _ in true } }

    /// Whether a principal has a right to all leases, or by a rule with a matching prefix.
    private func allows(_ principal: RawSpan, _ right: Right, wherePrefix matches: ([UInt8]) -> Bool) -> Bool {
        if principal.byteCount == 0, areOpenWithoutTLS { return true }
        guard let kind = Principal.Kind(of: principal), !isBlocked(principal) else { return false }
        switch kind {
        case .administrator: return true
        case .node, .namedNode, .anyNode: return false
        case .anonymous, .client, .other: break
        }
        guard right != .administer else { return false }
        if let pattern = Self.pattern(principal, in: exact), hasGrant(exact[pattern], right, matches) { return true }
        for length in prefixLengths where length <= principal.byteCount {
            guard let pattern = Self.pattern(principal.extracting(0..<length), in: prefixPatterns) else { continue }
            if hasGrant(prefixPatterns[pattern], right, matches) { return true }
        }
        return false
    }

    /// The prefixes that a principal may read, in byte order. Returns those that begin with `name`, or all of them if
    /// none does. At most ``Limits/rulesPerPrincipal``.
    package func readablePrefixes(of principal: RawSpan, within name: RawSpan) -> [String] {
        var prefixes = Self.pattern(principal, in: exact).map { exact[$0].readablePrefixes } ?? []
        for length in prefixLengths where length <= principal.byteCount {
            guard let pattern = Self.pattern(principal.extracting(0..<length), in: prefixPatterns) else { continue }
            prefixes += prefixPatterns[pattern].readablePrefixes
        }
        // Nodes and blocked principals have no rights, even if a rule matches them.
        guard allowsAnyLease(principal, .read) else { return [] }
        let narrower = prefixes.filter { unsafe $0.span.bytes.hasPrefix(name) }
        var distinct: [[UInt8]] = []
        for prefix in (narrower.isEmpty ? prefixes : narrower).sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            // A prefix comes directly before all names that it covers.
            if let last = distinct.last, prefix.starts(with: last) { continue }
            distinct.append(prefix)
        }
        return distinct.map { String(decoding: $0, as: UTF8.self) }
    }

    package func isBlocked(_ principal: RawSpan) -> Bool {
        guard !blockedNames.isEmpty else { return false }
        let position = blockedPosition(of: principal)
        return position < blockedNames.count && blockedNames[position].hasSameBytes(as: principal)
    }

    private func hasGrant(_ pattern: Pattern, _ right: Right, _ matches: ([UInt8]) -> Bool) -> Bool {
        for grant in pattern.grants where grant.right.includes(right) && matches(grant.prefix) { return true }
        return false
    }

    /// How many rules match a principal.
    private func ruleCount(matching principal: RawSpan) -> Int {
        var count = Self.pattern(principal, in: exact).map { exact[$0].grants.count } ?? 0
        for length in prefixLengths where length <= principal.byteCount {
            if let pattern = Self.pattern(principal.extracting(0..<length), in: prefixPatterns) {
                count += prefixPatterns[pattern].grants.count
            }
        }
        return count
    }

    private static func pattern(_ text: RawSpan, in patterns: [Pattern]) -> Int? {
        let position = position(of: text, in: patterns)
        return position < patterns.count && patterns[position].text.hasSameBytes(as: text) ? position : nil
    }

    /// The position of the first pattern that does not precede a text.
    private static func position(of text: RawSpan, in patterns: [Pattern]) -> Int {
        var (low, high) = (0, patterns.count)
        while low < high {
            let middle = (low + high) / 2
            if patterns[middle].text.precedes(text) { low = middle + 1 } else { high = middle }
        }
        return low
    }

    private func blockedPosition(of principal: RawSpan) -> Int {
        var (low, high) = (0, blockedNames.count)
        while low < high {
            let middle = (low + high) / 2
            if blockedNames[middle].precedes(principal) { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// - Complexity: O(rules + blocks).
    private var computedDigest: UInt128 {
        guard areRestricted else { return 0 }
        var hash = StateHash(.rights)
        hash.add(version)
        for rule in rules {
            hash.add(UInt64(rule.right.rawValue))
            for text in [rule.principal, rule.prefix] { unsafe hash.add(Array(text.utf8).span.bytes) }
        }
        for principal in blocked { unsafe hash.add(Array(principal.utf8).span.bytes) }
        return hash.value
    }
}

extension RightsRule {
    /// Whether the pattern and the prefix are valid, and rules can grant the right.
    package var isValid: Bool {
        let (pattern, prefix) = (Array(principal.utf8), Array(prefix.utf8))
        let isPrintable = unsafe pattern.span.bytes.isPrintableText && prefix.span.bytes.isPrintableText
        return (1...Limits.principalBytes).contains(pattern.count) && prefix.count <= Limits.nameBytes && isPrintable
            && !pattern.dropLast().contains(UInt8(ascii: "*")) && right != .administer
            && (right != .backup || prefix.isEmpty)
    }

    /// Appends the encoded rule: right 1, principal length 1, prefix length 1, principal, prefix.
    package func encode(into bytes: inout [UInt8]) {
        let texts = [principal, prefix].map { $0.utf8.prefix(255) }
        bytes.append(right.rawValue)
        for text in texts { bytes.append(UInt8(text.count)) }
        for text in texts { bytes.append(contentsOf: text) }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        guard let right = Right(rawValue: try reader.byte()) else { throw .unsupported }
        let (principalBytes, prefixBytes) = (Int(try reader.byte()), Int(try reader.byte()))
        principal = Text.string(try reader.slice(principalBytes))
        prefix = Text.string(try reader.slice(prefixBytes))
        self.right = right
    }
}

extension ClusterRights {
    /// Appends the encoded rules and blocks: version 8, count 2, rules, count 2, then each blocked principal with its
    /// length in one byte.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: version)
        bytes.append(uint16: UInt16(rules.count))
        for rule in rules { rule.encode(into: &bytes) }
        bytes.append(uint16: UInt16(blocked.count))
        for principal in blocked {
            bytes.append(UInt8(truncatingIfNeeded: principal.utf8.count))
            bytes.append(contentsOf: principal.utf8)
        }
    }

    /// Decodes rules and blocks.
    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        self.init()
        let version = try reader.uint64()
        var rules: [RightsRule] = []
        for _ in 0..<(try reader.uint16()) { rules.append(try RightsRule(decoding: &reader)) }
        guard setRules(rules, version: version) else { throw .invalid }
        for _ in 0..<(try reader.uint16()) {
            let principal = try reader.slice(Int(try reader.byte()))
            guard principal.byteCount > 0, principal.isPrintableText, !isBlocked(principal),
                setBlocked(principal, true)
            else { throw .invalid }
        }
    }
}

extension [UInt8] {
    fileprivate func hasSameBytes(as other: RawSpan) -> Bool { unsafe span.bytes.hasSameBytes(as: other) }
}

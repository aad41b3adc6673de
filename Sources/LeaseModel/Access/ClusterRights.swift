package import LeaseholdBase

/// Who may do what: the replicated rules and blocks of a cluster.
///
/// Whatever no rule allows is denied. There are two exceptions. Administrators can do everything, so that the owner of the
/// CA key can always repair the rules. And callers without TLS can do everything until an administrator sets rules.
package struct ClusterRights: Hashable, Sendable {
    /// The rights of the identities that a pattern matches.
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
    /// The blocked identities, in byte order.
    package var blocked: [String] { blockedNames.map { String(decoding: $0, as: UTF8.self) } }
    private var blockedNames: [[UInt8]] = []

    /// The rules by identity, in byte order. Derived from ``rules``.
    private var exact: [Pattern] = []
    /// The patterns that end with `*`, without it, in byte order; and the lengths that occur.
    private var prefixPatterns: [Pattern] = []
    private var prefixLengths: [Int] = []
    /// The most rules that match one identity.
    private var maxMatchingRules = 0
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
            new.reduce(0, { $0 + $1.identity.utf8.count + $1.prefix.utf8.count }) <= Limits.ruleBytes
        else { return false }
        var changed = self
        (changed.rules, changed.version, changed.exact, changed.prefixPatterns) = (new, version, [], [])
        for rule in new {
            let isPrefix = rule.identity.utf8.last == UInt8(ascii: "*")
            let text = Array(isPrefix ? rule.identity.utf8.dropLast() : rule.identity.utf8[...])
            let grant = Grant(right: rule.right, prefix: Array(rule.prefix.utf8))
            if isPrefix {
                Self.add(grant, to: text, in: &changed.prefixPatterns)
            } else {
                Self.add(grant, to: text, in: &changed.exact)
            }
        }
        changed.prefixLengths = Array(Set(changed.prefixPatterns.map(\.text.count))).sorted()
        changed.maxMatchingRules = (changed.exact + changed.prefixPatterns).reduce(0) { count, pattern in
            max(count, unsafe changed.ruleCount(matching: pattern.text.span.bytes))
        }
        guard changed.maxMatchingRules <= Limits.rulesPerIdentity else { return false }
        changed.digest = changed.computedDigest
        self = changed
        return true
    }

    /// Blocks an identity, or ends its block.
    /// - Returns: False if too many identities are blocked.
    package mutating func setBlocked(_ identity: RawSpan, _ isBlocked: Bool) -> Bool {
        let position = blockedPosition(of: identity)
        if !isBlocked {
            if self.isBlocked(identity) { blockedNames.remove(at: position) }
            digest = computedDigest
            return true
        }
        if self.isBlocked(identity) { return true }
        guard blockedNames.count < Limits.blockedIdentities else { return false }
        blockedNames.insert(identity.array, at: position)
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

    /// Whether an identity has a right to a lease, or to all leases with `name` as their prefix.
    /// - Complexity: O(log rules) for each length of a pattern, and at most 64 rules are compared. Does not allocate.
    package func allows(_ identity: RawSpan, _ right: Right, _ name: RawSpan) -> Bool {
        allows(identity, right) { $0.isPrefix(of: name) }
    }

    /// The most names that ``allows(_:_:_:)`` compares.
    /// - Complexity: O(1).
    package var maxComparisons: Int {
        // A binary search, and the check of its result.
        func search(_ count: Int) -> Int { count == 0 ? 0 : count.bitWidth - count.leadingZeroBitCount + 1 }
        return search(blockedNames.count) + search(exact.count) + prefixLengths.count * search(prefixPatterns.count)
            + maxMatchingRules
    }

    /// Whether there is any lease to which an identity has a right.
    package func allowsAnyLease(_ identity: RawSpan, _ right: Right) -> Bool { allows(identity, right) { _ in true } }

    /// Whether an identity may do anything at all.
    package func givesAnyRight(to identity: [UInt8]) -> Bool {
        unsafe allowsAnyLease(identity.span.bytes, .read) || allowsAnyLease(identity.span.bytes, .backup)
    }

    /// Whether an identity has a right to all leases, or by a rule with a matching prefix.
    private func allows(_ identity: RawSpan, _ right: Right, wherePrefix matches: ([UInt8]) -> Bool) -> Bool {
        if identity.byteCount == 0, areOpenWithoutTLS { return true }
        guard let kind = Identity.Kind(of: identity), !isBlocked(identity) else { return false }
        switch kind {
        case .administrator: return true
        case .node, .namedNode, .anyNode: return false
        case .anonymous, .client, .other: break
        }
        guard right != .administer else { return false }
        if let pattern = Self.pattern(identity, in: exact), hasGrant(exact[pattern], right, matches) { return true }
        for length in prefixLengths where length <= identity.byteCount {
            guard let pattern = Self.pattern(identity.extracting(0..<length), in: prefixPatterns) else { continue }
            if hasGrant(prefixPatterns[pattern], right, matches) { return true }
        }
        return false
    }

    /// The prefixes that an identity may read, in byte order. Returns those that begin with `name`, or all of them if
    /// none does. At most ``Limits/rulesPerIdentity``.
    package func readablePrefixes(of identity: RawSpan, within name: RawSpan) -> [String] {
        var prefixes = Self.pattern(identity, in: exact).map { exact[$0].readablePrefixes } ?? []
        for length in prefixLengths where length <= identity.byteCount {
            guard let pattern = Self.pattern(identity.extracting(0..<length), in: prefixPatterns) else { continue }
            prefixes += prefixPatterns[pattern].readablePrefixes
        }
        // Nodes and blocked identities have no rights, even if a rule matches them.
        guard allowsAnyLease(identity, .read) else { return [] }
        let narrower = prefixes.filter { unsafe $0.span.bytes.hasPrefix(name) }
        var distinct: [[UInt8]] = []
        for prefix in (narrower.isEmpty ? prefixes : narrower).sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            // A prefix comes directly before all names that it covers.
            if let last = distinct.last, prefix.starts(with: last) { continue }
            distinct.append(prefix)
        }
        return distinct.map { String(decoding: $0, as: UTF8.self) }
    }

    package func isBlocked(_ identity: RawSpan) -> Bool {
        guard !blockedNames.isEmpty else { return false }
        let position = blockedPosition(of: identity)
        return position < blockedNames.count && blockedNames[position].hasSameBytes(as: identity)
    }

    private func hasGrant(_ pattern: Pattern, _ right: Right, _ matches: ([UInt8]) -> Bool) -> Bool {
        for grant in pattern.grants where grant.right.includes(right) && matches(grant.prefix) { return true }
        return false
    }

    /// How many rules match an identity.
    private func ruleCount(matching identity: RawSpan) -> Int {
        var count = Self.pattern(identity, in: exact).map { exact[$0].grants.count } ?? 0
        for length in prefixLengths where length <= identity.byteCount {
            if let pattern = Self.pattern(identity.extracting(0..<length), in: prefixPatterns) {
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

    private func blockedPosition(of identity: RawSpan) -> Int {
        var (low, high) = (0, blockedNames.count)
        while low < high {
            let middle = (low + high) / 2
            if blockedNames[middle].precedes(identity) { low = middle + 1 } else { high = middle }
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
            for text in [rule.identity, rule.prefix] { unsafe hash.add(Array(text.utf8).span.bytes) }
        }
        for identity in blocked { unsafe hash.add(Array(identity.utf8).span.bytes) }
        return hash.value
    }
}

extension RightsRule {
    /// Whether the pattern and the prefix are valid, and rules can grant the right.
    package var isValid: Bool {
        let (pattern, prefix) = (Array(identity.utf8), Array(prefix.utf8))
        let isPrintable = unsafe pattern.span.bytes.isPrintableText && prefix.span.bytes.isPrintableText
        return (1...Limits.identityBytes).contains(pattern.count) && prefix.count <= Limits.nameBytes && isPrintable
            && !pattern.dropLast().contains(UInt8(ascii: "*")) && right != .administer
            && (right != .backup || prefix.isEmpty)
    }

    /// Appends the encoded rule: right 1, identity length 1, prefix length 1, identity, prefix.
    package func encode(into bytes: inout [UInt8]) {
        let texts = [identity, prefix].map { $0.utf8.prefix(255) }
        bytes.append(right.rawValue)
        for text in texts { bytes.append(UInt8(text.count)) }
        for text in texts { bytes.append(contentsOf: text) }
    }

    package init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        guard let right = Right(rawValue: try reader.byte()) else { throw .unsupported }
        let (identityBytes, prefixBytes) = (Int(try reader.byte()), Int(try reader.byte()))
        identity = Text.string(try reader.slice(identityBytes))
        prefix = Text.string(try reader.slice(prefixBytes))
        self.right = right
    }
}

extension ClusterRights {
    /// Appends the encoded rules and blocks: version 8, count 2, rules, count 2, then each blocked identity with its
    /// length in one byte.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append(uint64: version)
        bytes.append(uint16: UInt16(rules.count))
        for rule in rules { rule.encode(into: &bytes) }
        bytes.append(uint16: UInt16(blocked.count))
        for identity in blocked {
            bytes.append(UInt8(truncatingIfNeeded: identity.utf8.count))
            bytes.append(contentsOf: identity.utf8)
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
            let identity = try reader.slice(Int(try reader.byte()))
            guard identity.byteCount > 0, identity.isPrintableText, !isBlocked(identity),
                setBlocked(identity, true)
            else { throw .invalid }
        }
    }
}

extension [UInt8] {
    fileprivate func hasSameBytes(as other: RawSpan) -> Bool { unsafe span.bytes.hasSameBytes(as: other) }
}

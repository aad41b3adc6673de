internal import LeaseholdBase

package enum RightsChange: Hashable, Sendable {
    /// Replaces all rules, if they still have the version that the new list was made from.
    case setRules([RightsRule], replacing: UInt64)
    /// Denies everything to an identity.
    case block(String)
    case unblock(String)
}

/// A ``RightsChange`` read in place.
package enum RightsChangeView: ~Escapable {
    case setRules(RulesView, replacing: UInt64)
    case setBlocked(RawSpan, Bool)

    @_lifetime(copy reader)
    init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        switch try reader.byte() {
        case 1:
            let version = try reader.uint64()
            self = .setRules(try RulesView(&reader), replacing: version)
        case let action where action == 2 || action == 3:
            self = .setBlocked(try reader.slice(Int(try reader.uint16())), action == 2)
        default: throw .unsupported
        }
    }

    var validationError: LeaseError? {
        switch self {
        case .setRules(let list, _):
            var rights = ClusterRights()
            return rights.setRules(list.rules, version: 1) ? nil : .malformed
        case .setBlocked(let identity, _):
            return identity.byteCount > 0 && Identity.Kind(of: identity) != nil ? nil : .malformed
        }
    }
}

/// A list of ``RightsRule`` read in place. It is known to be well-formed.
package struct RulesView: ~Escapable {
    package let count: Int
    private let items: RawSpan

    @_lifetime(copy reader)
    fileprivate init(_ reader: inout ByteReader) throws(ByteDecodingError) {
        count = Int(try reader.uint16())
        guard count <= Limits.rules else { throw .invalid }
        let start = reader.offset
        for _ in 0..<count { _ = try RightsRule(decoding: &reader) }
        items = reader.bytes.extracting(start..<reader.offset)
    }

    /// A copy of the rules.
    package var rules: [RightsRule] {
        var reader = ByteReader(items)
        var rules: [RightsRule] = []
        while let rule = try? RightsRule(decoding: &reader) { rules.append(rule) }
        return rules
    }
}

/// Layout: action 1 (1 set rules, 2 block, 3 unblock), then either version 8, count 2 and the rules; or identity
/// length 2, identity.
extension RightsChange {
    init(_ view: borrowing RightsChangeView) {
        switch view {
        case .setRules(let list, let version): self = .setRules(list.rules, replacing: version)
        case .setBlocked(let identity, let isBlocked):
            self = isBlocked ? .block(Text.string(identity)) : .unblock(Text.string(identity))
        }
    }

    func encode(into bytes: inout [UInt8]) {
        switch self {
        case .setRules(let rules, let version):
            bytes.append(1)
            bytes.append(uint64: version)
            bytes.append(uint16: UInt16(clamping: rules.count))
            for rule in rules.prefix(Int(UInt16.max)) { rule.encode(into: &bytes) }
        case .block(let identity):
            bytes.append(2)
            bytes.append(prefixedText: identity)
        case .unblock(let identity):
            bytes.append(3)
            bytes.append(prefixedText: identity)
        }
    }
}

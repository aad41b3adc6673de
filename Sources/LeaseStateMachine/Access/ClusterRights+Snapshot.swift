internal import LeaseModel
internal import LeaseholdBase

extension ClusterRights {
    /// The digest that the rules and blocks have now, and not when they were set.
    var recomputedDigest: UInt128 {
        var copy = ClusterRights()
        if version > 0 || !rules.isEmpty { _ = copy.setRules(rules, version: version) }
        for identity in blocked { _ = identity.withBytes { copy.setBlocked($0, true) } }
        return copy.digest
    }

    /// Appends the snapshot items of all rules and blocks.
    func encodeItems(into bytes: inout [UInt8]) {
        guard areRestricted else { return }
        var start = SnapshotFormat.beginItem(.rights, in: &bytes)
        bytes.append(uint64: version)
        SnapshotFormat.endItem(start, in: &bytes)
        for rule in rules {
            start = SnapshotFormat.beginItem(.rule, in: &bytes)
            rule.encode(into: &bytes)
            SnapshotFormat.endItem(start, in: &bytes)
        }
        for identity in blocked {
            start = SnapshotFormat.beginItem(.block, in: &bytes)
            bytes.append(contentsOf: identity.utf8)
            SnapshotFormat.endItem(start, in: &bytes)
        }
    }
}

extension SnapshotLoader {
    mutating func readRule(_ body: inout ByteReader) throws {
        guard rules.list.count < Limits.rules else { throw SnapshotItemError("too many rules") }
        rules.list.append(try RightsRule(decoding: &body))
    }

    mutating func readBlock(_ body: inout ByteReader) throws {
        let identity = try body.slice(body.remaining)
        guard Identity.Kind(of: identity) != nil, !machine.rights.isBlocked(identity),
            machine.rights.setBlocked(identity, true)
        else { throw SnapshotItemError("invalid block") }
    }
}

internal import LeaseModel
internal import LeaseholdBase

extension ClusterRights {
    /// Appends the snapshot records of all rules and blocks.
    func encodeRecords(into bytes: inout [UInt8]) {
        guard areRestricted else { return }
        var start = SnapshotFormat.beginRecord(.rights, in: &bytes)
        bytes.append(uint64: version)
        SnapshotFormat.endRecord(start, in: &bytes)
        for rule in rules {
            start = SnapshotFormat.beginRecord(.rule, in: &bytes)
            rule.encode(into: &bytes)
            SnapshotFormat.endRecord(start, in: &bytes)
        }
        for principal in blocked {
            start = SnapshotFormat.beginRecord(.block, in: &bytes)
            bytes.append(contentsOf: principal.utf8)
            SnapshotFormat.endRecord(start, in: &bytes)
        }
    }
}

extension SnapshotLoader {
    @_lifetime(body: copy body)
    mutating func readRule(_ body: inout ByteReader) throws {
        guard rules.list.count < Limits.rules else { throw SnapshotRecordError("too many rules") }
        rules.list.append(try RightsRule(decoding: &body))
    }

    @_lifetime(body: copy body)
    mutating func readBlock(_ body: inout ByteReader) throws {
        let principal = try body.slice(body.remaining)
        guard Principal.Kind(of: principal) != nil, !machine.rights.isBlocked(principal),
            machine.rights.setBlocked(principal, true)
        else { throw SnapshotRecordError("invalid block") }
    }
}

internal import LeaseModel
internal import LeaseholdBase

/// What the position item states about the rest of the snapshot.
struct SnapshotManifest: Sendable {
    var position: SnapshotPosition
    var digest: UInt128
    var counts: [Int]

    func matches(_ machine: StateMachine) -> Bool {
        machine.digest.rawValue == digest
            && counts == [
                machine.leaseCount, machine.claimCount, machine.instanceCount, machine.requestCount,
                machine.endedClaimCount, machine.tenureCount,
            ]
    }
}

/// Reads items, and checks each against the limits and the items before it.
extension SnapshotLoader {
    mutating func read(_ kind: SnapshotItemKind, in section: SnapshotSection, _ body: inout ByteReader) throws {
        switch (kind, section) {
        case (.position, .position): try readPosition(&body)
        case (.setting, .settings): try readSetting(&body)
        case (.lease, .leases): try readLease(&body)
        case (.claim, .leases): try readClaim(&body)
        case (.instance, .instances): try readInstance(&body)
        case (.request, .instances): try readRequest(&body)
        case (.endedClaim, .endedClaims): try readEndedClaim(&body)
        case (.tenure, .tenures): try readTenure(&body)
        case (.quota, .settings): try readQuota(&body)
        case (.pause, .settings): try readPause(&body)
        case (.job, .tenures): try readJob(&body)
        case (.storedRecord, .tenures): try readStoredRecord(&body)
        case (.rights, .settings): rules.version = try body.uint64()
        case (.rule, .settings): try readRule(&body)
        case (.block, .settings): try readBlock(&body)
        case (.credential, .settings): try readCredential(&body)
        default: throw SnapshotItemError("item is in the wrong section")
        }
    }

    private mutating func readPosition(_ body: inout ByteReader) throws {
        guard manifest == nil else { throw SnapshotItemError("second position item") }
        machine.appliedIndex = LogIndex(try body.uint64())
        machine.logTime = LogTime(try body.uint64())
        machine.retentionFloor = LogTime(try body.uint64())
        machine.wallTime = WallTime(try body.uint64())
        let low = UInt128(try body.uint64())
        let digest = UInt128(try body.uint64()) << 64 | low
        machine.restoredThrough = ClaimID(try body.uint64())
        machine.quarantineUntil = LogTime(try body.uint64())
        var counts: [Int] = []
        for _ in 0..<6 { counts.append(Int(clamping: try body.uint64())) }
        machine.longestHold = try readLongestHold(&body)
        try machine.historyStore.leaderlessPeriods.load(&body)
        machine.quarantineLength = Nanoseconds(Int64(clamping: try body.uint64()))
        machine.quarantineHeldUntil = LogTime(try body.uint64())
        machine.isUnusedSinceRestore = try body.byte() != 0
        guard machine.retentionFloor <= machine.logTime else {
            throw SnapshotItemError("retention floor is in the future")
        }
        guard machine.restoredThrough.rawValue <= machine.appliedIndex.rawValue,
            machine.quarantineUntil <= machine.logTime + Limits.ttl.upperBound,
            machine.quarantineLength <= Limits.ttl.upperBound, machine.quarantineHeldUntil <= machine.quarantineUntil
        else { throw SnapshotItemError("invalid restore") }
        manifest = SnapshotManifest(
            position: SnapshotPosition(
                index: machine.appliedIndex, logTime: machine.logTime, wallTime: machine.wallTime),
            digest: digest, counts: counts)
    }

    private func readLongestHold(_ body: inout ByteReader) throws -> LongestHold {
        let longestHold = LongestHold(
            current: Nanoseconds(Int64(clamping: try body.uint64())),
            previous: Nanoseconds(Int64(clamping: try body.uint64())), since: LogTime(try body.uint64()))
        guard longestHold.since <= machine.logTime, longestHold.longest <= Limits.ttl.upperBound * 2 else {
            throw SnapshotItemError("invalid longest hold time")
        }
        return longestHold
    }

    private mutating func readSetting(_ body: inout ByteReader) throws {
        let number = try body.uint16()
        let value = try body.uint64()
        guard number > lastSetting else { throw SnapshotItemError("settings are out of order") }
        lastSetting = number
        guard let key = SettingKey(rawValue: number) else { throw ByteDecodingError.unsupported }
        if key == .level, value > machine.knownLevel {
            throw UnsupportedCommandError(level: value, known: machine.knownLevel)
        }
        machine.settings[key] = value
    }

}

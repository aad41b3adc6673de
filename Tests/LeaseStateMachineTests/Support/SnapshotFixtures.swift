import LeaseModel
import LeaseStateMachine
import LeaseholdBase

/// The parsed chunks of a snapshot, which can be changed and encoded again.
struct SnapshotBytes {
    struct Chunk {
        var format: UInt8
        var section: UInt8
        var flags: UInt16
        var payload: [UInt8]
    }
    var chunks: [Chunk] = []

    init(_ bytes: [UInt8]) {
        var offset = 0
        while offset + 20 <= bytes.count {
            let length = Int(number(bytes, offset + 12))
            chunks.append(
                Chunk(
                    format: bytes[offset + 4], section: bytes[offset + 5],
                    flags: UInt16(bytes[offset + 6]) | UInt16(bytes[offset + 7]) << 8,
                    payload: Array(bytes[offset + 20..<offset + 20 + length])))
            offset += 20 + length
        }
    }

    /// Encodes the chunks with correct numbers and checksums, including the end record.
    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        var (payloadBytes, checksum): (UInt64, UInt32) = (0, 0)
        for (index, chunk) in chunks.enumerated() {
            var chunk = chunk
            if chunk.section == 7, chunk.payload.count >= 15 {
                chunk.payload.overwrite(uint64: payloadBytes, at: 3)
                chunk.payload.overwrite(uint32: checksum, at: 11)
            }
            let payloadChecksum = CRC32C.checksum(chunk.payload)
            var header: [UInt8] = [chunk.format, chunk.section]
            header.append(uint16: chunk.flags)
            header.append(uint32: UInt32(index))
            header.append(uint32: UInt32(chunk.payload.count))
            header.append(uint32: payloadChecksum)
            bytes.append(uint32: CRC32C.checksum(header))
            bytes += header + chunk.payload
            payloadBytes += UInt64(chunk.payload.count)
            var four: [UInt8] = []
            four.append(uint32: payloadChecksum)
            checksum = CRC32C.checksum(four.span.bytes, from: checksum)
        }
        return bytes
    }

    /// The records of a chunk, each with its header.
    static func records(_ payload: [UInt8]) -> [[UInt8]] {
        var records: [[UInt8]] = []
        var offset = 0
        while offset + 3 <= payload.count {
            let length = max(3, Int(payload[offset]) | Int(payload[offset + 1]) << 8)
            records.append(Array(payload[offset..<min(payload.count, offset + length)]))
            offset += length
        }
        return records
    }

    /// A record with the correct length.
    static func record(_ kind: UInt8, _ body: [UInt8]) -> [UInt8] {
        [UInt8(truncatingIfNeeded: body.count + 3), UInt8(truncatingIfNeeded: (body.count + 3) >> 8), kind] + body
    }

    private func number(_ bytes: [UInt8], _ offset: Int) -> UInt32 {
        (0..<4).reduce(0) { $0 | UInt32(bytes[offset + $1]) << UInt32(8 * $1) }
    }
}

extension StateMachine {
    /// Writes a complete snapshot at once.
    func snapshotBytes(chunkBytes: Int = 64 << 10) -> [UInt8] {
        var frozen = self
        var bytes: [UInt8] = []
        frozen.beginSnapshot(chunkBytes: chunkBytes)
        _ = frozen.writeSnapshot(atMost: .max, into: &bytes)
        return bytes
    }

    init(snapshot: [UInt8], hashSeed: UInt64 = 5) throws(SnapshotError) {
        var loader = SnapshotLoader(hashSeed: hashSeed)
        try loader.load(snapshot.span.bytes)
        self = try loader.finish()
    }
}

extension TestLog {
    static var varied: TestLog { varied(level: Settings.knownLevel) }

    /// A state that contains every kind of record that its level has.
    static func varied(level: UInt64) -> TestLog {
        var log = TestLog(settings: Settings(level: level))
        for client in 1...4 as ClosedRange<UInt64> {
            for index in 0..<3 {
                log.acquire("jobs/\(client)-\(index)", client, holder: "h\(client)", value: [1, 2, UInt8(index)])
                log.now = log.now + .milliseconds(300)
            }
        }
        log.acquire("jobs/1-0", 5)
        log.release(1, 1)
        log.acquire("short", 2, ttl: .milliseconds(500))
        log.apply(Command(log.header(3), .cancel(Cancel(target: RequestID.of(8, 4), name: "never"))))
        log.apply(
            Command(
                RequestHeader(
                    request: RequestID.of(9, 3), lowestUnanswered: RequestSequence(1), newestSeen: log.machine.logTime,
                    identity: "who"), .acquire(Acquire(name: "é", holder: "ü", ttl: .seconds(20)))))
        log.apply(
            Command(
                RequestHeader(
                    request: RequestID.of(9, 4), lowestUnanswered: RequestSequence(1), newestSeen: log.machine.logTime),
                .acquire(Acquire(name: "z", holder: "h", ttl: .seconds(20)))))
        log.apply(Command(log.header(9), .quota(Quota(prefix: "jobs/", maxClaims: 99))))
        log.addJobsAndPause()
        log.pulse(after: .seconds(1))
        return log
    }

    /// Adds a job with a success, a failure and a next run, a job whose first run is under way, and a pause.
    private mutating func addJobsAndPause() {
        for (name, occurrence) in [("cron/a", "1"), ("cron/a", "2"), ("cron/b", "1")] {
            let job = JobRequest(occurrence, period: .seconds(3_600))
            var command = Command(header(6), .acquire(Acquire(name: name, holder: "h", ttl: .seconds(20), job: job)))
            command.nextRunIn = .seconds(3_000)
            apply(command)
            let claim = ClaimReference(id: ClaimID(index))
            guard name == "cron/a" else { continue }
            apply(Command(header(6), occurrence == "1" ? .complete(claim) : .release(claim)))
        }
        apply(Command(header(6), .pause(PauseRequest(prefix: "cron/", duration: .seconds(60), by: "ana", note: "why"))))
    }
}

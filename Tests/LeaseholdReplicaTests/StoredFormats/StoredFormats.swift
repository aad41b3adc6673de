import DiskSimulator
import Foundation
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdClientCore
import LeaseholdHTTP
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdWire
import Raft
import XCTest

/// The files of one version in `Tests/StoredFormats`, whose README describes them.
struct StoredFormats {
    /// A line of a text file: a name, and bytes in hexadecimal.
    struct Row: Equatable, CustomStringConvertible {
        let name: String
        var bytes: [UInt8] = []

        init(_ name: String, write: (inout [UInt8]) -> Void) {
            self.name = name
            write(&bytes)
        }

        var description: String { name + " " + bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }
    }

    static let root = URL(filePath: #filePath).appending(path: "../../../StoredFormats").standardized

    /// The content of each file, by its path in the version's folder.
    var files: [String: [UInt8]] = [:]

    /// The stored versions, oldest first.
    static func versions() throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: root.path).filter { $0.first?.isNumber == true }
            .sorted { $0.compare($1, options: .numeric) == .orderedAscending }
    }

    static func newest() throws -> StoredFormats { try StoredFormats(try XCTUnwrap(try versions().last)) }

    init(_ version: String) throws {
        let folder = Self.root.appending(path: version)
        for path in try FileManager.default.subpathsOfDirectory(atPath: folder.path) {
            let file = folder.appending(path: path, directoryHint: .checkFileSystem)
            if !file.hasDirectoryPath { files[path] = Array(try Data(contentsOf: file)) }
        }
    }

    /// Creates the files that this build writes.
    init() throws {
        let directory = try SampleLog().directory
        let backup = try directory.readStoppedNode().backup
        var restored = try RestorationTests.restored(backup).disk
        try SeenCluster.record(ScriptedDirectory.cluster, on: &restored)
        for (number, fault) in DirectoryFault.allCases.enumerated() {
            try fault.record(for: Incarnation(UInt64(number + 1)), on: &restored)
        }
        for (folder, disk) in [("data", directory.disk), ("restored", restored)] {
            for (name, bytes) in disk.allFiles where name != "journal" && !name.hasSuffix(".tmp") {
                files["\(folder)/\(name)"] = bytes
            }
        }
        files["backup"] = backup.file().bytes
        let tables = [
            ("entries", try replay().rows), ("state", Self.reads(of: backup.machine)), ("hashes", Self.hashes()),
            ("frames", try FrameSamples().all.map(\.row)),
        ]
        for (name, rows) in tables { files["\(name).txt"] = Array(rows.map { "\($0)\n" }.joined().utf8) }
    }

    /// Writes the files to a new folder. Throws if the folder exists.
    func store(in folder: URL) throws {
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: false)
        for (path, bytes) in files {
            let file = folder.appending(path: path)
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data(bytes).write(to: file)
        }
    }

    // MARK: Reading

    func rows(_ name: String) throws -> [Row] {
        try XCTUnwrap(files["\(name).txt"]).split(separator: UInt8(ascii: "\n")).map { line in
            let words = line.split(separator: UInt8(ascii: " "))
            let digits = words[1].compactMap { hexadecimalDigit($0) }
            return Row(String(decoding: words[0], as: UTF8.self)) { bytes in
                for offset in stride(from: 0, to: digits.count, by: 2) {
                    bytes.append(digits[offset] << 4 | digits[offset + 1])
                }
            }
        }
    }

    func backup() throws -> Backup { try Backup(file: try XCTUnwrap(files["backup"])) }

    func disk(_ folder: String) throws -> SimulatedDisk {
        var disk = SimulatedDisk()
        try disk.makeDirectory("journal")
        for (path, bytes) in files {
            guard let name = path.removingPrefix(folder + "/") else { continue }
            try disk.create(name)
            if !bytes.isEmpty { try disk.write(name, at: 0, bytes.span.bytes) }
        }
        return disk
    }

    /// The whole log of `data`, with the entries before its snapshot.
    func log() throws -> (records: [JournalRecord], entries: [(header: EntryHeader, payload: [UInt8])]) {
        var disk = try disk("data")
        var inspector = try JournalInspector(on: &disk)
        var (records, entries) = ([JournalRecord](), [(header: EntryHeader, payload: [UInt8])]())
        while let item = inspector.next(on: &disk) {
            if case .damage(let error) = item { throw error }
            guard case .record(let record) = item else { continue }
            records.append(record)
            if case .entry(let header, let range) = record { entries.append((header, inspector.payload(at: range))) }
            if case .truncation(let last) = record { entries.removeAll { $0.header.index > last } }
        }
        return (records, entries)
    }

    // MARK: Results

    /// Applies the log to an empty state. Each row has the digest after an entry, and its outcome.
    func replay() throws -> (rows: [Row], machine: StateMachine) {
        var (machine, output, rows) = (StateMachine(hashSeed: 1), ApplyOutput(), [Row]())
        for (header, payload) in try log().entries {
            let stamp = EntryStamp(index: header.index, logTime: header.logTime, wallTime: header.wallTime)
            if rows.isEmpty { try machine.begin(with: payload.span.bytes) }
            if header.kind == .command {
                try machine.apply(payload.span.bytes, at: stamp, into: &output)
            } else {
                machine.applyEmpty(at: stamp, into: &output)
            }
            rows.append(
                Row("\(header.index)") {
                    $0 += Self.bigEndian(machine.digest.rawValue)
                    output.encodeOutcome(into: &$0)
                })
        }
        return (rows, machine)
    }

    /// The digest of a state, and its answers to reads.
    static func reads(of machine: StateMachine) -> [Row] {
        let (lock, ended, group) = (Array("lock".utf8), Array("ended".utf8), Array("group".utf8))
        var (copy, examined) = (machine, 0)
        var ignored: [UInt8] = []
        return [
            Row("digest") { $0 = bigEndian(machine.digest.rawValue) },
            Row("leases") {
                _ = machine.encodeList(
                    prefix: RawSpan(), after: RawSpan(), limit: 99, includesIdentities: true, into: &$0,
                    details: &ignored)
            },
            Row("queue") { machine.queue(ofLeaseNamed: lock.span.bytes).encode(into: &$0) },
            Row("history") { machine.encodeHistory(ofLeaseNamed: ended.span.bytes, into: &$0, details: &ignored) },
            Row("records") { machine.recordPage(prefix: RawSpan(), after: RawSpan(), limit: 99).encode(into: &$0) },
            Row("jobs") {
                // The stored rows have only jobs with an ended run.
                var page = machine.jobPage(prefix: RawSpan(), after: RawSpan(), limit: 99, maxBytes: 9_999)
                page.jobs.removeAll { $0.lastSuccess == nil && $0.lastFailure == nil }
                page.encode(into: &$0)
            },
            Row("details") { bytes in
                var (body, details): ([UInt8], [UInt8]) = ([], [])
                machine.encodeList(prefix: RawSpan(), after: RawSpan(), limit: 99, into: &body, details: &details)
                machine.encodeHistory(ofLeaseNamed: Array("jobs/many".utf8).span.bytes, into: &body, details: &details)
                bytes = details
                machine.queue(ofLeaseNamed: Array("paused/a".utf8).span.bytes).encodeDetails(into: &bytes)
                machine.jobPage(prefix: RawSpan(), after: RawSpan(), limit: 99, maxBytes: 9_999).encodeDetails(
                    into: &bytes)
            },
            Row("pauses") { machine.pauses(overlapping: RawSpan()).encode(into: &$0) },
            Row("group") { machine.group(named: group, examinedClaims: &examined).encode(into: &$0) },
            Row("assignment") {
                copy.assignment(of: WorkerID(5), inGroupNamed: group, examinedClaims: &examined).encode(into: &$0)
            },
            Row("rights") { machine.rights.encode(into: &$0) },
            Row("credentials") { machine.credentials.page(after: CredentialID(0), maxBytes: 9_999).encode(into: &$0) },
        ]
    }

    /// The hashes of the first bytes of "123456789123…". The lengths reach each way to read the end of an input.
    static func hashes() -> [Row] {
        [0, 1, 2, 3, 4, 7, 8, 9, 16, 23, 255].flatMap { (count: Int) -> [Row] in
            let input = (0..<count).map { UInt8(ascii: "1") + UInt8($0 % 9) }
            var state = StateHash(.content)
            state.add(input.span.bytes)
            let key = CallerFields.requestID(ofKey: String(decoding: input, as: UTF8.self)).request
            let assignment = WorkerAssignment(workersVersion: 1, rollCall: ClaimID(2), partitions: Array(0..<count))
            return [
                Row("crc32c/\(count)") { $0 = bigEndian(CRC32C.checksum(input)) },
                Row("state/\(count)") { $0 = bigEndian(state.value) + bigEndian(state.value64) },
                Row("idempotency-key/\(count)") {
                    $0 = bigEndian(key.instance.rawValue) + bigEndian(key.sequence.rawValue)
                },
                Row("worker-rank/\(count)") {
                    $0 = bigEndian(PartitionAssignment.rank(of: WorkerID(5), inGroupNamed: input))
                },
                Row("assignment-version/\(count)") {
                    $0 = bigEndian(AssignmentResponse.Content.worker(assignment).version().version)
                },
            ]
        }
    }

    private static func bigEndian(_ number: some FixedWidthInteger) -> [UInt8] {
        withUnsafeBytes(of: number.bigEndian) { Array($0) }
    }
}

import DiskSimulator
import Foundation
import LeaseModel
import LeaseholdBase
import LeaseholdReplica
import LeaseholdWire
import Raft
import TestSupport
import XCTest

@testable import LeaseStateMachine
@testable import LeaseholdJournal

private let versionToStore = ProcessInfo.processInfo.environment["STORE_FORMATS"]

/// This build reads what each version has stored, and writes the same bytes as the newest.
final class StoredFormatTests: XCTestCase {
    func testBuildWritesTheNewestStoredBytes() throws {
        let written = try StoredFormats()
        if let versionToStore { try written.store(in: StoredFormats.root.appending(path: versionToStore)) }
        let stored = try StoredFormats.newest()
        let changed = Set(written.files.keys).union(stored.files.keys).filter { written.files[$0] != stored.files[$0] }
        assertEmpty(changed, "a format or a sample has changed: read Tests/StoredFormats/README.md")
    }

    func testStoredVersionIsNeverOverwritten() throws {
        let (formats, folder) = (try StoredFormats.newest(), URL.temporaryDirectory.appending(path: "\(UUID())"))
        defer { try? FileManager.default.removeItem(at: folder) }
        try formats.store(in: folder)
        assertThrows(CocoaError.self) { try formats.store(in: folder) }
    }

    // MARK: Every version is understood

    /// Reports the first stored row that this build does not compute.
    private func expect(_ stored: [StoredFormats.Row], in computed: [StoredFormats.Row]) {
        XCTAssertFalse(stored.isEmpty)
        guard let row = stored.first(where: { !computed.contains($0) }) else { return }
        XCTFail("stored: \(row); now: \(computed.filter { $0.name == row.name })")
    }

    func testLogDirectoryAndBackupHaveTheStoredResults() throws {
        forEachCase(try StoredFormats.versions()) { version in
            let stored = try StoredFormats(version)
            let replay = try stored.replay()
            expect(try stored.rows("entries"), in: replay.rows)
            var disk = try stored.disk("data")
            let node = try StoppedNode(recoveredFrom: &disk, seed: 2)
            XCTAssertNil(node.warning)
            XCTAssertEqual(node.uncommittedCount, 0)
            for machine in [replay.machine, node.backup.machine, try stored.backup().machine] {
                expect(try stored.rows("state"), in: StoredFormats.reads(of: machine))
                assertEmpty(machine.violations())
            }
        }
    }

    func testNodeLeadsWithTheStoredDirectory() throws {
        forEachCase(try StoredFormats.versions()) { version in
            let own = DeclaredNode(peerAddress: "10.0.0.2:7501", clientAddress: "10.0.0.2:7401")
            let node = try SingleNode(on: try StoredFormats(version).disk("data")) {
                $0.declaration = Declaration(alone: own)
            }
            let (isLeader, lock) = (node.replica.isLeader, node.replica.machine.lease(named: "lock"))
            XCTAssertTrue(isLeader)
            XCTAssertEqual(lock.waiterCount, 3)
            XCTAssertEqual(lock.holders.map(\.value), [Array("blue".utf8)])
        }
    }

    func testRestoredDirectoryKeepsItsQuarantineAndMarkers() throws {
        forEachCase(try StoredFormats.versions()) { version in
            var disk = try StoredFormats(version).disk("restored")
            let backup = try StoppedNode(recoveredFrom: &disk, seed: 2).backup
            XCTAssertEqual(backup.quarantineRemaining, .seconds(86_400))
            let clusters = [backup.membership.predecessor, try SeenCluster.read(on: &disk)]
            XCTAssertEqual(clusters, [ScriptedDirectory.cluster, ScriptedDirectory.cluster])
            let faults = try [1, 2, 3].map { try DirectoryFault.read(for: Incarnation($0), on: &disk) }
            XCTAssertEqual(faults, [.rolledBack, .diverged, .stateDiverged])
        }
    }

    func testFramesAreDecodedToTheirSamples() throws {
        forEachCase(try StoredFormats.versions()) { version in
            let samples = try FrameSamples().all
            for row in try StoredFormats(version).rows("frames") {
                guard let sample = samples.first(where: { $0.row.name == row.name }),
                    case .frame(_, _, row.bytes.count) = FrameParser.next(in: row.bytes.span.bytes),
                    (try? sample.matches(row.bytes)) == true
                else {
                    XCTFail("\(row.name) is not understood")
                    continue
                }
            }
        }
    }

    /// The samples have every kind of response and of outcome.
    func testEveryResponseCanGainAField() throws {
        let responses = try FrameSamples().all.filter { $0.row.name.hasPrefix("response-") }
        expectAll(ResponseKind.self, in: responses.map { $0.row.bytes[FrameSamples.responseKind] })
        for sample in responses {
            var extended = sample.row.bytes
            extended.replaceSubrange(FrameSamples.responseKind + 1..<FrameSamples.responseBody, with: [3, 0, 7, 8, 9])
            XCTAssertEqual(try? sample.matches(extended), true, sample.row.name)
        }
    }

    func testHashesHaveTheStoredValues() throws {
        forEachCase(try StoredFormats.versions()) { version in
            expect(try StoredFormats(version).rows("hashes"), in: StoredFormats.hashes())
        }
    }

    // MARK: Every kind is stored, or refused

    private func expectAll<Kind: RawRepresentable<UInt8>>(_: Kind.Type, in stored: [UInt8]) {
        let missing = (0...UInt8.max).filter { Kind(rawValue: $0) != nil && !stored.contains($0) }
        assertEmpty(missing, "\(Kind.self) needs stored samples")
    }

    /// Puts each value that no sample has at an offset. The decoder must refuse it.
    private func expectOthersRefused(
        _ name: String, _ samples: [[UInt8]], at offset: Int, among values: [UInt8] = Array(0...255),
        isRefused: ([UInt8]) -> Bool
    ) throws {
        var bytes = try XCTUnwrap(samples.first, "\(name)")
        let accepted = Set(values).subtracting(samples.map { $0[offset] }).filter { value in
            bytes[offset] = value
            return !isRefused(bytes)
        }
        assertEmpty(accepted, "byte \(offset) of \(name): these values need a stored sample, or must be refused")
    }

    func testEveryKindOfRecordAndEntryIsStored() throws {
        let (records, entries) = try StoredFormats.newest().log()
        let kinds = records.map { record -> RecordKind in
            switch record {
            case .hardState: .hardState
            case .truncation: .truncation
            case .entry: .entry
            case .snapshotInstall: .snapshotInstall
            case .skipped: .padding
            }
        }
        expectAll(RecordKind.self, in: (kinds + [.padding]).map(\.rawValue))
        let encoded = entries.map { header, payload in
            StoredFormats.Row("") { EntryCodec.encode(header, payload: payload.span.bytes, into: &$0) }.bytes
        }
        for offset in [0, 1] {
            try expectOthersRefused("entries", encoded, at: offset) { bytes in
                var reader = ByteReader(bytes.span.bytes)
                return (try? EntryCodec.decodeHeader(&reader)) == nil
            }
        }
    }

    /// A node that refused a newer command as malformed would diverge from the nodes that execute it.
    func testEveryKindOfCommandIsStoredOrStopsTheNode() throws {
        try skipUnlessLongTestsRun()
        func stopsTheNode(_ bytes: [UInt8]) -> Bool {
            var (machine, output) = (StateMachine(), ApplyOutput())
            let stamp = EntryStamp(index: LogIndex(1), logTime: .zero, wallTime: .zero)
            return (try? machine.apply(bytes.span.bytes, at: stamp, into: &output)) == nil
        }
        let commands = try StoredFormats.newest().log().entries.filter { $0.header.kind == .command }.map(\.payload)
        for offset in [0, 1] { try expectOthersRefused("commands", commands, at: offset, isRefused: stopsTheNode) }
        let (numbers, flags) = (Array(0...UInt8.max), (0..<8).map { UInt8(1) << $0 })
        let fields: [(CommandKind, offset: Int, values: [UInt8])] = [
            (.acquire, 28, Array(0..<16) + flags), (.forceEnd, 8, numbers), (.changeRights, 0, numbers),
            (.changeCredentials, 0, numbers), (.writeRecord, 0, numbers), (.writeRecord, 1, flags.suffix(5)),
        ]
        for (kind, offset, values) in fields {
            let samples = commands.filter { $0[1] == kind.rawValue }
            let first = try XCTUnwrap(samples.first)
            let start = first.count - Int(first[2]) - (try CommandView(first.span.bytes).content.byteCount)
            try expectOthersRefused("\(kind)", samples, at: start + offset, among: values, isRefused: stopsTheNode)
        }
    }

    func testEveryKindOfStateIsStored() throws {
        let content = try StoredFormats.newest().backup().snapshotContent()
        var (sections, items) = ([UInt8](), [UInt8]())
        var chunks = ByteReader(content.span.bytes)
        while chunks.remaining > 0,
            let header = SnapshotChunkHeader.read(try chunks.slice(SnapshotFormat.chunkHeaderBytes))
        {
            sections.append(header.section)
            var payload = ByteReader(try chunks.slice(header.length))
            while payload.remaining > 0 {
                let length = Int(try payload.uint16())
                items.append(try payload.byte())
                _ = try payload.slice(length - SnapshotFormat.itemHeaderBytes)
            }
        }
        expectAll(SnapshotSection.self, in: sections)
        expectAll(SnapshotItemKind.self, in: items)
    }

    func testEveryKindOfFrameIsStoredOrRefused() throws {
        let rows = try StoredFormats.newest().rows("frames")
        func frames(_ prefix: String) -> [[UInt8]] { rows.filter { $0.name.hasPrefix(prefix) }.map(\.bytes) }
        // The format, the kind, and two bytes of flags.
        for offset in 8...11 {
            try expectOthersRefused("frames", frames(""), at: offset) { bytes in
                var frame = bytes
                FrameWriter.finish(at: 0, in: &frame)
                return FrameParser.next(in: frame.span.bytes) == .invalid(offset == 9 ? .kind : .format)
            }
        }
        expectAll(RequestOperation.self, in: frames("request-").map { $0[FrameSamples.requestBody - 1] })
        expectAll(ResponseKind.self, in: frames("response-").map { $0[FrameSamples.responseKind] })
        let samples = try FrameSamples()
        for (name, offset, refusal) in samples.tags {
            let sample = try XCTUnwrap(samples.all.first { $0.row.name == "\(name)/0" })
            try expectOthersRefused(name, frames("\(name)/"), at: offset) { bytes in
                do { _ = try sample.matches(bytes) } catch { return error as? ByteDecodingError == refusal }
                return false
            }
        }
    }
}

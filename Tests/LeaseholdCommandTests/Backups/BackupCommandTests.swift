import CommandLineToolkit
import LeaseModel
import LeaseStateMachine
import LeaseholdBase
import LeaseholdCommand
import LeaseholdJournal
import LeaseholdReplica
import LeaseholdServer
import LeaseholdSystem
import Raft
import TestSupport
import XCTest

/// A temporary directory for one test.
final class ScratchDirectory {
    let path: String

    init() throws {
        path = "/tmp/leasehold-snapshots-\(try SystemRandom.next())"
        try FileSystem.makeDirectory(path)
    }

    deinit { try? FileSystem.removeTree(path) }

    func callAsFunction(_ name: String) -> String { "\(path)/\(name)" }

    var names: [String] { (try? FileSystem.list(path)) ?? [] }
}

final class BackupCommandTests: XCTestCase {
    private static let small = JournalConfiguration(budgetBytes: 512 << 10)
    private static let node = ListedNode(id: NodeID(1), peerAddress: "127.0.0.1:7901", clientAddress: "127.0.0.1:7801")
    private static let saved = WallTime(1_750_000_000 * 1_000_000_000)

    /// A backup with two leases of a cluster with three members.
    /// - Parameter rules: The rules of the cluster, which has also blocked a client if there are any.
    static func backup(rules: [RightsRule] = []) throws -> [UInt8] {
        let members = (1...3 as ClosedRange<UInt64>).map {
            Member(
                id: NodeID($0), peerAddress: "10.0.0.\($0):7501", clientAddress: "10.0.0.\($0):7401",
                incarnation: Incarnation($0))
        }
        let cluster = ClusterID(high: 7, low: 8)
        let membership = try XCTUnwrap(
            Membership(
                clusterID: cluster, members: members, voters: [NodeID(1), NodeID(2)], learners: [NodeID(3)]))
        var machine = StateMachine()
        var output = ApplyOutput()
        for number in 1...2 as ClosedRange<UInt64> {
            let request = RequestID(instance: ClientInstance(9), sequence: RequestSequence(number))
            let header = RequestHeader(request: request, lowestUnanswered: request.sequence, newestSeen: .zero)
            var payload: [UInt8] = []
            Command(header, .acquire(Acquire(name: "jobs/\(number)", holder: "h", ttl: .seconds(9)))).encode(
                into: &payload)
            let stamp = EntryStamp(index: LogIndex(number + 1), logTime: LogTime(5_000_000), wallTime: saved)
            try machine.apply(payload.span.bytes, at: stamp, into: &output)
        }
        if !rules.isEmpty {
            let administrator = ClientInstance(10)
            let secret = try XCTUnwrap(unsafe CredentialHash([UInt8](repeating: 7, count: 32).span.bytes))
            let changes: [(UInt64, (RequestHeader) -> Command)] = [
                (4, { Command($0, .changeRights(.setRules(rules, replacing: 0))) }),
                (5, { Command($0, .changeRights(.block("client/eve"))) }),
                (6, { Command($0, .changeCredentials(.create(secret, identity: "client/cron", note: "billing"))) }),
            ]
            for (index, command) in changes {
                let request = RequestID(instance: administrator, sequence: RequestSequence(index))
                let header = RequestHeader(
                    request: request, lowestUnanswered: request.sequence, newestSeen: .zero, identity: "admin/ana")
                var payload: [UInt8] = []
                command(header).encode(into: &payload)
                let stamp = EntryStamp(index: LogIndex(index), logTime: LogTime(5_000_000), wallTime: saved)
                try machine.apply(payload.span.bytes, at: stamp, into: &output)
                if case .refused(let error) = output.outcome { XCTFail("\(error)") }
            }
        }
        var content: [UInt8] = []
        machine.beginSnapshot()
        while !machine.writeSnapshot(atMost: .max, into: &content) {}
        var writer = SnapshotFileWriter(
            SnapshotHeader(
                cluster: cluster, lastIndex: machine.appliedIndex, lastTerm: Term(4), logTime: machine.logTime,
                wallTime: saved, membershipIndex: LogIndex(1), membership: membership.encoded()))
        writer.append(content.span.bytes)
        _ = writer.finish()
        return writer.output
    }

    /// Decodes a backup.
    static func read(_ bytes: [UInt8]) throws(JournalError) -> (Backup, SnapshotID) {
        var reader = BackupReader(name: "f", hashSeed: 1)
        try reader.feed(bytes.span.bytes)
        return try reader.finish()
    }

    /// Runs a command line and returns its error.
    private func failure(_ line: [String]) throws -> CommandError? {
        guard case .run(let command, let arguments) = try Dispatcher().parse(line) else {
            return nil
        }
        do throws(CommandError) {
            _ = try command.action(arguments)
            return nil
        } catch { return error }
    }

    private func text(_ members: [JSON.Member]) -> String { JSON.object(members).text }

    func testReportsDescribeTheBackup() throws {
        let scratch = try ScratchDirectory()
        let bytes = try Self.backup()
        try FileSystem.writeAll(bytes, to: scratch("f"))
        let (backup, id) = try BackupFile.read(scratch("f"))
        let report = BackupReport("f", id, backup)
        let json = text(report.jsonFields)
        assertHasPrefix(json, #"{"file": "f", "bytes": \#(bytes.count), "checksum": ""#)
        for part in [
            #""cluster": "00000000000000070000000000000008", "last": 3, "last_term": 4, "log_time_ms": 5, "#,
            #"5, "wall_time_ms": 1750000000000, "quarantine_ms": 0, "leases": 2, "claims": 2, "clients": 1, "#,
            #"1, "proposed_quarantine_ms": 60000, "digest": "\#(backup.machine.digest)", "joint": false, "nodes": [{"id": 1, "voter": true, "#,
            #"true, "peer_address": "10.0.0.1:7501", "client_address": "10.0.0.1:7401", "#,
            #", "incarnation": "0000000000000001"}, "#,
        ] { assertContains(json, part) }
        assertHasSuffix(json, #""client_address": "10.0.0.3:7401", "incarnation": "0000000000000003"}]}"#)
        assertContains(json, #"{"id": 3, "voter": false, "#)
        assertContains(report.table, "as of        2025-06-15 15:06:40 UTC\n")
        assertContains(report.table, "if restored  a quarantine of 1m is enough")
        assertContains(report.table, " 3  no     10.0.0.3:7501")
    }

    func testOtherFilesAreRefused() throws {
        let scratch = try ScratchDirectory()
        let bytes = try Self.backup()
        try FileSystem.writeAll(bytes + [10], to: scratch("longer"))
        let longer = try failure(["backup", "inspect", scratch("longer")])
        XCTAssertEqual(longer?.code, .corrupt)
        XCTAssertEqual(longer?.message.contains("offset \(bytes.count)"), true)
        XCTAssertEqual(longer?.message.contains("unexpected bytes after the end"), true)
        let restore = ["backup", "restore", scratch("longer"), "--data", scratch("new")]
        XCTAssertEqual(try failure(restore + ["--nodes", "127.0.0.1:1", "--force"])?.code, .corrupt)
        assertNotContains(scratch.names, "new")

        try FileSystem.writeAll(Array("hello\n".utf8), to: scratch("text"))
        let text = try failure(["backup", "inspect", scratch("text")])
        XCTAssertEqual(text?.code, .corrupt)
        XCTAssertEqual(text?.message.contains("is not a backup"), true)
        let directory = try failure(["backup", "inspect", scratch.path])
        XCTAssertEqual(directory?.code, .ioError)
        XCTAssertEqual(directory?.message.contains("is a directory"), true)
        XCTAssertEqual(
            try failure(["backup", "inspect", "/dev/null"])?.message.contains("is not a regular file"), true)
        XCTAssertEqual(try failure(["backup", "save", ""])?.code, .usage)
        XCTAssertEqual(try failure(["node", "replace", "1", "1"])?.code, .usage)
    }

    func testRestoredDirectoriesCanBeBackedUp() throws {
        let scratch = try ScratchDirectory()
        try FileSystem.writeAll(try Self.backup(), to: scratch("f"))
        let clock = WallTime(Self.saved.rawValue + 60_000_000_000)
        let restored = try RestoredNode(
            scratch("f"), as: Self.node, in: scratch("deep/1"), at: clock, quarantine: .seconds(86_400),
            journal: Self.small)
        let json = text(restored.jsonFields)
        assertHasPrefix(json, #"{"data": "\#(scratch("deep/1"))", "node": 1, "incarnation": ""#)
        assertContains(json, #""quarantine_ms": 86400000, "leases": 2, "claims": 2, "file": ""#)
        assertHasSuffix(
            json,
            #""old_cluster": "00000000000000070000000000000008", "old_last": 3, "old_wall_time_ms": 1750000000000, "#
                + #""proposed_quarantine_ms": 60000, "rules": [], "blocked": [], "credentials": [], "pauses": []}"#)
        assertContains(restored.table, "quarantine   no leases for the first 24h\n")

        // A process that another test starts may have inherited the restore's lock for a moment.
        let saved = try StoppedNodeBackup(scratch("deep/1"), to: scratch("g"), isRunning: true)
        assertHasSuffix(text(saved.jsonFields), #", "node": 1, "uncommitted": 0, "uncommitted_included": true}"#)
        let (backup, _) = try BackupFile.read(scratch("g"))
        XCTAssertEqual(backup.machine.leaseCount, 2)
        XCTAssertEqual(backup.quarantineRemaining, .seconds(86_400))
        assertHasSuffix(saved.table, "\nSaved from node 1.\n")
        assertContains(saved.table, "quarantine   no leases are granted for another 24h\n")
        _ = try RestoredNode(
            scratch("g"), as: Self.node, in: scratch("2"), at: clock, quarantine: .seconds(60), journal: Self.small)
        XCTAssertEqual(scratch.names, ["2", "deep", "f", "g"], "no other files are left")
    }

    func testRestoreAsksWhatToDoWithRules() throws {
        let scratch = try ScratchDirectory()
        let rule = RightsRule(identity: "client/worker", right: .hold, prefix: "jobs/")
        try FileSystem.writeAll(try Self.backup(rules: [rule]), to: scratch("f"))
        let clock = WallTime(Self.saved.rawValue + 1_000_000_000)
        func restore(_ name: String, _ rights: RestoredRights) throws(CommandError) -> RestoredNode {
            try RestoredNode(
                scratch("f"), as: Self.node, in: scratch(name), at: clock, quarantine: .seconds(60), rights: rights,
                journal: Self.small)
        }
        // Nobody could change the rules.
        let refused = assertThrows(CommandError.self) { try restore("plain", RestoredRights()) }
        XCTAssertEqual(refused?.code, .tlsRequired)
        XCTAssertEqual(refused?.message.contains("--drop rules"), true)
        XCTAssertEqual(scratch.names, ["f"])
        let itself = RestoredRights(usesTLS: true, blocked: ["node/127.0.0.1"])
        assertThrows(CommandError.self) { try restore("itself", itself) }
        let kept = try restore("kept", RestoredRights(usesTLS: true, blocked: ["client/late"]))
        let list = "client/worker hold jobs/\n# blocked: client/eve\n# blocked: client/late\nThese credentials"
        assertContains(kept.table, list)
        assertContains(kept.table, "These credentials are valid in the new cluster:\n6 client/cron \"billing\"\n")
        let dropped = try restore("dropped", RestoredRights(dropsRules: true, dropsCredentials: true))
        assertHasSuffix(
            text(dropped.jsonFields), #""rules": [], "blocked": ["client/eve"], "credentials": [], "pauses": []}"#)
    }

    func testExistingFilesAndDirectoriesAreNotOverwritten() throws {
        let scratch = try ScratchDirectory()
        let bytes = try Self.backup()
        try FileSystem.writeAll(bytes, to: scratch("f"))
        let clock = WallTime(Self.saved.rawValue + 1_000_000_000)
        _ = try RestoredNode(
            scratch("f"), as: Self.node, in: scratch("1"), at: clock, quarantine: .seconds(86_400), journal: Self.small)
        for name in ["f", "1", "none/f"] {
            let found = try XCTUnwrap(try failure(["backup", "save", scratch(name), "--data", scratch("1")]))
            assertContains([.usage, .ioError], found.code)
            assertContains(found.message, scratch(name))
        }
        XCTAssertEqual(try FileSystem.readAll(scratch("f")), bytes)
        XCTAssertEqual(scratch.names, ["1", "f"])
    }

    func testDirectoriesOfRunningNodesAreRefused() throws {
        let scratch = try ScratchDirectory()
        try FileSystem.writeAll(try Self.backup(), to: scratch("f"))
        let clock = WallTime(Self.saved.rawValue + 1_000_000_000)
        _ = try RestoredNode(
            scratch("f"), as: Self.node, in: scratch("1"), at: clock, quarantine: .seconds(86_400), journal: Self.small)
        let lock = try DirectoryLock(scratch("1"))
        let found = try XCTUnwrap(try failure(["backup", "save", scratch("g"), "--data", scratch("1")]))
        withExtendedLifetime(lock) {}
        XCTAssertEqual(found.code, .inUse)
        XCTAssertEqual(found.code.exitStatus, 73)
        assertContains(found.message, "stop its node first")
        XCTAssertEqual(scratch.names, ["1", "f"])
    }

    func testDamagedAndNewerBackupsAreRefused() throws {
        let scratch = try ScratchDirectory()
        let bytes = try Self.backup()
        var damaged = bytes
        damaged[bytes.count / 2] ^= 1
        try FileSystem.writeAll(damaged, to: scratch("damaged"))
        try FileSystem.writeAll(Array(bytes.dropLast(1)), to: scratch("short"))
        try FileSystem.writeAll([UInt8](repeating: 0x61, count: 200), to: scratch("text"))
        var newer = bytes
        newer[8] = 4
        newer.overwrite(uint32: CRC32C.checksum(Array(newer[8..<Int(newer[9]) * 8])), at: 4)
        try FileSystem.writeAll(newer, to: scratch("newer"))
        for (name, code, exit, words) in [
            ("damaged", "corrupt", 65, " is corrupt at offset "),
            ("short", "corrupt", 65, " is corrupt at offset \(bytes.count - 1): the file ends early;"),
            ("text", "corrupt", 65, "the file may not be a backup;"),
            ("newer", "not_supported", 64, " was written by another version, at offset 0: snapshot format 4, and this"),
            ("missing", "io_error", 74, " does not exist"),
        ] as [(String, String, Int32, String)] {
            let restore = [
                "backup", "restore", scratch(name), "--data", scratch("1"), "--nodes", "127.0.0.1:1", "--force",
            ]
            for line in [["backup", "inspect", scratch(name)], restore] {
                let found = try XCTUnwrap(try failure(line))
                XCTAssertEqual(found.code.rawValue, code)
                XCTAssertEqual(found.code.exitStatus, exit)
                assertHasPrefix(found.message, scratch(name))
                assertContains(found.message, words)
            }
        }
        assertNotContains(scratch.names, "1", "a failed restore creates no directory")
    }

    func testUnsetClockIsRefused() throws {
        let scratch = try ScratchDirectory()
        try FileSystem.writeAll(try Self.backup(), to: scratch("f"))
        do throws(CommandError) {
            _ = try RestoredNode(
                scratch("f"), as: Self.node, in: scratch("1"), at: WallTime(1_000_000_000 * 1_000_000_000),
                quarantine: .seconds(86_400), journal: Self.small)
            XCTFail("restored with a clock that is behind")
        } catch {
            XCTAssertEqual(error.code, .usage)
            assertContains(error.message, "it was saved at 2025-06-15 15:06:40 UTC")
            assertContains(error.message, "this machine's clock says 2001-09-09 01:46:40 UTC; correct the clock")
        }
        XCTAssertEqual(scratch.names, ["f"])
    }

    func testInterruptedRestoresCanBeRepeated() throws {
        let scratch = try ScratchDirectory()
        try FileSystem.writeAll(try Self.backup(), to: scratch("f"))
        // An interrupted restore leaves everything except the identity, which is written last.
        let clock = WallTime(Self.saved.rawValue + 1_000_000_000)
        for _ in 0..<2 {
            _ = try RestoredNode(
                scratch("f"), as: Self.node, in: scratch("1"), at: clock, quarantine: .seconds(86_400),
                journal: Self.small)
            try FileSystem.rename(scratch("1/identity"), to: scratch("1/identity.tmp"))
        }
        XCTAssertEqual(try failure(["backup", "save", scratch("g"), "--data", scratch("1")])?.code, .ioError)
        try FileSystem.rename(scratch("1/identity.tmp"), to: scratch("1/identity"))
        _ = try StoppedNodeBackup(scratch("1"), to: scratch("g"))
    }

    func testOtherDirectoriesAreNotChanged() throws {
        let scratch = try ScratchDirectory()
        try FileSystem.makeDirectory(scratch("empty"))
        for name in ["empty", "missing"] {
            let found = try XCTUnwrap(try failure(["backup", "save", scratch("f"), "--data", scratch(name)]))
            XCTAssertEqual(found.code, .ioError)
            assertContains(found.message, "is not a node's data directory; give the directory that serve")
        }
        assertEmpty(try FileSystem.list(scratch("empty")))
        XCTAssertEqual(scratch.names, ["empty"])
    }

    func testRestoresNeedTheNameOfTheNode() {
        let cases: [String] = ["", "--nodes a.example,b.example", "--node-name a.example"]
        forEachCase(cases) { flags in
            let line =
                ["backup", "restore", "/nothing", "--data", "/nothing/here"]
                + flags.split(separator: " ").map(String.init)
            XCTAssertEqual(try failure(line)?.code, .usage)
        }
    }

    func testFailedBackupsLeaveNoFile() throws {
        let scratch = try ScratchDirectory()
        let line = ["backup", "save", scratch("f"), "--endpoints", "127.0.0.1:1", "--timeout", "20ms"]
        let found = try XCTUnwrap(try failure(line))
        XCTAssertEqual(found.code, .unreachable)
        XCTAssertEqual(scratch.names, [])
    }

    func testFlagsOfRunningAndStoppedNodesExcludeEachOther() {
        let cases: [String] = [
            "--data /nothing --endpoints a:1", "--data /nothing --node 1", "--data /nothing --timeout 1s",
            "--force",
            "--node first",
        ]
        forEachCase(cases) { flags in
            let line = ["backup", "save", "/tmp/never"] + flags.split(separator: " ").map(String.init)
            XCTAssertEqual(try failure(line)?.code, .usage)
        }
    }
}

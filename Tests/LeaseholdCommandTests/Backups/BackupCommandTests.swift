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
import Testing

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

struct BackupCommandTests {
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
        let membership = try #require(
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
            let secret = try #require(unsafe CredentialHash([UInt8](repeating: 7, count: 32).span.bytes))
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
                if case .refused(let error) = output.outcome { Issue.record("\(error)") }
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

    @Test func reportsDescribeTheBackup() throws {
        let scratch = try ScratchDirectory()
        let bytes = try Self.backup()
        try FileSystem.writeAll(bytes, to: scratch("f"))
        let (backup, id) = try BackupFile.read(scratch("f"))
        let report = BackupReport("f", id, backup)
        let json = text(report.jsonFields)
        #expect(json.hasPrefix(#"{"file": "f", "bytes": \#(bytes.count), "checksum": ""#))
        for part in [
            #""cluster": "00000000000000070000000000000008", "last": 3, "last_term": 4, "log_time_ms": 5, "#,
            #"5, "wall_time_ms": 1750000000000, "quarantine_ms": 0, "leases": 2, "claims": 2, "clients": 1, "#,
            #"1, "proposed_quarantine_ms": 60000, "digest": "\#(backup.machine.digest)", "joint": false, "nodes": [{"id": 1, "voter": true, "#,
            #"true, "peer_address": "10.0.0.1:7501", "client_address": "10.0.0.1:7401", "#,
            #", "incarnation": "0000000000000001"}, "#,
        ] { #expect(json.contains(part)) }
        #expect(json.hasSuffix(#""client_address": "10.0.0.3:7401", "incarnation": "0000000000000003"}]}"#))
        #expect(json.contains(#"{"id": 3, "voter": false, "#))
        #expect(report.table.contains("as of        2025-06-15 15:06:40 UTC\n"))
        #expect(report.table.contains("if restored  a quarantine of 1m is enough"))
        #expect(report.table.contains(" 3  no     10.0.0.3:7501"))
    }

    @Test func otherFilesAreRefused() throws {
        let scratch = try ScratchDirectory()
        let bytes = try Self.backup()
        try FileSystem.writeAll(bytes + [10], to: scratch("longer"))
        let longer = try failure(["backup", "inspect", scratch("longer")])
        #expect(longer?.code == .corrupt)
        #expect(longer?.message.contains("offset \(bytes.count)") == true)
        #expect(longer?.message.contains("unexpected bytes after the end") == true)
        let restore = ["backup", "restore", scratch("longer"), "--data", scratch("new")]
        #expect(try failure(restore + ["--nodes", "127.0.0.1:1", "--force"])?.code == .corrupt)
        #expect(!scratch.names.contains("new"))

        try FileSystem.writeAll(Array("hello\n".utf8), to: scratch("text"))
        let text = try failure(["backup", "inspect", scratch("text")])
        #expect(text?.code == .corrupt && text?.message.contains("is not a backup") == true)
        let directory = try failure(["backup", "inspect", scratch.path])
        #expect(directory?.code == .ioError && directory?.message.contains("is a directory") == true)
        #expect(try failure(["backup", "inspect", "/dev/null"])?.message.contains("is not a regular file") == true)
        #expect(try failure(["backup", "save", ""])?.code == .usage)
        #expect(try failure(["node", "replace", "1", "1"])?.code == .usage)
    }

    @Test func restoredDirectoriesCanBeBackedUp() throws {
        let scratch = try ScratchDirectory()
        try FileSystem.writeAll(try Self.backup(), to: scratch("f"))
        let clock = WallTime(Self.saved.rawValue + 60_000_000_000)
        let restored = try RestoredNode(
            scratch("f"), as: Self.node, in: scratch("deep/1"), at: clock, quarantine: .seconds(86_400),
            journal: Self.small)
        let json = text(restored.jsonFields)
        #expect(json.hasPrefix(#"{"data": "\#(scratch("deep/1"))", "node": 1, "incarnation": ""#))
        #expect(json.contains(#""quarantine_ms": 86400000, "leases": 2, "claims": 2, "file": ""#))
        #expect(
            json.hasSuffix(
                #""old_cluster": "00000000000000070000000000000008", "old_last": 3, "old_wall_time_ms": 1750000000000, "#
                    + #""proposed_quarantine_ms": 60000, "rules": [], "blocked": [], "credentials": []}"#))
        #expect(restored.table.contains("quarantine   no leases for the first 24h\n"))

        // A process that another test starts may have inherited the restore's lock for a moment.
        let saved = try StoppedNodeBackup(scratch("deep/1"), to: scratch("g"), takesUncommitted: false, isRunning: true)
        #expect(text(saved.jsonFields).hasSuffix(#", "node": 1, "uncommitted": 0, "uncommitted_included": false}"#))
        let (backup, _) = try BackupFile.read(scratch("g"))
        #expect(backup.machine.leaseCount == 2 && backup.quarantineRemaining == .seconds(86_400))
        #expect(saved.table.hasSuffix("\nSaved from node 1.\n"))
        #expect(saved.table.contains("quarantine   no leases are granted for another 24h\n"))
        _ = try RestoredNode(
            scratch("g"), as: Self.node, in: scratch("2"), at: clock, quarantine: .zero, journal: Self.small)
        #expect(scratch.names == ["2", "deep", "f", "g"], "no other files are left")
    }

    @Test func restoreAsksWhatToDoWithRules() throws {
        let scratch = try ScratchDirectory()
        let rule = RightsRule(identity: "client/worker", right: .hold, prefix: "jobs/")
        try FileSystem.writeAll(try Self.backup(rules: [rule]), to: scratch("f"))
        let clock = WallTime(Self.saved.rawValue + 1_000_000_000)
        func restore(_ name: String, _ rights: RestoredRights) throws(CommandError) -> RestoredNode {
            try RestoredNode(
                scratch("f"), as: Self.node, in: scratch(name), at: clock, quarantine: .zero, rights: rights,
                journal: Self.small)
        }
        // Nobody could change the rules.
        let refused = #expect(throws: CommandError.self) { try restore("plain", RestoredRights()) }
        #expect(refused?.code == .tlsRequired && refused?.message.contains("--drop rules") == true)
        #expect(scratch.names == ["f"])
        let itself = RestoredRights(usesTLS: true, blocked: ["node/127.0.0.1"])
        #expect(throws: CommandError.self) { try restore("itself", itself) }
        let kept = try restore("kept", RestoredRights(usesTLS: true, blocked: ["client/late"]))
        let list = "client/worker hold jobs/\n# blocked: client/eve\n# blocked: client/late\nThese credentials"
        #expect(kept.table.contains(list))
        #expect(kept.table.contains("These credentials are valid in the new cluster:\n6 client/cron \"billing\"\n"))
        let dropped = try restore("dropped", RestoredRights(dropsRules: true, dropsCredentials: true))
        #expect(text(dropped.jsonFields).hasSuffix(#""rules": [], "blocked": ["client/eve"], "credentials": []}"#))
    }

    @Test func existingFilesAndDirectoriesAreNotOverwritten() throws {
        let scratch = try ScratchDirectory()
        let bytes = try Self.backup()
        try FileSystem.writeAll(bytes, to: scratch("f"))
        let clock = WallTime(Self.saved.rawValue + 1_000_000_000)
        _ = try RestoredNode(
            scratch("f"), as: Self.node, in: scratch("1"), at: clock, quarantine: .seconds(86_400), journal: Self.small)
        for name in ["f", "1", "none/f"] {
            let found = try #require(try failure(["backup", "save", scratch(name), "--data", scratch("1")]))
            #expect([.usage, .ioError].contains(found.code) && found.message.contains(scratch(name)))
        }
        #expect(try FileSystem.readAll(scratch("f")) == bytes)
        #expect(scratch.names == ["1", "f"])
    }

    @Test func directoriesOfRunningNodesAreRefused() throws {
        let scratch = try ScratchDirectory()
        try FileSystem.writeAll(try Self.backup(), to: scratch("f"))
        let clock = WallTime(Self.saved.rawValue + 1_000_000_000)
        _ = try RestoredNode(
            scratch("f"), as: Self.node, in: scratch("1"), at: clock, quarantine: .seconds(86_400), journal: Self.small)
        let lock = try DirectoryLock(scratch("1"))
        let found = try #require(try failure(["backup", "save", scratch("g"), "--data", scratch("1")]))
        withExtendedLifetime(lock) {}
        #expect(found.code == .inUse && found.code.exitStatus == 73)
        #expect(found.message.contains("stop its node first"))
        #expect(scratch.names == ["1", "f"])
    }

    @Test func damagedAndNewerBackupsAreRefused() throws {
        let scratch = try ScratchDirectory()
        let bytes = try Self.backup()
        var damaged = bytes
        damaged[bytes.count / 2] ^= 1
        try FileSystem.writeAll(damaged, to: scratch("damaged"))
        try FileSystem.writeAll(Array(bytes.dropLast(1)), to: scratch("short"))
        try FileSystem.writeAll([UInt8](repeating: 0x61, count: 200), to: scratch("text"))
        var newer = bytes
        newer[8] = 3
        newer.overwrite(uint32: CRC32C.checksum(Array(newer[8..<Int(newer[9]) * 8])), at: 4)
        try FileSystem.writeAll(newer, to: scratch("newer"))
        for (name, code, exit, words) in [
            ("damaged", "corrupt", 65, " is corrupt at offset "),
            ("short", "corrupt", 65, " is corrupt at offset \(bytes.count - 1): the file ends early;"),
            ("text", "corrupt", 65, "the file may not be a backup;"),
            ("newer", "not_supported", 64, " was written by another version, at offset 0: snapshot format 3, and this"),
            ("missing", "io_error", 74, " does not exist"),
        ] as [(String, String, Int32, String)] {
            let restore = [
                "backup", "restore", scratch(name), "--data", scratch("1"), "--nodes", "127.0.0.1:1", "--force",
            ]
            for line in [["backup", "inspect", scratch(name)], restore] {
                let found = try #require(try failure(line))
                #expect(found.code.rawValue == code && found.code.exitStatus == exit)
                #expect(found.message.hasPrefix(scratch(name)) && found.message.contains(words))
            }
        }
        #expect(!scratch.names.contains("1"), "a failed restore creates no directory")
    }

    @Test func unsetClockIsRefused() throws {
        let scratch = try ScratchDirectory()
        try FileSystem.writeAll(try Self.backup(), to: scratch("f"))
        do throws(CommandError) {
            _ = try RestoredNode(
                scratch("f"), as: Self.node, in: scratch("1"), at: WallTime(1_000_000_000 * 1_000_000_000),
                quarantine: .seconds(86_400), journal: Self.small)
            Issue.record("restored with a clock that is behind")
        } catch {
            #expect(error.code == .usage && error.message.contains("it was saved at 2025-06-15 15:06:40 UTC"))
            #expect(error.message.contains("this machine's clock says 2001-09-09 01:46:40 UTC; correct the clock"))
        }
        #expect(scratch.names == ["f"])
    }

    @Test func interruptedRestoresCanBeRepeated() throws {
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
        #expect(try failure(["backup", "save", scratch("g"), "--data", scratch("1")])?.code == .ioError)
        try FileSystem.rename(scratch("1/identity.tmp"), to: scratch("1/identity"))
        _ = try StoppedNodeBackup(scratch("1"), to: scratch("g"), takesUncommitted: false)
    }

    @Test func otherDirectoriesAreNotChanged() throws {
        let scratch = try ScratchDirectory()
        try FileSystem.makeDirectory(scratch("empty"))
        for name in ["empty", "missing"] {
            let found = try #require(try failure(["backup", "save", scratch("f"), "--data", scratch(name)]))
            #expect(
                found.code == .ioError
                    && found.message.contains(
                        "is not a node's data directory; give the directory that serve")
            )
        }
        #expect(try FileSystem.list(scratch("empty")).isEmpty && scratch.names == ["empty"])
    }

    @Test(arguments: ["", "--nodes a.example,b.example", "--node-name a.example"])
    func restoresNeedTheNameOfTheNode(flags: String) throws {
        let line =
            ["backup", "restore", "/nothing", "--data", "/nothing/here"]
            + flags.split(separator: " ").map(String.init)
        #expect(try failure(line)?.code == .usage)
    }

    @Test func failedBackupsLeaveNoFile() throws {
        let scratch = try ScratchDirectory()
        let line = ["backup", "save", scratch("f"), "--endpoints", "127.0.0.1:1", "--timeout", "20ms"]
        let found = try #require(try failure(line))
        #expect(found.code == .unreachable && scratch.names == [])
    }

    @Test(arguments: [
        "--data /nothing --endpoints a:1", "--data /nothing --node 1", "--data /nothing --timeout 1s", "--uncommitted",
        "--node first",
    ]) func flagsOfRunningAndStoppedNodesExcludeEachOther(flags: String) throws {
        let line = ["backup", "save", "/tmp/never"] + flags.split(separator: " ").map(String.init)
        #expect(try failure(line)?.code == .usage)
    }
}

import DiskSimulator
import LeaseholdBase
import LeaseholdJournal
import LeaseholdWire
import TestSupport
import XCTest

@testable import LeaseholdReplica

final class DirectoryReplacementTests: XCTestCase {
    private static let cluster = ClusterID(high: 1, low: 1)

    private static var configuration: ReplicaConfiguration {
        let own = DeclaredNode(peerAddress: "a:7501", clientAddress: "a:7401")
        guard let list = NodeList([own]) else { preconditionFailure("the list is valid") }
        var configuration = ReplicaConfiguration(Declaration(own: own, list: list))
        configuration.segmentBytes = 4_096
        return configuration
    }

    private func stage(_ id: UInt64, keepsCurrent: Bool = true, on disk: inout SimulatedDisk) throws {
        let identity = NodeIdentity(node: NodeID(id), incarnation: Incarnation(id))
        let next = NextDirectory(identity: identity, cluster: Self.cluster, keepsCurrent: keepsCurrent)
        try Replica.stage(next, on: &disk, Self.configuration, seed: id)
    }

    private func open(_ disk: inout SimulatedDisk) throws -> UInt64 {
        let now = TimeReading(monotonic: MonotonicTime(1), wall: .zero)
        let replica = try Replica.open(Self.configuration, disk: &disk, seed: 1, now: now)
        try requireEqual(replica.cluster, Self.cluster, "a directory without a cluster could bootstrap")
        return replica.configuration.id.rawValue
    }

    private func previousOwner(_ disk: SimulatedDisk) throws -> UInt64 {
        let bytes = disk.contents("previous/identity")
        return try DirectoryIdentity.decode(bytes.span.bytes).node.rawValue
    }

    /// Node 5 is current, and node 4 is in `previous`. Every crash leaves node 5 or node 6, each with all its files.
    func testReplacementIsAtomic() throws {
        try skipUnlessLongTestsRun()
        forEachCase([true, false]) { keepsCurrent in
            var start = SimulatedDisk()
            for id: UInt64 in [4, 5] {
                try stage(id, on: &start)
                XCTAssertEqual(try open(&start), id)
            }
            var seen: Set<UInt64> = []
            for calls in 0..<200 {
                var disk = start
                disk.script.failsAfter = disk.script.count + calls
                let isDone = (try? stage(6, keepsCurrent: keepsCurrent, on: &disk)) != nil && (try? open(&disk)) != nil
                for var image in disk.crashImages(.coarse) + [disk] {
                    image.endProcess()
                    image.script.failsAfter = .max
                    let id = try open(&image)
                    seen.insert(id)
                    try requireEqual(try previousOwner(image), (id == 6 && keepsCurrent ? 5 : 4))
                    try requireEqual(
                        image.fileNames.count { $0.hasPrefix("previous/journal/") && $0.hasSuffix(".seg") }, 1)
                    if id == 6 { try require(!image.fileNames.contains { $0.hasPrefix("next.") }) }
                    // The remains of an interrupted attempt do not disturb the next one.
                    try stage(7, on: &image)
                    try requireEqual(try open(&image), 7)
                    try requireEqual(previousOwner(image), id)
                }
                if isDone { return XCTAssertEqual(seen, [5, 6]) }
            }
            XCTFail("the replacement never completes")
        }
    }

    func testPendingReplacementIsNotOverwritten() throws {
        var disk = SimulatedDisk()
        try stage(4, on: &disk)
        assertThrows(JournalError.alreadyInitialized) { try stage(5, on: &disk) }
        XCTAssertEqual(try open(&disk), 4)
    }
}

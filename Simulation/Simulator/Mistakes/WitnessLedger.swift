internal import LeaseholdBase

/// Knows which processes must have seen which state of a disk. It derives that from who was connected, and for how long.
struct WitnessLedger {
    private struct Contact {
        let witness: NodeProcess
        let subject: NodeProcess
        let directory: Incarnation
        /// The subject's batch at the start of the contact.
        let batch: UInt64
        let since: UInt64
    }

    /// Members report to each other once a second. A new connection may take another half second.
    private static let reportTime: UInt64 = 2_000_000_000

    /// At most one of each pair of machines for each fifth of the report time.
    private var recent: [Contact] = []
    /// The latest contact of each witness with each directory that has lasted for the report time.
    private var proven: [Contact] = []

    /// Call it at short intervals.
    /// - Parameter nodes: The nodes that other members must listen to.
    mutating func sample(_ nodes: [World.RunningNode], _ world: World) {
        let earlier = exchange(&recent, with: []).filter { !$0.witness.hasEnded && !$0.subject.hasEnded }
        for (witness, own) in nodes {
            for (subject, other) in nodes where witness.lists(subject) && world.connects(witness, subject) {
                guard own.isMember(other.directory), other.isMember(own.directory) else { continue }
                let ongoing = earlier.filter { $0.witness.node === witness && $0.subject.node === subject }
                recent += ongoing
                guard ongoing.allSatisfy({ world.now - $0.since >= Self.reportTime / 5 }) else { continue }
                recent.append(
                    Contact(
                        witness: NodeProcess(witness), subject: NodeProcess(subject), directory: other.directory,
                        batch: other.batch, since: world.now))
            }
        }
        for contact in recent where world.now - contact.since >= Self.reportTime {
            proven.removeAll { $0.witness.node === contact.witness.node && $0.directory == contact.directory }
            proven.append(contact)
        }
        recent.removeAll { world.now - $0.since >= Self.reportTime }
    }

    /// The nodes that have seen a later state of a directory, and have run ever since.
    func witnesses(against copy: SimulatedNode.Facts) -> [SimulatedNode] {
        proven.filter { $0.directory == copy.directory && $0.batch > copy.batch && !$0.witness.hasEnded }
            .map(\.witness.node)
    }
}

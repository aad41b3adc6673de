internal import LeaseholdBase

/// Records which processes must have seen which state of another node's disk, and can therefore detect its rollback.
///
/// The ledger does not ask the nodes. It observes which of them were connected, and for how long.
struct WitnessLedger {
    private struct Contact {
        let witness: NodeProcess
        let subject: NodeProcess
        let directory: Incarnation
        /// The subject's batch at the start of the contact.
        let batch: UInt64
        let since: UInt64
    }

    /// How long two nodes must be connected until each has certainly received a report from the other. Members report
    /// once a second, and a new connection may take another half second.
    private static let reportTime: UInt64 = 2_000_000_000

    /// The contacts that have not yet lasted for the report time. A pair of machines gets a new contact at most five
    /// times in that time.
    private var recent: [Contact] = []
    /// The contacts that have lasted for the report time. Only the latest is kept for each witness and directory.
    private var proven: [Contact] = []

    /// Records which nodes are connected now. Call it at short intervals.
    /// - Parameter nodes: The nodes whose reports the other members must accept.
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

package import LeaseholdBase
internal import LeaseholdPeerWire
package import LeaseholdWire

/// A node of the `--nodes` list. It has no ID: its peer address is its name, and outlives its data directories.
package struct DeclaredNode: Hashable, Sendable {
    package var peerAddress: String
    package var clientAddress: String

    package init(peerAddress: String, clientAddress: String) {
        self.peerAddress = peerAddress
        self.clientAddress = clientAddress
    }

    /// The node with an ID.
    package func listed(as id: NodeID) -> ListedNode {
        ListedNode(id: id, peerAddress: peerAddress, clientAddress: clientAddress)
    }
}

/// The nodes that an operator has declared. The order in which they were written does not matter.
package struct NodeList: Hashable, Sendable {
    /// The most nodes in a list.
    package static var maxCount: Int { NodeReport.maxDeclaredNodes }

    /// Ordered by peer address.
    package let nodes: [DeclaredNode]
    /// Their peer addresses.
    package let names: [String]

    /// Creates a list. Returns nil if it is empty, too long, or names a node twice.
    package init?(_ nodes: [DeclaredNode]) {
        self.nodes = nodes.sorted { $0.peerAddress < $1.peerAddress }
        names = self.nodes.map(\.peerAddress)
        guard (1...Self.maxCount).contains(nodes.count), !zip(names, names.dropFirst()).contains(where: { $0 == $1 })
        else { return nil }
    }

    fileprivate init(only node: DeclaredNode) { (nodes, names) = ([node], [node.peerAddress]) }

    package func contains(_ peerAddress: String) -> Bool { names.contains { $0 == peerAddress } }

    /// The ID that a node gets if these nodes initialize a cluster.
    func founderID(of peerAddress: String) -> NodeID? {
        names.firstIndex { $0 == peerAddress }.map { NodeID(UInt64($0 + 1)) }
    }
}

/// A node's name and its list, from `--nodes`.
package struct Declaration: Sendable {
    /// This node. It need not be in the list.
    package let own: DeclaredNode
    package var list: NodeList
    /// How long a voter that was asked to stop keeps serving while the live majority needs it.
    package var stopWait = Nanoseconds.zero
    /// How long a node runs before it takes part in initializing a cluster. In that time, an existing cluster that
    /// declares the node dials it several times.
    package var initializationDelay = Nanoseconds.seconds(3)
    /// How often the node makes its decisions. A longer interval makes simulated time cheaper for a cluster of one.
    package var checkInterval = AutomationTimes.checkInterval
    /// The ``Replica/addressHints`` of the last run. In a rolling restart, DNS caches may have old addresses of all nodes.
    package var hints: [AddressHint] = []

    package init(own: DeclaredNode, list: NodeList) {
        self.own = own
        self.list = list
    }

    /// Declares a cluster of one node, which can be initialized at once. See ``Replica/initializeAlone(now:)``.
    package init(alone own: DeclaredNode) {
        self.init(own: own, list: NodeList(only: own))
        initializationDelay = .zero
    }

    /// The ID of an empty data directory. It only counts if this node initializes a cluster.
    package var provisionalID: NodeID { list.founderID(of: own.peerAddress) ?? NodeID(1) }
}

/// The data directory that a declared node continues with. See ``StopReason/startOver(_:)``.
package struct NextDirectory: Hashable, Sendable {
    package let identity: NodeIdentity
    /// The cluster that has added the directory as a learner. Uninitialized if a founder only needs another ID.
    package let cluster: ClusterID
    /// Whether the current directory has a log, and is set aside.
    package let keepsCurrent: Bool
}

/// The times of the automation.
package enum AutomationTimes {
    /// How long a learner has to be caught up before it votes.
    package static let promotionDelay = Nanoseconds.seconds(10)
    /// After this time, the status says how far a learner is behind. A learner that makes no progress for this time
    /// is reported as a problem.
    static let catchUpTime = Nanoseconds.seconds(60)
    /// How long a member has to be silent before another directory with its name replaces it.
    package static let replacementDelay = Nanoseconds.seconds(30)
    /// How long a member has to be without a leader before it follows a restore.
    package static let restoreDelay = Nanoseconds.seconds(30)
    /// How long a ticket of `leasehold init` is valid.
    package static let ticketLifetime = Nanoseconds.seconds(10)
    /// How often a node makes its decisions, and asks the others while it waits for them.
    static let checkInterval = Nanoseconds.milliseconds(200)
    /// How often it asks them otherwise.
    static let reportInterval = Nanoseconds.seconds(1)
    /// How often it dials a node that it does not reach.
    static let dialInterval = Nanoseconds.milliseconds(500)
    /// How long a node waits before it logs what for.
    static let firstLogDelay = Nanoseconds.seconds(2)
    /// How often it repeats that.
    static let logInterval = Nanoseconds.seconds(60)

    /// How long a report counts, and how long a response may take.
    static func reportLifetime(electionTimeout: Nanoseconds) -> Nanoseconds { max(.seconds(3), electionTimeout * 3) }
}

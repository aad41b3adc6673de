package import LeaseholdBase
package import LeaseholdWire
package import Raft

/// Sizes and states that the simulator and tests check.
extension Replica {
    /// The number of commands that wait for their entry to be applied.
    package var pendingProposalCount: Int { proposals.pendingCount }
    /// The bytes of the renewals that are not proposed yet.
    package var renewalBatchByteCount: Int { proposals.renewals.byteCount }
    /// The number of reads that wait for a quorum or for their turn.
    package var pendingReadCount: Int { reads.count }
    /// Ends the small limits of a simulation.
    package mutating func restoreAdmissionLimits() {
        configuration.admissionLimits = AdmissionLimits()
        admission.setLimits(configuration.admissionLimits)
    }
    /// The estimated work of the commands that wait for their entry to be applied, in nanoseconds.
    package var pendingProposalWork: Int { admission.used(.proposals) }
    /// The number of forwarded requests without a response.
    package var forwardedRequestCount: Int { forwarded.count }
    /// The estimated bytes of these requests and their responses.
    package var forwardedByteCount: Int { admission.used(.forwarding) }
    /// The number of connected clients, also those whose handshake is not complete.
    package var clientConnectionCount: Int { sessions.clientCount }
    /// The number of channels within the connections of clients.
    package var channelCount: Int { output.channels.count }
    /// Whether a connection belongs to a client whose handshake is complete.
    package func isClient(_ connection: ConnectionID) -> Bool {
        if case .client? = sessions[connection]?.role { true } else { false }
    }
    package var watchCount: Int { watches.count }
    package var eventLogByteCount: Int { watches.log.byteCount }
    /// All events after this position can still be sent to watches.
    package var oldestWatchPosition: EventPosition { watches.log.floor }
    /// The number of nodes to which this one keeps a link, connected or not.
    package var linkCount: Int { peers.links.count }
    /// This node's ID and incarnation, as it names them in its messages.
    package var directory: NodeIdentity { identity }
    /// The date of the majority minus this node's, if they are far apart.
    package var dateCorrection: Nanoseconds { health.date.correction }
    /// The random number of this start, as other nodes know it.
    package var process: Incarnation { automation.value.process }
    /// The connection over which messages are sent to a node.
    package func peerConnection(to node: NodeID) -> ConnectionID? { peers.connection(to: node) }
    /// The nodes to which messages can be sent.
    package var connectedPeers: [NodeID] { peers.connected }
    /// What the automation does or waits for.
    package var automationStatus: AutomationStatus { automation.value.status }
    /// The number of nodes that are being sent a snapshot.
    package var outgoingSnapshotCount: Int { snapshots.outgoing.count }
    /// The number of snapshot chunks that clients wait for.
    package var pendingDownloadCount: Int { snapshots.downloads.count }
    /// The limit of ``pendingDownloadCount``, which includes the chunk that is being read.
    package static var maxPendingDownloads: Int { SnapshotDownloads.maxQueuedChunks + 1 }
    /// The nodes whose clocks were found to be faster or slower than this one's.
    package var clockEvidence: [(node: NodeID, evidence: ClockComparison.Evidence)] {
        // Indices, not links: an iterator copies each link, and this runs after every turn.
        peers.links.indices.compactMap { index in
            peers.links[index].clock.evidence.map { (peers.links[index].id, $0) }
        }
    }
}

package import LeaseholdBase
package import LeaseholdWire

/// The decisions of one run of `leasehold init`.
///
/// The driver works in rounds. It sends ``request`` to all ``endpoints``, and reports the responses together.
package struct ClusterInitializer: Sendable {
    package enum Outcome: Hashable, Sendable {
        /// This run has initialized the cluster, and it has a leader.
        case initialized(ClusterID)
        case exists(ClusterID, isReady: Bool)
        /// No declared node answers as a member of a cluster, but this node's directory records that it has seen one.
        case seen(ClusterID, by: String)
        /// The endpoints belong to several clusters, or would initialize several.
        case ambiguous
        /// Several nodes have this declared name.
        case sharedName(String)
        /// No cluster was initialized, for this reason. Nil if no node has answered.
        case notInitialized(String?)
        /// A cluster may have been initialized. Another run finds it, or initializes it.
        case unknown
    }

    /// The time between two rounds.
    package static var retryInterval: Nanoseconds { .milliseconds(50) }
    /// How long a round waits for responses. A ticket is valid for several rounds.
    package static var roundTimeout: Nanoseconds { .seconds(3) }
    private static var maxEndpoints: Int { 32 }

    package private(set) var endpoints: [String]
    package private(set) var request = InitializeRequest()
    private var initialized: ClusterID?
    /// Whether this run may have initialized a cluster: a node has said so, or a request with a ticket was not answered
    /// at every address.
    private var mayHaveInitialized = false
    private var obstacle: String?

    package init(endpoints: [String]) { self.endpoints = endpoints }

    /// The outcome if the driver gives up now.
    package var outcomeAtTimeout: Outcome { mayHaveInitialized ? .unknown : .notInitialized(obstacle) }

    /// Records the responses of a round.
    /// - Parameter responders: The nodes that have answered at any address of the endpoints.
    /// - Parameter askedCount: How many addresses were asked. This exceeds the number of endpoints if a name resolves
    ///   to several addresses.
    /// - Returns: Nil if another round follows.
    package mutating func record(
        _ responses: [InitializeResponse], from responders: [InitializeResponder] = [], askedCount: Int = 0
    ) -> Outcome? {
        // Refuse to continue if two processes answer under the same declared name. A round with a ticket skips this
        // check, because a ticket is sent only after a round that has passed it.
        if request.ticket == nil, initialized == nil,
            let shared = responders.first(where: { one in responders.contains { $0.name == one.name && $0 != one } })
        {
            return .sharedName(shared.name)
        }
        let sent = request.ticket.take()
        var (clusters, tickets) = ([ClusterID](), [InitializeRequest.Ticket]())
        var (isReady, refusal, reason) = (false, Outcome?.none, String?.none)
        for response in responses {
            switch response {
            case .exists(let cluster, let isNodeReady):
                clusters.append(cluster)
                isReady = isReady || isNodeReady
            case .initializing(let cluster): (initialized, mayHaveInitialized) = (cluster, true)
            case .confirm(let ticket): tickets.append(ticket)
            case .redirect(let address):
                if !endpoints.contains(address), endpoints.count < Self.maxEndpoints { endpoints.append(address) }
                obstacle = "the first declared node does not answer at \(address); run the command on its machine"
            case .wait(let text): reason = text
            case .seen(let cluster, let name): refusal = .seen(cluster, by: name)
            }
        }
        if sent != nil, responses.count < max(endpoints.count, askedCount) { mayHaveInitialized = true }
        obstacle = reason ?? (tickets.isEmpty ? obstacle : "not all declared nodes have confirmed that they are empty")
        if let cluster = initialized ?? clusters.first {
            guard clusters.allSatisfy({ $0 == cluster }) else { return .ambiguous }
            guard initialized != nil else { return .exists(cluster, isReady: isReady) }
            // Wait until the new cluster is ready, and send no further ticket. One run initializes at most one cluster,
            // even if a crash undoes the first entry.
            return isReady ? .initialized(cluster) : nil
        }
        if let refusal { return refusal }
        guard tickets.allSatisfy({ $0.process == tickets[0].process }) else { return .ambiguous }
        request.ticket = tickets.first
        return nil
    }
}

internal import CommandLineToolkit
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdReplica
internal import LeaseholdServer
internal import LeaseholdSystem
internal import LeaseholdWire

/// Asks the cluster to add a joining node, or to record the new address of one that has moved. Retries on its own
/// thread until that is done.
///
/// If all nodes have moved, they must find each other before there is a leader. So this also passes the addresses of
/// other nodes to the node.
struct ClusterJoiner: Sendable {
    /// The client endpoint of this node.
    let clientEndpoint: Endpoint
    /// The client address that this node advertises.
    let advertised: Endpoint
    /// The cluster's endpoints from the command line.
    let cluster: [Endpoint]
    /// Receives the addresses of other nodes.
    let knownPeers: KnownPeers

    private static let retryInterval: Nanoseconds = .seconds(1)
    private static let timeout: Nanoseconds = .seconds(10)
    /// Each failure is logged once. This many are remembered.
    private static let maxLoggedMessages = 16

    /// Starts the thread.
    func start() throws(CommandError) {
        do throws(SystemError) {
            _ = try SystemThread(name: "leasehold-join") { run() }
        } catch { throw CommandError(error) }
    }

    private func run() {
        var loggedMessages: [String] = []
        func log(_ level: LogLevel, _ message: String) {
            guard !loggedMessages.contains(message) else { return }
            EventLogWriter().write(LogLine(level, "join_failed", message))
            loggedMessages = loggedMessages.suffix(Self.maxLoggedMessages - 1) + [message]
        }
        var endpoints = cluster
        // The node's own loop is about to start.
        SystemClocks.sleep(.milliseconds(200))
        while true {
            let found = (try? ClusterProbe.statuses(from: endpoints, within: Self.retryInterval)) ?? []
            knownPeers.add(
                found.map { status in
                    KnownPeer(
                        cluster: status.cluster, node: status.identity.node, incarnation: status.identity.incarnation,
                        peerAddress: status.peerAddress)
                })
            if found.contains(where: { $0.leader != nil }) {
                do throws(CommandError) {
                    var session = try ClientSession(endpoints, Self.timeout)
                    _ = try NodeAdmission.admit(
                        nodeAt: clientEndpoint, advertisedAs: advertised, by: &session, within: Self.timeout)
                    return
                } catch {
                    // An operator must correct an error that is not transient, here or in the cluster.
                    let isFinal = [.levelUnsupported, .wrongIdentity].contains(error.code)
                    let level: LogLevel = isFinal || error.code == .memberRefused ? .error : .warning
                    log(level, "\(error.message) (\(error.code.rawValue))")
                    if isFinal { return }
                }
            } else {
                let list = endpoints.map(\.description).joined(separator: ", ")
                log(.warning, "no node at \(list) knows a leader; retrying")
            }
            SystemClocks.sleep(Self.retryInterval)
            // The configured nodes may have moved too: every other time, ask the members that this node knows.
            endpoints = endpoints == cluster ? knownMembers : cluster
        }
    }

    /// The client endpoints of the members that this node knows; the configured ones if it knows none.
    private var knownMembers: [Endpoint] {
        guard let status = try? NodeAdmission.status(at: clientEndpoint, within: Self.timeout), !status.members.isEmpty
        else {
            return cluster
        }
        return status.members.compactMap { Endpoint($0.clientAddress) }
    }
}

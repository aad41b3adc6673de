/// What a run is about.
package enum Profile: String, Codable, CaseIterable, Hashable, Sendable {
    /// A short run with a few faults of most kinds, for tests.
    case smoke
    /// Each kind of fault is switched on or off and scaled at random.
    case swarm
    /// Wrong clock rates, suspended processes and clock jumps. Clients may wrongly rely on leases, and only fencing
    /// tokens protect (property 14).
    case clocks
    /// Slow, stalled, full, failing and damaged disks.
    case disks
    /// Operators promote, replace and remove nodes while the automation works.
    case membership
    /// Nodes that manage their membership, with changing lists and lost disks.
    case declared
    /// Gateways and the programs that use them: libraries, scripts, and clients of Kubernetes and Consul.
    case http
    /// A run of `swarm` or `http` with small limits and an identity that floods the nodes.
    case flood
    /// Many clients with one lease each, nodes with little processor time, and leaders that are killed.
    case failover
    /// Slow disks, slow processors, long round trips and packet loss, on all nodes at once and for a minute.
    case slowdown
    /// One combination of faults that do not end, and leave a healthy majority. See ``Enumeration``.
    case lasting
    /// An operator rolls back, clones, wipes and restores disks, and changes lists, beside ordinary faults.
    case mistakes
    /// One short sequence of such mistakes, without other faults. See ``MistakeSequences``.
    case sequences
    /// Jobs from crontabs for more than an hour, with schedulers that stop, wrong clocks and outages.
    case schedules
    /// No faults. Any disturbance is a bug of the program.
    case quiet
}

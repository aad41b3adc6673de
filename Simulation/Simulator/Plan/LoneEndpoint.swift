/// The only address that a client knows.
package enum LoneEndpoint: String, Codable, CaseIterable, Sendable {
    /// A name with one address for each node, always in the same order.
    case name
    /// A name with an IPv4 and an IPv6 address for each node, in another order with each lookup.
    case shuffledName
    /// A load balancer. The client also reaches the addresses that nodes announce.
    case balancer
    /// A load balancer, and the client reaches nothing else.
    case onlyBalancer

    var isName: Bool { self == .name || self == .shuffledName }

    /// What the client is configured with.
    var address: String { isName ? "nodes:7401" : "balancer:7401" }
}

/// The IP address at which a declared node was last seen. It is only dialed: the handshake decides who answers.
package struct AddressHint: Hashable, Sendable {
    /// The node's peer address.
    package let name: String
    package let address: String

    package init(name: String, address: String) { (self.name, self.address) = (name, address) }
}

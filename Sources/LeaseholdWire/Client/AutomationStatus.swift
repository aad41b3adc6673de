internal import LeaseholdBase

/// What a node does to make the membership match its list.
package struct AutomationStatus: Hashable, Sendable {
    package enum State: UInt8, Hashable, Sendable, CaseIterable {
        /// The voters are the declared nodes.
        case idle = 1
        /// A change is in progress, or follows after a fixed time.
        case working = 2
        /// Nothing happens until another node or an operator acts.
        case waiting = 3
        /// The setting `automation` is off.
        case paused = 4

        /// The name for output and scripts.
        package var name: String {
            switch self {
            case .idle: "idle"
            case .working: "working"
            case .waiting: "waiting"
            case .paused: "paused"
            }
        }
    }

    /// The most bytes of a message.
    package static let maxMessageBytes = 1_024

    /// The peer addresses of the declared nodes.
    package var declared: [String]
    package var state: State
    /// What the node does or waits for, for people.
    package var message: String

    package init(declared: [String], state: State, message: String) {
        self.declared = declared
        self.state = state
        self.message = message
    }

    func encode(into bytes: inout [UInt8]) {
        let names = declared.prefix(WireLimits.statusMembers)
        bytes.append(UInt8(names.count))
        for name in names { bytes.append(shortText: name) }
        bytes.append(state.rawValue)
        let text = message.utf8.prefix(Self.maxMessageBytes)
        bytes.append(uint16: UInt16(text.count))
        bytes.append(contentsOf: text)
    }

    init(decoding reader: inout ByteReader) throws(ByteDecodingError) {
        let count = Int(try reader.byte())
        guard count <= WireLimits.statusMembers else { throw .invalid }
        declared = []
        for _ in 0..<count { declared.append(try reader.shortText(upTo: WireLimits.addressBytes)) }
        // A later version may report a state that this build does not know.
        state = State(rawValue: try reader.byte()) ?? .working
        let length = Int(try reader.uint16())
        guard length <= Self.maxMessageBytes else { throw .invalid }
        var text: [UInt8] = []
        text.append(bytes: try reader.slice(length))
        message = String(decoding: text, as: UTF8.self)
    }
}

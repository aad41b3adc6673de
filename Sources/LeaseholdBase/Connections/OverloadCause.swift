/// Whose load keeps a server behind with renewals. It decides whose new claims are refused.
package enum OverloadCause: Hashable, Sendable {
    /// Input that belongs to no holder, such as HTTP probes without a credential. Refusing claims would not help.
    case otherInput
    /// One identity. The server could keep up with all others.
    case identity(Identity)
    /// The server would be behind even without its busiest identity.
    case severalIdentities

    package func refusesNewClaim(of identity: RawSpan) -> Bool {
        switch self {
        case .otherInput: false
        case .identity(let blamed): unsafe blamed.bytes.span.bytes.hasSameBytes(as: identity)
        case .severalIdentities: true
        }
    }
}

/// Counts whose connections a server reads while renewals are late, and finds the ``OverloadCause``.
///
/// The server then reads as fast as it can, so an identity's share of the reads estimates its share of the capacity.
/// An identity's new claims are refused if the holders have a third of the reads even without the busiest *other*
/// identity. So no single sender can have another refused, and neither can input without a known sender.
///
/// Ready connections take turns. So the holders of a real overload keep that third beside a flood, unless the flood has more
/// than twice as many connections. A flood without a known sender needs fewer if the holders have several identities, because
/// it may come from the busiest of them.
struct ReadShares: Sendable {
    /// All reads, including those without a known sender.
    private(set) var total = 0
    private var attributed = 0
    /// No result depends on the order of the entries.
    private var readCounts: [Identity: Int] = [:]
    private var busiest: Identity?
    private var highestCount = 0
    private var secondHighestCount = 0

    var cause: OverloadCause {
        func isOverload(without count: Int) -> Bool { 3 * (attributed - count) > total }
        if isOverload(without: highestCount) { return .severalIdentities }
        guard let busiest, isOverload(without: secondHighestCount) else { return .otherInput }
        return .identity(busiest)
    }

    mutating func addReads(_ count: Int) { total += count }

    /// Names the sender of one of the reads that were added.
    mutating func attributeRead(to identity: Identity) {
        let count = readCounts[identity, default: 0] + 1
        readCounts[identity] = count
        attributed += 1
        if identity == busiest {
            highestCount = count
        } else if count > highestCount {
            busiest = identity
            secondHighestCount = exchange(&highestCount, with: count)
        } else {
            secondHighestCount = max(secondHighestCount, count)
        }
    }

    /// Halves the weight of all reads so far, and forgets the identities with only one.
    /// - Complexity: O(identities).
    mutating func halve() {
        readCounts = readCounts.compactMapValues { $0 > 1 ? $0 / 2 : nil }
        total /= 2
        attributed /= 2
        highestCount /= 2
        secondHighestCount /= 2
    }
}

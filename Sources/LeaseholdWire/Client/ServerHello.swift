package import LeaseholdBase

/// The limits of the cluster, as announced in the handshake. The state machine enforces the current ones.
package struct AdvertisedLimits: Hashable, Sendable {
    /// The maximum length of a lease name, in bytes.
    package var nameBytes: UInt16
    /// The maximum length of a holder label, in bytes.
    package var holderBytes: UInt16
    /// The maximum size of a value, in bytes.
    package var valueBytes: UInt32
    /// The maximum number of claims in one renewal.
    package var renewalClaims: UInt16
    package var shortestTTL: Nanoseconds
    package var longestTTL: Nanoseconds

    /// Creates the limits. The defaults are those of a new cluster.
    package init(
        nameBytes: UInt16 = 255, holderBytes: UInt16 = 255, valueBytes: UInt32 = 4_096, renewalClaims: UInt16 = 1_000,
        shortestTTL: Nanoseconds = .milliseconds(500), longestTTL: Nanoseconds = .seconds(86_400)
    ) {
        self.nameBytes = nameBytes
        self.holderBytes = holderBytes
        self.valueBytes = valueBytes
        self.renewalClaims = renewalClaims
        self.shortestTTL = shortestTTL
        self.longestTTL = longestTTL
    }
}

/// How long a client may rely on a lease, given clock drift and a safety margin.
package struct ValidityRule: Hashable, Sendable {
    /// The maximum drift ρ of each clock, in parts per million. 10,000 is 1 %.
    package var driftPartsPerMillion: UInt32
    /// The safety margin, subtracted from the result.
    package var margin: Nanoseconds

    /// Creates a rule. The defaults are 1 % and 10 ms.
    @inlinable package init(driftPartsPerMillion: UInt32 = 10_000, margin: Nanoseconds = .milliseconds(10)) {
        self.driftPartsPerMillion = driftPartsPerMillion
        self.margin = margin
    }

    /// Combines the greater drift and the greater margin of two rules. A client may be stricter than its cluster, but
    /// not laxer.
    package func strictest(with other: ValidityRule) -> ValidityRule {
        ValidityRule(
            driftPartsPerMillion: Swift.max(driftPartsPerMillion, other.driftPartsPerMillion),
            margin: Swift.max(margin, other.margin))
    }

    /// The time until which a client may rely on a lease: `sentAt + validFor·(1−ρ)/(1+ρ) − margin`, rounded down.
    ///
    /// `sentAt` must be read before the first byte of the request is sent, not when the response arrives (trap 67). The
    /// cluster counts `validFor` from an entry that it created after that. Its clock may be too fast by ρ, and the
    /// client's too slow by ρ.
    package func deadline(sentAt: MonotonicTime, validFor: Nanoseconds) -> MonotonicTime {
        guard validFor > .zero else { return sentAt }
        let million: UInt64 = 1_000_000
        let drift = UInt64(Swift.min(driftPartsPerMillion, 1_000_000))
        let (high, low) = UInt64(validFor.rawValue).multipliedFullWidth(by: million - drift)
        // The factor is at most 1, so the quotient fits into 64 bits.
        let scaled = (million + drift).dividingFullWidth((high, low)).quotient
        let end = sentAt + Nanoseconds(Int64(scaled)) - Swift.max(margin, .zero)
        return Swift.max(end, sentAt)
    }
}

/// A node's response to a ``ClientHello``.
package struct ServerHello: Hashable, Sendable {
    package var protocolVersion: UInt16
    package var cluster: ClusterID
    package var node: NodeID
    /// How long the client may rely on a lease.
    package var validityRule: ValidityRule
    package var limits: AdvertisedLimits
    /// The log time of the last entry that the node has applied. Clients send it in their requests.
    package var logTime: LogTime
    package var leader: LeaderHint
    /// The client's identity, as the node has verified it. Empty without an identity. The client names it in its
    /// commands.
    package var identity: String
    /// The cluster from whose backup this one was restored, or uninitialized.
    package var predecessor = ClusterID.uninitialized
    /// The client addresses of the other members to which the node is connected. At most 255.
    package var connectedMembers: [String] = []

    package init(
        protocolVersion: UInt16 = ProtocolRange.current.newest, cluster: ClusterID,
        node: NodeID, validityRule: ValidityRule = ValidityRule(), limits: AdvertisedLimits = AdvertisedLimits(),
        logTime: LogTime, leader: LeaderHint, identity: String = ""
    ) {
        self.protocolVersion = protocolVersion
        self.cluster = cluster
        self.node = node
        self.validityRule = validityRule
        self.limits = limits
        self.logTime = logTime
        self.leader = leader
        self.identity = identity
    }

    package func encodeFrame(into bytes: inout [UInt8]) {
        let start = FrameWriter.begin(.serverHello, in: &bytes)
        bytes.append(uint16: protocolVersion)
        bytes.append(cluster: cluster)
        bytes.append(uint64: node.rawValue)
        bytes.append(uint32: validityRule.driftPartsPerMillion)
        bytes.append(nanoseconds: validityRule.margin)
        bytes.append(uint16: limits.nameBytes)
        bytes.append(uint16: limits.holderBytes)
        bytes.append(uint32: limits.valueBytes)
        bytes.append(uint16: limits.renewalClaims)
        bytes.append(nanoseconds: limits.shortestTTL)
        bytes.append(nanoseconds: limits.longestTTL)
        bytes.append(uint64: logTime.rawValue)
        leader.encode(into: &bytes)
        bytes.append(shortText: identity)
        bytes.append(cluster: predecessor)
        bytes.append(UInt8(connectedMembers.count))
        for address in connectedMembers { bytes.append(shortText: address) }
        bytes.appendNoOptionalFields()
        FrameWriter.finish(at: start, in: &bytes)
    }

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        protocolVersion = try reader.uint16()
        cluster = try reader.cluster()
        node = NodeID(try reader.uint64())
        let drift = try reader.uint32()
        guard drift < 1_000_000 else { throw .invalid }
        validityRule = ValidityRule(driftPartsPerMillion: drift, margin: try reader.nanoseconds())
        limits = AdvertisedLimits()
        limits.nameBytes = try reader.uint16()
        limits.holderBytes = try reader.uint16()
        limits.valueBytes = try reader.uint32()
        limits.renewalClaims = try reader.uint16()
        limits.shortestTTL = try reader.nanoseconds()
        limits.longestTTL = try reader.nanoseconds()
        logTime = LogTime(try reader.uint64())
        leader = try LeaderHint(decoding: &reader)
        identity = try reader.shortText(upTo: Identity.maxBytes)
        predecessor = try reader.cluster()
        for _ in 0..<(try reader.byte()) {
            connectedMembers.append(try reader.shortText(upTo: WireLimits.addressBytes))
        }
        try reader.skipOptionalFields()
        try reader.expectEnd()
    }
}

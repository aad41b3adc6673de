internal import LeaseholdBase
internal import LeaseholdPeerWire
internal import LeaseholdWire
internal import Raft

/// Exchanges reports with the declared nodes, and keeps the newest one of each.
///
/// This node dials every other name in its list, and sends its report as a request. The response is the other node's
/// report. Consensus has its own connections (``Peers``), which need IDs on both sides.
struct Discovery: Sendable {
    /// The newest report of another node.
    struct Contact: Sendable {
        var report: NodeReport
        var receivedAt: MonotonicTime
        /// The last request that this process of the other node has answered: its sequence number, and when it was sent.
        var answered: (sequence: UInt64, sentAt: MonotonicTime)?
    }

    /// The connection to one declared node.
    private struct Link: Sendable {
        let name: String
        var connection: ConnectionID?
        /// Whether the connection was dialed at the name, and not at a learned address.
        var isAtName = false
        /// The request without a response.
        var request: (sequence: UInt64, sentAt: MonotonicTime)?
        /// The last response. A duplicate does not prove that its process is still alive.
        var response: (process: Incarnation, sequence: UInt64) = (.unknown, 0)
        /// When the last dial or request began.
        var attemptedAt: MonotonicTime?
        var dialsInProgress = 0
        /// Where the node was last seen. Its name may still resolve to an old address.
        var learnedAddress: String?
        var dialsLearnedAddress = false
        /// Why the last connection was refused, as the rest of a sentence about the node.
        var refusal: String?
        /// Whether the node has ever answered, or a connection to its name has ended.
        var isHeard = false
        /// Whether a dial of the name, and one of a learned address, has failed since the last connection.
        var hasFailed = (atName: false, elsewhere: false)
    }

    /// With this many reports, those of further undeclared nodes are ignored.
    static let maxContacts = Membership.memberLimit

    private let lifetime: Nanoseconds
    private var links: [Link] = []
    /// The reports that have not expired.
    private(set) var contacts: [Contact] = []

    init(electionTimeout: Nanoseconds) { lifetime = AutomationTimes.reportLifetime(electionTimeout: electionTimeout) }

    /// The newest report of a name.
    func contact(named name: String) -> Contact? { contacts.first { $0.report.peerAddress == name } }

    /// The address at which another node was last seen.
    func learnedAddress(of name: String) -> String? { links.first { $0.name == name }?.learnedAddress }

    var hints: [AddressHint] {
        links.compactMap { link in link.learnedAddress.map { AddressHint(name: link.name, address: $0) } }
    }

    /// Why a name has no report, for people.
    func describeSilence(of name: String) -> String {
        "\(name) \(links.first { $0.name == name }?.refusal ?? "does not answer")"
    }

    // MARK: Links

    /// Keeps links to these names and to no other.
    mutating func setLinks(to names: [String], _ sessions: inout SessionTable, _ output: inout TurnOutput) {
        for index in links.indices where !names.contains(links[index].name) { close(index, &sessions, &output) }
        links = names.map { name in links.first { $0.name == name } ?? Link(name: name) }
    }

    /// Dials, and forgets the reports and connections of nodes that do not answer.
    mutating func maintain(now: MonotonicTime, _ sessions: inout SessionTable, _ output: inout TurnOutput) {
        contacts.removeAll { now - $0.receivedAt > lifetime }
        for index in links.indices {
            if let request = links[index].request, now - request.sentAt > lifetime { close(index, &sessions, &output) }
            guard links[index].connection == nil, links[index].dialsInProgress < PeerLink.maxDials,
                links[index].attemptedAt.map({ now - $0 >= dialInterval(of: links[index]) }) ?? true
            else { continue }
            let link = links[index]
            let address = link.dialsLearnedAddress ? link.learnedAddress ?? link.name : link.name
            links[index].dialsLearnedAddress.toggle()
            links[index].dialsInProgress += 1
            links[index].attemptedAt = now
            output.append(.dial(.declared(link.name), address: address))
        }
    }

    /// A machine that refuses connections may be restarting, and must hear an objection before its first election.
    private func dialInterval(of link: Link) -> Nanoseconds {
        link.hasFailed.atName && link.dialsInProgress == 0
            ? AutomationTimes.checkInterval / 2 : AutomationTimes.dialInterval
    }

    /// Whether each declared name has answered or failed.
    var hasHeardAll: Bool {
        links.allSatisfy { $0.isHeard || $0.hasFailed.atName && ($0.hasFailed.elsewhere || $0.learnedAddress == nil) }
    }

    /// The name that a connection was dialed for.
    func name(of connection: ConnectionID) -> String? { links.first { $0.connection == connection }?.name }

    /// Records the result of a dial.
    /// - Returns: False if its connection is not needed.
    mutating func recordDial(of name: String, _ connection: ConnectionID?, isAtName: Bool = true) -> Bool {
        guard let index = links.firstIndex(where: { $0.name == name }) else { return false }
        links[index].dialsInProgress = max(0, links[index].dialsInProgress - 1)
        guard let connection, links[index].connection == nil else { return false }
        (links[index].connection, links[index].isAtName, links[index].hasFailed) = (
            connection, isAtName, (false, false)
        )
        return true
    }

    func isDialedAtName(_ connection: ConnectionID) -> Bool {
        links.contains { $0.connection == connection && $0.isAtName }
    }

    /// Records a failed dial. Its error counts only at the name, because other addresses may be out of date.
    mutating func recordDialFailure(of name: String, at address: String, _ error: LinkError) {
        _ = recordDial(of: name, nil)
        guard let index = links.firstIndex(where: { $0.name == name }), links[index].connection == nil else { return }
        guard address == name else { return links[index].hasFailed.elsewhere = true }
        links[index].hasFailed.atName = true
        // The errors of a lost machine alternate, and a message is logged only if it lasts.
        links[index].refusal = error.kind == .silent ? nil : "does not answer (\(error.text))"
    }

    /// Records that a dialed connection has ended.
    mutating func recordLoss(of connection: ConnectionID, refusal: String? = nil) {
        guard let index = links.firstIndex(where: { $0.connection == connection }) else { return }
        (links[index].connection, links[index].request, links[index].refusal) = (nil, nil, refusal)
        if links[index].isAtName { links[index].isHeard = true }
    }

    /// Records an address of a name, and dials it next.
    mutating func learnAddress(_ address: String, of name: String) {
        guard let index = links.firstIndex(where: { $0.name == name }), address != name,
            links[index].learnedAddress != address
        else { return }
        (links[index].learnedAddress, links[index].dialsLearnedAddress) = (address, true)
        if links[index].connection == nil { links[index].attemptedAt = nil }
    }

    private mutating func close(_ index: Int, _ sessions: inout SessionTable, _ output: inout TurnOutput) {
        guard let connection = links[index].connection else { return }
        recordLoss(of: connection)
        sessions.remove(connection)
        output.append(.close(connection))
    }

    // MARK: Reports

    /// The open connections without a request in flight, whose last one is at least this old.
    func idleLinks(olderThan age: Nanoseconds, now: MonotonicTime) -> [(name: String, connection: ConnectionID)] {
        links.compactMap { link in
            guard let connection = link.connection, link.request == nil,
                link.attemptedAt.map({ now - $0 >= age }) ?? true
            else { return nil }
            return (link.name, connection)
        }
    }

    mutating func recordRequest(_ sequence: UInt64, on connection: ConnectionID, now: MonotonicTime) {
        guard let index = links.firstIndex(where: { $0.connection == connection }) else { return }
        (links[index].request, links[index].attemptedAt) = ((sequence, now), now)
    }

    /// Records the response on a dialed connection.
    /// - Returns: False if there was no request, or another node answers than was dialed.
    mutating func recordResponse(_ report: NodeReport, on connection: ConnectionID, now: MonotonicTime) -> Bool {
        guard let index = links.firstIndex(where: { $0.connection == connection }),
            links[index].name == report.peerAddress,
            links[index].response.process != report.process || links[index].response.sequence < report.sequence,
            let request = links[index].request.take()
        else { return false }
        (links[index].refusal, links[index].isHeard) = (nil, true)
        links[index].response = (report.process, report.sequence)
        if let position = record(report, now: now) { contacts[position].answered = request }
        return true
    }

    /// Records a report, unless a newer one of the same process has overtaken it.
    /// - Returns: The position of its contact. Nil if there is no room.
    @discardableResult
    mutating func record(_ report: NodeReport, now: MonotonicTime) -> Int? {
        guard let index = contacts.firstIndex(where: { $0.report.peerAddress == report.peerAddress }) else {
            let isDeclared = links.contains { $0.name == report.peerAddress }
            guard isDeclared || contacts.count < Self.maxContacts else { return nil }
            contacts.append(Contact(report: report, receivedAt: now))
            return contacts.count - 1
        }
        if contacts[index].report.process != report.process {
            contacts[index] = Contact(report: report, receivedAt: now)
        } else if contacts[index].report.sequence < report.sequence {
            let known = contacts[index].report.membership
            (contacts[index].report, contacts[index].receivedAt) = (report, now)
            if report.membership == nil { contacts[index].report.membership = known }
        }
        return index
    }
}

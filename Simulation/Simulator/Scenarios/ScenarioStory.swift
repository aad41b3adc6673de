/// What has happened in one run of a ``Scenario``. Times are in milliseconds.
package struct ScenarioStory: Codable, Hashable, Sendable {
    package struct Line: Codable, Hashable, Sendable {
        package var at: Int
        package var text: String
        /// Whether the scenario has caused this directly.
        package var isFault = false
    }

    /// The figures of a lease, from the end of the setup.
    package struct Lease: Codable, Hashable, Sendable {
        package var name: String
        /// How long no running client considered itself the holder. A paused client does not run.
        package var timeWithoutHolder = 0
        /// How long several clients considered themselves the holder.
        package var timeWithTwoHolders = 0
        package var refusedWrites = 0
    }

    package var lines: [Line] = []
    package var leases: [Lease] = []
    /// What the faults have done that the guarantees exclude.
    package var breachedAssumptions: [String] = []
    /// Why the run could not do what the file says. The run has ended there.
    package var obstacle: String?
    /// The processes that each fault has hit, by its position in the plan.
    package var targets: [[Int]] = []
}

/// Formats milliseconds as seconds with one decimal, for example `8.7 s`.
package func roundedSeconds(_ milliseconds: Int) -> String {
    let tenths = (milliseconds + 50) / 100
    return "\(tenths / 10).\(tenths % 10) s"
}

extension Scenario.Step {
    /// The sentences for the beginning and the end of the fault.
    /// - Parameter others: The other side of a network fault, or nil if the file names none.
    func sentences(about who: String, others: String?) -> (beginning: String, end: String) {
        let otherSide = others ?? "all others"
        let links = others.map { "on the links of \(who) to \($0)" } ?? "on all links of \(who)"
        return switch kind {
        case .partition: ("a partition cuts \(who) off from \(otherSide)", "the partition of \(who) heals")
        case .oneWayPartition: ("no packet gets from \(who) to \(otherSide)", "packets from \(who) arrive again")
        case .lostPackets:
            ("\(links), \(Double(strength) / 100) % of the packets are lost", "packets of \(who) are no longer lost")
        case .delayedPackets:
            ("\(links), packets are delayed by up to \(strength) ms", "packets of \(who) are no longer delayed")
        case .crash: ("a crash ends \(who)", "the operator starts \(who) again")
        case .restart: ("the operator stops \(who)", "the operator starts \(who) again")
        case .pause: ("a pause freezes \(who)", "the pause of \(who) ends")
        case .slowDisk:
            ("each disk operation of \(who) takes \(strength) ms", "new disk operations of \(who) are fast again")
        case .hungDisk: ("disk operations of \(who) hang", "disk operations of \(who) continue")
        case .fullDisk: ("no disk space is left on \(who)", "there is disk space on \(who) again")
        case .lostDisk: ("the data of \(who) is lost", "the operator starts \(who) without data")
        case .wrongClock:
            (
                "time runs at \(Double(1_000_000 + strength) / 10_000) % of its speed for \(who)",
                "time runs normally for \(who) again"
            )
        }
    }
}

/// A property that the simulator checks. `Simulation/Reference/Properties.md` describes each property.
///
/// The raw value is the property's number. Reports, JSON output and the manual use these numbers, so never change one.
/// A number must be below 64, because ``Findings`` keeps the disabled properties in the bits of one word.
package enum Property: Int, CaseIterable, Codable, Sendable {
    case moduleInvariants = 0
    case oneLeaderPerTerm = 1
    case oneVotePerTerm = 2
    case nothingGoesBack = 3
    case logMatching = 4
    case leaderCompleteness = 5
    case stateMachineSafety = 6
    case commitsAreDurable = 7
    case acknowledgedDataIsDurable = 8
    case recoveryLosesNothing = 9
    case committedEntriesAreNeverLost = 10
    case mutualExclusion = 11
    case noEarlyExpiration = 12
    case tokensIncrease = 13
    case fencingWorks = 14
    case endedClaimsStayEnded = 15
    case abandonedLeasesBecomeFree = 16
    case linearizability = 17
    case readsAreCurrent = 18
    case watchesAreComplete = 19
    case requestsTakeEffectOnce = 20
    case membershipsOverlap = 21
    case livenessAfterHealing = 22
    case termsStayStable = 23
    case limitsHold = 24
    case waitersAreGrantedInOrder = 25
    case fleetIsNotVacuous = 26
    case clockEvidenceIsTrue = 27
    case wrongClocksStepDown = 28
    case identitiesAreSeparate = 29
    case removedNodesChangeNothing = 30
    case noEffectWithoutRight = 31
    case blockedIdentitiesAreDisconnected = 32
    case credentialsAreCurrent = 33
    case auditLinesAreEqual = 34
    case recordsAreFencedAndVersioned = 35
    case keysEndWithTheirSession = 36
    case cutOffNodesAreNotReady = 37
    case httpClientsKeepTheirLeases = 38
    case freeLeasesReachHTTPClients = 39
    case gatewaysRespondWhenTheyShould = 40
    case entriesCostNoMoreThanEstimated = 41
    case powerlessIdentitiesCauseNoEntry = 42
    case declaredNodesInitializeOneCluster = 43
    case automationKeepsLiveMajority = 44
    case membersAreNotExchangedWithoutCause = 45
    case noLeaseIsLostAtFailover = 46
    case oneElectionPerFailover = 47
    case failoverCausesFewDials = 48
    case commandIsDeadBeforeNextGrant = 49
    case leaderWithLowDiskStepsDown = 50
    case slowClusterKeepsWorking = 51
    case diskCopiesDoNotVote = 52
    case healthyMajorityServes = 53
    case mistakesGiveNoSecondHolder = 54
    case overloadEndsWithItsCause = 55
    case onlyFinishedWorkSucceeds = 56
    case jobStatesFollowSchedules = 57

    /// The short description that reports print after the number.
    package var title: String {
        switch self {
        case .moduleInvariants: "module invariant"
        case .oneLeaderPerTerm: "one leader per term"
        case .oneVotePerTerm: "one vote per term and node"
        case .nothingGoesBack: "term, vote, commit and applied index never go back"
        case .logMatching: "log matching"
        case .leaderCompleteness: "leader completeness"
        case .stateMachineSafety: "state machine safety"
        case .commitsAreDurable: "commits are durable on a quorum"
        case .acknowledgedDataIsDurable: "acknowledged data is durable"
        case .recoveryLosesNothing: "recovery keeps acknowledged data"
        case .committedEntriesAreNeverLost: "committed entries are never lost"
        case .mutualExclusion: "mutual exclusion in true time"
        case .noEarlyExpiration: "no early expiration"
        case .tokensIncrease: "tokens increase"
        case .fencingWorks: "fenced resources reject older tokens"
        case .endedClaimsStayEnded: "ended claims stay ended"
        case .abandonedLeasesBecomeFree: "abandoned leases become free in time"
        case .linearizability: "linearizability"
        case .readsAreCurrent: "reads are current"
        case .watchesAreComplete: "watches are complete and in order"
        case .requestsTakeEffectOnce: "each request takes effect once"
        case .membershipsOverlap: "memberships overlap"
        case .livenessAfterHealing: "liveness after healing"
        case .termsStayStable: "terms do not grow without bound"
        case .limitsHold: "queues stay within limits"
        case .waitersAreGrantedInOrder: "waiters are granted in order"
        case .fleetIsNotVacuous: "the fleet is not vacuous"
        case .clockEvidenceIsTrue: "clock evidence is true"
        case .wrongClocksStepDown: "a leader with a wrong clock steps down"
        case .identitiesAreSeparate: "commands affect only their own identity"
        case .removedNodesChangeNothing: "removed nodes change nothing"
        case .noEffectWithoutRight: "no effect without a right"
        case .blockedIdentitiesAreDisconnected: "blocked identities are disconnected"
        case .credentialsAreCurrent: "credentials are valid at once, or no more"
        case .auditLinesAreEqual: "audit lines are equal on all nodes"
        case .recordsAreFencedAndVersioned: "records are fenced and versioned"
        case .keysEndWithTheirSession: "keys end with their session"
        case .cutOffNodesAreNotReady: "nodes that are cut off are not ready"
        case .httpClientsKeepTheirLeases: "HTTP clients keep their leases"
        case .freeLeasesReachHTTPClients: "free leases reach HTTP clients"
        case .gatewaysRespondWhenTheyShould: "gateways respond when they should"
        case .entriesCostNoMoreThanEstimated: "entries cost no more than estimated"
        case .powerlessIdentitiesCauseNoEntry: "powerless identities cause no entry"
        case .declaredNodesInitializeOneCluster: "declared nodes initialize one cluster"
        case .automationKeepsLiveMajority: "the automation keeps a live majority"
        case .membersAreNotExchangedWithoutCause: "members are not exchanged without cause"
        case .noLeaseIsLostAtFailover: "no lease is lost at a failover"
        case .oneElectionPerFailover: "one election for each failover"
        case .failoverCausesFewDials: "a failover causes few dials"
        case .commandIsDeadBeforeNextGrant: "a command is dead before the next grant"
        case .leaderWithLowDiskStepsDown: "a leader with a low disk steps down"
        case .slowClusterKeepsWorking: "a slow cluster keeps working"
        case .diskCopiesDoNotVote: "copies of disks do not vote"
        case .healthyMajorityServes: "a healthy majority serves"
        case .mistakesGiveNoSecondHolder: "mistakes give no second holder or outage"
        case .overloadEndsWithItsCause: "an overload ends with its cause"
        case .onlyFinishedWorkSucceeds: "only finished work succeeds"
        case .jobStatesFollowSchedules: "the states of jobs follow their schedules"
        }
    }
}

extension Property {
    /// A comparison with its own count, because it could be skipped while the rest of its property is evaluated.
    enum Part: Int, CaseIterable {
        case equalSnapshots = 64
        case durableReplies, exclusionOverHTTP, tokensAfterRestore, tokensAfterReinstall, linearizabilitySearch
        case credentialConnections, credentialCommands, recordWriters, progressAfterRestore
        case missedJobs, lostRuns, overdueJobs, failingJobs
    }

    /// The numbers of parts follow those of all properties.
    static let counterCount = Part.equalSnapshots.rawValue + Part.allCases.count

    /// The properties and parts whose evaluations are counted.
    package static let counters: [(number: Int, name: String)] =
        Property.allCases.map { ($0.rawValue, "property \($0.rawValue)") }
        + Part.allCases.map { ($0.rawValue, "\($0)") }
}

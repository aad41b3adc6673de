internal import LeaseStateMachine
package import LeaseholdBase
internal import LeaseholdJournal
internal import LeaseholdPeerWire
package import LeaseholdWire
internal import Raft

/// Finds what a node reports about itself.
package enum SelfCheck {
    /// What `status` shows if it asks only this node.
    package static func diagnosis(by replica: Replica, now: TimeReading) -> Diagnosis {
        Diagnosis(members: replica.raft.membership.memberStatuses, conditions: conditions(knownTo: replica, now: now))
    }
    /// The node's own condition, followed by those that other members have reported to it.
    static func conditions(knownTo replica: Replica, now: TimeReading) -> [NodeCondition] {
        var conditions = [condition(of: replica, now: now)]
        for contact in replica.automation.value.discovery.contacts {
            let (report, node) = (contact.report, contact.report.identity.node)
            guard let condition = report.condition, condition.node == node, report.cluster == replica.cluster,
                let member = replica.raft.membership.member(node),
                member.incarnation == report.identity.incarnation || report.fault?.isReplaceable == true,
                member.peerAddress == report.peerAddress
            else { continue }
            // The last report of a process outlives it.
            let downSince = replica.health.outages.peer(node)?.downSince ?? .never
            if replica.peers.connection(to: node) != nil || contact.receivedAt > downSince {
                conditions.append(condition)
            }
        }
        return conditions
    }

    static func condition(of replica: Replica, now: TimeReading) -> NodeCondition {
        var condition = NodeCondition(node: replica.configuration.id, role: replica.role)
        guard replica.isInitialized else { return condition }
        condition.version = replica.configuration.version.number
        condition.isUpToDate = replica.raft.leader != nil && replica.staleness(at: now) <= NodeStatus.maxStaleness
        condition.isReady = now.monotonic < replica.readyUntil
        condition.problems = problems(of: replica, now: now.monotonic)
        condition.verdict = replica.verdict
        guard !replica.peers.isWithdrawn else { return condition }
        for member in replica.raft.membership.members where member.id != condition.node {
            var link = NodeCondition.Link(to: member.id)
            if replica.peers.connection(to: member.id) == nil {
                let peer = replica.health.outages.peer(member.id)
                link.error =
                    replica.automation.value.otherDirectory(at: member, of: replica.cluster) ?? peer?.lastError
                    ?? .noAnswer
                link.isOutage = peer.map { $0.downSince + ProblemLog.delay <= now.monotonic } ?? false
            }
            condition.links.append(link)
        }
        return condition
    }

    /// Why this leader cannot grant new leases. A planned quarantine is a problem of its own.
    private static func outage(of replica: Replica, now: MonotonicTime) -> Problem? {
        guard replica.isLeader else { return nil }
        func problem(_ cause: String, next: String) -> Problem { Problem(.notGranting, cause, next: next) }
        let isStalled = replica.health.outages.isCommitStalled(at: replica.raft.commitIndex, now: now)
        let effect = isStalled ? "no lease is granted or renewed" : "no new lease is granted"
        if !replica.hasSpaceForLeases() {
            return problem("\(effect), because no majority of the voters has disk space", next: "see each disk_low")
        }
        if isStalled {
            let cause = "\(effect), because no majority of the voters stores new entries"
            return problem(cause, next: "repair the disks or links that the other problems name")
        }
        if replica.machine.isQuarantineHeld {
            let cause = "\(effect), because a declared node belongs to another working cluster"
            return problem(cause, next: "see the problem restore_conflict")
        }
        guard replica.machine.isFull else { return nil }
        return problem(
            "leases with new names are refused, because the state is full", next: "see the problem state_full")
    }

    /// For another kind of problem, add a ``ProblemCode`` and a line here. Only the leader reports what all nodes share.
    private static func problems(of replica: Replica, now: MonotonicTime) -> [Problem] {
        // A report has room for a few problems only, so the outage comes first.
        var problems = [outage(of: replica, now: now)].compactMap(\.self) + replica.driverProblems
        func has(_ code: ProblemCode) -> Bool { problems.contains { $0.code == code } }
        func add(_ code: ProblemCode, _ cause: String, next: String) {
            if !has(code) { problems.append(Problem(code, cause, next: next)) }
        }
        if replica.journal.isOutOfSpace {
            add(.diskLow, "its disk is full", next: "free some space")
        } else if replica.journal.isDiskLow {
            add(
                .diskLow, "its journal has almost reached its limit on disk",
                next: "look for snapshot_failed in its log")
        }
        if replica.isDiskBehind, !has(.diskHung), !replica.journal.isOutOfSpace {
            add(.diskSlow, "its disk does not store new entries in time", next: SyncHistory.advice)
        }
        // A follower that lags may not know that the change has finished.
        if replica.raft.membership.isJoint, replica.isLeader || replica.raft.leader == nil {
            problems.append(replica.raft.membership.pendingChange)
        }
        if let defect = replica.health.integrity.defect { add(.stateDisputed, defect, next: StateComparison.advice) }
        if case let nodes = replica.automation.value.differingStates, !nodes.isEmpty {
            add(
                .stateDisputed, "its state differs from that of node \(NodeID.list(nodes))",
                next: StateComparison.advice)
        }
        if replica.clockStatus.isOutlier {
            add(.clockWrong, "its clock runs \(replica.clockStatus.name)", next: "repair its clock source")
        }
        if let problem = replica.health.date.problem { add(problem.code, problem.cause, next: problem.nextStep) }
        if replica.isLeader, replica.machine.quarantineRemaining > .zero, !replica.machine.isQuarantineHeld {
            let remaining = formatRemaining(replica.machine.quarantineRemaining)
            add(
                .quarantine, "no leases are granted for another \(remaining): the cluster was restored from a backup",
                next: "wait, or see leasehold backup end-quarantine --help")
        }
        if replica.isLeader, let cause = replica.machine.fullnessWarning {
            add(.stateFull, cause, next: "find the leak with leasehold list, or raise the setting state-bytes")
        }
        problems += replica.health.clients.problems(replica.machine.rights, now: now)
        let leader = replica.raft.leader.flatMap(replica.raft.membership.member)
        return problems + replica.automation.value.problems(in: replica.cluster, leader: leader)
    }
}

extension Replica {
    var role: NodeRole {
        switch raft.currentRole {
        case .leader: .leader
        case .candidate, .preCandidate: .candidate
        case .follower, .stopped: raft.membership.learners.contains(configuration.id) ? .learner : .follower
        }
    }
}

extension Membership {
    /// Describes a joint membership.
    var pendingChange: Problem {
        let (old, new) = (NodeID.list(outgoing), NodeID.list(voters))
        return Problem(
            .changePending,
            "the change of the voters from \(old) to \(new) has not finished, and needs a majority of both",
            next: "start or repair the missing voters, and keep their data")
    }

    var memberStatuses: [MemberStatus] {
        members.map {
            MemberStatus(
                node: $0.id, isVoter: isVoter($0.id), peerAddress: $0.peerAddress, clientAddress: $0.clientAddress)
        }
    }
}

extension Automation {
    fileprivate func problems(in cluster: ClusterID, leader: Member?) -> [Problem] {
        var problems: [Problem] = []
        if stopWait != nil {
            let cause = "it was asked to stop, and serves while the majority needs it"
            problems.append(Problem(.stopWaiting, cause, next: "start the missing voters"))
        }
        let successor = leader == nil ? successor(of: cluster) : nil
        if let objection = objections.current, objection.cluster != successor { problems.append(objection.problem) }
        switch fault {
        case .rolledBack:
            let next =
                joinRequest == nil
                ? "start the other nodes, or run leasehold backup restore"
                : "wait until it has joined with a new ID"
            problems.append(
                Problem(.diskRolledBack, "its data directory is an old copy, so it does not vote", next: next))
        case .diverged:
            let cause = "it has committed entries that the cluster has lost"
            problems.append(Problem(.logDiverged, cause, next: Enrollment.divergenceAdvice))
        case .stateDiverged:
            let next =
                hasDivergedBefore
                ? Enrollment.repeatedDivergenceAdvice : "wait until it has joined with a new ID, and check its memory"
            problems.append(
                Problem(.stateDiverged, "its state differs from the majority's, so it does not serve", next: next))
        case nil: break
        }
        if let problem = rivalProblem(in: cluster, successor: successor) { problems.append(problem) }
        guard let leader else { return problems }
        guard leader.peerAddress == declaration.own.peerAddress else {
            if let list = discovery.contact(named: leader.peerAddress)?.report.declared, list != declaration.list.names
            {
                problems.append(
                    Problem(
                        .nodeListsDiffer, "it has another list of nodes than the leader",
                        next: "give all nodes the same"))
            }
            return problems
        }

        if state == .waiting {
            problems.append(
                Problem(
                    .automationWaiting, "the automation waits: \(message)",
                    next: "see the manual: operate/declared-nodes.md"))
        }
        return problems
    }

    /// What answers at the name of a member, unless that is the member.
    fileprivate func otherDirectory(at member: Member, of cluster: ClusterID) -> LinkError? {
        guard let report = discovery.contact(named: member.peerAddress)?.report,
            report.identity.incarnation != member.incarnation
        else { return nil }
        let directory =
            switch report.cluster {
            case .uninitialized: "an empty data directory"
            case cluster: "the data directory of node \(report.identity.node)"
            default: "a data directory of another cluster"
            }
        return LinkError(.otherDirectory, "it is running with \(directory)")
    }
}

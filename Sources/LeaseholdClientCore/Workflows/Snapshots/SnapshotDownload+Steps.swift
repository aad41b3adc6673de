package import LeaseholdBase
import LeaseholdWire

/// The requests of a download, and how it handles the answers.
extension SnapshotDownload {
    /// Sends the next request if it is due. Call this in every turn before ``ClientCore/endTurn(now:)``.
    package mutating func step(_ core: inout ClientCore, now: MonotonicTime) {
        adopt(core.clusterID)
        guard !isFinished, request == nil, now >= nextRequestAt else { return }
        do throws(SubmissionError) { request = try submitRequest(to: &core, now: now) } catch {
            // Try again after a delay, because the core may have room for a request by then.
            nextRequestAt = now + options.retryDelay
        }
    }

    /// Binds the download to the first cluster that the client knows. Later calls have no effect.
    private mutating func adopt(_ known: ClusterID) {
        if cluster == .uninitialized { cluster = known }
    }

    private func submitRequest(
        to core: inout ClientCore, now: MonotonicTime
    ) throws(SubmissionError) -> RequestHandle {
        // If the client has moved to another cluster, send a harmless request. When it completes, `handleCompletion`
        // notices the move and fails the download.
        guard core.clusterID == cluster else { return try core.getMembers(timeout: options.timeout, now: now) }
        switch stage {
        case .index: return try core.getReadIndex(timeout: options.timeout, now: now)
        case .members, .over: return try core.getMembers(timeout: options.timeout, now: now)
        case .begin:
            return try core.getSnapshot(
                .begin(atLeast: minimumIndex ?? .zero, timeout: options.timeout), at: servers[serverIndex].address,
                timeout: options.timeout,
                now: now)
        case .chunk:
            guard let reference else { throw .shutDown }
            return try core.getSnapshot(
                .chunk(reference, offset: offset, count: options.chunkBytes), at: servers[serverIndex].address,
                timeout: options.timeout, now: now)
        }
    }

    /// Handles the completion of a request. Requests that this download did not send are ignored.
    package mutating func handleCompletion(
        of handle: RequestHandle, _ result: RequestResult, _ core: borrowing ClientCore, now: MonotonicTime
    ) -> [Event] {
        guard handle == request else { return [] }
        request = nil
        adopt(core.clusterID)
        guard core.clusterID == cluster else { return fail(.clusterChanged(from: cluster, to: core.clusterID)) }
        var events: [Event] = []
        switch (stage, result) {
        case (.index, .done(.readIndex(let index))):
            minimumIndex = index
            advance(to: .members, now: now)
        case (.members, .done(.members(let list))):
            chooseServers(from: list, leader: core.knownLeader)
            if servers.isEmpty {
                return fail(
                    options.node.map { .unknownNode($0) }
                        ?? .notDone(.unreachable(Refusal(.unreachable, message: "no node can serve"))))
            }
            advance(to: .begin, now: now)
        case (.begin, .done(.snapshot(.begun(let found)))):
            if let failure = begin(found, &events, now: now) { return fail(failure) }
        case (.chunk, .done(.snapshot(.chunk(let chunk)))):
            guard chunk.reference == reference, chunk.offset == offset else {
                return retry(.notDone(.abandoned), now: now)
            }
            offset += chunk.bytes.count
            events.append(.bytes(chunk.bytes))
            advance(to: .chunk, now: now)
            if offset == chunk.reference.byteCount {
                stage = .over
                events.append(.complete)
            }
        case (_, .notDone(let reason)): return handleFailure(reason, now: now)
        // Only an unknown outcome or an answer of the wrong kind remains. Neither should happen for a read, so treat it
        // as a failed request.
        default: return retry(.notDone(.abandoned), now: now)
        }
        return events
    }

    /// Reports that the downloaded snapshot is unreadable. The next server is asked for one.
    package mutating func rejectSnapshot(_ core: borrowing ClientCore, now: MonotonicTime) -> [Event] {
        guard !hasFailed, let server else { return [] }
        (reference, offset, request) = (nil, 0, nil)
        removeServer()
        guard !servers.isEmpty else { return fail(.damaged(server)) }
        advance(to: .begin, now: now)
        return []
    }

    private mutating func advance(to next: Stage, now: MonotonicTime) {
        stage = next
        lastProgressAt = now
        waitingSince = nil
        nextRequestAt = now
    }

    private mutating func fail(_ failure: SnapshotDownloadError) -> [Event] {
        (stage, hasFailed) = (.over, true)
        return [.failed(failure)]
    }

    /// Chooses the order in which nodes are asked for the snapshot: followers, then the leader, then learners. Nodes
    /// that are reported as unhealthy move to the end. The commit index selects the first follower, so that downloads
    /// are spread over the followers.
    private mutating func chooseServers(from list: MemberList, leader: NodeID?) {
        let candidates = list.members.filter { options.node == nil || $0.node == options.node }
        func servers(where isWanted: (MemberList.Item) -> Bool) -> [Server] {
            candidates.filter(isWanted).map { Server(node: $0.node, address: $0.clientAddress) }
        }
        let followers = servers { $0.isVoter && $0.node != leader }
        let first = followers.isEmpty ? 0 : Int((minimumIndex?.rawValue ?? 0) % UInt64(followers.count))
        self.servers = Array(followers[first...] + followers[..<first])
        self.servers += servers { $0.isVoter && $0.node == leader }
        self.servers += servers { !$0.isVoter }
        let ordered = self.servers
        self.servers =
            ordered.filter { !list.unhealthy.contains($0.node) } + ordered.filter { list.unhealthy.contains($0.node) }
    }

    /// Begins or continues the download of the snapshot that a node has offered.
    private mutating func begin(
        _ found: SnapshotReference, _ events: inout [Event], now: MonotonicTime
    ) -> SnapshotDownloadError? {
        // A correct node never offers a snapshot that is older than the requested index.
        guard found.index >= (minimumIndex ?? .zero) else { return .damaged(servers[serverIndex].node) }
        if found != reference {
            restartCount += 1
            if restartCount > SnapshotDownloadOptions.maxRestarts { return .tooManyRestarts(servers[serverIndex].node) }
            (reference, offset) = (found, 0)
            events.append(.began(found, from: servers[serverIndex].node))
        }
        advance(to: .chunk, now: now)
        return nil
    }

    private mutating func handleFailure(_ reason: NotDone, now: MonotonicTime) -> [Event] {
        switch (stage, reason) {
        case (_, .shutDown): return fail(.notDone(reason))
        case (.chunk, .refused(let refusal)) where refusal.code == .backupInterrupted:
            // The node has replaced its snapshot, or has restarted, so ask it for a snapshot again. The bytes
            // downloaded so far are kept only if the node offers the identical snapshot.
            stage = .begin
            nextRequestAt = now + options.retryDelay
            return failIfStalled(.notDone(reason), now: now)
        case (.begin, .refused(let refusal)) where refusal.code == .inProgress:
            let since = waitingSince ?? now - options.timeout
            waitingSince = since
            (lastProgressAt, nextRequestAt) = (now, now)
            guard now - since >= options.creationTimeout else { return [] }
            // This node has taken too long to create the snapshot. Ask the next node, which may be faster.
            let slowNode = servers[serverIndex].node
            removeServer()
            return servers.isEmpty ? fail(.creationTimedOut(slowNode)) : []
        case (.begin, .refused(let refusal)) where !refusal.isTransient: return skipServer(reason, now: now)
        // This node has declined the request, but another node may allow it: a follower may not have applied a new
        // access rule yet.
        case (.begin, .declined), (.chunk, .declined): return skipServer(reason, now: now)
        case (.index, .refused(let refusal)) where !refusal.isTransient,
            (.members, .refused(let refusal)) where !refusal.isTransient:
            return fail(.notDone(reason))
        default: return retry(downloadError(for: reason), now: now)
        }
    }

    /// Continues without a node that will never serve the snapshot.
    private mutating func skipServer(_ reason: NotDone, now: MonotonicTime) -> [Event] {
        (stage, nextRequestAt) = (.begin, now)
        removeServer()
        return servers.isEmpty ? fail(.notDone(reason)) : []
    }

    /// Converts the failure of a request to the error of the download. If the options name one node and that node is
    /// silent, the error is `unresponsive`, so that the user can tell this from a cluster without a leader.
    private func downloadError(for reason: NotDone) -> SnapshotDownloadError {
        guard stage == .begin || stage == .chunk, let node = options.node else { return .notDone(reason) }
        switch reason {
        case .unreachable(let refusal) where refusal.code == .wrongCluster || refusal.code == .notSupported:
            return .notDone(reason)
        case .unreachable, .abandoned: return .unresponsive(node)
        default: return .notDone(reason)
        }
    }

    /// Repeats the request after a delay: at the same node if it was serving recently, and otherwise at the next one.
    private mutating func retry(_ failure: SnapshotDownloadError, now: MonotonicTime) -> [Event] {
        nextRequestAt = now + options.retryDelay
        switch stage {
        case .index, .members, .over: break
        case .begin: useNextServer()
        case .chunk: if now - lastProgressAt >= options.serverRetryTime { useNextServer() }
        }
        return failIfStalled(failure, now: now)
    }

    /// Asks the next server. If it has the identical snapshot, the download continues at the same offset.
    private mutating func useNextServer() {
        stage = .begin
        serverIndex = (serverIndex + 1) % servers.count
        waitingSince = nil
    }

    /// Stops asking the current server.
    private mutating func removeServer() {
        servers.remove(at: serverIndex)
        if serverIndex == servers.count { serverIndex = 0 }
        waitingSince = nil
    }

    private mutating func failIfStalled(_ failure: SnapshotDownloadError, now: MonotonicTime) -> [Event] {
        // Allow at least one request timeout for each server, because all servers but the last may be down.
        let each = options.timeout * Int64(servers.count)
        // If the options name one node and that node does not begin the download, give up after the time of one
        // request.
        let isRefused = stage == .begin && options.node != nil
        let limit = isRefused ? options.timeout - options.retryDelay : max(options.stallTimeout, each)
        return now - lastProgressAt >= limit ? fail(failure) : []
    }
}

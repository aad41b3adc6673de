internal import LeaseholdBase
internal import LeaseholdClientCore

extension LeaseClient {
    /// Registers a member of a service while a body runs. Others find it with ``members(of:consistency:timeout:)``.
    ///
    /// The body starts at once, also while the cluster cannot be reached. The member is registered in the background,
    /// again after every loss, and its registration is renewed. An outage of the cluster, or a pause of the process,
    /// does not cancel the body. A member that has died disappears after its TTL. Each registration is reported as
    /// ``Event/registered(name:claimID:token:remaining:)``.
    ///
    /// If the cluster refuses the first registration for a reason that a retry does not change, the body is cancelled,
    /// and the call throws the refusal. Examples are a TTL that is out of range, a name that is used with another
    /// capacity, and TLS settings that no node has ever accepted. A member that was registered once keeps working and
    /// retrying.
    ///
    /// The registration ends when the body returns, when the task is cancelled, and when the client is drained or
    /// stopped. In the last case the body continues: it can finish its work after others no longer find it.
    ///
    /// ```swift
    /// try await client.register("services/api", value: "10.0.0.1:80".utf8, ttl: .seconds(10)) { _ in
    ///     try await server.run()
    /// }
    /// ```
    /// - Parameters:
    ///   - service: The name of the service: 1 to 255 bytes of UTF-8 without control characters.
    ///   - value: Data about the member that others can read, for example its address; at most 4 KiB.
    ///   - ttl: How long a member that has died can still be found.
    ///   - replacementTimeout: How long a ``DisruptionBudget`` counts a lost member as unavailable, if no other member
    ///     replaces it; at most one day.
    ///   - timeout: Limits each request. The default is ``Configuration/requestTimeout``.
    ///   - body: The work of the member. It may change the value of the registration.
    /// - Returns: The result of the body.
    /// - Throws: What the body threw; ``LeaseholdError`` if the registration is invalid. If no cluster would accept it,
    ///   the body did not run. Failures that are retried are reported as ``Event/acquireFailed(name:_:retryAfter:)``.
    public func register<Result: ~Copyable>(
        _ service: String, value: some Sequence<UInt8>, ttl: Duration = .seconds(15),
        replacementTimeout: Duration = .seconds(600),
        timeout: Duration? = nil, _ body: (_ registration: Registration) async throws -> Result
    ) async throws -> Result {
        let options = AcquireOptions(
            service, ttl, value, .none, for: .registration, capacity: Lease.unlimited, lockDelay: replacementTimeout)
        if let refusal = ClientCore.refusal(of: options.acquire(holder: holder)) { throw LeaseholdError(refusal) }
        let name = [UInt8](service.utf8)
        guard unsafe name.span.bytes.isPrintableText else { throw LeaseholdError.refused(.nameInvalid) }
        let (registration, task) = (Registration(options, client: self, timeout), BodyTask())
        // This child task is cancelled and awaited when the body has ended.
        async let _ = registration.maintain(cancelBody: { task.cancel() })
        do {
            let result = try await task.run(body, with: registration, holding: .ofCaller, isolation: #isolation) {
                task.cancel()
            }
            if let refusal = registration.refusal { throw refusal }
            return result
        } catch let cancellation as CancellationError {
            throw registration.refusal ?? cancellation
        }
    }

    /// Finds the members of a service, the oldest registration first.
    ///
    /// The result contains up to 1,000 members, and fewer if their values exceed 256 KiB together.
    /// ``LeaseStatus/holderCount`` of ``get(_:consistency:timeout:)`` is the total number.
    ///
    /// ```swift
    /// let addresses = try await client.members(of: "services/api").compactMap(\.valueString)
    /// ```
    /// - Parameters:
    ///   - service: The name of the service. An unknown service has no members.
    ///   - consistency: Whether the answer must be current. A stale read also works without a leader.
    ///   - timeout: Limits the whole call. The default is ``Configuration/requestTimeout``.
    public func members(
        of service: String, consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws -> [LeaseHolder] {
        try await get(service, consistency: consistency, timeout: timeout).holders
    }
}

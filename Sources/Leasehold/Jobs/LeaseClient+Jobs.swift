internal import LeaseModel
internal import LeaseholdBase
internal import LeaseholdClientCore
internal import LeaseholdSystem

extension LeaseClient {
    /// Runs a body once per day, or another period of the calendar, on one of several clients.
    ///
    /// The start of the call decides its occurrence, such as `2026-12-29`. The client that gets the lease runs the
    /// body, and the others wait. After a success, all calls for that occurrence are skipped. If the body throws, is
    /// stopped, or loses its lease, the call throws, and the next client runs the body.
    ///
    /// The success is recorded with the release of the lease. In an outage, the call keeps trying while the lease is valid,
    /// for five minutes at most. A cancellation, ``drain()`` or ``close(within:)`` ends that wait after a second. If
    /// the release fails, the call reports ``Event/successNotRecorded(name:token:_:)``, and returns the result. Then, or if
    /// the client dies first, another client runs the body again. A second run must therefore be harmless.
    ///
    /// ```swift
    /// let result = try await client.runJob("jobs/report", oncePer: .day, at: "03:00", zone: "UTC") { lease in
    ///     try await makeReport(under: lease.token)
    /// }
    /// if case .skipped(let run) = result { print("the report of \(run.occurrence) is already made") }
    /// ```
    /// - Parameters:
    ///   - name: 1 to 255 bytes of UTF-8 without control characters.
    ///   - period: All clients of a job must use the same period, firing time and zone.
    ///   - firingTime: When the scheduler starts the job: `22:00`, for a week `Sun 22:00`, and for a month `28 22:00`.
    ///     An occurrence lasts until the next firing. A period above an hour needs it.
    ///   - zone: The time zone of the scheduler that starts the job, from the system's database. A firing time
    ///     needs it. Otherwise the default is UTC.
    ///   - maxAttempts: After this many failures of the occurrence on any clients, the call throws
    ///     ``LeaseholdError/Refusal/attemptsExhausted(occurrence:attempts:)``. The default is no limit.
    ///   - force: Whether to run the body whatever has happened before, for a run by hand. It still waits for the
    ///     lease. It neither completes the occurrence nor counts as an attempt.
    ///   - ttl: How long the lease lasts after its last renewal.
    ///   - wait: How long to wait while another client holds the lease, or while it is paused.
    ///   - grace: How long the body may finish after ``Lease/isStopping`` was set. With zero, it is cancelled at once.
    ///   - progressTimeout: The body hangs if it neither checks its lease nor saves for this time.
    ///   - onLoss: What happens at a loss, besides the cancellation of the body.
    ///   - timeout: Limits the acquire, without the time in the queue, and the release after a failure.
    ///   - body: The work. It can read ``Lease/occurrence``.
    /// - Returns: The result of the body, or the run that has completed the occurrence.
    /// - Throws: The same errors as `withLease`.
    @discardableResult
    public func runJob<Value>(
        _ name: String, oncePer period: JobPeriod, at firingTime: String? = nil, zone: String? = nil,
        maxAttempts: Int? = nil, force: Bool = false,
        ttl: Duration = .seconds(15), wait: JobWait = .onePeriod, grace: Duration = .zero,
        progressTimeout: Duration? = nil, onLoss: LossPolicy = .waitForBody, timeout: Duration? = nil,
        _ body: nonisolated(nonsending) (_ lease: Lease) async throws -> Value
    ) async throws -> JobResult<Value> {
        guard let period = period.calendar else {
            throw LeaseholdError.refused(
                .argumentInvalid(
                    "a period must be a week, a month, or whole minutes that divide a day; otherwise use onceFor"))
        }
        return try await runJob(
            name, .calendar(period, at: firingTime, zone: zone), maxAttempts, force, ttl, wait,
            WorkOptions(grace, progressTimeout, onLoss, timeout), body)
    }

    /// Runs a body once for each time of a cron expression, on one of several clients.
    ///
    /// Your scheduler must make the call at those times. The call belongs to the latest scheduled time, such as
    /// `2026-12-29T09:00Z`, and tells the cluster when the next run is due. If no client asks for that run, the job is
    /// ``ScheduledJob/isMissed``.
    ///
    /// `schedule` has the five fields of crontab(5), such as `0 9 * * 1-5`, or is a word such as `@daily`. `zone` is the
    /// time zone of your scheduler. The default wait is the time between this scheduled time and the next. Everything
    /// else is as in ``runJob(_:oncePer:at:zone:maxAttempts:force:ttl:wait:grace:progressTimeout:onLoss:timeout:_:)``.
    @discardableResult
    public func runJob<Value>(
        _ name: String, schedule: String, zone: String, maxAttempts: Int? = nil, force: Bool = false,
        ttl: Duration = .seconds(15), wait: JobWait = .onePeriod, grace: Duration = .zero,
        progressTimeout: Duration? = nil, onLoss: LossPolicy = .waitForBody, timeout: Duration? = nil,
        _ body: nonisolated(nonsending) (_ lease: Lease) async throws -> Value
    ) async throws -> JobResult<Value> {
        try await runJob(
            name, .cron([schedule], zone: zone), maxAttempts, force, ttl, wait,
            WorkOptions(grace, progressTimeout, onLoss, timeout), body)
    }

    /// Runs a body once for an occurrence that you name, such as `2026-Q4`, on one of several clients.
    ///
    /// The occurrence has 1 to 64 bytes without control characters. Never reuse it: the cluster remembers the last 408
    /// that have succeeded. The default wait is one day. Everything else is as in
    /// ``runJob(_:oncePer:at:zone:maxAttempts:force:ttl:wait:grace:progressTimeout:onLoss:timeout:_:)``.
    @discardableResult
    public func runJob<Value>(
        _ name: String, onceFor occurrence: String, maxAttempts: Int? = nil, force: Bool = false,
        ttl: Duration = .seconds(15), wait: JobWait = .onePeriod, grace: Duration = .zero,
        progressTimeout: Duration? = nil, onLoss: LossPolicy = .waitForBody, timeout: Duration? = nil,
        _ body: nonisolated(nonsending) (_ lease: Lease) async throws -> Value
    ) async throws -> JobResult<Value> {
        try await runJob(
            name, .named(occurrence), maxAttempts, force, ttl, wait,
            WorkOptions(grace, progressTimeout, onLoss, timeout), body)
    }

    private func runJob<Value>(
        _ name: String, _ schedule: JobSchedule, _ maxAttempts: Int?, _ isForced: Bool, _ ttl: Duration,
        _ wait: JobWait, _ work: WorkOptions,
        _ body: nonisolated(nonsending) (_ lease: Lease) async throws -> Value
    ) async throws -> JobResult<Value> {
        // The calendar of a simulated cluster advances with its clock.
        let now = thread.environment?.date ?? SystemClocks.wall
        let run = try schedule.run(at: now, maxAttempts: maxAttempts, isForced: isForced)
        var options = AcquireOptions(name, ttl, [], wait.resolved(period: Duration(run.defaultWait)), for: .scoped)
        options.job = run.request
        options.nextRunAt = run.nextRunIn.map { thread.now + $0 }
        let answer: AcquireRequest.Answer
        do throws(LeaseholdError) { answer = try await acquireUnlessDone(options, work.timeout) } catch {
            throw error.forCaller
        }
        switch answer {
        case .alreadyDone(let success):
            return .skipped(ScheduledJob.Run(JobRun(success, reason: .released, isForced: false)))
        case .granted(let tenure):
            let value = try await runScoped(body, under: tenure, work, recordsSuccess: true)
            return .ran(value, occurrence: run.request.occurrence)
        }
    }
}

extension Lease {
    /// The occurrence for which `runJob` has acquired the lease. Nil for other leases.
    public var occurrence: String? { tenure.occurrence }
}

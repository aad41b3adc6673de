/// <reference lib="esnext.disposable" preserve="true" />

import { hostname } from "node:os";
import { SystemClock } from "./clock.js";
import { Identity } from "./credentials.js";
import { createEndpoints } from "./endpoint.js";
import { LeaseholdError } from "./errors.js";
import { resolveSchedule, runJob, warnOfImplausibleNextRun } from "./job.js";
import { lead } from "./lead.js";
import { logWarning } from "./log.js";
import { observe } from "./observe.js";
import { DAY_MS } from "./occurrence.js";
import { PartitionWorker } from "./partition-worker.js";
import { checkToken, flatten, getLease, getMembers, leasePages, recordPages } from "./reads.js";
import { readRecord, writeRecord } from "./records.js";
import { register } from "./registration.js";
import { type HoldOptions, heldUnder, hold, holdOne, withScope } from "./scope.js";
import { CLEANUP_WAIT_MS, Session } from "./session.js";
import {
  checkBigInt,
  checkInteger,
  checkName,
  checkNumber,
  checkOptions,
  checkPrefix,
  DEFAULT_TTL_MS,
  resolveSettings,
} from "./settings.js";
import { ChildController, Completion, doNothing, waitFor } from "./signals.js";
import { checkTestServers } from "./test-servers.js";
import { ThreadLink } from "./thread/link.js";
import type {
  AcquiredLease,
  AcquireOptions,
  CallOptions,
  ClientOptions,
  Data,
  DeleteRecordOptions,
  JobOptions,
  JobResult,
  LeadOptions,
  Lease,
  LeaseHolder,
  LeaseOptions,
  LeaseRecord,
  LeaseStatus,
  ObservedHolder,
  Partition,
  PartitionOptions,
  PutRecordOptions,
  RegisterOptions,
  Registration,
  RetryOptions,
  TokenStatus,
  WatchEvent,
  WatchOptions,
  WorkArguments,
  WorkOptions,
} from "./types.js";
import { follow } from "./watch.js";
import { encodeContent, encodeValue, formatDuration, isClaimID } from "./wire.js";
import { checkWork, stopTimeout } from "./work.js";

const MAX_NAMES = 100;
const VALUE_KEYS = ["ttlMs", "value", "signal"] as const;
const ACQUIRE_KEYS = ["waitMs", "capacity", "lockDelayMs", ...VALUE_KEYS] as const;
const WORK_KEYS = ["graceMs", "progressTimeoutMs", "onLoss", "onLossAfterMs"] as const;
const LEASE_KEYS = [...ACQUIRE_KEYS, ...WORK_KEYS] as const;
const JOB_KEYS = [
  "oncePer",
  "onceFor",
  "nextRun",
  "at",
  "zone",
  "maxAttempts",
  "force",
  "waitMs",
  "ttlMs",
  "signal",
] as const;

/** The implementation of `Client`. */
export class ClusterClient {
  readonly #session: Session;
  /** Aborts when `close` is called. */
  readonly #stop = new AbortController();
  /** The running calls, with the time that their work has to return. */
  readonly #calls = new Map<Promise<unknown>, number>();
  /** The `release` of each lease from `acquire`, until it is called. */
  readonly #releases = new Set<() => Promise<void>>();
  #closed: Promise<void> | undefined;

  constructor(options: ClientOptions = {}, environment: Record<string, string | undefined> = process.env) {
    checkOptions(options, ["endpoints", "tls", "credentialFile", "requestTimeoutMs", "holder", "onWarning"]);
    const settings = resolveSettings(options, environment);
    const timeoutMs = checkNumber("requestTimeoutMs", options.requestTimeoutMs ?? 10_000, 1, DAY_MS);
    const warn = (context: string, error: unknown) => this.#session.warn("request_failed", "", context, error);
    const identity = new Identity(warn);
    this.#session = new Session(new SystemClock(), createEndpoints(settings, identity), {
      timeoutMs,
      thread: new ThreadLink(settings, timeoutMs, identity, warn),
      holder: options.holder ?? `${hostname()}:${process.pid}`,
      onWarning: options.onWarning ?? logWarning,
    });
    const { implicitEndpoints } = settings;
    if (implicitEndpoints) this.#session.requests.checkEndpoints = () => checkTestServers(implicitEndpoints);
  }

  /**
   * Holds a lease while the work runs, and returns its result. The lease is released when the work has settled.
   * @throws `HeldError` if the wait ends without a grant; `LeaseLostError` if the lease was lost before the work had
   * ended; `deadlock` if the call would wait for a lease whose `signal` it was given.
   */
  async withLease<T>(name: string, ...rest: WorkArguments<LeaseOptions, (lease: Lease) => T>): Promise<Awaited<T>> {
    const [options, work] = splitArguments(rest);
    checkOptions(options, LEASE_KEYS);
    return await this.#call(options, (signal) =>
      holdOne(this.#session, checkName(name), holdOptions(options), signal, work),
    );
  }

  /**
   * Holds 1 to 100 leases, as `withLease` holds one. They are acquired in an order that cannot deadlock, within one
   * wait. The work gets them in the order of `names`. They share their signals, which abort at the loss of any of them.
   */
  async withLeases<const Names extends readonly string[], T>(
    names: Names,
    ...rest: WorkArguments<LeaseOptions, (leases: { [Index in keyof Names]: Lease }) => T>
  ): Promise<Awaited<T>> {
    const [options, work] = splitArguments(rest);
    checkOptions(options, LEASE_KEYS);
    if (!Array.isArray(names) || names.length === 0) throw new TypeError("names must be an array with a name");
    if (names.length > MAX_NAMES) throw new LeaseholdError("usage", `a call holds at most ${MAX_NAMES} leases`);
    return await this.#call(options, (signal) =>
      hold(this.#session, names.map(checkName), holdOptions(options), signal, work as (leases: unknown) => T),
    );
  }

  /**
   * Acquires a lease without a block. Stop your work before you call its `release`. `close` does not release it.
   * @throws `HeldError` if the wait ends without a grant.
   */
  async acquire(name: string, options: AcquireOptions = {}): Promise<AcquiredLease> {
    checkOptions(options, ACQUIRE_KEYS);
    return this.#call(options, (signal) =>
      withScope(this.#session, [checkName(name)], holdOptions(options), signal, async (scope) => {
        scope.runWithoutBlock(this.#stop.signal);
        let released: Promise<void> | undefined;
        const release = () => {
          this.#releases.delete(release);
          released ??= scope.release().then(doNothing);
          return released;
        };
        this.#releases.add(release);
        return Object.assign(scope.lease(name), { release, [Symbol.asyncDispose]: release });
      }),
    );
  }

  /**
   * Runs the work whenever this process is the leader. It waits through every outage, and campaigns again after a loss.
   * If the work fails or hangs, it logs that, lets a standby go first, and tries again after a pause.
   * @returns The result of work that has ended without a loss. Undefined if a cancellation or `close` ends the call.
   */
  async lead<T>(
    name: string,
    ...rest: WorkArguments<LeadOptions, (lease: Lease) => T>
  ): Promise<Awaited<T> | undefined> {
    const [options, work] = splitArguments(rest);
    checkOptions(options, [...VALUE_KEYS, "lockDelayMs", "onError", ...WORK_KEYS]);
    return await this.#call(options, (signal) =>
      lead(this.#session, checkName(name), holdOptions(options), signal, work),
    );
  }

  /**
   * Joins a group of workers, and runs the work for each partition that this process owns.
   *
   * A move is an orderly stop with the code `moved`. Work that ends runs again while the partition is assigned. If it
   * hangs or keeps failing, another worker gets the partition. The call resolves after a cancellation or `close`.
   * @throws `partition_count_mismatch`; with `onError: "stop"`, the first error of the work.
   */
  async runPartitions(
    group: string,
    options: PartitionOptions,
    work: (partition: Partition) => unknown,
  ): Promise<void> {
    checkWork(work);
    checkOptions(options, ["count", "ttlMs", "signal", "onError", ...WORK_KEYS]);
    checkName(`${checkName(group)}/workers`);
    const count = checkInteger("count", options.count, 1, 4096);
    await this.#call(options, (signal) =>
      new PartitionWorker(this.#session, group, count, holdOptions(options), signal, work).run(),
    );
  }

  /**
   * Runs a scheduled job under a lease, unless a run of the same occurrence has succeeded. If the work fails, or is
   * stopped or interrupted, the call rejects, and the next caller runs the job. In an outage, the call keeps trying to
   * record a success while the lease is valid, for 5 minutes at most. If that fails, it warns before it resolves.
   * @throws `attempts_exhausted`, and the errors of `withLease`.
   */
  async runJob<T>(name: string, options: JobOptions, work: (lease: Lease) => T): Promise<JobResult<Awaited<T>>> {
    checkWork(work);
    checkOptions(options, [...JOB_KEYS, ...WORK_KEYS]);
    const unixMs = Date.now();
    const { job, waitMs, nextRunAt } = resolveSchedule(options, unixMs, this.#session.clock.now());
    if (options.nextRun) warnOfImplausibleNextRun(this.#session, checkName(name), options.nextRun, unixMs);
    return this.#call(options, (signal) =>
      runJob(this.#session, checkName(name), { ...holdOptions({ ...options, waitMs }), job, nextRunAt }, signal, work),
    );
  }

  /**
   * Keeps this process registered as a member of a service while the work runs. The work starts at once, and continues
   * through outages. A cancellation or `close` deregisters at once, and signals the work.
   * @returns The result of the work. Undefined if it has ended with the abort of its signal.
   * @throws The refusal of the first registration, such as `denied`, if no retry can change it.
   */
  async register<T>(
    service: string,
    ...rest: WorkArguments<RegisterOptions, (registration: Registration) => T>
  ): Promise<Awaited<T> | undefined> {
    const [options, work] = splitArguments(rest);
    checkOptions(options, [...VALUE_KEYS, "replacementTimeoutMs"]);
    const lockDelayMs = checkNumber("replacementTimeoutMs", options.replacementTimeoutMs ?? 600_000, 0, DAY_MS);
    return await this.#call(options, (signal) =>
      register(this.#session, checkName(service), holdOptions({ ...options, lockDelayMs }), signal, work),
    );
  }

  /** Reads the members of a service, the longest registered first. */
  async members(service: string, options: CallOptions = {}): Promise<LeaseHolder[]> {
    checkOptions(options, ["signal"]);
    return this.#call(options, (signal) => getMembers(this.#session.requests, checkName(service), signal));
  }

  /** Reads who holds a lease. */
  async get(name: string, options: CallOptions = {}): Promise<LeaseStatus> {
    checkOptions(options, ["signal"]);
    return this.#call(options, (signal) => getLease(this.#session.requests, checkName(name), signal));
  }

  /** Reads the held leases whose names begin with a prefix, in byte order. Each has at most 1,000 of its holders. */
  list(prefix = "", options: CallOptions = {}): AsyncGenerator<LeaseStatus, void, undefined> {
    return flatten(this.#iterate(options, (signal) => leasePages(this.#session.requests, checkPrefix(prefix), signal)));
  }

  /**
   * Follows the changes of the leases whose names begin with a prefix. It delivers each change once, and continues at
   * another node after a failure. The iteration ends at a cancellation or `close`.
   * @throws `unreachable` only if no node accepts the watch within the timeout of a request.
   */
  async *watch(prefix = "", options: WatchOptions = {}): AsyncGenerator<WatchEvent, void, undefined> {
    checkOptions(options, ["after", "signal"]);
    const { after, signal } = options;
    const progress = this.#follow({ signal }, (stop) =>
      follow(this.#session, { prefix: checkPrefix(prefix) }, after, stop),
    );
    for await (const { event } of progress) if (event) yield event;
  }

  /**
   * Follows a leader or the members of a service. It yields the present holders, and then the holders after each change,
   * in the order of their tokens. It waits through outages, and throws if access is refused. The iteration ends at a
   * cancellation or `close`.
   */
  observe(name: string, options: CallOptions = {}): AsyncGenerator<ObservedHolder[], void, undefined> {
    return this.#follow(options, (signal) => observe(this.#session, checkName(name), signal));
  }

  /**
   * Asks the cluster to confirm a fencing token.
   * @throws `stale_token` unless it belongs to a current holder.
   */
  async check(name: string, token: bigint, options: CallOptions = {}): Promise<TokenStatus> {
    checkOptions(options, ["signal"]);
    if (isClaimID(token)) throw new TypeError(`expected a fencing token such as 173n, but ${token} is a claim ID`);
    checkBigInt("token", token);
    return this.#call(options, (signal) => checkToken(this.#session.requests, checkName(name), token, signal));
  }

  /** Returns the present position in the changes of a prefix. To miss nothing, call it, `list`, and `watch` after it. */
  async position(prefix = "", options: CallOptions = {}): Promise<string> {
    checkOptions(options, ["signal"]);
    return this.#call(options, async (signal) => {
      for await (const { position } of follow(this.#session, { prefix: checkPrefix(prefix) }, undefined, signal))
        return position;
      throw signal.reason;
    });
  }

  /** Reads the record of a lease. Returns undefined if there is none. */
  async getRecord(name: string, options: CallOptions = {}): Promise<LeaseRecord | undefined> {
    checkOptions(options, ["signal"]);
    return this.#call(options, (signal) => readRecord(this.#session.requests, checkName(name), { signal }));
  }

  /** Reads the records whose names begin with a prefix, in byte order. */
  listRecords(prefix = "", options: CallOptions = {}): AsyncGenerator<LeaseRecord, void, undefined> {
    return flatten(
      this.#iterate(options, (signal) => recordPages(this.#session.requests, checkPrefix(prefix), signal)),
    );
  }

  /**
   * Writes the record of a lease that nobody holds, at most 16 KiB. Returns its new version.
   * @throws `version_mismatch`; `HeldError`; `outcome_unknown`, also if the call is cancelled after it was sent.
   */
  async putRecord(name: string, content: Data, options: PutRecordOptions = {}): Promise<bigint> {
    checkOptions(options, ["version", "ttlMs", "signal"]);
    const { version, ttlMs } = options;
    const write = {
      name: checkName(name),
      content: encodeContent(content),
      version: checkBigInt("version", version ?? 0n),
      ttl: ttlMs === undefined ? undefined : formatDuration(checkNumber("ttlMs", ttlMs, 0, 366 * DAY_MS)),
    };
    return this.#call(options, (signal) => writeRecord(this.#session.requests, write, { signal }));
  }

  /** Deletes the record of a lease that nobody holds. It fails as `putRecord` does. */
  async deleteRecord(name: string, options: DeleteRecordOptions): Promise<void> {
    checkOptions(options, ["version", "signal"]);
    const write = { name: checkName(name), version: checkBigInt("version", options.version) };
    await this.#call(options, (signal) => writeRecord(this.#session.requests, write, { signal }));
  }

  /**
   * Stops all calls in order, with the code `stopped`. It waits for their work until that is overdue, and then for the
   * releases, until 1 s has passed in which none has ended a claim. It never rejects. Work must write
   * `void client.close()`, or it would wait for itself.
   *
   * The lease of overdue work is still renewed afterwards, and is released when the work settles. Those renewals do not
   * keep the process alive.
   *
   * A lease from `acquire` is neither released nor awaited, because its work may still run. Its `stopping` aborts, its
   * renewals end, and the client warns. It stays usable until `release`, or until its validity ends.
   */
  close(): Promise<void> {
    const { clock } = this.#session;
    // This starts the releases. With thousands of them, it can take longer than the wait for the first answer.
    this.#stop.abort(new LeaseholdError("stopped", "the client was closed"));
    const cleanupEnd = clock.now() + CLEANUP_WAIT_MS;
    const waitForCalls = () => [...this.#calls].map(([done, graceMs]) => waitFor(clock, done, cleanupEnd + graceMs));
    this.#closed ??= Promise.all(waitForCalls()).then(() => this.#session.close(cleanupEnd));
    return this.#closed;
  }

  /** Releases the leases from `acquire`, and closes the client, at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    const releases = [...this.#releases].map((release) => release());
    await Promise.all([...releases, this.close()]);
  }

  /** Runs a call with a signal that aborts at its cancellation and at `close`. */
  async #call<T>(options: WorkOptions, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const graceMs = checkNumber("graceMs", options.graceMs ?? 0, 0, DAY_MS);
    const child = options.signal && new ChildController(options.signal, this.#stop.signal);
    const { promise: done, resolve: markDone } = new Completion();
    this.#calls.set(done, stopTimeout(graceMs));
    try {
      return await run((child ?? this.#stop).signal);
    } finally {
      child?.detach();
      this.#calls.delete(done);
      markDone();
    }
  }

  /** Does the same for an iteration. `close` does not wait for it, because its consumer may never continue. */
  async *#iterate<T>(options: CallOptions, run: (signal: AbortSignal) => AsyncIterable<T>): AsyncGenerator<T, void> {
    checkOptions(options, ["signal"]);
    const child = new ChildController(options.signal, this.#stop.signal);
    try {
      yield* run(child.signal);
    } finally {
      child.detach();
    }
  }

  /** Runs an endless iteration, for which a cancellation or `close` is the normal end. */
  async *#follow<T>(options: CallOptions, run: (signal: AbortSignal) => AsyncIterable<T>): AsyncGenerator<T, void> {
    checkOptions(options, ["signal"]);
    try {
      yield* this.#iterate(options, run);
    } catch (error) {
      if (!options.signal?.aborted && !this.#stop.signal.aborted) throw error;
    }
  }
}

function splitArguments<Options, Work>(rest: WorkArguments<Options, Work>): [Partial<Options>, Work] {
  const [options, work] = rest.length === 1 ? [{}, rest[0]] : rest;
  checkWork(work);
  return [options ?? {}, work];
}

function holdOptions(options: LeaseOptions & RetryOptions): HoldOptions & RetryOptions {
  const { ttlMs = DEFAULT_TTL_MS, waitMs = 0, capacity = 1, lockDelayMs = 0 } = options;
  const { graceMs, progressTimeoutMs, onLoss = "wait", onLossAfterMs, onError = "retry" } = options;
  if (progressTimeoutMs !== undefined) checkNumber("progressTimeoutMs", progressTimeoutMs, 1, Infinity);
  if (onLossAfterMs !== undefined) checkNumber("onLossAfterMs", onLossAfterMs, 0, DAY_MS);
  if (onLoss !== "wait" && onLoss !== "exit" && typeof onLoss !== "function") {
    throw new TypeError('onLoss must be "wait", "exit" or a function');
  }
  if (onError !== "retry" && onError !== "stop") throw new TypeError('onError must be "retry" or "stop"');
  const value = options.value === undefined ? undefined : encodeValue(options.value);
  return {
    // The cluster checks the range that it allows.
    ttlMs: checkNumber("ttlMs", ttlMs, 1, 366 * DAY_MS),
    waitMs: checkNumber("waitMs", waitMs, 0, Infinity),
    capacity: capacity === "shared" ? capacity : checkInteger("capacity", capacity, 1, 2 ** 32 - 3),
    lockDelayMs: checkNumber("lockDelayMs", lockDelayMs, 0, DAY_MS),
    value: () => value,
    callerTenures: heldUnder(options.signal),
    graceMs,
    progressTimeoutMs,
    onLoss,
    onLossAfterMs,
    onError,
  };
}

/// <reference lib="esnext.disposable" preserve="true" />

import { hostname } from "node:os";
import type { AcquireOptions } from "./acquire.js";
import { SystemClock } from "./clock.js";
import { HTTPEndpoint } from "./endpoint.js";
import { LeaseholdError } from "./errors.js";
import { logWarning } from "./log.js";
import { PartitionWorker } from "./partition-worker.js";
import { shuffled } from "./policy.js";
import { getLease, getMembers, listLeases, listRecords } from "./reads.js";
import { readRecord, writeRecord } from "./records.js";
import { register } from "./registration.js";
import { hold, holdOne, isInsideWork, lead } from "./scope.js";
import { CLEANUP_WAIT_MS, Session } from "./session.js";
import { checkInteger, checkName, checkNumber, checkOptions, checkPrefix, resolveSettings } from "./settings.js";
import { ChildController, doNothing } from "./signals.js";
import type {
  CallOptions,
  ClientOptions,
  Data,
  DeleteRecordOptions,
  Lease,
  LeaseHolder,
  LeaseOptions,
  LeaseRecord,
  LeaseStatus,
  PartitionOptions,
  PutRecordOptions,
  Registration,
  ValueOptions,
  WatchEvent,
  WatchOptions,
  WorkArguments,
} from "./types.js";
import { follow } from "./watch.js";
import { encodeContent, encodeValue, formatDuration } from "./wire.js";

const DAY_MS = 86_400_000;
const MAX_NAMES = 100;
const VALUE_KEYS = ["ttlMs", "value", "signal"] as const;
const LEASE_KEYS = ["waitMs", "capacity", "lockDelayMs", ...VALUE_KEYS] as const;

/**
 * A client of one Leasehold cluster. Create one, and share it. It keeps the process alive only while a call runs.
 *
 * A call rejects with a `LeaseholdError`, with a `TypeError` or `RangeError` for a wrong argument or an unknown
 * option, with the reason of its `signal`, or with the error of its work.
 */
export class Client {
  readonly #session: Session;
  /** Aborts when `close` is called. */
  readonly #stop = new AbortController();
  readonly #calls = new Set<Promise<unknown>>();
  #closed: Promise<void> | undefined;

  /**
   * Creates a client. It connects at its first call.
   * @throws `TypeError` or `RangeError` for a wrong setting; `tls_required` if a bearer token would travel unencrypted.
   */
  constructor(options: ClientOptions = {}) {
    checkOptions(options, ["endpoints", "tls", "bearerTokenFile", "timeoutMs", "holder", "onWarning"]);
    const settings = resolveSettings(options, process.env);
    // Clients spread over the nodes, also when one fails.
    const endpoints = shuffled(settings.endpoints).map((url) => new HTTPEndpoint(url, settings));
    this.#session = new Session(new SystemClock(), endpoints, {
      timeoutMs: checkNumber("timeoutMs", options.timeoutMs ?? 10_000, 1, DAY_MS),
      holder: options.holder ?? `${hostname()}:${process.pid}`,
      onWarning: options.onWarning ?? logWarning,
    });
  }

  /**
   * Holds a lease while the work runs, and returns its result. The lease is released when the work has settled.
   * @throws `HeldError` if the wait ends without a grant; `LeaseLostError` if the lease was lost before the work had
   * ended; `deadlock` if the call would wait for a lease that the surrounding work holds.
   */
  async withLease<T>(name: string, ...rest: WorkArguments<LeaseOptions, (lease: Lease) => T>): Promise<Awaited<T>> {
    const [options, work] = splitArguments(rest);
    checkOptions(options, LEASE_KEYS);
    return await this.#call(options, (signal) =>
      holdOne(this.#session, checkName(name), acquireOptions(options), signal, work),
    );
  }

  /**
   * Holds 1 to 100 leases, as `withLease` holds one. They are acquired in an order that cannot deadlock, within one
   * wait. The work gets them in the order of `names`. They share one signal, which aborts at the loss of any of them.
   */
  async withLeases<const Names extends readonly string[], T>(
    names: Names,
    ...rest: WorkArguments<LeaseOptions, (leases: { [Index in keyof Names]: Lease }) => T>
  ): Promise<Awaited<T>> {
    const [options, work] = splitArguments(rest);
    checkOptions(options, LEASE_KEYS);
    if (!Array.isArray(names) || names.length === 0) throw new TypeError("names must be an array with a name");
    if (names.length > MAX_NAMES)
      throw new LeaseholdError("too_many_names", `a call holds at most ${MAX_NAMES} leases`);
    return await this.#call(options, (signal) =>
      hold(this.#session, names.map(checkName), acquireOptions(options), signal, work as (leases: unknown) => T),
    );
  }

  /**
   * Runs the work whenever this process is the leader. It waits through every outage, and campaigns again after a loss.
   * @returns The result of work that has ended without a loss. Undefined if a cancellation or `close` ends the call.
   */
  async lead<T>(
    name: string,
    ...rest: WorkArguments<ValueOptions, (lease: Lease) => T>
  ): Promise<Awaited<T> | undefined> {
    const [options, work] = splitArguments(rest);
    checkOptions(options, VALUE_KEYS);
    const { ttlMs, value } = options;
    return await this.#call(options, (signal) =>
      lead(this.#session, checkName(name), acquireOptions({ ttlMs, value }), signal, work),
    );
  }

  /**
   * Joins a group of workers, and runs the work for each partition that this process owns.
   *
   * When a partition moves, its signal aborts with the code `moved`, and `save` still works. Work that returns or loses
   * its lease runs again while the partition is assigned. The call resolves after a cancellation or `close`.
   * @throws The first error of the work, after all partitions are given up; `partition_count_mismatch`.
   */
  async partitions(
    group: string,
    options: PartitionOptions,
    work: (lease: Lease, partition: number) => unknown,
  ): Promise<void> {
    splitArguments([options, work]);
    checkOptions(options, ["count", "ttlMs", "signal"]);
    checkName(`${checkName(group)}/members`);
    const count = checkInteger("count", options.count, 1, 4096);
    const { ttlMs } = acquireOptions(options);
    await this.#call(options, (signal) => new PartitionWorker(this.#session, group, count, ttlMs, signal, work).run());
  }

  /**
   * Keeps this process registered as a member of a service while the work runs. The work starts at once, and continues
   * through outages. A cancellation or `close` deregisters at once, and signals the work.
   * @returns The result of the work. Undefined if it has ended with the abort of its signal.
   * @throws The refusal of the first registration, such as `denied`, if no retry can change it.
   */
  async register<T>(
    service: string,
    ...rest: WorkArguments<ValueOptions, (registration: Registration) => T>
  ): Promise<Awaited<T> | undefined> {
    const [options, work] = splitArguments(rest);
    checkOptions(options, VALUE_KEYS);
    return await this.#call(options, (signal) =>
      register(this.#session, checkName(service), acquireOptions(options), signal, work),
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
    return this.#iterate(options, (signal) => listLeases(this.#session.requests, checkPrefix(prefix), signal));
  }

  /**
   * Follows the changes of the leases whose names begin with a prefix. It delivers each change once, and continues at
   * another node after a failure. The iteration ends at a cancellation or `close`.
   * @throws `unreachable` only if no node accepts the watch within the timeout of a request.
   */
  async *watch(prefix = "", options: WatchOptions = {}): AsyncGenerator<WatchEvent, void, undefined> {
    checkOptions(options, ["after", "signal"]);
    const { after, signal } = options;
    try {
      const progress = this.#iterate({ signal }, (stop) => follow(this.#session, checkPrefix(prefix), after, stop));
      for await (const { event } of progress) if (event) yield event;
    } catch (error) {
      if (!signal?.aborted && !this.#stop.signal.aborted) throw error;
    }
  }

  /** Returns the present position in the changes of a prefix. To miss nothing, call it, `list`, and `watch` after it. */
  async position(prefix = "", options: CallOptions = {}): Promise<string> {
    checkOptions(options, ["signal"]);
    return this.#call(options, async (signal) => {
      for await (const { position } of follow(this.#session, checkPrefix(prefix), undefined, signal)) return position;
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
    return this.#iterate(options, (signal) => listRecords(this.#session.requests, checkPrefix(prefix), signal));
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
      version: checkVersion(version ?? 0n),
      ttl: ttlMs === undefined ? undefined : formatDuration(checkNumber("ttlMs", ttlMs, 0, 366 * DAY_MS)),
    };
    return this.#call(options, (signal) => writeRecord(this.#session.requests, write, { signal }));
  }

  /** Deletes the record of a lease that nobody holds. It fails as `putRecord` does. */
  async deleteRecord(name: string, options: DeleteRecordOptions): Promise<void> {
    checkOptions(options, ["version", "signal"]);
    const write = { name: checkName(name), version: checkVersion(options.version) };
    await this.#call(options, (signal) => writeRecord(this.#session.requests, write, { signal }));
  }

  /**
   * Cancels all calls with the code `stopped`, and waits until their work has returned. Their leases are renewed until
   * then. It waits at most 1 s for the releases, and never rejects. Inside work, it does not wait.
   */
  close(): Promise<void> {
    const cleanupEnd = this.#session.clock.now() + CLEANUP_WAIT_MS;
    this.#closed ??= Promise.allSettled(this.#calls).then(() => this.#session.close(cleanupEnd));
    this.#stop.abort(new LeaseholdError("stopped", "the client was closed"));
    return isInsideWork(this.#session) ? Promise.resolve() : this.#closed;
  }

  /** Closes the client at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Runs a call with a signal that aborts at its cancellation and at `close`. */
  async #call<T>(options: CallOptions, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const child = options.signal && new ChildController(options.signal, this.#stop.signal);
    let markDone = doNothing;
    const done = new Promise<void>((resolve) => {
      markDone = resolve;
    });
    this.#calls.add(done);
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
}

function splitArguments<Options, Work>(rest: WorkArguments<Options, Work>): [Partial<Options>, Work] {
  const [options, work] = rest.length === 1 ? [{}, rest[0]] : rest;
  if (typeof work !== "function") throw new TypeError("the last argument must be the function that does the work");
  return [options ?? {}, work];
}

function checkVersion(version: bigint): bigint {
  if (typeof version !== "bigint") throw new TypeError("version must be a bigint");
  return version;
}

function acquireOptions(options: LeaseOptions): AcquireOptions {
  const { ttlMs = 15_000, waitMs = 0, capacity = 1, lockDelayMs = 0 } = options;
  const value = options.value === undefined ? undefined : encodeValue(options.value);
  return {
    // The cluster checks the range that it allows.
    ttlMs: checkNumber("ttlMs", ttlMs, 1, 366 * DAY_MS),
    waitMs: checkNumber("waitMs", waitMs, 0, Infinity),
    capacity: capacity === "shared" ? capacity : checkInteger("capacity", capacity, 1, 2 ** 32 - 3),
    lockDelayMs: checkNumber("lockDelayMs", lockDelayMs, 0, DAY_MS),
    value: () => value,
  };
}

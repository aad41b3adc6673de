import type { TokenMark } from "./cluster.js";
import { HeldError, LeaseholdError } from "./errors.js";
import { randomID } from "./instance.js";
import type { QueueEntry } from "./local-queues.js";
import { backoff, codeOf, endReason, endsStandby, isOutage, silenceFor } from "./policy.js";
import { pausedError, peek } from "./reads.js";
import { RENEWAL_TIMEOUT_MS } from "./renewal.js";
import type { Session, StandbyLog } from "./session.js";
import { pause, waitFor } from "./signals.js";
import type { Claim, Tenure } from "./tenure.js";
import type { LeaseHolder, LeaseRecord } from "./types.js";
import { MIN_POLL_MS, type PollResult } from "./waiters.js";
import { formatDuration, parseBody, parseStatus } from "./wire.js";

/** The longest time for which a node holds the renewal of a waiter. A silent node is noticed only afterwards. */
const MAX_HOLD_MS = 3000;
const MAX_PAUSE_MS = 2000;
/** The time that an acquire gets even if less is left of its wait. */
const MIN_REQUEST_MS = 1000;
/** The longest TTL of a claim in the queue. A dead waiter blocks the lease for no longer. */
const WAITING_TTL_MS = 15_000;
/** A longer wait counts as unlimited. It is about 30 years. */
const MAX_WAIT_MS = 1e12;

/** What the acquire of a job adds to its body. */
export interface JobKeys {
  readonly occurrence: string;
  readonly period: string | undefined;
  readonly max_attempts: number | undefined;
  readonly force: boolean | undefined;
}

export interface ClaimOptions {
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly capacity: number | "shared" | "unlimited";
  readonly lockDelayMs?: number | undefined;
  /** Returns the present value in Base64. */
  readonly value?: (() => string | undefined) | undefined;
  readonly worker?: { worker: string; partition_count: number } | undefined;
  readonly job?: JobKeys;
  /** When the next run of the job is due, on the client's clock. */
  readonly nextRunAt?: number | undefined;
  /** Whether the cluster has accepted an earlier claim of this call. */
  readonly wasAccepted?: boolean;
  /** Gets the end of each pause after `overloaded`, which can outlast the call. */
  readonly onPostponed?: (until: number) => void;
  readonly callerTenures?: readonly Tenure[] | undefined;
}

export interface Grant {
  readonly claim: Claim;
  readonly token: bigint;
  readonly validUntil: number;
  /** Null if there is none, and undefined if it has to be read. */
  readonly record: LeaseRecord | null | undefined;
}

/** Acquires one lease, and waits in its queue (rule 9). If it fails, it leaves no claim behind (rule 12). */
export class Acquisition {
  /** The release or cancel that the last failure has started. */
  cleanup: Promise<unknown> | undefined;
  readonly #session: Session;
  readonly #name: string;
  readonly #options: ClaimOptions;
  readonly #waitUntil: number;
  /** The end of the wait, or of the timeout if the call has no wait. */
  readonly #retryUntil: number;
  /** The TTL that applies until a renewal finds the claim holding. */
  readonly #waitingTtlMs: number;
  readonly #signal: AbortSignal;
  /** All acquisitions of one call share it. */
  readonly #call: { wasAccepted: boolean };
  readonly #log: StandbyLog;
  #claim: Claim | undefined;
  /** The highest token before the acquire of the claim. */
  #mark: TokenMark | undefined;
  #entry: QueueEntry | undefined;
  #failures = 0;
  /** How often a node has answered an acquire with `overloaded` and `Retry-After`. */
  #overloadRefusals = 0;
  /** The end of the pause after such a refusal. */
  #nextAcquireAt = -Infinity;

  constructor(
    session: Session,
    name: string,
    options: ClaimOptions,
    call: { waitUntil: number; wasAccepted: boolean },
    signal: AbortSignal,
  ) {
    this.#session = session;
    this.#name = name;
    this.#options = options;
    this.#waitUntil = call.waitUntil;
    this.#retryUntil = options.waitMs > 0 ? call.waitUntil : session.clock.now() + session.requests.timeoutMs;
    this.#waitingTtlMs = Math.min(options.ttlMs, options.waitMs > 0 ? WAITING_TTL_MS : Infinity);
    this.#signal = signal;
    this.#call = call;
    this.#log = session.standbyLog(name, `waiting for ${name}`);
  }

  async run(): Promise<Grant> {
    for (;;) {
      try {
        return await this.#tryOnce().finally(() => this.#entry?.leave());
      } catch (error) {
        await this.#handleFailure(error);
        await this.#waitBeforeRetry(error);
      }
    }
  }

  /** Throws `error` if an outage has outlasted the wait. */
  async #waitBeforeRetry(error: unknown): Promise<void> {
    const { clock } = this.#session;
    this.#entry = undefined;
    const longestMs = Math.min(MAX_PAUSE_MS, this.#claim ? this.#waitingTtlMs / 5 : Infinity);
    const pauseMs = Math.min(backoff(++this.#failures, 100, longestMs), this.#waitUntil - clock.now());
    if (this.#isPostponed()) {
      await pause(clock, Math.min(this.#nextAcquireAt, this.#retryUntil) - clock.now(), this.#signal);
      if (this.#nextAcquireAt >= this.#retryUntil) throw error;
    } else {
      await pause(clock, pauseMs, this.#signal);
    }
    if (!this.cleanup) return;
    // A new claim must not queue behind the old one, or add to the load of a slow cluster (rule 6).
    await waitFor(clock, this.cleanup, this.#waitUntil, this.#signal);
    const isOver = clock.now() >= this.#waitUntil;
    if (isOver && !this.#claim && isOutage(error)) throw error;
  }

  /** Throws unless the wait continues (rule 26). */
  async #handleFailure(error: unknown): Promise<void> {
    const { clock, requests } = this.#session;
    const [code, reason] = [codeOf(error), endReason(error)];
    const isRollback = code === "cluster_rolled_back";
    const wasQueued = this.#claim !== undefined && this.#options.waitMs > 0 && !isRollback;
    const isGone = reason !== undefined && !("remaining_ms" in (error as LeaseholdError).details);
    if (isGone || code === "already_done" || this.#claim?.cluster !== requests.cluster.id) this.#claim = undefined;
    const isHopeless = endsStandby(error, this.#call.wasAccepted);
    // Even a call without a wait retries a postponed acquire until its timeout.
    const isPostponed = code === "overloaded" && this.#isPostponed();
    const isOver = clock.now() >= (isPostponed ? this.#retryUntil : this.#waitUntil);
    if (reason || isRollback || isHopeless || isOver || this.#signal.aborted) this.#leaveQueue();
    this.#signal.throwIfAborted();
    if (isHopeless || (isOver && !wasQueued)) throw error;
    if (isOver) {
      if (isOutage(error)) throw Object.assign(this.#heldError(), { cause: error });
      const lease = await peek(requests, this.#name, this.#signal);
      throw pausedError(lease) ?? this.#heldError(lease?.holders[0]);
    }
    // The cluster cancels a claim at the end of its wait, which can be a moment before the client's.
    if (code === "held" || reason === "cancelled") return;
    this.#log.recordFailure(error);
  }

  /** Follows the claim until its grant. Creates one first if there is none. */
  async #tryOnce(): Promise<Grant> {
    const { clock, requests } = this.#session;
    const { ttlMs } = this.#options;
    let status: PollResult | undefined;
    if (!this.#claim) {
      const limitMs = Math.max(this.#retryUntil - clock.now(), MIN_REQUEST_MS);
      const deadline = clock.now() + Math.min(requests.timeoutMs, limitMs);
      // This read finds the restored cluster.
      if (requests.cluster.rollback) await requests.probe({ deadline, signal: this.#signal });
      if (requests.cluster.rollback) throw requests.cluster.rollback;
      this.#mark = requests.cluster.mark;
      const answer = await this.#sendAcquire(deadline);
      const jobRequestID = this.#options.job && answer.requestID;
      this.#claim = { name: this.#name, claim: answer.value.claim, cluster: answer.cluster, ttlMs, jobRequestID };
      this.#call.wasAccepted = true;
      status = answer;
    }
    const claim = this.#claim;
    // The cluster ends the wait. The margin lets that answer arrive, also through a second node.
    let giveUpAt = this.#waitUntil + silenceFor(this.#waitingTtlMs) + 500;
    let isGranted = false;
    for (;;) {
      const grant = status?.value.grant;
      if (status && grant) {
        requests.cluster.recordGrant(claim.cluster, grant.token, this.#mark);
        const validUntil = status.sentAt + grant.validForMs;
        const leftMs = validUntil - clock.now();
        const hasFullTtl = isGranted || ttlMs === this.#waitingTtlMs || leftMs > Math.max(ttlMs / 2, WAITING_TTL_MS);
        if (hasFullTtl && leftMs >= ttlMs / 3) return { claim, token: grant.token, validUntil, record: grant.record };
        // The response was delayed, or the claim still has its waiting TTL. A renewal gives a whole TTL (rule 1).
        if (isGranted) await pause(clock, status.sentAt + MIN_POLL_MS - clock.now(), this.#signal);
        else giveUpAt = Math.max(this.#waitUntil, clock.now()) + requests.timeoutMs;
        isGranted = true;
      } else if (status && this.#isHeldByCaller(claim)) {
        const message = `the caller already holds ${this.#name}, and would wait for itself; pass the lease on instead`;
        throw new LeaseholdError("deadlock", message);
      } else if (status && clock.now() >= this.#waitUntil) {
        throw this.#heldError();
      }
      status = await this.#poll(
        { ...claim, ttlMs: this.#waitingTtlMs },
        giveUpAt,
        isGranted ? undefined : status?.sentAt,
      );
      this.#failures = 0;
      this.#log.recordSuccess();
    }
  }

  /** Renews the claim once. `queuedAt` is the time of the last renewal, if that has found the claim in the queue. */
  async #poll(claim: Claim, giveUpAt: number, queuedAt: number | undefined): Promise<PollResult> {
    const { clock, queues, waiters } = this.#session;
    const intervalMs = Math.min(MAX_HOLD_MS, claim.ttlMs / 3);
    if (this.#options.capacity === 1) this.#entry ??= queues.join(claim);
    if (queuedAt !== undefined && this.#entry?.isAtFront() === false) {
      // Waiters that wake at the same time share a request.
      const renewAt = queuedAt + intervalMs - (queuedAt % (intervalMs / 4));
      await this.#entry.alarm.wait(Math.min(renewAt, this.#waitUntil), this.#signal);
    }
    const now = clock.now();
    const holdMs = this.#entry?.isAtFront() === false ? 1 : Math.max(1, Math.min(intervalMs, this.#waitUntil - now));
    return waiters.poll(claim, holdMs, Math.min(giveUpAt, now + holdMs + 2 * RENEWAL_TIMEOUT_MS), this.#signal);
  }

  #sendAcquire(deadline: number) {
    const { clock, requests, holder } = this.#session;
    const { ttlMs, capacity, lockDelayMs, value, worker, job, nextRunAt } = this.#options;
    const name = this.#name;
    const waitMs = this.#waitUntil - clock.now();
    const body = {
      name,
      holder,
      ttl: formatDuration(ttlMs),
      wait: waitMs > MAX_WAIT_MS ? "forever" : formatDuration(waitMs),
      waiting_ttl_ms: waitMs > 0 && this.#waitingTtlMs < ttlMs ? this.#waitingTtlMs : undefined,
      block: false,
      nonce: String(randomID()),
      capacity,
      lock_delay: lockDelayMs ? formatDuration(lockDelayMs) : undefined,
      value_base64: value?.() || undefined,
      ...worker,
      ...job,
    };
    return requests.send({
      method: "POST",
      path: "acquire",
      body: JSON.stringify(body),
      nextRunAt,
      change: "once",
      allowsEarlyAttempt: true,
      deadline,
      // One silent node must not use up the time of a short wait.
      silenceMs: Math.min(silenceFor(this.#waitingTtlMs), Math.max(50, (deadline - requests.clock.now()) / 4)),
      ttlMs: this.#waitingTtlMs,
      signal: this.#signal,
      parse: (response) => parseStatus(parseBody(response), name),
      onOverload: (delayMs) => this.#postponeAcquire(delayMs),
      undo: (requestID, cluster) => {
        this.cleanup = this.#session.cancel({ name, cluster, ttlMs }, requestID, body.nonce);
        return this.cleanup;
      },
    });
  }

  /** Returns false if the call has no time for the pause, and another node may still accept it (rule 6). */
  #postponeAcquire(delayMs: number): boolean {
    const { clock, requests } = this.#session;
    this.#overloadRefusals++;
    const pauseEnd = clock.now() + delayMs * (1 + Math.random() / 4);
    if (pauseEnd >= this.#retryUntil && this.#overloadRefusals < requests.endpoints.length) return false;
    this.#nextAcquireAt = pauseEnd;
    this.#options.onPostponed?.(pauseEnd);
    return true;
  }

  /** Whether the next request is an acquire that has to pause. The renewals of a claim do not pause. */
  #isPostponed(): boolean {
    return !this.#claim && this.#session.clock.now() < this.#nextAcquireAt;
  }

  /** Capacities do not matter: even a reader can wait for its own read, behind a writer. */
  #isHeldByCaller({ name, cluster }: Claim): boolean {
    const { callerTenures = [] } = this.#options;
    return callerTenures.some((each) => each.claim.name === name && each.claim.cluster === cluster && each.isHeld());
  }

  #leaveQueue(): void {
    if (this.#claim) this.cleanup = this.#session.releaseUnused(this.#claim);
    this.#claim = undefined;
  }

  #heldError(holder?: LeaseHolder): HeldError {
    const name = this.#name;
    const state = holder ? `is held by ${holder.label} under token ${holder.token}, and ` : "";
    const message = `${name} ${state}was not granted within ${this.#options.waitMs} ms; try again later, or raise waitMs`;
    const details = holder && { holder: holder.label, token: String(holder.token), remaining_ms: holder.remainingMs };
    return new HeldError(message, { name, ...details });
  }
}

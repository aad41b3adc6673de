import type { TokenMark } from "./cluster.js";
import { HeldError, LeaseholdError } from "./errors.js";
import { backoff, codeOf, endReason, isOutage, messageOf, silenceFor } from "./policy.js";
import { RENEWAL_TIMEOUT_MS } from "./renewer.js";
import { CLEANUP_WAIT_MS, type Session } from "./session.js";
import { pause, waitFor } from "./signals.js";
import type { Claim } from "./tenure.js";
import type { LeaseRecord } from "./types.js";
import type { PollResult } from "./waiters.js";
import { formatDuration, parseBody, parseStatus } from "./wire.js";

/** The longest time for which a node holds the renewal of a waiter. A silent node is noticed only afterwards. */
const MAX_HOLD_MS = 3000;
const MAX_PAUSE_MS = 2000;
/** How often a waiter tries again when its credentials stop working. Their files may have new ones in a moment. */
const CREDENTIAL_RETRIES = 5;
/** A longer wait counts as unlimited. It is about 30 years. */
const MAX_WAIT_MS = 1e12;

export interface AcquireOptions {
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly capacity: number | "shared" | "unlimited";
  readonly lockDelayMs?: number | undefined;
  /** Returns the present value in Base64. */
  readonly value?: (() => string | undefined) | undefined;
  readonly worker?: { worker: string; partition_count: number } | undefined;
  /** Whether the caller waits through an outage even before the cluster has accepted a claim. */
  readonly isStandby?: boolean;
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
  readonly #options: AcquireOptions;
  readonly #waitUntil: number;
  readonly #signal: AbortSignal;
  readonly #isHeldByCaller: (claim: Claim) => boolean;
  #claim: Claim | undefined;
  /** The highest token before the acquire of the claim. */
  #mark: TokenMark | undefined;
  #wasAccepted = false;
  #failures = 0;
  #refusals = 0;

  constructor(
    session: Session,
    name: string,
    options: AcquireOptions,
    call: { waitUntil: number; signal: AbortSignal; isHeldByCaller: (claim: Claim) => boolean },
  ) {
    this.#session = session;
    this.#name = name;
    this.#options = options;
    this.#waitUntil = call.waitUntil;
    this.#signal = call.signal;
    this.#isHeldByCaller = call.isHeldByCaller;
  }

  async run(): Promise<Grant> {
    const { clock } = this.#session;
    for (;;) {
      try {
        return await this.#tryOnce();
      } catch (error) {
        const reason = endReason(error);
        const isGone = reason !== undefined && !("remaining_ms" in (error as LeaseholdError).details);
        if (isGone || this.#claim?.cluster !== this.#session.requests.cluster.id) this.#claim = undefined;
        const canRetry = !this.#signal.aborted && this.#canRetry(error);
        if (reason || !canRetry || codeOf(error) === "cluster_rolled_back") this.#leaveQueue();
        this.#signal.throwIfAborted();
        if (reason === "cancelled" && this.#waitUntil < Infinity) throw this.#heldError();
        if (!canRetry) throw error;
        this.#session.warn(`waiting for ${this.#name}: ${messageOf(error)}`);
        const longestMs = Math.min(MAX_PAUSE_MS, this.#claim ? this.#options.ttlMs / 5 : Infinity);
        const pauseMs = Math.min(backoff(++this.#failures, 100, longestMs), this.#waitUntil - clock.now());
        await pause(clock, pauseMs, this.#signal);
        // A new claim must not queue behind the old one.
        if (this.cleanup) await waitFor(clock, this.cleanup, clock.now() + CLEANUP_WAIT_MS, this.#signal);
      }
    }
  }

  #canRetry(error: unknown): boolean {
    if (this.#session.clock.now() >= this.#waitUntil) return false;
    const { isStandby = false } = this.#options;
    const code = codeOf(error);
    const reason = endReason(error);
    if (reason) return isStandby || ["expired", "claim_unknown", "restored"].includes(reason);
    if (code === "cluster_rolled_back") return isStandby;
    if (code === "unauthenticated" || code === "certificate_invalid") {
      return this.#wasAccepted && ++this.#refusals <= CREDENTIAL_RETRIES;
    }
    return (isStandby || this.#wasAccepted) && isOutage(code);
  }

  /** Follows the claim until its grant. Creates one first if there is none. */
  async #tryOnce(): Promise<Grant> {
    const { clock, requests, waiters } = this.#session;
    const { ttlMs } = this.#options;
    let status: PollResult | undefined;
    if (!this.#claim) {
      // This read finds the restored cluster.
      if (requests.cluster.rollback) await requests.probe({ signal: this.#signal });
      if (requests.cluster.rollback) throw requests.cluster.rollback;
      this.#mark = requests.cluster.mark;
      const answer = await this.#sendAcquire();
      this.#claim = { name: this.#name, claim: answer.value.claim, cluster: answer.cluster, ttlMs };
      this.#wasAccepted = true;
      status = answer;
    }
    const claim = this.#claim;
    // The cluster ends the wait. The margin lets that answer arrive, also through a second node.
    let giveUpAt = this.#waitUntil + silenceFor(ttlMs) + 500;
    let isGranted = false;
    for (let polls = 0; ; polls++) {
      const grant = status?.value.grant;
      if (status && grant) {
        requests.cluster.recordGrant(claim.cluster, grant.token, this.#mark);
        const validUntil = status.sentAt + grant.validForMs;
        if (validUntil - clock.now() >= ttlMs / 3)
          return { claim, token: grant.token, validUntil, record: grant.record };
        // The response was delayed. A renewal gives a whole TTL (rule 1).
        if (!isGranted) giveUpAt = Math.max(this.#waitUntil, clock.now()) + requests.timeoutMs;
        isGranted = true;
      } else if (status && this.#isHeldByCaller(claim)) {
        const message = `the caller already holds ${this.#name}, and would wait for itself; pass the lease on instead`;
        throw new LeaseholdError("deadlock", message);
      } else if (status && clock.now() >= this.#waitUntil) {
        throw this.#heldError();
      }
      // A node may answer before the wait has passed.
      const earliest = status && polls > 0 ? status.sentAt + 20 : 0;
      if (clock.now() < earliest) await pause(clock, earliest - clock.now(), this.#signal);
      const now = clock.now();
      const holdMs = Math.max(1, Math.min(MAX_HOLD_MS, ttlMs / 3, this.#waitUntil - now));
      status = await waiters.poll(
        claim,
        holdMs,
        Math.min(giveUpAt, now + holdMs + 2 * RENEWAL_TIMEOUT_MS),
        this.#signal,
      );
      this.#failures = this.#refusals = 0;
    }
  }

  #sendAcquire() {
    const { clock, requests, holder } = this.#session;
    const { ttlMs, capacity, lockDelayMs, value, worker } = this.#options;
    const name = this.#name;
    const now = clock.now();
    const waitMs = this.#waitUntil - now;
    const body = {
      name,
      holder,
      ttl: formatDuration(ttlMs),
      wait: waitMs > MAX_WAIT_MS ? "forever" : formatDuration(waitMs),
      block: false,
      capacity,
      lock_delay: lockDelayMs ? formatDuration(lockDelayMs) : undefined,
      value_base64: value?.() || undefined,
      ...worker,
    };
    return requests.send({
      method: "POST",
      path: "acquire",
      body: JSON.stringify(body),
      change: "once",
      deadline: now + Math.min(requests.timeoutMs, this.#wasAccepted ? Math.max(waitMs, 1000) : Infinity),
      silenceMs: silenceFor(ttlMs),
      ttlMs,
      signal: this.#signal,
      parse: (response) => parseStatus(parseBody(response), name),
      undo: (requestID, cluster) => {
        this.cleanup = this.#session.cancel({ name, cluster, ttlMs }, requestID);
        return this.cleanup;
      },
    });
  }

  #leaveQueue(): void {
    if (this.#claim) this.cleanup = this.#session.release(this.#claim);
    this.#claim = undefined;
  }

  #heldError(): HeldError {
    const message = `${this.#name} was not granted within ${this.#options.waitMs} ms; try again later, or wait longer`;
    return new HeldError(message, { name: this.#name });
  }
}

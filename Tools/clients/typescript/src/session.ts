import type { Cancel, Clock } from "./clock.js";
import type { LossReason } from "./codes.js";
import type { Endpoint } from "./endpoint.js";
import { reasonHeaders } from "./failure-reasons.js";
import { LocalQueues } from "./local-queues.js";
import { codeOf, endReason, messageOf, silenceFor } from "./policy.js";
import { setImmediate } from "./real-time.js";
import { Renewer } from "./renewer.js";
import { type Request, Requests } from "./requests.js";
import { doNothing, waitFor } from "./signals.js";
import type { Claim, Tenure } from "./tenure.js";
import type { Warning } from "./types.js";
import { Waiters } from "./waiters.js";
import { asString, optional, parseBody } from "./wire.js";

/** How long a shutdown waits for its cleanup. With the other steps, it stays below the second of rule 12. */
export const CLEANUP_WAIT_MS = 800;
/** How long `close` goes on after a release or a cancel has ended a claim (rule 12). */
const PROGRESS_WAIT_MS = 1000;
/** Lets cleanup get past two silent nodes within that time. */
const CLEANUP_SILENCE_MS = 250;
const MAX_CLEANUP_MS = 60_000;
const MAX_QUEUED_WARNINGS = 100;
/** How soon a standby warns again: of another code, and of the same one. */
const NEW_CAUSE_INTERVAL_MS = 10_000;
const SAME_CAUSE_INTERVAL_MS = 60_000;
const NODE_WARNING_INTERVAL_MS = 3_600_000;
const MAX_NODE_WARNING_LENGTH = 500;

/** The warnings of a loop that retries through an outage. */
export interface StandbyLog {
  recordFailure(error: unknown): void;
  /** Lets the next failure warn at once. */
  recordSuccess(): void;
}

export interface SessionOptions {
  readonly timeoutMs: number;
  readonly holder: string;
  readonly onWarning?: ((warning: Warning) => void) | undefined;
  /** Renews the leases of running work while the event loop is blocked. */
  readonly thread?: { add(tenure: Tenure, hangsAt: number): void; close(): void };
}

/** What all calls of a client share: requests, renewals, cleanup and warnings. */
export class Session {
  readonly clock: Clock;
  readonly holder: string;
  readonly requests: Requests;
  readonly renewer: Renewer;
  readonly thread: SessionOptions["thread"];
  readonly waiters: Waiters;
  readonly queues: LocalQueues;
  readonly #onWarning: SessionOptions["onWarning"];
  readonly #cleanups = new Set<Promise<unknown>>();
  /** The runs of work whose leases are not yet released. Their renewals and releases can outlast `close`. */
  readonly #runningWork = new Set<symbol>();
  /** When a release or a cancel has last ended a claim. */
  #progressAt = -Infinity;
  #isClosed = false;
  #queuedWarnings = 0;
  #nodeWarnedAt = -Infinity;

  constructor(clock: Clock, endpoints: readonly Endpoint[], options: SessionOptions) {
    this.clock = clock;
    this.holder = options.holder;
    this.requests = new Requests(clock, endpoints, options.timeoutMs);
    this.renewer = new Renewer(this.requests, this.warn.bind(this));
    this.thread = options.thread;
    this.waiters = new Waiters(this.requests);
    this.queues = new LocalQueues(clock);
    this.requests.mayChangeCluster = () => this.renewer.isEmpty;
    this.requests.onNodeWarning = (text) => this.#passOnWarning(text);
    this.#onWarning = options.onWarning;
  }

  /** Calls the handler later, so that it delays no safety action (rule 7). */
  warn(kind: Warning["kind"], leaseName: string, context: string, error: unknown): void {
    const handler = this.#onWarning;
    if (!handler || this.#queuedWarnings === MAX_QUEUED_WARNINGS) return;
    this.#queuedWarnings++;
    setImmediate(() => {
      this.#queuedWarnings--;
      const message = [context, error === undefined ? "" : messageOf(error)].filter(Boolean).join(": ");
      Promise.resolve({ kind, leaseName, message, error }).then(handler).catch(doNothing);
    });
  }

  /** Resolves when the handler has been called with all warnings so far. */
  flushWarnings(): Promise<void> {
    return new Promise((resolve) => setImmediate(() => resolve()));
  }

  /** Returns a log with a bounded rate. */
  standbyLog(leaseName: string, context: string): StandbyLog {
    let last: { at: number; code: string | undefined } | undefined;
    return {
      recordFailure: (error) => {
        const [at, code] = [this.clock.now(), codeOf(error)];
        if (last && at - last.at < (code === last.code ? SAME_CAUSE_INTERVAL_MS : NEW_CAUSE_INTERVAL_MS)) return;
        last = { at, code };
        this.warn("request_failed", leaseName, context, error);
      },
      recordSuccess() {
        last = undefined;
      },
    };
  }

  #passOnWarning(text: string): void {
    if (this.clock.now() - this.#nodeWarnedAt < NODE_WARNING_INTERVAL_MS) return;
    this.#nodeWarnedAt = this.clock.now();
    this.warn("request_failed", "", text.slice(0, MAX_NODE_WARNING_LENGTH).replace(/[^ -~]/g, "?"), undefined);
  }

  warnOfFailure(name: string, error: unknown): void {
    this.warn("work_failed", name, `the work under ${name} has failed`, error);
  }

  /** Releases a claim in the background. Resolves to the reason of its end, or to undefined after a failure. */
  release(claim: Claim, failureReason?: string): Promise<LossReason | undefined> {
    return this.#cleanUp("release", claim, { claim: claim.claim }, { headers: reasonHeaders(failureReason) });
  }

  /** Like `release`, but records the success of a job, and keeps trying at least until a time, which can move. */
  releaseWithSuccess(claim: Claim, until: () => number): Promise<LossReason | undefined> {
    return this.#cleanUp("release", claim, { claim: claim.claim, succeeded: true }, { extendedDeadline: until });
  }

  /** Ends a claim whose work has not started. For a job, a release would count as a failed attempt (rule 31). */
  releaseUnused(claim: Claim): Promise<LossReason | undefined> {
    return claim.jobRequestID ? this.cancel(claim, claim.jobRequestID) : this.release(claim);
  }

  /** Ends the claim of an acquire whose outcome is unknown, or prevents it if the acquire arrives later. */
  cancel(acquire: Omit<Claim, "claim">, requestID: string, nonce?: string): Promise<LossReason | undefined> {
    return this.#cleanUp("cancel", acquire, { request: requestID, nonce });
  }

  /** Keeps the connections open, even after `close`, until the returned function is called. */
  beginWork(): Cancel {
    const work = Symbol();
    this.#runningWork.add(work);
    return () => {
      this.#runningWork.delete(work);
      this.#disconnectIfFinished();
    };
  }

  /**
   * Waits for the remaining cleanup until a time, and beyond it while claims keep ending. Then closes the connections
   * as soon as no work needs them.
   */
  async close(until: number): Promise<void> {
    const deadline = () => Math.max(until, this.#progressAt + PROGRESS_WAIT_MS);
    while (this.#cleanups.size > 0 && this.clock.now() < deadline()) {
      await waitFor(this.clock, Promise.all(this.#cleanups), deadline());
    }
    this.#isClosed = true;
    this.thread?.close();
    this.#disconnectIfFinished();
  }

  #disconnectIfFinished(): void {
    if (this.#isClosed && this.#runningWork.size === 0) this.requests.close();
  }

  #cleanUp(
    path: string,
    { name, cluster, ttlMs }: Omit<Claim, "claim">,
    keys: object,
    { extendedDeadline, headers = {} }: Pick<Request<unknown>, "extendedDeadline" | "headers"> = {},
  ): Promise<LossReason | undefined> {
    const timeoutMs = Math.max(this.requests.timeoutMs, Math.min(MAX_CLEANUP_MS, 2 * ttlMs));
    const cleanup = this.requests
      .send({
        method: "POST",
        path,
        headers,
        body: JSON.stringify({ name, ...keys }),
        change: "repeatable",
        allowsEarlyAttempt: true,
        lane: "cleanup",
        isBackground: true,
        cluster,
        deadline: this.clock.now() + timeoutMs,
        extendedDeadline,
        silenceMs: Math.min(CLEANUP_SILENCE_MS, silenceFor(ttlMs)),
        parse: (response) => {
          const body = parseBody(response);
          if (body.released === true || body.cancelled === true) this.#progressAt = this.clock.now();
          return (body.released === false ? optional(body.reason, asString) : "released") as LossReason | undefined;
        },
      })
      .then(
        (answer) => answer.value,
        (error) => {
          const reason = endReason(error);
          if (!reason && codeOf(error) !== "stopped") {
            this.warn("request_failed", name, `the claim on ${name} may stay until its TTL has passed`, error);
          }
          return reason;
        },
      )
      .finally(() => this.#cleanups.delete(cleanup));
    this.#cleanups.add(cleanup);
    return cleanup;
  }
}

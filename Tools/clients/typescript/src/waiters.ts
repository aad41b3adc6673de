import { LeaseholdError } from "./errors.js";
import { codeOf } from "./policy.js";
import { inOwnContext, setImmediate } from "./real-time.js";
import { batches, halves, RENEWAL_TIMEOUT_MS, renewal } from "./renewal.js";
import type { Requests } from "./requests.js";
import { doNothing, onAbort, pause } from "./signals.js";
import type { Claim } from "./tenure.js";
import { type ClaimStatus, formatDuration } from "./wire.js";

/** A node answers for all claims of a poll when one of them is granted, so polls are smaller than renewals. */
const MAX_CLAIMS_PER_POLL = 200;
/** Beyond this number of polls with room for more claims, the oldest one is merged into the next. */
const MAX_PARTIAL_POLLS = 16;

/** Keeps a client from spinning if a node answers at once, and without a reason. */
export const MIN_POLL_MS = 20;

export interface PollResult {
  readonly value: ClaimStatus;
  readonly sentAt: number;
}

interface Waiter {
  readonly claim: Claim;
  /** When the node must answer at the latest. */
  readonly answerBy: number;
  poll?: Poll | undefined;
  settle(result: PollResult | { error: unknown }): void;
}

interface Poll {
  readonly waiters: Set<Waiter>;
  readonly controller: AbortController;
}

/** Renews waiting claims with requests that a node holds until a grant (rule 9). Waiters share these requests. */
export class Waiters {
  readonly #requests: Requests;
  readonly #unsent = new Set<Waiter>();
  readonly #partialPolls = new Set<Poll>();

  constructor(requests: Requests) {
    this.#requests = requests;
  }

  /** Renews a claim once. Resolves when it has the lease, and at the latest after about `holdMs`. */
  poll(claim: Claim, holdMs: number, deadline: number, signal: AbortSignal): Promise<PollResult> {
    const { clock } = this.#requests;
    return new Promise((resolve, reject) => {
      let unsubscribe = doNothing;
      const waiter: Waiter = {
        claim,
        answerBy: clock.now() + holdMs,
        settle: (result) => {
          cancelTimer();
          unsubscribe();
          this.#remove(waiter);
          if ("error" in result) reject(result.error);
          else resolve(result);
        },
      };
      const cancelTimer = clock.at(deadline, () =>
        waiter.settle({ error: new LeaseholdError("unreachable", `no node has answered the wait for ${claim.name}`) }),
      );
      // A timer would add at least 1 ms to each hand-over.
      if (this.#unsent.size === 0) inOwnContext(() => setImmediate(() => this.#sendUnsent()));
      this.#unsent.add(waiter);
      unsubscribe = onAbort(signal, () => waiter.settle({ error: signal.reason }));
    });
  }

  #remove(waiter: Waiter): void {
    const { poll } = waiter;
    waiter.poll = undefined;
    this.#unsent.delete(waiter);
    if (!poll?.waiters.delete(waiter) || poll.waiters.size > 0) return;
    this.#partialPolls.delete(poll);
    poll.controller.abort();
  }

  #sendUnsent(): void {
    const [oldest] = this.#partialPolls;
    const merged = oldest && this.#partialPolls.size >= MAX_PARTIAL_POLLS ? [...oldest.waiters] : [];
    const waiters = [...merged, ...this.#unsent];
    const current: Waiter[] = [];
    for (const waiter of waiters) {
      this.#remove(waiter);
      if (waiter.claim.cluster === this.#requests.cluster.id) current.push(waiter);
      else waiter.settle({ error: new LeaseholdError("wrong_cluster", "the cluster of the claim was replaced") });
    }
    const all = batches(current, MAX_CLAIMS_PER_POLL);
    for (const batch of all) void this.#send(batch, batch === all.at(-1));
  }

  async #send(batch: Waiter[], isPartial: boolean): Promise<void> {
    const poll = { waiters: new Set(batch), controller: new AbortController() };
    for (const waiter of batch) waiter.poll = poll;
    if (isPartial) this.#partialPolls.add(poll);
    const { clock } = this.#requests;
    const now = clock.now();
    const holdMs = Math.max(1, Math.min(...batch.map((waiter) => waiter.answerBy)) - now);
    const claims = batch.map((waiter) => waiter.claim);
    try {
      const { value: results, sentAt } = await this.#requests.send({
        ...renewal(claims, formatDuration(holdMs)),
        // A retry is not held, so that a second silent node is noticed quickly. With any wait, a grant has its record.
        retry: { body: renewal(claims, "1ms").body },
        holdMs,
        deadline: now + holdMs + RENEWAL_TIMEOUT_MS,
        signal: poll.controller.signal,
      });
      // After a grant, the next one can follow at once, so the other waiters must not pause.
      const hasNews = results.some((result) => result instanceof LeaseholdError || result.grant);
      const pauseMs = sentAt + Math.min(holdMs, MIN_POLL_MS) - clock.now();
      if (!hasNews && pauseMs > 0) await pause(clock, pauseMs, poll.controller.signal);
      batch.forEach((waiter, index) => {
        const value = results[index];
        if (waiter.poll !== poll || !value) return;
        waiter.settle(value instanceof LeaseholdError ? { error: value } : { value, sentAt });
      });
    } catch (error) {
      const remaining = [...poll.waiters];
      if (codeOf(error) === "denied" && batch.length > 1) {
        for (const waiter of remaining) this.#remove(waiter);
        for (const half of halves(remaining)) if (half.length > 0) void this.#send(half, true);
      } else {
        for (const waiter of remaining) waiter.settle({ error });
      }
    }
  }
}

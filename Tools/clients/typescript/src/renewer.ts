import type { Cancel } from "./clock.js";
import { Heap } from "./heap.js";
import { backoff, silenceFor } from "./policy.js";
import { batches, renew } from "./renewal.js";
import type { Requests } from "./requests.js";
import type { Session } from "./session.js";
import { doNothing } from "./signals.js";
import type { Tenure } from "./tenure.js";

/** Renews the leases of a client together. Each event takes O(log n). */
export class Renewer {
  readonly #requests: Requests;
  readonly #warn: Session["warn"];
  /** Each lease, with the function that unschedules its next renewal. */
  readonly #tenures = new Map<Tenure, Cancel>();
  /** The leases without a renewal in flight, by the time from which they join the renewal of another. */
  readonly #upcoming = new Heap<Tenure>();

  constructor(requests: Requests, warn: Session["warn"]) {
    this.#requests = requests;
    this.#warn = warn;
  }

  get isEmpty(): boolean {
    return this.#tenures.size === 0;
  }

  /** Renews a lease from now on, after each third of its TTL. */
  add(tenure: Tenure): void {
    const { ttlMs } = tenure.claim;
    // Never renew again at once, whatever validity a node reports.
    const dueAt = Math.max(tenure.validity.renewalDueAt, this.#requests.clock.now() + ttlMs / 20);
    tenure.expectRenewal(dueAt);
    this.#schedule(tenure, dueAt, dueAt - ttlMs / 20);
  }

  remove(tenure: Tenure): void {
    this.#tenures.get(tenure)?.();
    this.#tenures.delete(tenure);
  }

  #schedule(tenure: Tenure, dueAt: number, joinsAt: number): void {
    const entry = this.#upcoming.add(joinsAt, tenure);
    const cancelTimer = this.#requests.clock.at(dueAt, () => this.#renewDue(), true);
    this.#tenures.set(tenure, () => {
      this.#upcoming.remove(entry);
      cancelTimer();
    });
  }

  #renewDue(): void {
    const now = this.#requests.clock.now();
    const due: Tenure[] = [];
    for (let entry = this.#upcoming.first; entry && entry.key <= now; entry = this.#upcoming.first) {
      this.#tenures.get(entry.value)?.();
      this.#tenures.set(entry.value, doNothing);
      due.push(entry.value);
    }
    for (const batch of batches(due.filter((tenure) => tenure.needsRenewal()))) {
      void renew(this.#requests, batch, {
        onRenewed: (tenure) => this.add(tenure),
        onFailed: (tenures, error) => this.#retry(tenures, error),
      });
    }
  }

  #retry(tenures: Tenure[], error: unknown): void {
    const silenceMs = silenceFor(Math.min(...tenures.map(({ claim }) => claim.ttlMs)));
    const retryAt = this.#requests.clock.now() + backoff(1, silenceMs, silenceMs);
    for (const tenure of tenures) {
      tenure.recordFailure();
      this.#schedule(tenure, retryAt, retryAt);
    }
    const [first] = tenures;
    if (!first || error === undefined) return;
    const others = tenures.length > 1 ? ` and ${tenures.length - 1} more leases` : "";
    this.#warn("request_failed", first.claim.name, `cannot renew ${first.claim.name}${others}`, error);
  }
}

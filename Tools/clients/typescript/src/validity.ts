/** A revocation that adds less time than this loses the lease at once. */
const MIN_ADDED_TIME_MS = 1000;

/** Returns how much of a time on the cluster's clock certainly passes on this one. */
function reducedForDrift(ms: number): number {
  return (ms * 0.99) / 1.01 - 10;
}

/** Until when a lease may be used (rules 1 and 3). Once that time has passed, no response moves it. */
export class Validity {
  readonly #ttlMs: number;
  #renewedUntil: number;
  /** The loss that a revocation has postponed. */
  #lossAt = Infinity;

  constructor(ttlMs: number, until: number, now: number) {
    this.#ttlMs = ttlMs;
    this.#renewedUntil = Math.min(until, now + ttlMs);
  }

  get until(): number {
    return Math.min(this.#renewedUntil, this.#lossAt);
  }

  /** When a third of the TTL has passed since the last renewal. */
  get renewalDueAt(): number {
    return this.#renewedUntil - (this.#ttlMs * 2) / 3;
  }

  /** The validity ends at most one TTL from now, whatever a node reports. */
  extend(until: number, now: number): void {
    if (now < this.until) this.#renewedUntil = Math.max(this.#renewedUntil, Math.min(until, now + this.#ttlMs));
  }

  /** Takes a response that says how long a revoked claim still lasts. Returns false if the lease is lost at once. */
  postponeLoss(remainingMs: number | undefined, sentAt: number, now: number): boolean {
    const { until } = this;
    if (remainingMs === undefined || now >= until) return false;
    if (this.#lossAt === Infinity) {
      const addedMs = sentAt + reducedForDrift(remainingMs) - until;
      if (addedMs < MIN_ADDED_TIME_MS) return false;
      this.#lossAt = now + addedMs;
    }
    this.extend(sentAt + reducedForDrift(Math.min(this.#ttlMs, remainingMs)), now);
    return true;
  }
}

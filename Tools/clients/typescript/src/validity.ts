import { AtomicNumber } from "./atomic-number.js";

/**
 * A revocation that adds less time than this loses the lease at once. The share of the TTL covers the allowance for
 * clock drift, which would otherwise count as added time after a revocation without a grace.
 */
function minAddedTimeFor(ttlMs: number): number {
  return 1000 + ttlMs / 50;
}

/** Returns how much of a time on the cluster's clock certainly passes on this one. */
function reducedForDrift(ms: number): number {
  return (ms * 0.99) / 1.01 - 10;
}

/** The state of a validity. The event loop and the renewal thread can change it at the same time. */
export interface ValidityCells {
  readonly renewedUntil: AtomicNumber;
  /** The loss that a revocation has postponed, or `Infinity`. */
  readonly lossAt: AtomicNumber;
}

/** Until when a lease may be used (rules 1 and 3). Once that time has passed, no response moves it. */
export class Validity {
  readonly #ttlMs: number;
  #cells: ValidityCells;

  constructor(ttlMs: number, cells: ValidityCells) {
    this.#ttlMs = ttlMs;
    this.#cells = cells;
  }

  static ofGrant(ttlMs: number, until: number, now: number): Validity {
    const cells = { renewedUntil: new AtomicNumber(), lossAt: new AtomicNumber() };
    cells.renewedUntil.set(Math.min(until, now + ttlMs));
    cells.lossAt.set(Infinity);
    return new Validity(ttlMs, cells);
  }

  get until(): number {
    return Math.min(this.#cells.renewedUntil.get(), this.#cells.lossAt.get());
  }

  /** When a third of the TTL has passed since the last renewal. */
  get renewalDueAt(): number {
    return this.#cells.renewedUntil.get() - (this.#ttlMs * 2) / 3;
  }

  /** The validity ends at most one TTL from now, whatever a node reports. */
  extend(until: number, now: number): void {
    const limited = Math.min(until, now + this.#ttlMs);
    this.#cells.renewedUntil.update((current) => (now < current ? Math.max(current, limited) : current));
  }

  /** Takes a response that says how long a revoked claim still lasts. Returns false if the lease is lost at once. */
  postponeLoss(remainingMs: number | undefined, sentAt: number, now: number): boolean {
    const { until } = this;
    const { lossAt } = this.#cells;
    if (remainingMs === undefined || now >= until) return false;
    const addedMs = sentAt + reducedForDrift(remainingMs) - until;
    const addsTime = addedMs >= minAddedTimeFor(this.#ttlMs);
    // Only the first response counts, whichever thread gets it.
    if (addsTime) lossAt.update((current) => (current === Infinity ? now + addedMs : current));
    if (lossAt.get() === Infinity) return false;
    this.extend(sentAt + reducedForDrift(Math.min(this.#ttlMs, remainingMs)), now);
    return true;
  }

  /**
   * Moves the state to other cells, and returns the old ones. Those then hold a validity that has ended at time 0, so
   * a thread that still uses them can extend nothing.
   */
  moveTo(cells: ValidityCells): ValidityCells {
    const old = this.#cells;
    const renewedUntil = old.renewedUntil.update(() => 0);
    cells.lossAt.set(old.lossAt.get());
    cells.renewedUntil.set(renewedUntil);
    this.#cells = cells;
    return old;
  }
}

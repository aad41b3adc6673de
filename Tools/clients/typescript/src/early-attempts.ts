/**
 * Lets the first attempt win after a stall of the whole cluster. Otherwise the node that resumes first would attract
 * the clients.
 */
export const EARLY_ANSWER_DELAY_MS = 50;
const MIN_SILENCE_MS = 250;
/** An answered request earns one unit of the budget. */
const COST = 10;
const MAX_BUDGET = 10 * COST;

/** Decides when a request may start its second attempt before the usual silence has passed (rule 5). */
export class EarlyAttempts {
  #slowestRoundTripMs: number | undefined;
  #budget = MAX_BUDGET;

  recordAnswer(roundTripMs: number): void {
    this.#slowestRoundTripMs = Math.max(roundTripMs, ((this.#slowestRoundTripMs ?? 0) * 7) / 8);
    this.#budget = Math.min(MAX_BUDGET, this.#budget + 1);
  }

  /** Returns the time after which an early attempt is due. It is at most `usualMs`. */
  firstSilenceMs(usualMs: number): number {
    return Math.min(usualMs, Math.max(MIN_SILENCE_MS, 3 * (this.#slowestRoundTripMs ?? Infinity)));
  }

  /** Pays for one early attempt. Returns whether the budget allows it. */
  spend(): boolean {
    if (this.#budget < COST) return false;
    this.#budget -= COST;
    return true;
  }
}

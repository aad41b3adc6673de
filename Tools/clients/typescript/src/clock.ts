import { Heap } from "./heap.js";
import { clearTimeout, inOwnContext, monotonicNow, setTimeout, wallNow } from "./real-time.js";

/** Cancels a timer or a subscription. A second call does nothing. */
export type Cancel = () => void;

/** Time in milliseconds, including any suspension of the machine. */
export interface Clock {
  now(): number;
  /** Calls a function at a time. The timer keeps the process alive, unless it is in the background. */
  at(time: number, callback: () => void, isBackground?: boolean): Cancel;
}

/** Differences between the two clocks up to this size come from the resolution of `Date.now()`. */
const RESOLUTION_MS = 3;
/** Timers of Node.js do not count suspension, and overflow after 25 days. So the clock is read at least this often. */
const MAX_SLEEP_MS = 250;

/**
 * Returns a clock that includes suspension (rule 2).
 *
 * The monotonic clock stands still while the machine sleeps, and the wall clock can be set back. So this clock is the
 * monotonic one, plus every step by which the wall clock has got ahead of it.
 */
export function includingSuspension(monotonic: () => number, wall: () => number): () => number {
  let knownOffset: number | undefined;
  let skipped = 0;
  return () => {
    for (let tries = 1; ; tries++) {
      const before = monotonic();
      const offset = wall() - before;
      const after = monotonic();
      // A pause of the process between the readings would look like a step.
      if (after - before > 1 && tries < 5) continue;
      knownOffset ??= offset;
      if (Math.abs(offset - knownOffset) > RESOLUTION_MS) {
        skipped += Math.max(0, offset - knownOffset);
        knownOffset = offset;
      }
      return after + skipped;
    }
  };
}

/** Runs any number of timers on one timer of Node.js. */
export class SystemClock implements Clock {
  readonly now: () => number;
  readonly #timers = new Heap<{ callback: () => void; isBackground: boolean }>();
  #foregroundCount = 0;
  #timeout: NodeJS.Timeout | undefined;
  #wakesAt = Infinity;

  constructor(now = includingSuspension(monotonicNow, wallNow)) {
    this.now = now;
  }

  at(time: number, callback: () => void, isBackground = false): Cancel {
    const entry = this.#timers.add(time, { callback, isBackground });
    if (!isBackground) this.#count(1);
    this.#arm();
    return () => {
      if (this.#timers.remove(entry) && !isBackground) this.#count(-1);
    };
  }

  #count(change: number): void {
    this.#foregroundCount += change;
    if (this.#foregroundCount > 0) this.#timeout?.ref();
    else this.#timeout?.unref();
  }

  #arm(): void {
    const first = this.#timers.first;
    if (!first || (this.#timeout && first.key >= this.#wakesAt)) return;
    const now = this.now();
    this.#wakesAt = Math.min(first.key, now + MAX_SLEEP_MS);
    clearTimeout(this.#timeout);
    this.#timeout = inOwnContext(() => setTimeout(() => this.#fire(), Math.max(1, Math.ceil(this.#wakesAt - now))));
    this.#count(0);
  }

  #fire(): void {
    this.#timeout = undefined;
    const now = this.now();
    for (let entry = this.#timers.first; entry && entry.key <= now; entry = this.#timers.first) {
      this.#timers.remove(entry);
      if (!entry.value.isBackground) this.#count(-1);
      entry.value.callback();
    }
    this.#arm();
  }
}

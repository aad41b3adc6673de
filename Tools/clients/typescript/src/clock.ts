import { AtomicNumber } from "./atomic-number.js";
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

/** Returns the memory of a new clock. Some sandboxes have no shared memory, and then no thread starts either. */
export function createClockState(): ArrayBufferLike {
  const state = new (globalThis.SharedArrayBuffer ?? ArrayBuffer)(16);
  new AtomicNumber(state, 1).set(-Infinity);
  return state;
}

/** The state of the clock that all clients share with the renewal thread. */
export const PROCESS_CLOCK = createClockState();

/**
 * Returns a clock that includes suspension (rule 2). Threads that pass the same state read the same time.
 *
 * The monotonic clock stands still while the machine sleeps, and the wall clock can be set back. So the state has an
 * offset for each of them, and the offset of the clock that falls behind grows. Two threads that notice the same step
 * compute the same offset, so the step counts once.
 */
export function includingSuspension(monotonic: () => number, wall: () => number, state = createClockState()) {
  const sharedMonotonicOffset = new AtomicNumber(state, 0);
  const sharedWallOffset = new AtomicNumber(state, 1);
  return (): number => {
    for (let tries = 1; ; tries++) {
      // The offsets come first, because they must not include a step that the readings lack.
      const monotonicOffset = sharedMonotonicOffset.get();
      const wallOffset = sharedWallOffset.get();
      const before = monotonic();
      const difference = wall() - before;
      const after = monotonic();
      // A pause of the process between the readings would look like a step.
      if (after - before > 1 && tries < 5) continue;
      const wallLeadMs = difference + wallOffset - monotonicOffset;
      if (wallLeadMs > RESOLUTION_MS) {
        sharedMonotonicOffset.update((current) => Math.max(current, difference + wallOffset));
        return after + difference + wallOffset;
      }
      if (wallLeadMs < -RESOLUTION_MS) {
        sharedWallOffset.update((current) => Math.max(current, monotonicOffset - difference));
      }
      return after + monotonicOffset;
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

  constructor(now = includingSuspension(monotonicNow, wallNow, PROCESS_CLOCK)) {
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

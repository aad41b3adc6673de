import type { Clock } from "./clock.js";
import { LeaseholdError } from "./errors.js";
import { Heap } from "./heap.js";
import { doNothing, onAbort } from "./signals.js";

/** Limits how many requests run together. The others wait in order, each until its deadline. */
export class Lane {
  readonly #clock: Clock;
  readonly #waiting = new Heap<() => void>();
  #free: number;
  #arrivals = 0;

  constructor(clock: Clock, width: number) {
    this.#clock = clock;
    this.#free = width;
  }

  /** Takes a slot. Returns a promise only if the caller has to wait. */
  enter(deadline: number, signal?: AbortSignal, isBackground?: boolean): Promise<void> | undefined {
    if (this.#free > 0) {
      this.#free--;
      return undefined;
    }
    return new Promise((resolve, reject) => {
      let unsubscribe = doNothing;
      const end = (settle: () => void) => {
        this.#waiting.remove(entry);
        cancelTimer();
        unsubscribe();
        settle();
      };
      const timeOut = () =>
        reject(new LeaseholdError("unreachable", "the request timed out behind earlier ones that have no answer yet"));
      const entry = this.#waiting.add(this.#arrivals++, () => end(resolve));
      const cancelTimer = this.#clock.at(deadline, () => end(timeOut), isBackground);
      unsubscribe = onAbort(signal, () => end(() => reject(signal?.reason)));
    });
  }

  leave(): void {
    const next = this.#waiting.first;
    if (next) next.value();
    else this.#free++;
  }
}

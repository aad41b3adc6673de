import type { Cancel, Clock } from "./clock.js";
import { doNothing } from "./signals.js";

/** Reports once that work hangs: it has missed its deadline for progress, or has outlasted its grace (rule 29). */
export class Watchdog {
  readonly #clock: Clock;
  readonly #onHang: () => void;
  #progressTimeoutMs: number;
  #progressAt: number;
  #graceEnd = Infinity;
  #hasEnded = false;
  #cancelTimer: Cancel = doNothing;

  constructor(clock: Clock, progressTimeoutMs: number, onHang: () => void) {
    this.#clock = clock;
    this.#onHang = onHang;
    this.#progressTimeoutMs = progressTimeoutMs;
    this.#progressAt = clock.now();
    this.#schedule();
  }

  /** Progress after the deadline is too late, even if a blocked event loop has run no timer. */
  recordProgress(): void {
    this.#checkDeadline();
    this.#progressAt = this.#clock.now();
  }

  /** After a loss, the work can no longer show progress. Only the grace remains. */
  ignoreProgress(): void {
    this.#progressTimeoutMs = Infinity;
  }

  startGrace(graceMs: number): void {
    this.#graceEnd = this.#clock.now() + graceMs;
    this.#schedule();
  }

  end(): void {
    this.#hasEnded = true;
    this.#cancelTimer();
  }

  get #deadline(): number {
    return this.#hasEnded ? Infinity : Math.min(this.#graceEnd, this.#progressAt + this.#progressTimeoutMs);
  }

  #checkDeadline(): void {
    if (this.#clock.now() < this.#deadline) return;
    this.end();
    this.#onHang();
  }

  #schedule(): void {
    this.#cancelTimer();
    if (this.#deadline === Infinity) return;
    this.#cancelTimer = this.#clock.at(this.#deadline, () => {
      this.#checkDeadline();
      this.#schedule();
    });
  }
}

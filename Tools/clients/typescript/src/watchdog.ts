import type { Cancel, Clock } from "./clock.js";
import { doNothing } from "./signals.js";
import { RETURN_AFTER_GRACE_MS, stopTimeout } from "./work.js";

/** Reports once that work hangs: it has missed its deadline for progress, or has not stopped in time (rule 29). */
export class Watchdog {
  readonly #clock: Clock;
  readonly #onHang: () => void;
  #progressTimeoutMs: number;
  #progressAt: number;
  #graceEnd = Infinity;
  #returnDeadline = Infinity;
  #onGraceEnd = doNothing;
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

  /** After a loss, the work can no longer show progress. Only its time to stop remains. */
  ignoreProgress(): void {
    this.#progressTimeoutMs = Infinity;
  }

  /** Limits the time for which the work may still run. If it has a grace, `onGraceEnd` must interrupt it. */
  beginStop(graceMs: number | undefined, onGraceEnd: () => void): void {
    this.#onGraceEnd = onGraceEnd;
    if (graceMs) this.#graceEnd = this.#clock.now() + graceMs;
    else this.#returnDeadline = this.#clock.now() + stopTimeout(graceMs);
    this.#schedule();
  }

  end(): void {
    this.#hasEnded = true;
    this.#cancelTimer();
  }

  get #deadline(): number {
    if (this.#hasEnded) return Infinity;
    return Math.min(this.#graceEnd, this.#returnDeadline, this.#progressAt + this.#progressTimeoutMs);
  }

  #checkDeadline(): void {
    if (this.#clock.now() < this.#deadline) return;
    if (this.#deadline === this.#graceEnd) {
      this.#graceEnd = Infinity;
      this.#returnDeadline = this.#clock.now() + RETURN_AFTER_GRACE_MS;
      this.ignoreProgress();
      this.#onGraceEnd();
    } else {
      this.end();
      this.#onHang();
    }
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

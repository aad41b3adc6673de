import type { Cancel, Clock } from "./clock.js";
import { doNothing } from "./signals.js";
import { RETURN_AFTER_GRACE_MS, stopTimeout } from "./work.js";

/** The range of times between two reports of overdue work. */
const MIN_REMINDER_MS = 10_000;
const MAX_REMINDER_MS = 3_600_000;

/** Work is `interrupted` from the end of its grace, and `overdue` when its time to return has passed. */
export type WorkPhase = "running" | "interrupted" | "overdue";

/** What a watchdog reports. Only `onStillOverdue` can repeat. */
export interface WatchdogHandlers {
  onGraceEnd(): void;
  onProgressTimeout(phase: WorkPhase): void;
  onOverdue(sinceStopMs: number): void;
  onStillOverdue(sinceStopMs: number): void;
}

/** Keeps the two independent deadlines of work: for its progress, and for its return after a stop (rule 29). */
export class Watchdog {
  readonly #clock: Clock;
  readonly #handlers: WatchdogHandlers;
  #progressTimeoutMs: number;
  #progressAt: number;
  #phase: WorkPhase = "running";
  #stoppedAt = Infinity;
  #hasGrace = false;
  /** The end of the grace, then of the time to return, and then the time of each reminder. */
  #stopDeadline = Infinity;
  #reminderMs = MIN_REMINDER_MS;
  #hasEnded = false;
  #cancelTimer: Cancel = doNothing;

  constructor(clock: Clock, progressTimeoutMs: number, handlers: WatchdogHandlers) {
    this.#clock = clock;
    this.#handlers = handlers;
    this.#progressTimeoutMs = progressTimeoutMs;
    this.#progressAt = clock.now();
    this.#schedule();
  }

  /** When the work hangs unless it makes progress. */
  get hangsAt(): number {
    return this.#progressAt + this.#progressTimeoutMs;
  }

  /** Call `checkDeadlines` first: progress after the deadline is too late, even if no timer has run. */
  recordProgress(): void {
    this.#progressAt = this.#clock.now();
  }

  /**
   * Limits the time for which the work may still run. If it has a grace, `onGraceEnd` must interrupt it. Only the first
   * call counts.
   */
  beginStop(graceMs: number | undefined): void {
    if (this.#stoppedAt !== Infinity) return;
    this.#stoppedAt = this.#clock.now();
    this.#hasGrace = Boolean(graceMs);
    this.#stopDeadline = this.#stoppedAt + (graceMs || stopTimeout(graceMs));
    this.#schedule();
  }

  /** Reports each deadline that has passed, the earliest first. */
  checkDeadlines(): void {
    while (this.#clock.now() >= this.#deadline) {
      if (this.#deadline === this.#stopDeadline) {
        this.#handleStopDeadline();
      } else {
        this.#progressTimeoutMs = Infinity;
        this.#handlers.onProgressTimeout(this.#phase);
      }
    }
  }

  end(): void {
    this.#hasEnded = true;
    this.#cancelTimer();
  }

  get #deadline(): number {
    if (this.#hasEnded) return Infinity;
    return Math.min(this.#stopDeadline, this.hangsAt);
  }

  #handleStopDeadline(): void {
    const now = this.#clock.now();
    if (this.#phase === "running" && this.#hasGrace) {
      this.#phase = "interrupted";
      this.#stopDeadline = now + RETURN_AFTER_GRACE_MS;
      this.#handlers.onGraceEnd();
      return;
    }
    const wasOverdue = this.#phase === "overdue";
    this.#phase = "overdue";
    this.#stopDeadline = now + this.#reminderMs;
    this.#reminderMs = Math.min(2 * this.#reminderMs, MAX_REMINDER_MS);
    if (wasOverdue) this.#handlers.onStillOverdue(now - this.#stoppedAt);
    else this.#handlers.onOverdue(now - this.#stoppedAt);
  }

  #schedule(): void {
    this.#cancelTimer();
    if (this.#deadline === Infinity) return;
    const wake = () => {
      this.checkDeadlines();
      this.#schedule();
    };
    // Overdue work keeps the process alive only through handles of its own.
    this.#cancelTimer = this.#clock.at(this.#deadline, wake, this.#phase === "overdue");
  }
}

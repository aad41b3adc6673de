import type { Cancel, Clock } from "./clock.js";
import type { LossReason } from "./codes.js";
import { LeaseLostError, type LossDetails } from "./errors.js";
import { type Failure, Failures } from "./failures.js";

/** A claim that the cluster has accepted. */
export interface Claim {
  readonly name: string;
  /** The claim ID in decimal digits. */
  readonly claim: string;
  readonly cluster: string | undefined;
  readonly ttlMs: number;
  /** The request ID of the acquire, if the claim is for a job. */
  readonly jobRequestID?: string | undefined;
}

/** One holding of a lease. Once it has ended, nothing revives it (rule 3). */
export class Tenure {
  readonly claim: Claim;
  readonly token: bigint;
  validUntil: number;
  /** Set if the lease was lost before its work had ended. */
  loss: LeaseLostError | undefined;
  /** Set at the end of a grace, or when the work is overdue. The work can no longer use the lease, which is still held. */
  interruption: LeaseLostError | undefined;
  readonly #clock: Clock;
  readonly #onLoss: (loss: LeaseLostError) => void;
  /** When the renewal was due, and then when an attempt last failed. */
  #activeAt = Infinity;
  #longestGapMs = 0;
  #failures: Failures | undefined;
  /** Set when the holder gives the lease up. */
  #finishedAs: LossReason | undefined;
  #isOverdue = false;
  #isGivenUp = false;
  #cancelTimer: Cancel;
  #requests: AbortController | undefined;

  constructor(clock: Clock, claim: Claim, token: bigint, validUntil: number, onLoss: (loss: LeaseLostError) => void) {
    this.claim = claim;
    this.token = token;
    this.#clock = clock;
    this.validUntil = this.#limit(validUntil);
    this.#onLoss = onLoss;
    this.#cancelTimer = this.#startTimer();
  }

  /** Whether its holder has given it up for a transfer. */
  get isTransferred(): boolean {
    return this.#finishedAs === "transferred" && !this.loss && !this.interruption;
  }

  /** Reads the clock, because a blocked event loop has run no timers (rule 2). */
  isHeld(): boolean {
    if (this.#clock.now() >= this.validUntil) this.#expire();
    return !this.loss && !this.#finishedAs;
  }

  needsRenewal(): boolean {
    return this.isHeld() && !this.#isGivenUp;
  }

  check(): void {
    // Overdue work keeps seeing its first loss, whatever ends the renewals later.
    if (this.#isOverdue) throw this.interruption;
    if (!this.isHeld()) throw this.loss ?? new LeaseLostError(this.claim.name, this.#finishedAs ?? "released");
    if (this.interruption) throw this.interruption;
  }

  /** Ends the requests of the work at a loss or an interruption. Call `check` before you read it. */
  get requestSignal(): AbortSignal {
    this.#requests ??= new AbortController();
    return this.#requests.signal;
  }

  /** Shows the work a loss at the end of its grace. The loss counts only if the work does not return in time. */
  interrupt(): void {
    if (!this.isHeld()) return;
    this.interruption = new LeaseLostError(this.claim.name, "hung");
    this.#requests?.abort(this.interruption);
  }

  /**
   * Makes the lease unusable for work that has not returned in time. The renewals continue, because the next holder
   * must not start beside that work (rule 29). Returns the loss that the work sees, unless the lease has ended.
   */
  markOverdue(): LeaseLostError | undefined {
    if (this.#isGivenUp) this.lose("hung");
    this.interrupt();
    if (!this.isHeld()) return undefined;
    this.#isOverdue = true;
    this.#cancelTimer();
    this.#cancelTimer = this.#startTimer();
    return this.interruption;
  }

  /** Ends the renewals without a loss. The loss follows when the work is overdue, or when the validity ends. */
  giveUp(): void {
    this.#isGivenUp = true;
  }

  extend(validUntil: number): void {
    if (!this.isHeld() || validUntil <= this.validUntil) return;
    this.validUntil = this.#limit(validUntil);
    this.#cancelTimer();
    this.#cancelTimer = this.#startTimer();
  }

  /** Forgets the failures before a successful renewal. */
  expectRenewal(dueAt: number): void {
    [this.#activeAt, this.#longestGapMs, this.#failures] = [dueAt, 0, undefined];
  }

  /** Records a failure to renew (rule 24). */
  recordFailure(failure?: Failure): void {
    const now = this.#clock.now();
    [this.#longestGapMs, this.#activeAt] = [Math.max(this.#longestGapMs, now - this.#activeAt), now];
    if (!failure) return;
    this.#failures ??= new Failures();
    this.#failures.record(failure);
  }

  /** A running client makes an attempt in each fifth of the TTL, so a gap of half of it is a pause. */
  #expire(): void {
    this.recordFailure();
    if (this.#isGivenUp) this.lose("hung");
    else if (this.#longestGapMs >= this.claim.ttlMs / 2) this.lose("process_paused");
    else this.lose("expired_locally", { lastAttempt: this.#failures?.explainLoss() });
  }

  lose(reason: LossReason, details: LossDetails = {}): void {
    if (this.loss || this.#finishedAs) return;
    this.loss = new LeaseLostError(this.claim.name, reason, details);
    this.#cancelTimer();
    this.#onLoss(this.loss);
    this.#requests?.abort(this.loss);
  }

  /** Records that the work has ended. If the validity has passed by then, that is a loss. */
  finish(reason: "released" | "transferred"): void {
    this.isHeld();
    this.#finishedAs ??= reason;
    this.#cancelTimer();
  }

  /** The validity ends at most one TTL from now, whatever a node reports. */
  #limit(validUntil: number): number {
    return Math.min(validUntil, this.#clock.now() + this.claim.ttlMs);
  }

  /** This timer keeps the process alive while the lease is held, unless the work is overdue. */
  #startTimer(): Cancel {
    return this.#clock.at(this.validUntil, () => this.#expire(), this.#isOverdue);
  }
}

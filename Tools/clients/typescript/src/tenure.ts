import type { AtomicNumber } from "./atomic-number.js";
import type { Cancel, Clock } from "./clock.js";
import type { LossReason } from "./codes.js";
import { type FailedAttempt, LeaseLostError, type LossDetails } from "./errors.js";
import { type Failure, Failures } from "./failures.js";
import type { ClaimEnd } from "./policy.js";
import type { Renewable } from "./renewal.js";
import { doNothing } from "./signals.js";
import { Validity } from "./validity.js";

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

/** What a tenure reports, each at most once. */
export interface TenureHandlers {
  onLoss(tenure: Tenure, loss: LeaseLostError): void;
  /** The lease was revoked, and stays usable for the added time (rule 3). */
  onRevocation(tenure: Tenure, postponedLoss: LeaseLostError): void;
  /** The renewal thread has given the lease up, because the work has made no progress in time. */
  onHang(): void;
}

/** The renewal thread's part in a lease. It extends the validity while the event loop is blocked (rule 4). */
export interface StandIn {
  /** When the thread stops renewing, unless the work makes progress. */
  readonly hangsAt: AtomicNumber;
  /** Calls `handleReport` with all that the thread has reported so far. */
  receiveReports(): void;
  /** Sends the program's default CAs to the thread, if the lease needs them and they have changed. */
  shareCAs(): void;
  /** From now on, the thread cannot change the validity. */
  end(): void;
}

/** What the renewal thread has learned. A failure explains the loss only if the validity ends at its `until`. */
export type StandInReport =
  | { kind: "lost" | "postponed"; end: ClaimEnd }
  | { kind: "hung" }
  | { kind: "failed"; until: number; lastAttempt: FailedAttempt };

/** Ends a request under a lease. Call `check` before each attempt: it throws if the request must not continue. */
export interface RequestGuard {
  readonly signal: AbortSignal;
  check(): void;
}

/** One holding of a lease. Once it has ended, nothing revives it (rule 3). */
export class Tenure implements Renewable {
  readonly claim: Claim;
  readonly token: bigint;
  readonly validity: Validity;
  /** Set while the lease is renewed, and its work runs or the success of its job is being recorded. */
  standIn: StandIn | undefined;
  /** Set by a revocation with added time. */
  postponedLoss: LeaseLostError | undefined;
  /** Set if the lease was lost before its work had ended. */
  loss: LeaseLostError | undefined;
  /** Set at the end of a grace, or when the work is overdue. The work can no longer use the lease, which is still held. */
  interruption: LeaseLostError | undefined;
  readonly #clock: Clock;
  readonly #handlers: TenureHandlers;
  /** When the renewal was due, and then when an attempt last failed. */
  #activeAt = Infinity;
  #longestGapMs = 0;
  #failures: Failures | undefined;
  #standInFailure: { until: number; lastAttempt: FailedAttempt } | undefined;
  /** Set when the holder gives the lease up. */
  #finishedAs: LossReason | undefined;
  #isOverdue = false;
  /** Set when the renewals end before the loss. */
  #givenUpAs: "hung" | "stopped" | undefined;
  #cancelTimer: Cancel = doNothing;
  #requests: AbortController | undefined;
  /** Set once the interrupted work has begun its one exempt save. */
  #exemptSave: AbortController | undefined;

  constructor(clock: Clock, claim: Claim, token: bigint, validUntil: number, handlers: TenureHandlers) {
    this.claim = claim;
    this.token = token;
    this.#clock = clock;
    this.validity = Validity.ofGrant(claim.ttlMs, validUntil, clock.now());
    this.#handlers = handlers;
    this.#restartTimer();
  }

  /** Whether its holder has given it up for a transfer. */
  get isTransferred(): boolean {
    return this.#finishedAs === "transferred" && !this.loss && !this.interruption;
  }

  /** Reads the clock, because a blocked event loop has run no timers (rule 2). */
  isHeld(): boolean {
    this.standIn?.receiveReports();
    if (this.#clock.now() >= this.validity.until) this.#expire();
    return !this.loss && !this.#finishedAs;
  }

  needsRenewal(): boolean {
    return this.isHeld() && !this.#givenUpAs;
  }

  check(): void {
    // Overdue work keeps seeing its first loss, whatever ends the renewals later.
    if (this.#isOverdue) throw this.interruption;
    if (!this.isHeld()) throw this.loss ?? new LeaseLostError(this.claim.name, this.#finishedAs ?? "released");
    if (this.interruption) throw this.interruption;
  }

  /** Returns what ends a request of the work: a loss or an interruption. */
  guardRequest(): RequestGuard {
    this.#requests ??= new AbortController();
    return { signal: this.#requests.signal, check: () => this.check() };
  }

  /** The first save after an interruption ends only with the renewals, so that a long step is not repeated (rule 27). */
  guardSave(): RequestGuard {
    if (!this.interruption || this.#exemptSave) return this.guardRequest();
    this.#exemptSave = new AbortController();
    const check = () => {
      if (!this.needsRenewal()) this.check();
    };
    return { signal: this.#exemptSave.signal, check };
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
    if (this.#givenUpAs) this.lose(this.#givenUpAs);
    this.interrupt();
    if (!this.isHeld()) return undefined;
    this.#isOverdue = true;
    this.#restartTimer();
    return this.interruption;
  }

  /** Ends the renewals without a loss. The loss follows when the work is overdue, or when the validity ends. */
  giveUp(reason: "hung" | "stopped"): void {
    this.#givenUpAs = reason;
    this.endStandIn();
    this.#exemptSave?.abort(this.interruption);
    if (this.isHeld()) this.#restartTimer();
  }

  extend(validUntil: number): void {
    if (this.isHeld()) this.validity.extend(validUntil, this.#clock.now());
    // A leader's work can outlast a rotation of the CA.
    this.standIn?.shareCAs();
  }

  /** Loses the lease, unless it was revoked with added time. `sentAt` must not be later than the answered attempt. */
  handleClaimEnd(end: ClaimEnd, sentAt: number): void {
    if (!this.isHeld()) return;
    const isPostponed = this.validity.postponeLoss(end.remainingMs, sentAt, this.#clock.now());
    this.#applyClaimEnd(end, isPostponed);
  }

  /** A report precedes the end of the validity, even if the event loop reads it later. */
  handleReport(report: StandInReport): void {
    // After the work has ended, only the answer to the release counts.
    if (this.#finishedAs) return;
    if (report.kind === "failed") {
      this.#standInFailure = report;
    } else if (report.kind === "hung") {
      this.giveUp("hung");
      this.#handlers.onHang();
    } else {
      this.#applyClaimEnd(report.end, report.kind === "postponed");
    }
  }

  #applyClaimEnd({ reason, revocation }: ClaimEnd, isPostponed: boolean): void {
    if (!isPostponed) {
      this.lose(reason, { revocation });
    } else if (!this.postponedLoss) {
      this.postponedLoss = new LeaseLostError(this.claim.name, reason, { revocation });
      this.#restartTimer();
      this.#handlers.onRevocation(this, this.postponedLoss);
    }
  }

  /** Forgets the failures before a successful renewal. */
  expectRenewal(dueAt: number): void {
    [this.#activeAt, this.#longestGapMs, this.#failures] = [dueAt, 0, undefined];
  }

  /** Records a failure to renew (rule 24). */
  recordFailure(failure?: Failure): void {
    const now = this.#clock.now();
    // The renewal thread may have renewed the lease meanwhile.
    if (this.validity.renewalDueAt > this.#activeAt) this.expectRenewal(this.validity.renewalDueAt);
    [this.#longestGapMs, this.#activeAt] = [Math.max(this.#longestGapMs, now - this.#activeAt), now];
    if (!failure) return;
    this.#failures ??= new Failures();
    this.#failures.record(failure);
  }

  /** A running client makes an attempt in each fifth of the TTL, so a gap of half of it is a pause. */
  #expire(): void {
    this.recordFailure();
    const standInAttempt =
      this.#standInFailure?.until === this.validity.until ? this.#standInFailure.lastAttempt : undefined;
    if (this.#givenUpAs) this.lose(this.#givenUpAs);
    else if (this.postponedLoss) this.lose("revoked", { revocation: this.postponedLoss.revocation });
    else if (standInAttempt) this.lose("expired_locally", { lastAttempt: standInAttempt });
    else if (this.#longestGapMs >= this.claim.ttlMs / 2) this.lose("process_paused");
    else this.lose("expired_locally", { lastAttempt: this.#failures?.explainLoss() });
  }

  lose(reason: LossReason, details: LossDetails = {}): void {
    if (this.loss || this.#finishedAs) return;
    this.loss = new LeaseLostError(this.claim.name, reason, details);
    this.#cancelTimer();
    this.endStandIn();
    this.#handlers.onLoss(this, this.loss);
    this.#requests?.abort(this.loss);
    this.#exemptSave?.abort(this.loss);
  }

  /**
   * Records that the work has ended. If the validity has passed by then, that is a loss. With `standInUntil`, the
   * renewal thread goes on until that time or `endStandIn`, although the work can no longer use the lease.
   */
  finish(reason: "released" | "transferred", standInUntil?: number): void {
    this.isHeld();
    this.#finishedAs ??= reason;
    this.#cancelTimer();
    if (standInUntil === undefined) this.endStandIn();
    else this.standIn?.hangsAt.set(standInUntil);
  }

  endStandIn(): void {
    this.standIn?.end();
    this.standIn = undefined;
  }

  /** This timer keeps the process alive while the lease is held, unless the work is overdue or was given up. */
  #restartTimer(): void {
    const restartIfRenewed = () => {
      if (this.isHeld()) this.#restartTimer();
    };
    this.#cancelTimer();
    const isBackground = this.#isOverdue || this.#givenUpAs !== undefined;
    this.#cancelTimer = this.#clock.at(this.validity.until, restartIfRenewed, isBackground);
  }
}

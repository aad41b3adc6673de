import type { Clock } from "../clock.js";
import { type Failure, type FailureKind, Failures, kindOf } from "../failures.js";
import type { ClaimEnd } from "../policy.js";
import type { Renewable } from "../renewal.js";
import type { Claim, StandInReport } from "../tenure.js";
import type { Validity } from "../validity.js";
import type { Slot, SlotContent } from "./slot.js";

export interface EventLoop {
  isLoopBlocked(): boolean;
  report(report: StandInReport): void;
}

/**
 * The thread's view of a lease whose renewal the event loop has missed. It changes only the validity. The event loop
 * gets everything else as a report, and alone decides that the lease is lost.
 */
export class MissedLease implements Renewable {
  readonly route: number;
  readonly claim: Claim;
  readonly validity: Validity;
  isRenewing = false;
  readonly #clock: Clock;
  readonly #slot: Slot;
  readonly #loop: EventLoop;
  #hasEnded = false;
  #isRevoked = false;
  /** The failures since the validity got this end, and the kind that was last reported. */
  #outage: { until: number; failures: Failures; reportedKind?: FailureKind } | undefined;

  constructor(clock: Clock, slot: Slot, { route, ...claim }: SlotContent, loop: EventLoop) {
    this.route = route;
    // The requests of the route name the cluster.
    this.claim = { ...claim, cluster: undefined };
    this.validity = slot.validity;
    this.#clock = clock;
    this.#slot = slot;
    this.#loop = loop;
  }

  needsRenewal(): boolean {
    const isAlive = this.#clock.now() < Math.min(this.validity.until, this.#slot.hangsAt.get());
    return isAlive && !this.#hasEnded && this.#loop.isLoopBlocked();
  }

  /** Reports a hang. If the validity has ended too, the whole process may have been paused. */
  checkProgress(): void {
    const now = this.#clock.now();
    if (now >= this.#slot.hangsAt.get() && now < this.validity.until) this.#end({ kind: "hung" });
  }

  extend(validUntil: number): void {
    this.validity.extend(validUntil, this.#clock.now());
  }

  handleClaimEnd(end: ClaimEnd, sentAt: number): void {
    const now = this.#clock.now();
    if (now >= this.validity.until) return;
    if (!this.validity.postponeLoss(end.remainingMs, sentAt, now)) {
      this.#end({ kind: "lost", end });
    } else if (!this.#isRevoked) {
      this.#isRevoked = true;
      this.#loop.report({ kind: "postponed", end });
    }
  }

  /** Reports only a new kind of failure, because reports pile up for as long as the event loop is blocked. */
  recordFailure(failure: Failure): void {
    const { until } = this.validity;
    if (this.#outage?.until !== until) this.#outage = { until, failures: new Failures() };
    const { failures, reportedKind } = this.#outage;
    failures.record(failure);
    const kind = kindOf((failures.mostTelling ?? failure).error);
    const lastAttempt = failures.explainLoss();
    if (!lastAttempt || kind === reportedKind) return;
    this.#outage.reportedKind = kind;
    this.#loop.report({ kind: "failed", until, lastAttempt });
  }

  #end(report: StandInReport): void {
    if (!this.#hasEnded) this.#loop.report(report);
    this.#hasEnded = true;
  }
}

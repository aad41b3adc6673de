// Runs work under leases: acquires them, signals a stop or a loss, and releases them after the work has returned.

import { Acquisition, type ClaimOptions } from "./acquire.js";
import type { Cancel } from "./clock.js";
import type { LossReason } from "./codes.js";
import { HeldError, LeaseholdError, LeaseLostError } from "./errors.js";
import { errorType, stopReason } from "./failure-reasons.js";
import { HeldLease } from "./lease.js";
import { writeOrDrop } from "./log.js";
import { backoff, codeOf, endsStandby, isOutage } from "./policy.js";
import { pausedError, peek } from "./reads.js";
import { CLEANUP_WAIT_MS, type Session } from "./session.js";
import { doNothing, isAbortOf, onAbort, pause, waitFor } from "./signals.js";
import { type Claim, Tenure } from "./tenure.js";
import type { Lease, WorkOptions } from "./types.js";
import { Watchdog, type WorkPhase } from "./watchdog.js";
import { runWork, stopTimeout, WorkSignals } from "./work.js";

const DEFAULT_WARNING_DELAY_MS = 10_000;
/** How far the validity of a lease can extend the release that records the success of a job. */
const MAX_SUCCESS_WAIT_MS = 300_000;
/** The same as that of `leasehold run`. */
const EXIT_STATUS_LOST = 79;

/** The reason of the signals before a release. It has no stack trace, because one for each lease is expensive. */
function releaseReason(): LeaseholdError {
  const limit = Error.stackTraceLimit;
  // Unlike an assignment, this does not throw if the built-in objects are frozen.
  Reflect.set(Error, "stackTraceLimit", 0);
  const reason = new LeaseholdError("stopped", "the lease is being released");
  Reflect.set(Error, "stackTraceLimit", limit);
  return reason;
}

export type HoldOptions = ClaimOptions & Omit<WorkOptions, "ttlMs" | "signal">;

type Use = "unused" | "used" | "succeeded";

/** How work has ended. It is `aborted` if its error only reports its own signal or loss. */
export type Outcome<T> = ({ kind: "returned"; value: T } | { kind: "failed" | "aborted"; error: unknown }) & {
  /** Whether `stopping` had aborted before, or the work has asked for a transfer. */
  wasStopped: boolean;
};

/** Removes duplicates, and sorts by UTF-8 bytes (rule 13). That is the order of code points. */
export function inByteOrder(names: readonly string[]): string[] {
  const encoder = new TextEncoder();
  return [...new Set(names)].sort((a, b) => Buffer.compare(encoder.encode(a), encoder.encode(b)));
}

/** For the `signal` of a lease, the leases of its work and of the work around that. */
const tenuresBySignal = new WeakMap<AbortSignal, readonly Tenure[]>();

/** Returns the leases that the caller certainly holds, because it passes their `signal` (rule 13). */
export function heldUnder(signal: AbortSignal | undefined): readonly Tenure[] | undefined {
  return signal && tenuresBySignal.get(signal);
}

/** One try to hold some leases. */
export class Scope {
  readonly signals = new WorkSignals(() => this.noticeLosses());
  /** The first loss. */
  loss: LeaseLostError | undefined;
  readonly #session: Session;
  readonly #options: HoldOptions;
  readonly #tenures: Tenure[] = [];
  readonly #leases = new Map<string, Lease>();
  readonly #transfers = new Map<Tenure, Promise<unknown>>();
  /** The subscriptions and timers that end with the work. */
  readonly #cancels: Cancel[] = [];
  #cancellation: AbortSignal;
  #acquisition: Acquisition | undefined;
  #hasWorkStarted = false;
  /** The type of the error with which the work has failed. */
  #errorType: string | undefined;
  /** Set while work runs. */
  #watchdog: Watchdog | undefined;
  /** When the work's grace after a revocation ends, and the reason of the interruption that follows. */
  #revocationGrace: { endsAt: number; loss: LeaseLostError } | undefined;
  /** Set when a job has succeeded. Neither the release nor the renewal thread goes on after this time. */
  #successLimit: number | undefined;
  /** Lets a closed session close its connections. */
  #endWork: Cancel = doNothing;

  constructor(session: Session, options: HoldOptions, cancellation: AbortSignal) {
    this.#session = session;
    this.#options = options;
    this.#cancellation = cancellation;
    const stop = () => {
      this.#watchdog?.beginStop(options.graceMs);
      this.signals.stop(cancellation.reason, options.graceMs);
    };
    this.#cancels.push(onAbort(cancellation, stop));
  }

  async acquire(names: readonly string[], call: { waitUntil: number; wasAccepted: boolean }): Promise<void> {
    const { clock, requests, renewer } = this.#session;
    const signal = this.signals.stopping;
    for (const name of names.length > 1 ? inByteOrder(names) : names) {
      this.#acquisition = new Acquisition(this.#session, name, this.#options, call, signal);
      const { claim, token, validUntil, record } = await this.#acquisition.run();
      const tenure = new Tenure(clock, claim, token, validUntil, {
        onLoss: (lost, loss) => this.#handleLoss(lost, loss),
        onRevocation: (revoked, loss) => this.#handleRevocation(revoked, loss),
        onHang: () => this.checkDeadlines(),
      });
      this.#tenures.push(tenure);
      renewer.add(tenure);
      const lease = new HeldLease(requests, tenure, this, this.#options);
      this.#leases.set(name, lease);
      lease.record = record === undefined ? await lease.reload({ signal }) : (record ?? undefined);
    }
  }

  lease(name: string): Lease {
    return this.#leases.get(name) as Lease;
  }

  /** Throws if the work must not start. Do not await between this and `run`: other work could block the event loop. */
  check(): void {
    for (const tenure of this.#tenures) tenure.check();
    this.signals.stopping.throwIfAborted();
  }

  /** Runs the work, and makes the leases unusable. It never rejects. Call `release` afterwards. */
  async run<T>(work: () => T, onHang = doNothing): Promise<Outcome<Awaited<T>>> {
    const { progressTimeoutMs = Infinity, callerTenures = [] } = this.#options;
    const { stopping } = this.signals;
    tenuresBySignal.set(this.signals.interruption, [...callerTenures, ...this.#tenures]);
    this.#watchdog = new Watchdog(this.#session.clock, progressTimeoutMs, {
      onGraceEnd: () => this.#handleGraceEnd(),
      onProgressTimeout: (phase) => this.#handleProgressTimeout(phase, onHang),
      onOverdue: (sinceStopMs) => this.#handleOverdue(sinceStopMs, onHang),
      onStillOverdue: (sinceStopMs) => this.#warnOfOverdueWork(sinceStopMs),
    });
    this.#beginWork();
    const wasStopped = () => stopping.aborted || this.#transfers.size > 0;
    try {
      const value = await runWork(work);
      const outcome = { kind: "returned", value, wasStopped: wasStopped() } as const;
      // Other work can block the event loop before the success is recorded, and an expiry would repeat the job.
      const isSuccess = this.#options.job && !outcome.wasStopped;
      if (isSuccess) this.#successLimit = this.#session.clock.now() + MAX_SUCCESS_WAIT_MS;
      return outcome;
    } catch (error) {
      const kind = this.#isAbort(error) ? "aborted" : "failed";
      if (kind === "failed") this.#errorType = errorType(error);
      return { kind, error, wasStopped: wasStopped() };
    } finally {
      this.#finish();
    }
  }

  /** Hands the lease to a caller of `acquire`, whose work runs until `release`. `closing` aborts at `close`. */
  runWithoutBlock(closing: AbortSignal): void {
    this.#beginWork();
    // The caller's signal cancels only the wait.
    for (const cancel of this.#cancels.splice(0)) cancel();
    this.#cancellation = closing;
    this.#cancels.push(onAbort(closing, () => this.#endRenewalsAtClose(closing.reason)));
  }

  #beginWork(): void {
    this.#hasWorkStarted = true;
    this.#endWork = this.#session.beginWork();
    // A member whose event loop is blocked serves nobody, so its registration should expire.
    const isRegistration = this.#options.capacity === "unlimited";
    if (isRegistration) return;
    for (const tenure of this.#tenures) this.#session.thread?.add(tenure, this.#watchdog?.hangsAt ?? Infinity);
  }

  /** Catches up on all that a blocked event loop has missed. The leases come first, because a pause is no hang. */
  noticeLosses(): void {
    for (const tenure of this.#tenures) tenure.isHeld();
    this.checkDeadlines();
  }

  /** Returns the result of a plain block, or throws. A loss takes precedence (rule 3). */
  resultOf<T>(outcome: Outcome<T>): T {
    if (this.loss) {
      if (outcome.kind !== "failed") throw this.loss;
      const { leaseName, reason, lastAttempt, revocation } = this.loss;
      throw new LeaseLostError(leaseName, reason, { cause: outcome.error, lastAttempt, revocation });
    }
    if (outcome.kind === "returned") return outcome.value;
    throw outcome.kind === "failed" ? outcome.error : this.signals.stopping.reason;
  }

  /** Acts on the deadlines of the work that have passed while a blocked event loop has run no timer. */
  checkDeadlines(): void {
    const grace = this.#revocationGrace;
    if (grace && this.#session.clock.now() >= grace.endsAt) {
      this.#revocationGrace = undefined;
      this.signals.interrupt(grace.loss);
    }
    this.#watchdog?.checkDeadlines();
  }

  recordProgress(): void {
    if (!this.#watchdog) return;
    this.#watchdog.recordProgress();
    for (const { standIn } of this.#tenures) standIn?.hangsAt.set(this.#watchdog.hangsAt);
  }

  /**
   * Makes a lease unusable, and only then sends its transfer (rule 32). That cannot be undone, so a read comes first:
   * the holder of a paused lease keeps it.
   */
  transfer<T>(tenure: Tenure, send: () => Promise<T>): Promise<T> {
    const { name } = tenure.claim;
    if (this.#transfers.has(tenure)) throw new LeaseLostError(name, "transferred");
    const answer = peek(this.#session.requests, name).then((lease) => {
      try {
        // If the work has returned meanwhile, the transfer still follows.
        if (!tenure.isTransferred) tenure.check();
        const refusal = pausedError(lease);
        if (refusal) throw refusal;
      } catch (error) {
        this.#transfers.delete(tenure);
        throw error;
      }
      tenure.finish("transferred");
      this.#session.renewer.remove(tenure);
      this.#interrupt(new LeaseholdError("stopped", `${name} is being transferred`));
      return send();
    });
    this.#transfers.set(tenure, answer.catch(doNothing));
    return answer;
  }

  /**
   * Releases the leases, and returns whether the cluster has confirmed that. It waits only briefly, unless work has
   * ended by itself (rule 12). For the success of a job, it waits while the lease is valid (rule 31).
   */
  async release(use: Use = "used"): Promise<boolean> {
    const { clock, requests } = this.#session;
    this.#finish();
    this.#reportPostponedLosses();
    const timeoutAt = clock.now() + requests.timeoutMs;
    const limit = (use === "succeeded" ? this.#successLimit : undefined) ?? timeoutAt;
    // The renewal thread can still extend the validity.
    const validUntil = () => Math.min(...this.#tenures.map((tenure) => tenure.validity.until));
    const deadline = () => Math.max(timeoutAt, Math.min(validUntil(), limit));
    const releases = Promise.all(this.#tenures.map((tenure) => this.#releaseOne(tenure, use, deadline)));
    let isConfirmed: boolean | undefined;
    const done = Promise.all([releases, this.#acquisition?.cleanup]).then(([confirmations]) => {
      isConfirmed = confirmations.every(Boolean);
    });
    const isBrief = () => use === "unused" || this.loss || this.#cancellation.aborted;
    while (isConfirmed === undefined && !isBrief() && clock.now() < deadline()) {
      await waitFor(clock, done, deadline(), this.#cancellation);
    }
    if (isConfirmed === undefined && isBrief()) await waitFor(clock, done, clock.now() + CLEANUP_WAIT_MS);
    this.#endWork();
    return isConfirmed ?? false;
  }

  /** This precedes the release, because a program whose loss policy exits may also work outside its block. */
  #reportPostponedLosses(): void {
    for (const tenure of this.#tenures) {
      const { postponedLoss, loss } = tenure;
      if (postponedLoss && !loss && !this.#transfers.has(tenure)) this.#handleLoss(tenure, postponedLoss);
    }
  }

  /** Ends a scope whose work has not started. In an outage, waiting for the cleanup would only delay the error. */
  async abandon(error: unknown): Promise<void> {
    const cause = error instanceof HeldError ? error.cause : error;
    if (!this.#cancellation.aborted && isOutage(cause)) this.#acquisition = undefined;
    await this.release("unused");
  }

  async #releaseOne(tenure: Tenure, use: Use, deadline: () => number): Promise<boolean> {
    const transfer = this.#transfers.get(tenure);
    if (transfer && (await transfer)) return true;
    const reason = await this.#sendRelease(tenure.claim, use, deadline);
    tenure.endStandIn();
    if (reason === "released") return true;
    // An expiry during a slow release takes nothing from the work.
    const isExpiry = reason === "expired" || reason === "claim_unknown";
    const isLate = isExpiry && this.#session.clock.now() >= tenure.validity.until;
    const revealsLoss = reason && !isLate && !transfer && !this.loss;
    if (!revealsLoss) return false;
    const loss = new LeaseLostError(tenure.claim.name, reason);
    this.#recordLoss(loss);
    // A job that has succeeded has its own warning.
    if (use !== "succeeded") this.#session.warn("lost", loss.leaseName, "", loss);
    return false;
  }

  #sendRelease(claim: Claim, use: Use, deadline: () => number): Promise<LossReason | undefined> {
    if (use === "unused") return this.#session.releaseUnused(claim);
    if (use === "succeeded") return this.#session.releaseWithSuccess(claim, deadline);
    return this.#session.release(claim, this.#failureReason());
  }

  /** Returns undefined unless the work has failed or hung, or is a job that was stopped (rule 12). */
  #failureReason(): string | undefined {
    if (this.loss?.reason === "hung") return "the work has hung";
    if (this.#errorType) return this.#errorType;
    return this.#options.job && stopReason(this.loss ?? this.signals.stopping.reason);
  }

  #isAbort(error: unknown): boolean {
    // The reason of the signal would hide that a cancelled write may still take effect (rule 10).
    if (codeOf(error) === "outcome_unknown") return false;
    const { stopping, interruption } = this.signals;
    const isOwnLoss = error instanceof LeaseLostError && this.#leases.has(error.leaseName) && stopping.aborted;
    return isOwnLoss || isAbortOf(stopping, error) || isAbortOf(interruption, error);
  }

  /** Stops whatever the work has left running, before any release (rule 11). */
  #finish(): void {
    this.#watchdog?.end();
    this.#watchdog = undefined;
    for (const cancel of this.#cancels.splice(0)) cancel();
    for (const tenure of this.#tenures) {
      tenure.finish(this.#transfers.has(tenure) ? "transferred" : "released", this.#successLimit);
      this.#session.renewer.remove(tenure);
    }
    this.signals.interrupt(releaseReason());
  }

  /** The work may still run, so a release could let the next holder start beside it (rule 32). */
  #endRenewalsAtClose(reason: unknown): void {
    for (const tenure of this.#tenures.filter((each) => each.isHeld())) {
      const { name } = tenure.claim;
      tenure.giveUp("stopped");
      const text =
        `the client was closed while it holds ${name} from acquire; the lease is no longer renewed, and stays held ` +
        "until it expires; call release() when the work has stopped";
      this.#session.warn("work_still_running", name, text, undefined);
    }
    this.signals.askToFinish(reason);
  }

  #handleGraceEnd(): void {
    for (const tenure of this.#tenures) tenure.interrupt();
    // If no lease is held any more, the work has already been interrupted.
    const interruption = this.#tenures.find((tenure) => tenure.interruption)?.interruption;
    if (interruption) this.signals.interrupt(interruption);
  }

  /** Ends the renewals. The leases are released only when the work has returned. */
  #handleProgressTimeout(phase: WorkPhase, onHang: () => void): void {
    if (phase === "interrupted") {
      // The work still has the second after its grace to return without a hang.
      for (const tenure of this.#tenures) tenure.giveUp("hung");
      return;
    }
    // After another loss, only a late return counts as a hang, because the whole process may have been paused.
    const isHang = phase === "running" && (!this.loss || this.loss.reason === "hung");
    if (isHang) this.#watchdog?.end();
    for (const tenure of this.#tenures) if (tenure.isHeld()) tenure.lose("hung");
    if (isHang) this.#reportHang(false, onHang);
  }

  #handleOverdue(sinceStopMs: number, onHang: () => void): void {
    const hadLoss = this.loss !== undefined;
    const [loss] = this.#tenures.flatMap((tenure) => tenure.markOverdue() ?? []);
    if (loss) this.#recordLoss(loss, true);
    this.#warnOfOverdueWork(sinceStopMs);
    this.#reportHang(hadLoss, onHang);
  }

  #reportHang(hadLoss: boolean, onHang: () => void): void {
    const { clock } = this.#session;
    // A pause of the process that has cost the lease is no fault of the work.
    if (hadLoss || this.loss?.reason !== "process_paused") onHang();
    else this.#cancels.push(clock.at(clock.now() + stopTimeout(this.#options.graceMs), onHang));
  }

  #warnOfOverdueWork(sinceStopMs: number): void {
    const { progressTimeoutMs = Infinity } = this.#options;
    const advice =
      progressTimeoutMs === Infinity
        ? "; set progressTimeoutMs to give up on such work"
        : " or its progressTimeoutMs ends";
    const names = this.#tenures.filter((tenure) => tenure.isHeld()).map(({ claim }) => claim.name);
    if (names.length === 0) this.#watchdog?.end();
    for (const name of names) {
      const text =
        `the work under ${name} is overdue: it has not returned ${Math.round(sinceStopMs / 1000)}s after it was ` +
        `asked to stop; the lease is renewed until it returns${advice}`;
      this.#session.warn("work_still_running", name, text, undefined);
    }
  }

  /** Asks the work to finish in the added time. The watchdog stays idle, because that work is not overdue (rule 3). */
  #handleRevocation(tenure: Tenure, loss: LeaseLostError): void {
    const { clock } = this.#session;
    const { graceMs } = this.#options;
    if (!this.#hasWorkStarted) {
      tenure.lose(loss.reason, { revocation: loss.revocation });
    } else if (graceMs) {
      this.#revocationGrace ??= { endsAt: clock.now() + graceMs, loss };
      this.#cancels.push(clock.at(this.#revocationGrace.endsAt, () => this.checkDeadlines(), true));
      this.signals.askToFinish(loss);
    } else {
      this.signals.interrupt(loss);
    }
  }

  /** Interrupts the work, and limits the time that it has to return. */
  #interrupt(reason: unknown): void {
    this.#watchdog?.beginStop(this.#options.graceMs);
    this.signals.interrupt(reason);
  }

  #handleLoss(tenure: Tenure, loss: LeaseLostError): void {
    this.#session.renewer.remove(tenure);
    this.#recordLoss(loss);
    // `close` has already warned of this loss.
    if (loss.reason !== "stopped") this.#session.warn("lost", loss.leaseName, "", loss);
  }

  /** Interrupts the work at the first loss, and then applies or schedules the loss policy (rule 29). */
  #recordLoss(loss: LeaseLostError, isOverdue = false): void {
    if (this.loss) return;
    this.loss = loss;
    this.#interrupt(loss);
    const { clock } = this.#session;
    const { onLoss = "wait", onLossAfterMs = onLoss === "wait" ? DEFAULT_WARNING_DELAY_MS : 0 } = this.#options;
    const applyPolicy = () => {
      if (onLoss === "exit") {
        writeOrDrop(`leasehold: ${loss.message}; exiting, as the loss policy requires\n`);
        process.exit(EXIT_STATUS_LOST);
      }
      if (typeof onLoss === "function") Promise.resolve(loss).then(onLoss).catch(doNothing);
    };
    const handleDelayEnd = () => {
      applyPolicy();
      if (isOverdue) return;
      this.#session.warn("work_still_running", loss.leaseName, "the work is still running without its lease", loss);
    };
    // Overdue work has warnings of its own, and needs no timer that would keep the process alive.
    if (isOverdue && onLoss === "wait") return;
    if (this.#hasWorkStarted && onLoss !== "wait" && onLossAfterMs === 0) applyPolicy();
    else if (this.#watchdog) this.#cancels.push(clock.at(clock.now() + onLossAfterMs, handleDelayEnd));
  }
}

/** Acquires leases, and calls a function while they are valid. The function must release them. */
export async function withScope<T>(
  session: Session,
  names: readonly string[],
  options: HoldOptions,
  signal: AbortSignal,
  use: (scope: Scope) => Promise<T>,
): Promise<T> {
  const { clock } = session;
  const call = { waitUntil: clock.now() + options.waitMs, wasAccepted: options.wasAccepted ?? false };
  const log = session.standbyLog(names[0] as string, `waiting for ${names.join(", ")}`);
  for (let failures = 1; ; failures++) {
    const scope = new Scope(session, options, signal);
    try {
      await scope.acquire(names, call);
      scope.check();
    } catch (error) {
      await scope.abandon(error);
      signal.throwIfAborted();
      if (endsStandby(error, call.wasAccepted) || clock.now() >= call.waitUntil) throw error;
      // A lease was lost, or its record could not be read.
      if (!scope.loss) log.recordFailure(error);
      await pause(clock, backoff(failures, 100, 2000), signal);
      continue;
    }
    return use(scope);
  }
}

/** Holds leases while the work runs. The work gets them in the order of `names`. */
export function hold<T>(
  session: Session,
  names: readonly string[],
  options: HoldOptions,
  signal: AbortSignal,
  work: (leases: Lease[]) => T,
): Promise<Awaited<T>> {
  return withScope<Awaited<T>>(session, names, options, signal, async (scope): Promise<Awaited<T>> => {
    const outcome = await scope.run(() => work(names.map((name) => scope.lease(name))));
    await scope.release();
    return scope.resultOf(outcome);
  });
}

/** Holds one lease while the work runs. */
export function holdOne<T>(
  session: Session,
  name: string,
  options: HoldOptions,
  signal: AbortSignal,
  work: (lease: Lease) => T,
): Promise<Awaited<T>> {
  return hold(session, [name], options, signal, (leases) => work(leases[0] as Lease));
}

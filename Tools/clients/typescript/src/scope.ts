// Runs work under leases: acquires them, signals a loss, and releases them after the work has returned.

import { AsyncLocalStorage } from "node:async_hooks";
import { type AcquireOptions, Acquisition } from "./acquire.js";
import { LeaseLostError } from "./errors.js";
import { HeldLease } from "./lease.js";
import { backoff, codeOf, isOutage, messageOf } from "./policy.js";
import { CLEANUP_WAIT_MS, type Session } from "./session.js";
import { ChildController, isAbortOf, pause, waitFor } from "./signals.js";
import { type Claim, Tenure } from "./tenure.js";
import type { Lease } from "./types.js";

interface Frame {
  readonly session: Session;
  readonly tenures: readonly Tenure[];
  isRunning: boolean;
}

/** The work that surrounds the running code, of all clients. */
const frames = new AsyncLocalStorage<readonly Frame[]>();

function runningFrames(): Frame[] {
  return frames.getStore()?.filter((frame) => frame.isRunning) ?? [];
}

/** Runs the caller's work, so that calls inside it know that it waits for them. */
export async function runWork<T>(session: Session, tenures: readonly Tenure[], work: () => T): Promise<Awaited<T>> {
  const frame = { session, tenures, isRunning: true };
  try {
    return await frames.run([...runningFrames(), frame], work);
  } finally {
    frame.isRunning = false;
  }
}

export function isInsideWork(session: Session): boolean {
  return runningFrames().some((frame) => frame.session === session);
}

/** Capacities do not matter: even a reader can wait for its own read, behind a writer. */
function isHeldByCaller({ name, cluster }: Claim): boolean {
  const isSame = (tenure: Tenure) => tenure.claim.name === name && tenure.claim.cluster === cluster && tenure.isHeld();
  return runningFrames().some((frame) => frame.tenures.some(isSame));
}

/** Removes duplicates, and sorts by UTF-8 bytes (rule 13). That is the order of code points. */
export function inByteOrder(names: readonly string[]): string[] {
  const encoder = new TextEncoder();
  return [...new Set(names)].sort((a, b) => Buffer.compare(encoder.encode(a), encoder.encode(b)));
}

/** One try to hold some leases. */
class Scope {
  readonly #session: Session;
  readonly #cancellation: AbortSignal;
  /** Aborts at the cancellation, and at the loss of any lease. */
  readonly #stop: ChildController;
  readonly #tenures: Tenure[] = [];
  readonly #leases = new Map<string, Lease>();
  #acquisition: Acquisition | undefined;
  /** The first loss. */
  loss: LeaseLostError | undefined;

  constructor(session: Session, cancellation: AbortSignal) {
    this.#session = session;
    this.#cancellation = cancellation;
    this.#stop = new ChildController(cancellation);
  }

  async acquire(names: readonly string[], options: AcquireOptions, waitUntil: number): Promise<void> {
    const { clock, requests, renewer } = this.#session;
    const { signal } = this.#stop;
    for (const name of names.length > 1 ? inByteOrder(names) : names) {
      this.#acquisition = new Acquisition(this.#session, name, options, { waitUntil, signal, isHeldByCaller });
      const grant = await this.#acquisition.run();
      const tenure = new Tenure(clock, grant.claim, grant.token, grant.validUntil, (loss) => {
        this.loss ??= loss;
        this.#stop.abort(loss);
        renewer.remove(tenure);
        this.#session.warn(loss.message);
      });
      this.#tenures.push(tenure);
      renewer.add(tenure);
      const lease = new HeldLease(requests, tenure, signal, options.capacity === 1);
      this.#leases.set(name, lease);
      lease.record = grant.record === undefined ? await lease.reload({ signal }) : (grant.record ?? undefined);
    }
  }

  /** Throws if the work must not start. Do not await between this and `run`: other work could block the event loop. */
  check(): void {
    for (const tenure of this.#tenures) tenure.check();
    this.#stop.signal.throwIfAborted();
  }

  async run<T>(names: readonly string[], work: (leases: Lease[]) => T): Promise<Awaited<T>> {
    const { signal } = this.#stop;
    const leases = names.flatMap((name) => this.#leases.get(name) ?? []);
    let result: Awaited<T>;
    try {
      result = await runWork(this.#session, this.#tenures, () => work(leases));
    } catch (error) {
      await this.release(true);
      const isStop = isAbortOf(signal, error) || (error !== undefined && error === this.loss);
      // The reason of the signal would hide that a cancelled write may still take effect (rule 10).
      const isAbort = isStop && codeOf(error) !== "outcome_unknown";
      if (!this.loss) throw isAbort ? signal.reason : error;
      const { leaseName, reason, lastAttempt } = this.loss;
      throw isAbort ? this.loss : new LeaseLostError(leaseName, reason, { cause: error, lastAttempt });
    }
    await this.release(true);
    if (this.loss) throw this.loss;
    return result;
  }

  /** Releases the leases. It waits for the cluster only briefly, unless work has ended by itself (rule 12). */
  async release(hasWorked: boolean): Promise<void> {
    const { clock, requests, renewer } = this.#session;
    const releases = this.#tenures.map(async (tenure) => {
      tenure.finish();
      renewer.remove(tenure);
      const reason = await this.#session.release(tenure.claim);
      // A repeated release reports `released`. An expiry during a slow release takes nothing from the work.
      const isLate = (reason === "expired" || reason === "claim_unknown") && clock.now() >= tenure.validUntil;
      if (reason && reason !== "released" && !isLate) this.loss ??= new LeaseLostError(tenure.claim.name, reason);
    });
    let isDone = false;
    const done = Promise.all([...releases, this.#acquisition?.cleanup]).then(() => {
      isDone = true;
    });
    if (hasWorked && !this.loss) await waitFor(clock, done, clock.now() + requests.timeoutMs, this.#cancellation);
    const isBrief = !hasWorked || this.loss || this.#cancellation.aborted;
    if (!isDone && isBrief) await waitFor(clock, done, clock.now() + CLEANUP_WAIT_MS);
    this.#stop.detach();
  }

  /** Ends a scope whose work has not started. In an outage, waiting for the cleanup would only delay the error. */
  async abandon(error: unknown): Promise<void> {
    if (!this.#cancellation.aborted && isOutage(codeOf(error))) this.#acquisition = undefined;
    await this.release(false);
  }
}

/** Holds leases while the work runs. The work gets them in the order of `names`. */
export async function hold<T>(
  session: Session,
  names: readonly string[],
  options: AcquireOptions,
  signal: AbortSignal,
  work: (leases: Lease[]) => T,
): Promise<Awaited<T>> {
  const { clock } = session;
  const waitUntil = clock.now() + options.waitMs;
  for (let failures = 1; ; failures++) {
    const scope = new Scope(session, signal);
    try {
      await scope.acquire(names, options, waitUntil);
      scope.check();
    } catch (error) {
      const canRetry = scope.loss !== undefined || (options.isStandby && isOutage(codeOf(error)));
      await scope.abandon(error);
      signal.throwIfAborted();
      if (!canRetry || clock.now() >= waitUntil) throw error;
      await pause(clock, backoff(failures, 100, 2000), signal);
      continue;
    }
    return scope.run(names, work);
  }
}

/** Holds one lease while the work runs. */
export function holdOne<T>(
  session: Session,
  name: string,
  options: AcquireOptions,
  signal: AbortSignal,
  work: (lease: Lease) => T,
): Promise<Awaited<T>> {
  return hold(session, [name], options, signal, (leases) => work(leases[0] as Lease));
}

/** Whether an error reports the loss of this lease, and not that of a lease inside its work. */
export function isLossOf(name: string, error: unknown): error is LeaseLostError {
  return error instanceof LeaseLostError && error.leaseName === name;
}

/** Runs the work whenever the caller has the lease, until it returns without a loss or the signal aborts. */
export async function lead<T>(
  session: Session,
  name: string,
  options: AcquireOptions,
  signal: AbortSignal,
  work: (lease: Lease) => T,
): Promise<Awaited<T> | undefined> {
  while (!signal.aborted) {
    try {
      return await holdOne(session, name, { ...options, waitMs: Infinity, isStandby: true }, signal, work);
    } catch (error) {
      if (isAbortOf(signal, error)) break;
      if (!isLossOf(name, error)) throw error;
      if (error.cause) session.warn(`the work under ${name} has failed after the loss: ${messageOf(error.cause)}`);
      await pause(session.clock, backoff(1, 100, 100), signal);
    }
  }
  return undefined;
}

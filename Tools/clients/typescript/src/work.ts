// The signals of work, and what surrounds the running code.

import { AsyncLocalStorage } from "node:async_hooks";
import { types } from "node:util";
import { LeaseLostError } from "./errors.js";
import type { Session } from "./session.js";
import { Completion } from "./signals.js";
import type { Claim, Tenure } from "./tenure.js";

const NO_GENERATOR = "the work must not be a generator, which would run after the release; iterate inside the work";

/** How long work may take to return after `stopping`, before it hangs (rule 29). */
export function stopTimeout(graceMs: number | undefined): number {
  return graceMs || 10_000;
}

/** "Please finish" and the interruption (rule 27). */
export class WorkSignals {
  readonly #stopping = new AbortController();
  readonly #interruption = new AbortController();
  readonly stopping = this.#stopping.signal;
  readonly interruption = this.#interruption.signal;

  /** Begins an orderly stop. */
  stop(reason: unknown, graceMs = 0): void {
    // The loss of a surrounding lease gives no grace.
    if (graceMs > 0 && !(reason instanceof LeaseLostError)) this.#stopping.abort(reason);
    else this.interrupt(reason);
  }

  interrupt(reason: unknown): void {
    this.#stopping.abort(reason);
    this.#interruption.abort(reason);
  }
}

interface Frame {
  readonly session: Session;
  readonly tenures: readonly Tenure[];
  readonly done: Completion;
  isRunning: boolean;
}

/** The work that surrounds the running code, of all clients. */
const frames = new AsyncLocalStorage<readonly Frame[]>();

function runningFrames(): Frame[] {
  return frames.getStore()?.filter((frame) => frame.isRunning) ?? [];
}

export function checkWork(work: unknown): void {
  if (typeof work !== "function") throw new TypeError("the last argument must be the function that does the work");
  if (types.isGeneratorFunction(work)) throw new TypeError(NO_GENERATOR);
}

/** Runs the caller's work, so that calls inside it know that it waits for them. */
export async function runWork<T>(session: Session, tenures: readonly Tenure[], work: () => T): Promise<Awaited<T>> {
  const frame = { session, tenures, done: new Completion(), isRunning: true };
  session.runningWork.add(frame.done.promise);
  try {
    const result = await frames.run([...runningFrames(), frame], work);
    if (types.isGeneratorObject(result)) throw new TypeError(NO_GENERATOR);
    return result;
  } finally {
    frame.isRunning = false;
    session.runningWork.delete(frame.done.promise);
    frame.done.resolve();
  }
}

/** Inside work of this client, waits for all its other work. Elsewhere, returns undefined. */
export function waitForOtherWork(session: Session): Promise<unknown> | undefined {
  const own = runningFrames().filter((frame) => frame.session === session);
  if (own.length === 0) return undefined;
  // Two callers must not wait for each other.
  for (const frame of own) frame.done.resolve();
  return Promise.all(session.runningWork);
}

/** Capacities do not matter: even a reader can wait for its own read, behind a writer. */
export function isHeldByCaller({ name, cluster }: Claim): boolean {
  const isSame = (tenure: Tenure) => tenure.claim.name === name && tenure.claim.cluster === cluster && tenure.isHeld();
  return runningFrames().some((frame) => frame.tenures.some(isSame));
}

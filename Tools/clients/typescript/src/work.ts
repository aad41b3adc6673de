import { types } from "node:util";
import { LeaseLostError } from "./errors.js";

const NO_GENERATOR = "the work must not be a generator, which would run after the release; iterate inside the work";

/** How long work may take to return after the end of its grace has interrupted it. */
export const RETURN_AFTER_GRACE_MS = 1000;

/** How long work may take to return after `stopping`, before it is overdue (rule 29). */
export function stopTimeout(graceMs: number | undefined): number {
  return graceMs ? graceMs + RETURN_AFTER_GRACE_MS : 10_000;
}

const REFRESH = Symbol("refresh");

/** All signals share this getter, because V8 is slow with objects that each have their own. */
const REFRESHING_ABORTED = {
  get(this: AbortSignal & { [REFRESH]: () => void }): boolean {
    const isAborted = () => Reflect.get(Object.getPrototypeOf(this), "aborted", this);
    if (isAborted()) return true;
    this[REFRESH]();
    return isAborted();
  },
};

/** "Please finish" and the interruption (rule 27). */
export class WorkSignals {
  readonly #stopping = new AbortController();
  readonly #interruption = new AbortController();
  readonly stopping = this.#stopping.signal;
  readonly interruption = this.#interruption.signal;

  /** `refresh` runs before each read of `aborted`, so that a loop which never yields to the event loop still ends. */
  constructor(refresh?: () => void) {
    if (!refresh) return;
    for (const signal of [this.stopping, this.interruption]) {
      Object.defineProperty(signal, REFRESH, { value: refresh });
      Object.defineProperty(signal, "aborted", REFRESHING_ABORTED);
    }
  }

  /** Begins an orderly stop. */
  stop(reason: unknown, graceMs = 0): void {
    // The loss of a surrounding lease gives no grace.
    if (graceMs > 0 && !(reason instanceof LeaseLostError)) this.askToFinish(reason);
    else this.interrupt(reason);
  }

  /** Asks the work to finish, and interrupts nothing. */
  askToFinish(reason: unknown): void {
    this.#stopping.abort(reason);
  }

  interrupt(reason: unknown): void {
    this.#stopping.abort(reason);
    this.#interruption.abort(reason);
  }
}

export function checkWork(work: unknown): void {
  if (typeof work !== "function") throw new TypeError("the last argument must be the function that does the work");
  if (types.isGeneratorFunction(work)) throw new TypeError(NO_GENERATOR);
}

export async function runWork<T>(work: () => T): Promise<Awaited<T>> {
  const result = await work();
  if (types.isGeneratorObject(result)) throw new TypeError(NO_GENERATOR);
  return result;
}

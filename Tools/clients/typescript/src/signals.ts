import type { Cancel, Clock } from "./clock.js";

const subscriptions = new WeakMap<AbortSignal, { callbacks: Set<() => void>; listener: () => void }>();

export function doNothing(): void {}

/**
 * Calls a function when a signal aborts, or at once if it has.
 *
 * All callbacks of a signal share one listener. Node.js warns about more than ten, and adds each in linear time.
 */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): Cancel {
  // The signal of a lease can abort between two reads.
  const isAborted = signal?.aborted;
  if (isAborted) callback();
  if (!signal || isAborted) return doNothing;
  let subscription = subscriptions.get(signal);
  if (!subscription) {
    const callbacks = new Set<() => void>();
    const listener = () => {
      for (const each of callbacks) each();
    };
    subscription = { callbacks, listener };
    subscriptions.set(signal, subscription);
    signal.addEventListener("abort", listener);
  }
  const { callbacks, listener } = subscription;
  callbacks.add(callback);
  return () => {
    if (!callbacks.delete(callback) || callbacks.size > 0) return;
    subscriptions.delete(signal);
    signal.removeEventListener("abort", listener);
  };
}

/** A controller that also aborts with its parents, until it is detached from them. */
export class ChildController extends AbortController {
  readonly #links: Cancel[];

  constructor(...parents: (AbortSignal | undefined)[]) {
    super();
    this.#links = parents.map((parent) => onAbort(parent, () => this.abort(parent?.reason)));
  }

  detach(): void {
    for (const unlink of this.#links) unlink();
  }
}

/** Whether an error only reports that the signal has aborted. */
export function isAbortOf(signal: AbortSignal, error: unknown): boolean {
  if (!signal.aborted) return false;
  if (error === signal.reason) return true;
  // Under Jest, the errors of Node.js are no instances of `Error`.
  const { name, cause } = (error ?? {}) as Partial<Error>;
  return name === "AbortError" || cause === signal.reason;
}

/** A promise that its owner resolves. */
export class Completion {
  resolve = doNothing;
  readonly promise = new Promise<void>((resolve) => {
    this.resolve = resolve;
  });
}

/** Lets one task sleep until another wakes it. */
export class Alarm {
  readonly #clock: Clock;
  #wake = doNothing;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves at the time, at `wake`, or when the signal aborts. */
  async wait(until: number, signal?: AbortSignal): Promise<void> {
    const woken = new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
    const cancelTimer = this.#clock.at(until, this.#wake);
    const unsubscribe = onAbort(signal, this.#wake);
    await woken;
    cancelTimer();
    unsubscribe();
  }

  wake(): void {
    this.#wake();
  }
}

/** Resolves after a time, or when the signal aborts. */
export function pause(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Alarm(clock).wait(clock.now() + ms, signal);
}

/** Resolves when a promise settles, at a time, or when the signal aborts. */
export function waitFor(clock: Clock, promise: Promise<unknown>, until: number, signal?: AbortSignal): Promise<void> {
  const alarm = new Alarm(clock);
  const wake = () => alarm.wake();
  promise.then(wake, wake);
  return alarm.wait(until, signal);
}

import type { ClaimOptions } from "./acquire.js";
import { LeaseholdError, LeaseLostError } from "./errors.js";
import { backoff, endsStandby } from "./policy.js";
import { holdOne } from "./scope.js";
import type { Session } from "./session.js";
import { Alarm, ChildController, isAbortOf, pause } from "./signals.js";
import type { Data, Lease, Registration } from "./types.js";
import { encodeValue } from "./wire.js";
import { runWork } from "./work.js";

const MAX_PAUSE_MS = 2000;

/**
 * Keeps a member registered until the signal aborts. `whileRegistered` must return when its lease's signal aborts.
 * It rejects if no retry can change the first registration, or any registration of a partition worker.
 */
export async function stayRegistered(
  session: Session,
  name: string,
  options: Pick<ClaimOptions, "ttlMs" | "lockDelayMs" | "value" | "worker">,
  signal: AbortSignal,
  whileRegistered: (lease: Lease) => Promise<void>,
): Promise<void> {
  const log = session.standbyLog(name, `cannot register in ${name}`);
  let wasRegistered = false;
  let failures = 0;
  let nextAcquireAt = -Infinity;
  const onPostponed = (until: number) => {
    nextAcquireAt = until;
  };
  while (!signal.aborted) {
    try {
      await holdOne(session, name, { ...options, capacity: "unlimited", waitMs: 0, onPostponed }, signal, (lease) => {
        [wasRegistered, failures] = [true, 0];
        log.recordSuccess();
        return whileRegistered(lease);
      });
    } catch (error) {
      if (signal.aborted) return;
      if (endsStandby(error, wasRegistered) && (!wasRegistered || options.worker)) throw error;
      if (!(error instanceof LeaseLostError)) log.recordFailure(error);
      const pauseMs = Math.max(backoff(++failures, 100, MAX_PAUSE_MS), nextAcquireAt - session.clock.now());
      await pause(session.clock, pauseMs, signal);
    }
  }
}

/** The latest value of a member, and its way into the cluster. */
export class MemberValue {
  readonly #session: Session;
  readonly #changed: Alarm;
  /** In Base64. */
  #latest: string;
  /** The value that the cluster has. Undefined after an unknown outcome. */
  #published: string | undefined;
  #isRegistered = false;
  /** The callers that wait for the next update to be sent. */
  #callers: ((isConfirmed: boolean) => void)[] = [];

  constructor(session: Session, value: string) {
    this.#session = session;
    this.#changed = new Alarm(session.clock);
    this.#latest = value;
  }

  /** Returns the value for an acquire. */
  takeLatest(): string {
    this.#published = this.#latest;
    return this.#latest;
  }

  async set(value: Data): Promise<boolean> {
    this.#latest = encodeValue(value);
    this.#changed.wake();
    return this.#isRegistered && new Promise((resolve) => this.#callers.push(resolve));
  }

  /** Publishes each new value until the lease's signal aborts, with a pause between two updates. */
  async publish(lease: Lease, intervalMs = 0): Promise<void> {
    const { clock } = this.#session;
    const { signal } = lease;
    this.#isRegistered = true;
    for (let failures = 0; !signal.aborted; ) {
      const [value, callers] = [this.#latest, this.#callers.splice(0)];
      const isNew = value !== this.#published;
      try {
        if (isNew) await lease.update(Uint8Array.from(Buffer.from(value, "base64")), { signal });
        [this.#published, failures] = [value, 0];
      } catch (error) {
        [this.#published, failures] = [undefined, failures + 1];
        if (!signal.aborted)
          this.#session.warn("request_failed", lease.name, `cannot update the value in ${lease.name}`, error);
      }
      for (const resolve of callers) resolve(failures === 0);
      const pauseMs = Math.max(isNew ? intervalMs : 0, failures > 0 ? backoff(failures, 100, MAX_PAUSE_MS) : 0);
      if (pauseMs > 0) await pause(clock, pauseMs, signal);
      else if (this.#callers.length === 0) await this.#changed.wait(Infinity, signal);
    }
    this.#isRegistered = false;
    for (const resolve of this.#callers.splice(0)) resolve(false);
  }
}

/** Runs the work of a service member at once, and keeps the member registered beside it (rule 17). */
export async function register<T>(
  session: Session,
  name: string,
  options: ClaimOptions,
  signal: AbortSignal,
  work: (registration: Registration) => T,
): Promise<Awaited<T> | undefined> {
  if (signal.aborted) return undefined;
  const value = new MemberValue(session, options.value?.() ?? "");
  const stopWork = new ChildController(signal);
  // A member that drains its requests should get no new ones, so a cancellation deregisters at once.
  const deregister = new ChildController(signal);
  let refusal: unknown;
  const member = { ttlMs: options.ttlMs, lockDelayMs: options.lockDelayMs ?? 0, value: () => value.takeLatest() };
  const registered = stayRegistered(session, name, member, deregister.signal, (lease) => value.publish(lease)).catch(
    (error) => {
      refusal = error;
      stopWork.abort(error);
    },
  );
  let result: Awaited<T> | undefined;
  try {
    result = await runWork(() => work({ signal: stopWork.signal, update: (data) => value.set(data) }));
  } catch (error) {
    if (!isAbortOf(stopWork.signal, error)) throw error;
  } finally {
    stopWork.abort(new LeaseholdError("stopped", "the work has returned"));
    deregister.abort();
    await registered;
    deregister.detach();
    stopWork.detach();
  }
  if (refusal) throw refusal;
  return result;
}

import type { AcquireOptions } from "./acquire.js";
import { LeaseholdError } from "./errors.js";
import { PartitionPlan } from "./partition-plan.js";
import { backoff, codeOf, isInvalid, messageOf, silenceFor } from "./policy.js";
import { stayRegistered } from "./registration.js";
import { randomID } from "./requests.js";
import { holdOne, isLossOf } from "./scope.js";
import type { Session } from "./session.js";
import { Alarm, ChildController, isAbortOf, pause, waitFor } from "./signals.js";
import type { Lease } from "./types.js";
import { asArray, asBigInt, asDigits, asInteger, formatDuration, parseBody, type Response, withQuery } from "./wire.js";

/** How long a worker that stops waits for the release of its registration before it gives up its partitions. */
const DEPARTURE_WAIT_MS = 150;

export type PartitionWork = (lease: Lease, partition: number) => unknown;

function parseAssignment(response: Response) {
  const body = parseBody(response);
  return {
    assigned: asArray(body.assigned).map(asInteger),
    membersVersion: asDigits(body.members_version),
    version: asDigits(body.version),
    index: asBigInt(body.index),
  };
}

/** Performs the actions of a `PartitionPlan`. */
export class PartitionWorker {
  readonly #session: Session;
  readonly #group: string;
  readonly #options: Required<Pick<AcquireOptions, "ttlMs" | "worker">>;
  readonly #work: PartitionWork;
  readonly #plan: PartitionPlan;
  readonly #event: Alarm;
  readonly #stop: ChildController;
  readonly #active = new Map<number, { controller: AbortController; done: Promise<void> }>();
  #reader: AbortController | undefined;
  #failure: { error: unknown } | undefined;

  constructor(session: Session, group: string, count: number, ttlMs: number, signal: AbortSignal, work: PartitionWork) {
    this.#session = session;
    this.#group = group;
    this.#options = { ttlMs, worker: { worker: String(randomID()), partition_count: count } };
    this.#work = work;
    this.#plan = new PartitionPlan(count);
    this.#event = new Alarm(session.clock);
    this.#stop = new ChildController(signal);
  }

  async run(): Promise<void> {
    const { clock } = this.#session;
    const { signal } = this.#stop;
    const membership = this.#stayMember().catch((error) => this.#fail(error));
    while (!signal.aborted) {
      for (const { kind, partition } of this.#plan.nextActions(clock.now())) {
        if (kind === "acquire") this.#start(partition);
        else this.#active.get(partition)?.controller.abort(new LeaseholdError("moved", "the partition has moved"));
      }
      await this.#event.wait(this.#plan.deadline, signal);
    }
    this.#reader?.abort();
    // The others learn of the departure first, so that they wait in the queues when the partitions are released.
    await waitFor(clock, membership, clock.now() + DEPARTURE_WAIT_MS);
    for (const { controller } of this.#active.values()) controller.abort(signal.reason);
    await Promise.all([membership, ...[...this.#active.values()].map(({ done }) => done)]);
    this.#stop.detach();
    if (this.#failure) throw this.#failure.error;
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#stop.abort(new LeaseholdError("stopped", `the worker of ${this.#group} has failed`, { cause: error }));
  }

  #stayMember(): Promise<void> {
    const whileRegistered = (lease: Lease) => {
      // The reader outlives a lost registration, so that the worker hands over what it no longer should own.
      this.#reader?.abort();
      this.#reader = new AbortController();
      void this.#followAssignment(lease.claimID, this.#reader.signal);
      return pause(this.#session.clock, Infinity, lease.signal);
    };
    const name = `${this.#group}/members`;
    return stayRegistered(this.#session, name, this.#options, this.#stop.signal, whileRegistered, isInvalid);
  }

  async #followAssignment(claimID: bigint, signal: AbortSignal): Promise<void> {
    const { clock, requests } = this.#session;
    const { ttlMs, worker } = this.#options;
    // A silent node is noticed only after the wait, so a short TTL gets a short wait.
    const holdMs = Math.max(1000, Math.min(20_000, ttlMs / 3));
    let minIndex = claimID;
    let version: string | undefined;
    for (let failures = 0; !signal.aborted; ) {
      const query = { name: this.#group, worker: worker?.worker, min_index: String(minIndex) };
      try {
        const { value, sentAt } = await requests.send({
          method: "GET",
          path: withQuery("assignments", { ...query, version, wait: version && formatDuration(holdMs) }),
          retry: { path: withQuery("assignments", query) },
          lane: "none",
          holdMs: version ? holdMs : 0,
          silenceMs: silenceFor(ttlMs),
          deadline: clock.now() + holdMs + requests.timeoutMs,
          signal,
          parse: parseAssignment,
        });
        failures = 0;
        if (value.index >= minIndex && value.version !== version && !signal.aborted) {
          [minIndex, version] = [value.index, value.version];
          this.#plan.handleAssignment(value.assigned, value.membersVersion, clock.now());
          this.#event.wake();
        } else {
          await pause(clock, sentAt + 100 - clock.now(), signal);
        }
      } catch (error) {
        if (signal.aborted) return;
        this.#session.warn(`cannot read the assignment of ${this.#group}: ${messageOf(error)}`);
        await pause(clock, backoff(++failures, 100, 2000), signal);
      }
    }
  }

  #start(partition: number): void {
    const controller = new AbortController();
    const done = this.#own(partition, controller.signal).then(() => {
      this.#active.delete(partition);
      this.#plan.handleEnd(partition, this.#session.clock.now());
      this.#event.wake();
    });
    this.#active.set(partition, { controller, done });
  }

  async #own(partition: number, signal: AbortSignal): Promise<void> {
    const name = `${this.#group}/${partition}`;
    const options = { ...this.#options, capacity: 1, waitMs: Infinity, isStandby: true };
    let hasStarted = false;
    try {
      await holdOne(this.#session, name, options, signal, (lease) => {
        hasStarted = !this.#stop.signal.aborted && this.#plan.handleGrant(partition, this.#session.clock.now());
        return hasStarted ? this.#work(lease, partition) : undefined;
      });
    } catch (error) {
      if (isAbortOf(signal, error) || isLossOf(name, error)) return;
      if (hasStarted || isInvalid(codeOf(error))) this.#fail(error);
      else this.#session.warn(`cannot acquire ${name}: ${messageOf(error)}`);
    }
  }
}

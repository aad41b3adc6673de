import { LeaseholdError } from "./errors.js";
import { randomID } from "./instance.js";
import { PartitionPlan } from "./partition-plan.js";
import { backoff, codeOf, endsStandby, silenceFor } from "./policy.js";
import { MemberValue, stayRegistered } from "./registration.js";
import { renewal } from "./renewal.js";
import { type HoldOptions, type Scope, withScope } from "./scope.js";
import type { Session } from "./session.js";
import { Alarm, ChildController, doNothing, pause, waitFor } from "./signals.js";
import type { Lease, Partition, RetryOptions } from "./types.js";
import {
  asArray,
  asDigits,
  asInteger,
  asLogIndex,
  claimIndex,
  formatDuration,
  optional,
  parseBody,
  type Response,
  withQuery,
} from "./wire.js";

/** How long a worker that stops waits for the release of its registration before it gives up its partitions. */
const DEPARTURE_WAIT_MS = 150;
/** The shortest time between two updates of the declined partitions. */
const DECLINE_INTERVAL_MS = 1000;

export type PartitionWork = (partition: Partition) => unknown;

function parseAssignment(response: Response) {
  const body = parseBody(response);
  return {
    assigned: asArray(body.assigned).map(asInteger),
    workersVersion: asDigits(body.workers_version),
    version: asDigits(body.version),
    rollCall: optional(body.roll_call, asDigits),
    index: BigInt(asLogIndex(body.index)),
  };
}

/** Performs the actions of a `PartitionPlan`. */
export class PartitionWorker {
  readonly #session: Session;
  readonly #group: string;
  readonly #options: HoldOptions & RetryOptions;
  readonly #work: PartitionWork;
  readonly #plan: PartitionPlan;
  readonly #event: Alarm;
  readonly #stop: ChildController;
  readonly #active = new Map<number, { controller: AbortController; done: Promise<void> }>();
  /** The value of the registration. */
  readonly #declines: MemberValue;
  #reader: AbortController | undefined;
  #failure: { error: unknown } | undefined;

  constructor(
    session: Session,
    group: string,
    count: number,
    options: HoldOptions & RetryOptions,
    signal: AbortSignal,
    work: PartitionWork,
  ) {
    this.#session = session;
    this.#group = group;
    this.#options = { ...options, worker: { worker: String(randomID()), partition_count: count } };
    this.#work = work;
    this.#plan = new PartitionPlan(count);
    this.#declines = new MemberValue(session, "");
    this.#event = new Alarm(session.clock);
    this.#stop = new ChildController(signal);
  }

  async run(): Promise<void> {
    const { clock } = this.#session;
    const { signal } = this.#stop;
    const registration = this.#register().catch((error) => this.#fail(error));
    for (let declined = 0n; !signal.aborted; ) {
      for (const { kind, partition } of this.#plan.nextActions(clock.now())) {
        if (kind === "acquire") this.#start(partition);
        else this.#active.get(partition)?.controller.abort(new LeaseholdError("moved", "the partition has moved"));
      }
      if (declined !== this.#plan.declined) {
        declined = this.#plan.declined;
        void this.#declines.set(declined.toString(16));
      }
      await this.#event.wait(this.#plan.deadline, signal);
    }
    this.#reader?.abort();
    // The others learn of the departure first, so that they wait in the queues when the partitions are released.
    if (codeOf(signal.reason) !== "lost") await waitFor(clock, registration, clock.now() + DEPARTURE_WAIT_MS);
    for (const { controller } of this.#active.values()) controller.abort(signal.reason);
    await Promise.all([registration, ...[...this.#active.values()].map(({ done }) => done)]);
    this.#stop.detach();
    if (this.#failure) throw this.#failure.error;
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#stop.abort(new LeaseholdError("stopped", `the worker of ${this.#group} has failed`, { cause: error }));
  }

  #register(): Promise<void> {
    const whileRegistered = (lease: Lease) => {
      // The reader outlives a lost registration, so that the worker hands over what it no longer should own.
      this.#reader?.abort();
      this.#reader = new AbortController();
      void this.#followAssignment(lease, this.#reader.signal);
      return this.#declines.publish(lease, DECLINE_INTERVAL_MS);
    };
    const name = `${this.#group}/workers`;
    const { ttlMs, worker } = this.#options;
    const terms = { ttlMs, worker, value: () => this.#declines.takeLatest() };
    return stayRegistered(this.#session, name, terms, this.#stop.signal, whileRegistered);
  }

  /** Shows the cluster that this worker is alive. After a failure, the next regular renewal does that. */
  #answerRollCall({ name, claimID, signal }: Lease): void {
    const { requests } = this.#session;
    const claim = { name, claim: claimID, cluster: requests.cluster.id, ttlMs: this.#options.ttlMs };
    requests.send({ ...renewal([claim]), signal }).catch(doNothing);
  }

  async #followAssignment(registration: Lease, signal: AbortSignal): Promise<void> {
    const { clock, requests } = this.#session;
    const { ttlMs, worker } = this.#options;
    // A silent node is noticed only after the wait, so a short TTL gets a short wait.
    const holdMs = Math.max(1000, Math.min(20_000, ttlMs / 3));
    const log = this.#session.standbyLog(this.#group, `cannot read the assignment of ${this.#group}`);
    let minIndex = claimIndex(registration.claimID);
    let rollCall: string | undefined;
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
        log.recordSuccess();
        if (value.index >= minIndex && value.version !== version && !signal.aborted) {
          [minIndex, version] = [value.index, value.version];
          if (value.rollCall && value.rollCall !== rollCall) this.#answerRollCall(registration);
          rollCall = value.rollCall ?? rollCall;
          this.#plan.handleAssignment(value.assigned, value.workersVersion, clock.now());
          this.#event.wake();
        } else {
          await pause(clock, sentAt + 100 - clock.now(), signal);
        }
      } catch (error) {
        if (signal.aborted) return;
        if (endsStandby(error, true)) return this.#fail(error);
        log.recordFailure(error);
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
    const options = { ...this.#options, waitMs: Infinity, wasAccepted: true };
    try {
      await withScope(this.#session, [name], options, signal, async (scope) => {
        if (!this.#stop.signal.aborted && this.#plan.handleGrant(partition, this.#session.clock.now())) {
          await this.#runAttempt(scope, Object.assign(scope.lease(name), { number: partition }));
        }
        await scope.release();
      });
    } catch (error) {
      if (signal.aborted) return;
      // A service with the name of one partition must not stop the others.
      if (codeOf(error) !== "capacity_mismatch") this.#fail(error);
      else this.#session.warn("request_failed", name, `cannot acquire ${name}`, error);
    }
  }

  async #runAttempt(scope: Scope, partition: Partition): Promise<void> {
    const report = (event: "returned" | "failed" | "hung") => {
      this.#plan.handleWork(partition.number, event, this.#session.clock.now());
      this.#event.wake();
    };
    const applyErrorPolicy = (error: unknown) => {
      if (this.#options.onError === "stop" && !this.#stop.signal.aborted) this.#fail(error);
    };
    const handleHang = () => {
      report("hung");
      if (scope.loss?.reason === "hung") applyErrorPolicy(scope.loss);
    };
    // The grant can have moved the end of a decline.
    this.#event.wake();
    const outcome = await scope.run(() => this.#work(partition), handleHang);
    if (outcome.kind === "failed") this.#session.warnOfFailure(partition.name, outcome.error);
    if (outcome.wasStopped || scope.loss) return;
    report(outcome.kind === "returned" ? "returned" : "failed");
    if (outcome.kind === "failed") applyErrorPolicy(outcome.error);
  }
}

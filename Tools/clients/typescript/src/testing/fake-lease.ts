/// <reference lib="esnext.disposable" preserve="true" />

import { SystemClock } from "../clock.js";
import type { LossReason } from "../codes.js";
import { LeaseholdError, LeaseLostError } from "../errors.js";
import { setImmediate } from "../real-time.js";
import { checkNumber, checkOptions, DEFAULT_TTL_MS } from "../settings.js";
import { pause } from "../signals.js";
import type { AcquiredLease, CallOptions, Data, LeaseRecord, Partition } from "../types.js";
import { asClaimID, encodeContent, encodeValue, makeRecord, toJSON } from "../wire.js";
import { WorkSignals } from "../work.js";

/** The state in which a fake lease begins. */
export interface FakeLeaseOptions {
  /** Default: `test`. */
  name?: string | undefined;
  /** Default: a token that no `number` can represent. */
  token?: bigint | undefined;
  /** The number of the partition. Default: 0. */
  number?: number | undefined;
  /** The occurrence of the job. */
  occurrence?: string | undefined;
  /** What the last holder has saved. */
  record?: Data | undefined;
  /** Above 0, `stop` aborts only `stopping`. This grace never ends. Default: 0. */
  graceMs?: number | undefined;
}

/** A lease or partition for unit tests: pass it to your work. It has no cluster, and never expires. */
export class FakeLease implements AcquiredLease, Partition {
  readonly name: string;
  readonly token: bigint;
  readonly claimID: string;
  readonly number: number;
  readonly occurrence: string | undefined;
  readonly signal: AbortSignal;
  readonly stopping: AbortSignal;
  record: LeaseRecord | undefined;
  /** The argument of the last `update`. */
  value: Data | undefined;
  readonly #signals = new WorkSignals();
  readonly #graceMs: number | undefined;
  #end: LeaseLostError | undefined;
  #isLost = false;

  constructor(options: FakeLeaseOptions = {}) {
    checkOptions(options, ["name", "token", "number", "occurrence", "record", "graceMs"]);
    this.name = options.name ?? "test";
    this.token = options.token ?? 2n ** 53n + 1n;
    this.claimID = `c${this.token}`;
    this.number = options.number ?? 0;
    this.occurrence = options.occurrence;
    this.signal = this.#signals.interruption;
    this.stopping = this.#signals.stopping;
    this.#graceMs = options.graceMs;
    if (options.record !== undefined) this.#write(options.record);
  }

  /** Begins an orderly stop, as a move or `close` does. `signal` aborts too unless the lease has a grace. */
  stop(): void {
    this.#signals.stop(new LeaseholdError("stopped", "the test has stopped the work"), this.#graceMs);
  }

  /** Loses the lease: both signals abort, and `check` and `save` fail. */
  lose(reason: LossReason = "revoked"): void {
    if (this.#end) return;
    [this.#end, this.#isLost] = [new LeaseLostError(this.name, reason), true];
    this.#signals.interrupt(this.#end);
  }

  get isLost(): boolean {
    return this.#isLost;
  }

  get validForMs(): number {
    return this.#end ? 0 : DEFAULT_TTL_MS;
  }

  readonly check = (): void => {
    if (this.#end) throw this.#end;
  };

  /** Takes real time, unless `stop` or `lose` ends it. */
  readonly sleep = async (ms: number): Promise<void> => {
    await pause(new SystemClock(), checkNumber("ms", ms, 0, Infinity), this.stopping);
    this.check();
    this.signal.throwIfAborted();
  };

  readonly save = async (content: Data, options?: CallOptions): Promise<void> => {
    await this.#request(options);
    this.#write(content);
  };

  readonly reload = async (options?: CallOptions): Promise<LeaseRecord | undefined> => {
    await this.#request(options);
    return this.record;
  };

  readonly update = async (value: Data, options?: CallOptions): Promise<void> => {
    encodeValue(value);
    await this.#request(options);
    this.value = value;
  };

  readonly transfer = async (claimID: string): Promise<bigint> => {
    asClaimID(claimID);
    this.check();
    this.#giveUp("transferred");
    return this.token + 1n;
  };

  readonly release = async (): Promise<void> => this.#giveUp("released");

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  toJSON(): object {
    return toJSON.call(this);
  }

  /** Takes a turn of the event loop, so that work that saves in a loop lets the test run. */
  async #request(options: CallOptions = {}): Promise<void> {
    checkOptions(options, ["signal"]);
    this.check();
    options.signal?.throwIfAborted();
    await new Promise((resolve) => setImmediate(resolve));
    this.check();
  }

  #write(content: Data): void {
    this.record = makeRecord(this.name, encodeContent(content), (this.record?.version ?? 0n) + 1n);
  }

  #giveUp(reason: "released" | "transferred"): void {
    this.#end ??= new LeaseLostError(this.name, reason);
    this.#signals.interrupt(new LeaseholdError("stopped", `the lease was ${reason}`));
  }
}

import type { ClaimOptions } from "./acquire.js";
import { LeaseLostError } from "./errors.js";
import { Lane } from "./lane.js";
import { claimEndOf, codeOf, silenceFor } from "./policy.js";
import { readRecord, writeRecord } from "./records.js";
import type { Requests } from "./requests.js";
import type { Scope } from "./scope.js";
import { checkNumber, checkOptions } from "./settings.js";
import { ChildController, pause } from "./signals.js";
import type { Tenure } from "./tenure.js";
import type { CallOptions, Data, Lease, LeaseRecord } from "./types.js";
import { asBigInt, asClaimID, encodeContent, encodeValue, makeRecord, parseBody, toJSON } from "./wire.js";

/** How often the only holder of a lease writes its record if the version has changed. */
const SAVE_ATTEMPTS = 3;

/** What the work can do with its lease. The methods are bound, so that the work can destructure them. */
export class HeldLease implements Lease {
  readonly name: string;
  readonly token: bigint;
  readonly claimID: string;
  readonly signal: AbortSignal;
  readonly stopping: AbortSignal;
  readonly occurrence: string | undefined;
  record: LeaseRecord | undefined;
  readonly #requests: Requests;
  readonly #tenure: Tenure;
  readonly #scope: Scope;
  readonly #isExclusive: boolean;
  /** Requests under the lease take turns, because each save names the version before it (rule 15). */
  #turns: Lane | undefined;
  readonly #updates = {};

  constructor(requests: Requests, tenure: Tenure, scope: Scope, options: ClaimOptions) {
    this.name = tenure.claim.name;
    this.token = tenure.token;
    this.claimID = tenure.claim.claim;
    this.signal = scope.signals.interruption;
    this.stopping = scope.signals.stopping;
    this.occurrence = options.job?.occurrence;
    this.#requests = requests;
    this.#tenure = tenure;
    this.#scope = scope;
    this.#isExclusive = options.capacity === 1;
  }

  get isLost(): boolean {
    this.#scope.noticeLosses();
    if (this.#tenure.interruption) return true;
    return !this.#tenure.isHeld() && this.#tenure.loss !== undefined;
  }

  get validForMs(): number {
    this.#scope.noticeLosses();
    const isUsable = this.#tenure.isHeld() && !this.#tenure.interruption;
    return isUsable ? Math.max(0, this.#tenure.validity.until - this.#requests.clock.now()) : 0;
  }

  readonly check = (): void => {
    this.#recordProgress();
    this.#tenure.check();
  };

  readonly sleep = async (ms: number): Promise<void> => {
    await pause(this.#requests.clock, checkNumber("ms", ms, 0, Infinity), this.stopping);
    this.#tenure.check();
    this.signal.throwIfAborted();
  };

  readonly save = async (data: Data, options?: CallOptions): Promise<void> => {
    const content = encodeContent(data);
    const { name, claim } = this.#tenure.claim;
    await this.#inTurn("save", options, async (request) => {
      for (let attempt = 1; ; attempt++) {
        try {
          const write = { name, claim, content, version: this.record?.version };
          this.record = makeRecord(name, content, await writeRecord(this.#requests, write, request));
          return;
        } catch (error) {
          if (codeOf(error) !== "version_mismatch" || !this.#isExclusive || attempt === SAVE_ATTEMPTS) throw error;
          // The only holder conflicts with its own earlier save, whose outcome was unknown.
          this.record = await readRecord(this.#requests, name, request);
        }
      }
    });
  };

  readonly reload = (options?: CallOptions): Promise<LeaseRecord | undefined> =>
    this.#inTurn("other", options, async (request) => {
      this.record = await readRecord(this.#requests, this.name, request);
      return this.record;
    });

  readonly update = async (value: Data, options?: CallOptions): Promise<void> => {
    const { name, claim } = this.#tenure.claim;
    const body = JSON.stringify({ name, claim, value_base64: encodeValue(value) });
    await this.#inTurn("other", options, (request) =>
      this.#requests.send({
        ...request,
        method: "POST",
        path: "update",
        body,
        change: "once",
        allowsEarlyAttempt: true,
        series: this.#updates,
        parse: parseBody,
      }),
    );
  };

  readonly transfer = async (claimID: string): Promise<bigint> => {
    const { name, claim, cluster, ttlMs } = this.#tenure.claim;
    const body = JSON.stringify({ name, claim, to: asClaimID(claimID) });
    this.#tenure.check();
    const transfer = this.#scope.transfer(this.#tenure, () =>
      this.#requests.send({
        method: "POST",
        path: "transfer",
        body,
        change: "once",
        cluster,
        silenceMs: silenceFor(ttlMs),
        allowsEarlyAttempt: true,
        parse: (response) => asBigInt(parseBody(response).token),
      }),
    );
    try {
      return (await transfer).value;
    } catch (error) {
      const end = claimEndOf(error);
      throw end ? new LeaseLostError(name, end.reason, { revocation: end.revocation }) : error;
    }
  };

  toJSON(): object {
    return toJSON.call(this);
  }

  /** Work that can no longer use its lease makes no progress, or a loop of failing calls would keep it renewed. */
  #recordProgress(): void {
    this.#scope.checkDeadlines();
    if (this.validForMs > 0) this.#scope.recordProgress();
  }

  /** A save retries for one TTL (rule 15). Its start and its end count as progress (rule 29). */
  async #inTurn<T>(
    kind: "save" | "other",
    options: CallOptions | undefined,
    send: (request: CallOptions) => Promise<T>,
  ): Promise<T> {
    checkOptions(options ?? {}, ["signal"]);
    const { clock, timeoutMs } = this.#requests;
    const { cluster, ttlMs } = this.#tenure.claim;
    const startedAt = clock.now();
    const deadline = startedAt + (kind === "save" ? ttlMs : timeoutMs);
    if (kind === "save") this.#recordProgress();
    const guard = kind === "save" ? this.#tenure.guardSave() : this.#tenure.guardRequest();
    guard.check();
    const cancellation = new ChildController(options?.signal, guard.signal);
    const { signal } = cancellation;
    const request = { deadline, signal, cluster, ttlMs, silenceMs: silenceFor(ttlMs), beforeAttempt: guard.check };
    this.#turns ??= new Lane(clock, 1);
    let hasTurn = false;
    try {
      await this.#turns.enter(deadline, signal);
      hasTurn = true;
      return await send(request);
    } catch (error) {
      const end = claimEndOf(error);
      if (end) this.#tenure.handleClaimEnd(end, startedAt);
      // A loss has one error, whenever it occurs. That error does not say whether the write has taken effect (rule 15).
      guard.check();
      // The cluster refuses an update even in the added time of a revocation.
      throw (end && this.#tenure.postponedLoss) ?? error;
    } finally {
      cancellation.detach();
      if (kind === "save") this.#recordProgress();
      if (hasTurn) this.#turns.leave();
    }
  }
}

import type { Clock } from "./clock.js";
import { CHANGE_DELAY_MS, type ClusterReport, ClusterView, parseReport } from "./cluster.js";
import { EarlyAttempts } from "./early-attempts.js";
import type { Endpoint, Message } from "./endpoint.js";
import { LeaseholdError } from "./errors.js";
import { type Answer, Exchange, type ExchangeOptions, type Network } from "./exchange.js";
import { Instance } from "./instance.js";
import { Lane } from "./lane.js";
import { LeaderSearch } from "./leader-search.js";
import { codeOf, messageOf } from "./policy.js";
import { doNothing } from "./signals.js";
import { Survey } from "./survey.js";
import { formatDuration } from "./wire.js";

/** The most requests of one lane that are in flight together. */
const LANE_WIDTH = 64;

export interface Request<T> extends Omit<ExchangeOptions<T>, "message" | "deadline" | "silenceMs" | "isChange"> {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  readonly path: string;
  readonly headers?: Record<string, string>;
  readonly body?: string | Uint8Array | undefined;
  /** When the next run of a job is due. Each attempt states the time that is left (rule 31). */
  readonly nextRunAt?: number | undefined;
  /** What differs in the attempts after the first. Only for requests that change nothing. */
  readonly retry?: { path?: string; body?: string };
  /** Default: the client's timeout from now. */
  readonly deadline?: number;
  readonly silenceMs?: number;
  /** `cleanup` does not queue behind other calls. `none` never queues. Default: `calls`. */
  readonly lane?: "calls" | "cleanup" | "none";
  /** The only cluster in which the request has a meaning. */
  readonly cluster?: string | undefined;
  /** Marks a change, which gets a request ID. A second execution of a `repeatable` one does no harm. */
  readonly change?: "once" | "repeatable";
  /** Cancels a change that may have taken effect. Its ID counts as unanswered until the promise resolves (rule 12). */
  readonly undo?: (requestID: string, cluster: string | undefined) => Promise<unknown>;
  /** Changes with the same object keep their instance, because the cluster orders them only within one (rule 15). */
  readonly series?: { instance?: Instance };
  /** Ends the retries by throwing. */
  readonly beforeAttempt?: () => void;
}

type ProbeOptions = Pick<
  Request<unknown>,
  | "deadline"
  | "extendedDeadline"
  | "signal"
  | "silenceMs"
  | "allowsEarlyAttempt"
  | "ttlMs"
  | "isBackground"
  | "beforeAttempt"
>;

/** Sends requests, so that each change takes effect at most once and an unknown outcome stays unknown (rule 10). */
export class Requests implements Network {
  readonly clock: Clock;
  readonly cluster: ClusterView;
  readonly earlyAttempts = new EarlyAttempts();
  readonly endpoints: readonly Endpoint[];
  readonly leaderSearch: LeaderSearch;
  readonly timeoutMs: number;
  /** Whether the client may move to a cluster that has replaced its own. */
  mayChangeCluster = () => true;
  /** Throws if the client must not use its endpoints. It is called before each attempt. */
  checkEndpoints: () => void = doNothing;
  onNodeWarning: (text: string) => void = doNothing;
  readonly #lanes: Record<string, Lane>;
  readonly #survey: Survey;
  #instance = new Instance();
  #isSearching = false;
  #isClosed = false;

  constructor(clock: Clock, endpoints: readonly Endpoint[], timeoutMs: number) {
    this.clock = clock;
    this.cluster = new ClusterView(endpoints.length);
    this.#survey = new Survey(clock, this.cluster, endpoints);
    this.leaderSearch = new LeaderSearch(clock, this.cluster, endpoints, () => this.#checkUsable());
    this.endpoints = endpoints;
    this.timeoutMs = timeoutMs;
    this.#lanes = { calls: new Lane(clock, LANE_WIDTH), cleanup: new Lane(clock, LANE_WIDTH) };
  }

  async send<T>(request: Request<T>): Promise<Answer<T>> {
    const deadline = request.deadline ?? this.clock.now() + this.timeoutMs;
    const lane = this.#lanes[request.lane ?? "calls"];
    // A deadline that can move is checked after the turn has come. The requests ahead have deadlines of their own.
    const turn = lane?.enter(request.extendedDeadline ? Infinity : deadline, request.signal, request.isBackground);
    if (turn) await turn;
    try {
      if (this.mayChangeCluster()) this.cluster.adoptReplacement(this.clock.now());
      if (request.change) return await this.#change(request, deadline);
      return await this.#exchange(request, deadline, request.cluster).result;
    } finally {
      lane?.leave();
      if (this.cluster.isInDoubt) void this.#search();
    }
  }

  /** Finds an endpoint of the client's cluster that has a leader, and reads the log time. */
  async probe(options: ProbeOptions): Promise<ClusterReport> {
    const report = await this.#findLeader(options);
    this.cluster.recordReport(report, this.clock.now());
    return report;
  }

  /** Closes all connections. Requests in the background end at their next attempt. */
  close(): void {
    this.#isClosed = true;
    for (const endpoint of this.endpoints) endpoint.close();
  }

  #checkUsable(): void {
    if (this.#isClosed) throw new LeaseholdError("stopped", "the client was closed");
    this.checkEndpoints();
  }

  async #findLeader(options: ProbeOptions): Promise<ClusterReport> {
    const { value, endpoint } = await this.send({
      ...options,
      method: "GET",
      path: "cluster",
      lane: "none",
      isProbe: true,
      parse: (response) => parseReport(0, response),
    });
    return { ...value, endpoint };
  }

  async #change<T>(request: Request<T>, deadline: number, isRenumbered = false): Promise<Answer<T>> {
    const { extendedDeadline, signal, silenceMs, allowsEarlyAttempt, isBackground, beforeAttempt, undo, series } =
      request;
    const probeOptions = { deadline, extendedDeadline, signal, silenceMs, isBackground, beforeAttempt };
    if (request.path === "acquire" && !this.#survey.hasPassed) {
      // An ordinary request comes first, so that an outage or a wrong setting has its usual error.
      return this.#change(request, await this.#survey.pass(() => this.#findLeader(probeOptions), deadline, signal));
    }
    if (!this.cluster.hasFreshLogTime(this.clock.now())) await this.probe({ ...probeOptions, allowsEarlyAttempt });
    const instance = (isRenumbered ? undefined : series?.instance) ?? this.#instance;
    if (series) series.instance = instance;
    const { unanswered } = instance;
    const number = ++instance.lastNumber;
    const id = `${instance.id}-${number}`;
    const cluster = request.cluster ?? this.cluster.id;
    const logTime = String(this.cluster.logTime);
    unanswered.add(number);
    const exchange = this.#exchange(request, deadline, cluster, (headers) => {
      headers["Leasehold-Request"] = id;
      headers["Leasehold-Lowest-Unanswered"] = String(unanswered.values().next().value);
      headers["Leasehold-Log-Time"] = logTime;
    });
    try {
      const answer = await exchange.result;
      unanswered.delete(number);
      answer.requestID = id;
      return answer;
    } catch (error) {
      // It is false after `key_reused`: an ID that belongs to other content has never executed this request.
      const { mayTakeEffect } = exchange;
      const isRefused = codeOf(error) === "key_reused" || codeOf(error) === "request_expired";
      if (isRefused && this.#instance === instance) this.#instance = new Instance();
      // A grant that an administrator is ending blocks the lease until it is given up.
      const isEnding =
        error instanceof LeaseholdError && error.errorClass === "ended" && "remaining_ms" in error.details;
      if (undo && (mayTakeEffect || isEnding)) void undo(id, cluster).then(() => unanswered.delete(number));
      else unanswered.delete(number);
      if (isRefused && !isRenumbered && (!mayTakeEffect || request.change === "repeatable")) {
        return this.#change(request, deadline, true);
      }
      if (!mayTakeEffect) throw error;
      const advice = undo ? "the client cancels it" : "check before you repeat it";
      const subject = `the request '${request.path.split("?")[0]}'`;
      const message = `${subject} may have taken effect, or may still do so: ${messageOf(error)}; ${advice}`;
      throw new LeaseholdError("outcome_unknown", message, { cause: error });
    }
  }

  #exchange<T>(
    request: Request<T>,
    deadline: number,
    cluster: string | undefined,
    identify?: (headers: Record<string, string>) => void,
  ): Exchange<T> {
    const message = (isFirst: boolean): Message => {
      this.#checkUsable();
      if (cluster && cluster !== this.cluster.id) {
        throw new LeaseholdError("wrong_cluster", "the cluster of the lease was replaced");
      }
      request.beforeAttempt?.();
      const headers: Record<string, string> = { ...request.headers };
      if (request.method === "POST") headers["Content-Type"] = "application/json";
      if (this.cluster.id) headers["Leasehold-Cluster"] = this.cluster.id;
      if (request.nextRunAt !== undefined) {
        headers["Leasehold-Next-Run"] = formatDuration(request.nextRunAt - this.clock.now());
      }
      identify?.(headers);
      const retry = isFirst ? undefined : request.retry;
      return { method: request.method, path: retry?.path ?? request.path, body: retry?.body ?? request.body, headers };
    };
    // V8 is slow to add properties to the result of a spread, and this runs for each request.
    return new Exchange(this, {
      message,
      deadline,
      extendedDeadline: request.extendedDeadline,
      silenceMs: Math.min(request.silenceMs ?? 1000, Math.max(50, this.timeoutMs / 4)),
      isChange: request.change !== undefined,
      parse: request.parse,
      ttlMs: request.ttlMs,
      holdMs: request.holdMs,
      patienceMs: request.patienceMs,
      signal: request.signal,
      isBackground: request.isBackground,
      isProbe: request.isProbe,
      allowsEarlyAttempt: request.allowsEarlyAttempt,
      onFailure: request.onFailure,
      onOverload: request.onOverload,
    });
  }

  /** Asks all endpoints for their cluster for a while, so that a client with few calls can find a replacement too. */
  async #search(): Promise<void> {
    if (this.#isSearching) return;
    this.#isSearching = true;
    const end = this.clock.now() + 2 * CHANGE_DELAY_MS;
    while (this.cluster.isInDoubt && !this.#isClosed && this.clock.now() < end) {
      await new Promise<void>((resolve) => this.clock.at(this.clock.now() + 1000, resolve, true));
      // The TTL limits the backoff, so that silent endpoints do not keep the search from the others.
      const deadline = this.clock.now() + CHANGE_DELAY_MS / 2;
      await this.probe({ deadline, ttlMs: CHANGE_DELAY_MS, isBackground: true }).catch(doNothing);
    }
    this.#isSearching = false;
  }
}

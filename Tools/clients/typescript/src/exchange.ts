import { LONE_ENDPOINT_POOLS } from "./addresses.js";
import type { Cancel, Clock } from "./clock.js";
import type { ClusterView } from "./cluster.js";
import { EARLY_ANSWER_DELAY_MS, type EarlyAttempts } from "./early-attempts.js";
import type { Attempt, Endpoint, Message } from "./endpoint.js";
import { LeaseholdError } from "./errors.js";
import { type Failure, Failures, kindOf, pauseError, silenceError, UnreachableError } from "./failures.js";
import type { LeaderSearch } from "./leader-search.js";
import { backoff, classify, messageOf, retryAfterMs, silenceBackoff } from "./policy.js";
import { tlsAdvice } from "./settings.js";
import { doNothing, onAbort } from "./signals.js";
import { asBigInt, asString, optional, parseBody, parseError, type Response } from "./wire.js";

const MAX_ATTEMPTS_IN_FLIGHT = 3;
const LEADERLESS_CODES = ["unreachable", "not_ready", "no_quorum", "outcome_unknown"];
/** A node that knows why it cannot serve says so within this time. */
const REFUSAL_MS = 1000;
/** A process that notices a deadline this late was paused (rule 24). */
const PAUSE_THRESHOLD_MS = 100;
const DEFAULT_ENDPOINT_ADVICE =
  "nothing listens at the default endpoint, 127.0.0.1:7401 (HTTP port 7601); " +
  "start a cluster with leasehold dev, or name your nodes in LEASEHOLD_ENDPOINTS";

export interface Network {
  readonly clock: Clock;
  readonly cluster: ClusterView;
  readonly earlyAttempts: EarlyAttempts;
  readonly endpoints: readonly Endpoint[];
  readonly leaderSearch: LeaderSearch;
  /** Gets the text of each `Leasehold-Warning`. */
  onNodeWarning(text: string): void;
}

export interface ExchangeOptions<T> {
  /** Returns the message of an attempt. If it throws, the exchange ends with that error. */
  message(isFirst: boolean): Message;
  /** Converts a successful response. If it throws, the attempt counts as failed. */
  parse(response: Response): T;
  /** Gets each attempt that fails or stays silent. */
  readonly onFailure?: ((failure: Failure) => void) | undefined;
  /**
   * Gets the time of `Retry-After`, and returns whether the caller pauses an acquire (rule 6). The exchange then ends,
   * unless an attempt may take effect.
   */
  readonly onOverload?: ((delayMs: number) => boolean) | undefined;
  readonly deadline: number;
  /** Returns a time that replaces the deadline if it is later. That time can move while the request runs. */
  readonly extendedDeadline?: (() => number) | undefined;
  /** After how long without a response the next attempt starts. */
  readonly silenceMs: number;
  /** Marks a renewal, which waits for a node for at least this time (rule 5). */
  readonly patienceMs?: number | undefined;
  /** Marks a request for which a caller waits, and which a node answers at once (rule 5). */
  readonly allowsEarlyAttempt?: boolean | undefined;
  /** The shortest TTL of the claims that an attempt renews. Backoff stays within a tenth of it. */
  readonly ttlMs?: number | undefined;
  /** For how much longer a node may hold the first attempt. */
  readonly holdMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Whether the process may exit before the end. */
  readonly isBackground?: boolean | undefined;
  /** Marks a read of `cluster`. It fails at a node without a leader, and the client does not adopt its cluster. */
  readonly isProbe?: boolean | undefined;
  readonly isChange?: boolean | undefined;
}

export interface Answer<T> {
  readonly value: T;
  /** When the answered attempt was started (rule 1). */
  readonly sentAt: number;
  /** The index of the endpoint that has answered. */
  readonly endpoint: number;
  /** The ID of the cluster that has answered. */
  readonly cluster: string | undefined;
  /** `Requests` sets it for a change. */
  requestID?: string;
}

interface Flight {
  readonly attempt: Attempt;
  readonly endpoint: Endpoint;
  readonly index: number;
  readonly sentAt: number;
}

/**
 * The attempts of one request, until an answer or the deadline.
 *
 * A silent node does not end an attempt. The next one starts beside it, and the first answer counts (rule 5).
 */
export class Exchange<T> {
  /** Whether an attempt may have taken effect unnoticed, or may still do so. It is final once `result` has settled. */
  mayTakeEffect = false;
  readonly result: Promise<Answer<T>>;
  readonly #network: Network;
  readonly #options: ExchangeOptions<T>;
  readonly #startedAt: number;
  readonly #refusals = new Set<number>();
  readonly #failures = new Failures();
  /** The endpoints at which the next attempt needs a new connection. */
  readonly #suspects = new Set<number>();
  #flights: Flight[] = [];
  /** The endpoint that has had the last turn, and its attempt unless it was skipped. */
  #lastIndex: number | undefined;
  #latest: Flight | undefined;
  #failedAttempts = 0;
  #silentAttempts = 0;
  #cancelTimer: Cancel = doNothing;
  #unsubscribe: Cancel = doNothing;
  #resolve: (answer: Answer<T>) => void = doNothing;
  #reject: (error: unknown) => void = doNothing;

  constructor(network: Network, options: ExchangeOptions<T>) {
    this.#network = network;
    this.#options = options;
    this.#startedAt = network.clock.now();
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    const { signal } = options;
    this.#unsubscribe = onAbort(signal, () => this.#fail(signal?.reason));
    if (!signal?.aborted) this.#startAttempt();
  }

  get #deadline(): number {
    return Math.max(this.#options.deadline, this.#options.extendedDeadline?.() ?? -Infinity);
  }

  #schedule(at: number, action = () => this.#startAttempt()): void {
    this.#cancelTimer();
    this.#cancelTimer = this.#network.clock.at(Math.min(at, this.#deadline), action, this.#options.isBackground);
  }

  /** Starts the second attempt before the silence has passed, if the round trips and the budget allow it. */
  #scheduleEarlyAttempt(sentAt: number, silenceMs: number): void {
    const { earlyAttempts, endpoints } = this.#network;
    const usualAt = sentAt + silenceMs;
    const at = sentAt + earlyAttempts.firstSilenceMs(silenceMs);
    const hasLoneEndpoint = endpoints.some(({ pool }) => pool > 0);
    if (hasLoneEndpoint || at >= Math.min(usualAt, this.#deadline)) return;
    this.#schedule(at, () => (earlyAttempts.spend() ? this.#startAttempt(true) : this.#schedule(usualAt)));
  }

  #recordAnswer({ index, sentAt }: Flight, { headers }: Response): void {
    const { clock, cluster, earlyAttempts, leaderSearch } = this.#network;
    const now = clock.now();
    if (this.#options.allowsEarlyAttempt) earlyAttempts.recordAnswer(now - sentAt);
    const isForwarded = headers["leasehold-role"] === "follower";
    const isRenewal = this.#options.patienceMs !== undefined;
    if (isForwarded && !isRenewal && cluster.id) leaderSearch.recordForwarded(index, cluster.id, now);
  }

  #startAttempt(isEarly = false): void {
    const { clock, cluster, endpoints } = this.#network;
    const previous = this.#latest;
    const sentAt = clock.now();
    if (isEarly) {
      // So short a silence is no failure of the node.
      this.#silentAttempts++;
    } else if (previous && this.#flights.includes(previous)) {
      cluster.recordFailure(previous.index);
      // What has cut one connection has often cut the idle ones too.
      this.#suspects.add(previous.index);
      this.#silentAttempts++;
      if (this.#silentAttempts === MAX_ATTEMPTS_IN_FLIGHT) {
        // A NAT gateway may have forgotten all connections. There is no time to try each one.
        for (const index of endpoints.keys()) this.#suspects.add(index);
      }
      const wasPaused = sentAt - this.#deadline >= PAUSE_THRESHOLD_MS;
      const { address } = previous.endpoint;
      const error = wasPaused && !this.#failures.mostTelling ? pauseError(address) : silenceError(address);
      this.#record(previous, error, sentAt - previous.sentAt < REFUSAL_MS);
    }
    const isFirst = this.#lastIndex === undefined;
    const index = this.#lastIndex === undefined ? cluster.preferred : (this.#lastIndex + 1) % endpoints.length;
    const endpoint = endpoints[index];
    if (!endpoint || sentAt >= this.#deadline) {
      this.#fail(this.#explain());
      return;
    }
    const isRefusing = this.#failures.count("no_quorum") + this.#failures.count("not_ready") > 0;
    if (isRefusing && this.#options.isChange && sentAt + REFUSAL_MS > this.#deadline) {
      // The refusal of a further attempt could come after the deadline, and the outcome would be unknown.
      this.#schedule(this.#deadline);
      return;
    }
    this.#lastIndex = index;
    // Another attempt would only queue behind an open one.
    const isAwaited = this.#flights.some((flight) => flight.index === index && sentAt < this.#openUntil(flight));
    if (isAwaited) {
      this.#latest = undefined;
      this.#tryNextEndpoint();
      return;
    }
    const replaced = this.#replacedFlight(index);
    if (replaced && this.#land(replaced)) this.#abort([replaced]);
    if (this.#suspects.delete(index)) endpoint.replaceConnections();
    // Backs off once each further attempt would close another one. The nodes may be slow because of handshakes.
    const doublings = this.#silentAttempts + 2 - MAX_ATTEMPTS_IN_FLIGHT;
    const silenceMs = silenceBackoff(doublings, this.#options.silenceMs, this.#options.ttlMs);
    const { holdMs = 0 } = this.#options;
    const patienceMs = Math.min(this.#options.patienceMs ?? 0, (this.#deadline - sentAt) / 2);
    try {
      const flight = { attempt: endpoint.send(this.#options.message(isFirst)), endpoint, index, sentAt };
      this.#latest = flight;
      this.#flights.push(flight);
      this.#schedule(sentAt + Math.max(patienceMs, silenceMs + (isFirst ? holdMs : 0)));
      if (isFirst && this.#options.allowsEarlyAttempt) this.#scheduleEarlyAttempt(sentAt, silenceMs);
      const handle = (response: Response) => this.#land(flight) && this.#handleResponse(flight, response);
      const handleLater = (response: Response) =>
        clock.at(clock.now() + EARLY_ANSWER_DELAY_MS, () => handle(response), this.#options.isBackground);
      const hasTime = () => clock.now() + 2 * EARLY_ANSWER_DELAY_MS < this.#deadline;
      flight.attempt.response.then(
        (response) => (isEarly && hasTime() ? handleLater(response) : handle(response)),
        (error) => this.#land(flight) && this.#handleFailure(flight, error),
      );
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Returns the attempt that has to end before another one starts at an endpoint. */
  #replacedFlight(index: number): Flight | undefined {
    const isRenewal = this.#options.patienceMs !== undefined;
    const atSameEndpoint = this.#flights.find((flight) => flight.index === index);
    if (isRenewal && atSameEndpoint) return atSameEndpoint;
    if (this.#flights.length < MAX_ATTEMPTS_IN_FLIGHT) return;
    // Other requests keep their oldest attempt, so that a slow cluster has the whole timeout to answer.
    return this.#flights[isRenewal ? 0 : 1];
  }

  /** Returns until when an attempt may stay open. With a TTL of 15 s, both kinds of request allow 7.5 s. */
  #openUntil({ sentAt }: Flight): number {
    const { patienceMs, silenceMs } = this.#options;
    if (patienceMs !== undefined) return sentAt + 2.5 * patienceMs;
    // The connection may be dead, so a new one needs a part of the timeout.
    return sentAt + Math.min(7.5 * silenceMs, 0.75 * (this.#deadline - sentAt));
  }

  /** Closing the connection of such an attempt would cost a slow node another handshake. */
  #letSentAttemptsFinish(): void {
    const { clock } = this.#network;
    for (const flight of [...this.#flights]) {
      if (!flight.attempt.isSent || clock.now() >= this.#openUntil(flight)) continue;
      this.#land(flight);
      const cancelTimer = clock.at(this.#openUntil(flight), () => flight.attempt.abort(), true);
      flight.attempt.response.then(cancelTimer, cancelTimer);
    }
  }

  /** Returns false if the attempt was aborted before. */
  #land(flight: Flight): boolean {
    const position = this.#flights.indexOf(flight);
    if (position >= 0) this.#flights.splice(position, 1);
    return position >= 0;
  }

  #handleFailure(flight: Flight, error: unknown): void {
    const known = error instanceof LeaseholdError ? error : new UnreachableError("connection", messageOf(error));
    // Even a connection that the server has closed while it was idle may have delivered the message.
    this.mayTakeEffect ||= flight.attempt.isSent && kindOf(known) !== "wrong_port";
    flight.endpoint.replaceConnections();
    this.#retry(flight, known);
  }

  #handleResponse(flight: Flight, response: Response): void {
    const { clock, cluster } = this.#network;
    const { address } = flight.endpoint;
    const { isProbe } = this.#options;
    let error: LeaseholdError;
    let { status } = response;
    cluster.hasAnswered = true;
    const warning = response.headers["leasehold-warning"];
    if (warning) this.#network.onNodeWarning(String(warning));
    try {
      const id = optional(response.headers["leasehold-cluster"], asString);
      const logTime = optional(response.headers["leasehold-log-time"], asBigInt);
      let refusal = status < 300 ? undefined : parseError(parseBody(response), status);
      const body = isProbe && !refusal ? parseBody(response) : undefined;
      if (body?.has_leader === false) {
        const outage = optional(body.outage, asString);
        [refusal, status] = [new LeaseholdError(outage ? "no_quorum" : "unreachable", outage ?? "no leader"), 503];
      }
      const hasLeader = !refusal || (!LEADERLESS_CODES.includes(refusal.code) && refusal.details.has_leader !== false);
      const predecessor = refusal?.details.predecessor;
      const { origin } = flight.attempt;
      const isOwn =
        !id ||
        (isProbe && !cluster.id) ||
        cluster.recordReport({ id, endpoint: flight.index, logTime, hasLeader, predecessor, origin }, clock.now());
      this.mayTakeEffect ||= refusal ? refusal.errorClass === "unknown" : !isOwn;
      if (!isOwn) {
        error = new LeaseholdError("wrong_cluster", `${address} belongs to another cluster than ${cluster.id}`);
      } else if (refusal) {
        error = refusal;
      } else {
        const value = this.#options.parse(response);
        this.#letSentAttemptsFinish();
        this.#finish();
        this.#recordAnswer(flight, response);
        cluster.prefer(flight.index, this.#startedAt);
        this.#resolve({ value, sentAt: flight.sentAt, endpoint: flight.index, cluster: cluster.id });
        return;
      }
    } catch {
      this.#handleFailure(flight, `the response of ${address} is damaged, or of an unknown version`);
      return;
    }
    const delayMs = retryAfterMs(error, response);
    const willPause = delayMs > 0 && this.#options.onOverload?.(delayMs);
    if (willPause && !this.mayTakeEffect && !this.#flights.some(({ attempt }) => attempt.isSent)) {
      cluster.recordFailure(flight.index);
      this.#fail(error);
      return;
    }
    this.#handleError(flight, response, error, status);
  }

  #handleError(flight: Flight, response: Response, error: LeaseholdError, status: number): void {
    const kind = classify(error, status);
    if (kind === "conclusive" || kind === "final") {
      this.#record(flight, error);
      if (kind === "conclusive") this.#letSentAttemptsFinish();
      this.#fail(error);
      if (kind === "conclusive") {
        this.mayTakeEffect = false;
        this.#recordAnswer(flight, response);
      }
      if (error.code === "request_expired") this.#network.cluster.recordFailure(flight.index);
      else this.#network.cluster.prefer(flight.index, this.#startedAt);
      return;
    }
    // A new connection may have a newer certificate.
    if (kind === "endpoint") flight.endpoint.replaceConnections();
    // A load balancer may have led all pools to one node. One new connection in each round finds another.
    const isLastPool = flight.endpoint.pool === LONE_ENDPOINT_POOLS - 1;
    const outlastsElection = this.#network.clock.now() - this.#startedAt >= 2 * this.#options.silenceMs;
    if (status >= 500 && isLastPool && outlastsElection) this.#suspects.add(flight.index);
    const { address, isURL } = flight.endpoint;
    if (error.code === "unreachable" || error.code === "outcome_unknown") {
      // The node's advice is for callers that retry by hand.
      const message = `${address} has no answer from a leader; run leasehold status`;
      this.#retry(flight, new UnreachableError("no_leader", message));
    } else if (error.code === "tls_required") {
      this.#retry(flight, new LeaseholdError(error.code, `${address} requires TLS; ${tlsAdvice(isURL)}`));
    } else {
      this.#retry(flight, error);
    }
  }

  #record({ endpoint, index }: Flight, error: LeaseholdError, isPremature = false): void {
    const failure = { node: endpoint.address, endpoint: index, error, isPremature };
    this.#failures.record(failure);
    this.#options.onFailure?.(failure);
  }

  /** Returns the most telling error of all endpoints. */
  #explain(): LeaseholdError {
    const error = this.#failures.mostTelling?.error;
    if (!error) return new LeaseholdError("unreachable", "the timeout ended before the first attempt");
    const isSetting = error.errorClass === "access" && error.code !== "unauthenticated";
    // The setting may be right for the other endpoints, so a standby must keep waiting.
    if (!isSetting || this.#isUnanimous(error)) return error;
    return new LeaseholdError("unreachable", error.message, { cause: error });
  }

  #isUnanimous(error: LeaseholdError): boolean {
    return this.#failures.count(kindOf(error)) === this.#network.endpoints.length;
  }

  /** Returns the error of a mistake in the endpoints, if the failure is one and all endpoints share it (rule 19). */
  #findMistake({ endpoint }: Flight, error: LeaseholdError): LeaseholdError | undefined {
    const kind = kindOf(error);
    // Endpoints that have once led to a node only have an outage.
    if (this.#network.cluster.hasAnswered || !this.#isUnanimous(error)) return;
    if (kind === "wrong_port") return new LeaseholdError("usage", error.message);
    if (kind === "other_version") return new LeaseholdError("not_supported", error.message);
    if (kind !== "refused" || !endpoint.isDefault) return;
    return new LeaseholdError("unreachable", `connection refused: ${DEFAULT_ENDPOINT_ADVICE}`);
  }

  #retry(flight: Flight, error: LeaseholdError): void {
    this.#record(flight, error);
    const { cluster, endpoints } = this.#network;
    cluster.recordFailure(flight.index);
    const isRefusal = classify(error) === "endpoint";
    // An old connection may have presented a certificate that has been replaced since.
    const isStale = error.code === "unauthenticated" && flight.attempt.isReused;
    if (isRefusal && !isStale) this.#refusals.add(flight.index);
    else this.#refusals.delete(flight.index);
    const ending = this.#refusals.size === endpoints.length ? this.#explain() : this.#findMistake(flight, error);
    if (ending) {
      this.#fail(ending);
      return;
    }
    if (flight === this.#latest) this.#tryNextEndpoint();
  }

  #tryNextEndpoint(): void {
    const { clock, endpoints } = this.#network;
    const rounds = ++this.#failedAttempts / endpoints.length;
    if (Number.isInteger(rounds)) this.#schedule(clock.now() + backoff(rounds, 50, this.#options.silenceMs));
    else this.#startAttempt();
  }

  #abort(flights: Flight[]): void {
    for (const { attempt } of flights) {
      this.mayTakeEffect ||= attempt.isSent;
      attempt.abort();
    }
  }

  #finish(): void {
    this.#cancelTimer();
    this.#unsubscribe();
    this.#abort(this.#flights);
    this.#flights = [];
  }

  #fail(error: unknown): void {
    this.#finish();
    this.#reject(error);
  }
}

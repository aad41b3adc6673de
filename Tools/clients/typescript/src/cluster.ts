import { hasMajority, type Origin } from "./addresses.js";
import { LeaseholdError } from "./errors.js";
import { asBigInt, asString, parseBody, type Response } from "./wire.js";

/** For how long the endpoints must report another cluster before the client moves there. */
export const CHANGE_DELAY_MS = 10_000;
/** The age at which the log time is read again. The cluster refuses one that is older than its retention. */
const LOG_TIME_LIFETIME_MS = 30_000;

/** The highest token that one cluster had granted to the client at some time. */
export interface TokenMark {
  readonly cluster: string | undefined;
  readonly token: bigint;
}

/** What a response says about the cluster of an endpoint. */
export interface ClusterReport {
  readonly endpoint: number;
  readonly id: string;
  readonly logTime: bigint | undefined;
  readonly hasLeader: boolean;
  /** The cluster from whose backup this one was restored. */
  readonly predecessor?: unknown;
  readonly origin?: Origin | undefined;
}

/** A cluster that has shown a leader since the client's own last did. */
interface OtherCluster {
  readonly id: string;
  readonly since: number;
  seenAt: number;
  isRestored?: boolean;
  /** Each endpoint that was tried since then, and when it last reported this cluster. */
  readonly reports: Map<number, number>;
  /** The addresses that have recently reported this cluster, and when. */
  reporters: (Origin & { at: number })[];
}

/** Reads the answer to `GET cluster`. */
export function parseReport(endpoint: number, response: Response): ClusterReport {
  const body = parseBody(response);
  return {
    endpoint,
    id: asString(body.cluster),
    logTime: asBigInt(body.log_time),
    hasLeader: body.has_leader !== false,
    predecessor: body.predecessor,
  };
}

/**
 * What the client knows about its cluster: the ID, the log time, and the endpoint that answers.
 *
 * A client stays with the first cluster that shows a leader (rule 21). Another one counts as the replacement when it
 * has been the only one with a leader for a while, and all endpoints were tried. Unless it was restored from the
 * client's cluster, most endpoints must report it, each with most of its addresses. So one wrong address never
 * attracts the client.
 */
export class ClusterView {
  id: string | undefined;
  /** Whether any node has answered, with or without a leader. */
  hasAnswered = false;
  /** The newest log time that a node of this cluster has reported. */
  logTime = 0n;
  /** The index of the endpoint that gets the first attempt of a request. */
  preferred = 0;
  /** What the grant of an acquire must exceed if it is sent from now on (rule 23). */
  mark: TokenMark | undefined;
  /** The proof of a rollback. It is final for this cluster, whose tokens soon pass the mark again. */
  rollback: LeaseholdError | undefined;
  readonly #endpointCount: number;
  #logTimeSeenAt = -Infinity;
  #movedToLeaderAt = -Infinity;
  #other: OtherCluster | undefined;

  constructor(endpointCount: number) {
    this.#endpointCount = endpointCount;
  }

  hasFreshLogTime(now: number): boolean {
    return now - this.#logTimeSeenAt < LOG_TIME_LIFETIME_MS;
  }

  /** Returns false if the report is of another cluster than the client's own. */
  recordReport({ endpoint, id, logTime, hasLeader, predecessor, origin }: ClusterReport, now: number): boolean {
    // Such a node neither attracts the client nor keeps it.
    if (!hasLeader) return id === (this.id ?? id);
    this.id ??= id;
    if (id === this.id) {
      this.#other = undefined;
      if (logTime === undefined) return true;
      if (logTime > this.logTime) this.logTime = logTime;
      this.#logTimeSeenAt = now;
      return true;
    }
    if (this.#other?.id !== id || now - this.#other.seenAt >= CHANGE_DELAY_MS) {
      this.#other = { id, since: now, seenAt: now, reports: new Map(), reporters: [] };
    }
    this.#other.seenAt = now;
    this.#other.isRestored ||= predecessor === this.id;
    recordVote(this.#other, endpoint, origin, now);
    return false;
  }

  /** Throws if a grant must not be used. Tokens after `earlier` prove nothing: responses overtake each other. */
  recordGrant(cluster: string | undefined, token: bigint, earlier: TokenMark | undefined): void {
    if (cluster !== this.id) throw new LeaseholdError("wrong_cluster", "the cluster of the claim was replaced");
    if (earlier && earlier.cluster === cluster && token <= earlier.token) {
      this.rollback ??= new LeaseholdError(
        "cluster_rolled_back",
        `the cluster was rolled back: it granted token ${token} after token ${earlier.token}; this client accepts ` +
          "no lease from it until an operator restores it with leasehold backup restore",
      );
    }
    if (this.rollback) throw this.rollback;
    if (token > (this.mark?.token ?? 0n)) this.mark = { cluster, token };
  }

  /** Sends later requests to an endpoint that has answered. A request that began before a move does not undo it. */
  prefer(endpoint: number, requestStartedAt: number): void {
    if (requestStartedAt > this.#movedToLeaderAt) this.preferred = endpoint;
  }

  moveToLeader(endpoint: number, now: number): void {
    this.preferred = endpoint;
    this.#movedToLeaderAt = now;
  }

  recordFailure(endpoint: number): void {
    if (this.#other && !this.#other.reports.has(endpoint)) this.#other.reports.set(endpoint, -Infinity);
    if (this.preferred === endpoint) this.preferred = (endpoint + 1) % this.#endpointCount;
  }

  /** Whether another cluster has shown a leader since the client's own last did. */
  get isInDoubt(): boolean {
    return this.#other !== undefined;
  }

  /** Moves to the cluster that has replaced the client's own, if there is one. */
  adoptReplacement(now: number): void {
    const other = this.#other;
    if (!other || other.seenAt - other.since < CHANGE_DELAY_MS || other.reports.size < this.#endpointCount) return;
    const recent = [...other.reports.values()].filter((at) => now - at < CHANGE_DELAY_MS);
    if (recent.length <= (other.isRestored ? 0 : this.#endpointCount / 2)) return;
    this.id = other.id;
    this.mark = this.rollback = undefined;
    this.logTime = 0n;
    this.#logTimeSeenAt = -Infinity;
    this.#other = undefined;
  }
}

function recordVote(other: OtherCluster, endpoint: number, origin: Origin | undefined, now: number): void {
  if (origin) {
    const isRepeated = ({ address, port }: Origin) => address === origin.address && port === origin.port;
    const recent = other.reporters.filter((reporter) => now - reporter.at < CHANGE_DELAY_MS && !isRepeated(reporter));
    other.reporters = [...recent, { ...origin, at: now }];
  }
  if (other.isRestored || !origin || hasMajority(origin, other.reporters)) other.reports.set(endpoint, now);
}

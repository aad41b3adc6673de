import { LeaseholdError } from "./errors.js";

/** For how long the endpoints must report another cluster before the client moves there. */
export const CHANGE_DELAY_MS = 10_000;
/** The age at which the log time is read again. The cluster refuses one that is older than its retention. */
const LOG_TIME_LIFETIME_MS = 30_000;

/** The highest token that one cluster had granted to the client at some time. */
export interface TokenMark {
  readonly cluster: string | undefined;
  readonly token: bigint;
}

/**
 * What the client knows about its cluster: the ID, the log time, and the endpoint that answers.
 *
 * A client stays with the first cluster that it reaches (rule 21). A restored cluster has a new ID. It counts as the
 * replacement when most endpoints have reported it for a while, and all others have failed. So one wrong address among
 * several never attracts the client.
 */
export class ClusterView {
  id: string | undefined;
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
  /** `reports` has each endpoint that was tried since then, and when it last reported the other cluster. */
  #other: { id: string; since: number; seenAt: number; reports: Map<number, number> } | undefined;

  constructor(endpointCount: number) {
    this.#endpointCount = endpointCount;
  }

  hasFreshLogTime(now: number): boolean {
    return now - this.#logTimeSeenAt < LOG_TIME_LIFETIME_MS;
  }

  /** Records the cluster that a node reports. Returns whether it is the client's own. */
  recordResponse(endpoint: number, id: string, logTime: bigint | undefined, now: number): boolean {
    this.id ??= id;
    if (id === this.id) {
      this.#other = undefined;
      if (logTime === undefined) return true;
      if (logTime > this.logTime) this.logTime = logTime;
      this.#logTimeSeenAt = now;
      return true;
    }
    if (this.#other?.id !== id || now - this.#other.seenAt >= CHANGE_DELAY_MS) {
      this.#other = { id, since: now, seenAt: now, reports: new Map() };
    }
    this.#other.seenAt = now;
    this.#other.reports.set(endpoint, now);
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

  recordFailure(endpoint: number): void {
    if (this.#other && !this.#other.reports.has(endpoint)) this.#other.reports.set(endpoint, -Infinity);
    if (this.preferred === endpoint) this.preferred = (endpoint + 1) % this.#endpointCount;
  }

  /** Whether an endpoint has reported another cluster since the last response of the client's own. */
  get isInDoubt(): boolean {
    return this.#other !== undefined;
  }

  /** Moves to the cluster that has replaced the client's own, if there is one. */
  adoptReplacement(now: number): void {
    const other = this.#other;
    if (!other || now - other.since < CHANGE_DELAY_MS || other.reports.size < this.#endpointCount) return;
    const recent = [...other.reports.values()].filter((at) => now - at < CHANGE_DELAY_MS);
    if (2 * recent.length <= this.#endpointCount) return;
    this.id = other.id;
    this.mark = this.rollback = undefined;
    this.logTime = 0n;
    this.#logTimeSeenAt = -Infinity;
    this.#other = undefined;
  }
}

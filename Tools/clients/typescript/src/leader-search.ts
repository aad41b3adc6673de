import type { Clock } from "./clock.js";
import type { ClusterView } from "./cluster.js";
import type { Endpoint } from "./endpoint.js";
import { doNothing } from "./signals.js";

/** A client is busy while it averages one request in this time. */
const BUSY_INTERVAL_MS = 50;
/** The longest time for which a burst keeps the client busy. */
const MAX_BUSY_CREDIT_MS = 500;
/** A client searches after it has been busy for a random time between these two. */
const MIN_BUSY_TIME_MS = 1000;
const MAX_BUSY_TIME_MS = 3000;
/** The least time between the starts of two searches. */
const SEARCH_INTERVAL_MS = 60_000;
/** How long a search waits for one endpoint. */
const MAX_SILENCE_MS = 1000;

/** Moves a busy client to the leader, which saves each request a round trip (rule 22). */
export class LeaderSearch {
  readonly #clock: Clock;
  readonly #cluster: ClusterView;
  readonly #endpoints: readonly Endpoint[];
  readonly #beforeAttempt: () => void;
  #busyUntil = -Infinity;
  #dueAt = -Infinity;
  #notBefore = -Infinity;

  /** `beforeAttempt` ends a search by throwing. */
  constructor(clock: Clock, cluster: ClusterView, endpoints: readonly Endpoint[], beforeAttempt: () => void) {
    this.#clock = clock;
    this.#cluster = cluster;
    this.#endpoints = endpoints;
    this.#beforeAttempt = beforeAttempt;
  }

  /** Counts a request that a follower has answered, and begins a search in the background if one is due. */
  recordForwarded(follower: number, clusterID: string, now: number): void {
    if (now >= this.#busyUntil) {
      this.#busyUntil = now;
      this.#dueAt = now + MIN_BUSY_TIME_MS + Math.random() * (MAX_BUSY_TIME_MS - MIN_BUSY_TIME_MS);
    }
    this.#busyUntil = Math.min(this.#busyUntil + BUSY_INTERVAL_MS, now + MAX_BUSY_CREDIT_MS);
    if (now < this.#dueAt || now < this.#notBefore) return;
    this.#notBefore = now + SEARCH_INTERVAL_MS;
    this.#askOtherEndpoints(follower, clusterID).catch(doNothing);
  }

  async #askOtherEndpoints(follower: number, clusterID: string): Promise<void> {
    for (let step = 1; step < this.#endpoints.length; step++) {
      this.#beforeAttempt();
      const index = (follower + step) % this.#endpoints.length;
      const endpoint = this.#endpoints[index];
      if (endpoint && (await this.#isLeader(endpoint, clusterID))) {
        this.#cluster.moveToLeader(index, this.#clock.now());
        return;
      }
    }
  }

  /** Bypasses `Exchange`, so that a failure is neither retried nor reported. */
  async #isLeader(endpoint: Endpoint, clusterID: string): Promise<boolean> {
    const attempt = endpoint.send({ method: "GET", path: "cluster", headers: { "Leasehold-Cluster": clusterID } });
    const cancelTimer = this.#clock.at(this.#clock.now() + MAX_SILENCE_MS, () => attempt.abort(), true);
    const response = await attempt.response.catch(() => undefined);
    cancelTimer();
    return response?.status === 200 && response.headers["leasehold-role"] === "leader";
  }
}

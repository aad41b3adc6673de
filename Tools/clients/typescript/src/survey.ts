import type { Clock } from "./clock.js";
import { type ClusterReport, type ClusterView, parseReport } from "./cluster.js";
import type { Attempt, Endpoint } from "./endpoint.js";
import { LeaseholdError } from "./errors.js";
import { Completion, doNothing, waitFor } from "./signals.js";

const MAX_ADDRESSES = 32;
/** How long a survey waits after its first answer. */
const GRACE_MS = 100;
/** How long it waits without any. */
const TIMEOUT_MS = 4000;
/** How long a conflict is reported without another survey. */
const CONFLICT_LIFETIME_MS = 1000;

/** Checks before the first acquire that all endpoints belong to one cluster (rule 21). */
export class Survey {
  hasPassed = false;
  readonly #clock: Clock;
  readonly #cluster: ClusterView;
  readonly #endpoints: readonly Endpoint[];
  #round: Promise<void> | undefined;
  /** The message of the latest round, if that has found several clusters. */
  #conflict: string | undefined;
  #repeatAt = -Infinity;

  constructor(clock: Clock, cluster: ClusterView, endpoints: readonly Endpoint[]) {
    this.#clock = clock;
    this.#cluster = cluster;
    this.#endpoints = endpoints;
  }

  /** Throws unless the client may acquire. `first` shows a leader. Concurrent callers share one round. */
  async join(first: ClusterReport, deadline: number, signal: AbortSignal | undefined): Promise<void> {
    if (this.#clock.now() >= this.#repeatAt) this.#round = this.#run(first);
    if (this.#round) await waitFor(this.#clock, this.#round, deadline, signal);
    signal?.throwIfAborted();
    if (this.hasPassed) return;
    if (this.#conflict) throw new LeaseholdError("wrong_cluster", this.#conflict);
    throw new LeaseholdError("unreachable", `${this.#endpoints[first.endpoint]?.address} did not answer in time`);
  }

  async #run(first: ClusterReport): Promise<void> {
    this.#repeatAt = Infinity;
    const names = await this.#findLeadingClusters();
    if (!names.has(first.id)) names.set(first.id, [String(this.#endpoints[first.endpoint]?.address)]);
    if (names.size === 1) {
      this.#cluster.recordReport(first, this.#clock.now());
      this.hasPassed = true;
      return;
    }
    const groups = [...names].map(([id, addresses]) => `${id} at ${addresses.sort().join(", ")}`).sort();
    this.#conflict =
      `the endpoints belong to different clusters, which could grant the same lease: ${groups.join("; ")}; ` +
      "list the nodes of only one cluster, or stop the others";
    this.#repeatAt = this.#clock.now() + CONFLICT_LIFETIME_MS;
  }

  /** Asks every address of every endpoint. Returns the addresses of each cluster that has a leader. */
  async #findLeadingClusters(): Promise<Map<string, string[]>> {
    const names = new Map<string, string[]>();
    const end = new Completion();
    const timers = [this.#clock.at(this.#clock.now() + TIMEOUT_MS, end.resolve, true)];
    const attempts: Attempt[] = [];
    let spare = MAX_ADDRESSES - this.#endpoints.length;
    let hasEnded = false;
    const askEndpoint = async (endpoint: Endpoint, index: number) => {
      const addresses = (await endpoint.lookUp()).slice(0, 1 + spare);
      if (hasEnded || (addresses.length === 1 && this.#endpoints.length === 1)) return;
      spare -= addresses.slice(1).length;
      const askAddress = async (address: string) => {
        const attempt = endpoint.send({ method: "GET", path: "cluster", headers: {}, address });
        attempts.push(attempt);
        const { id, hasLeader } = parseReport(index, await attempt.response);
        timers.push(this.#clock.at(this.#clock.now() + GRACE_MS, end.resolve, true));
        const name = addresses.length > 1 ? `${endpoint.address} (${address})` : endpoint.address;
        if (hasLeader) names.set(id, [...(names.get(id) ?? []), name]);
      };
      await Promise.allSettled(addresses.map(askAddress));
    };
    Promise.allSettled(this.#endpoints.map(askEndpoint)).then(end.resolve, doNothing);
    await end.promise;
    hasEnded = true;
    for (const cancel of timers) cancel();
    for (const attempt of attempts) attempt.abort();
    return names;
  }
}

import type { Clock } from "./clock.js";
import { CHANGE_DELAY_MS, type ClusterReport, type ClusterView, parseReport } from "./cluster.js";
import type { Attempt, Endpoint } from "./endpoint.js";
import { LeaseholdError } from "./errors.js";
import { Completion, doNothing, pause, waitFor } from "./signals.js";
import { asString, type Response } from "./wire.js";

const MAX_ADDRESSES = 32;
/** How long a round waits for a silent address. */
const MAX_SILENCE_MS = 2000;
/** The pause after a round that has not passed. */
const ROUND_INTERVAL_MS = 1000;
/** What an empty node calls its cluster. */
const NO_CLUSTER = "0".repeat(32);

/** An address that has not failed. It has no report while it is silent. */
interface Probe {
  readonly endpoint: number;
  readonly name: string;
  report?: ClusterReport;
}

/** A cluster that has answered in a recent round. */
interface Sighting {
  readonly names: string[];
  readonly seenAt: number;
  /** Infinite if it had a leader. */
  readonly leaderlessSince: number;
}

/** Checks before the first acquire that the client has reached the cluster that its endpoints mean (rule 21). */
export class Survey {
  hasPassed = false;
  readonly #clock: Clock;
  readonly #cluster: ClusterView;
  readonly #endpoints: readonly Endpoint[];
  readonly #sightings = new Map<string, Sighting>();
  #round = Promise.resolve();
  /** Why the last round has not passed. The code is `wrong_cluster` if several clusters had a leader. */
  #obstacle: LeaseholdError | undefined;
  #nextRoundAt = -Infinity;

  constructor(clock: Clock, cluster: ClusterView, endpoints: readonly Endpoint[]) {
    this.#clock = clock;
    this.#cluster = cluster;
    this.#endpoints = endpoints.filter(({ pool }) => pool === 0);
  }

  /**
   * Throws unless the client may acquire. Concurrent callers share one round.
   *
   * Returns the new deadline of the request. A round may take longer than a short wait allows, so its time does not count.
   */
  async pass(findLeader: () => Promise<ClusterReport>, deadline: number, signal?: AbortSignal): Promise<number> {
    for (;;) {
      const first = await findLeader();
      const timeLeft = deadline - this.#clock.now();
      if (this.#clock.now() >= this.#nextRoundAt) this.#round = this.#run(first);
      await waitFor(this.#clock, this.#round, Infinity, signal);
      signal?.throwIfAborted();
      if (this.hasPassed) return this.#clock.now() + timeLeft;
      const isOutOfTime = deadline - this.#clock.now() <= ROUND_INTERVAL_MS;
      if (this.#obstacle?.code === "wrong_cluster" || isOutOfTime) throw this.#obstacle;
      // The other cluster has no leader. It may be the right one, so the request waits as in any outage.
      await pause(this.#clock, ROUND_INTERVAL_MS, signal);
      signal?.throwIfAborted();
    }
  }

  async #run(first: ClusterReport): Promise<void> {
    this.#nextRoundAt = Infinity;
    const probes = await this.#askEndpoints(first.id);
    const hasMajority = this.#isNamedByMajority(first.id, probes);
    const endpoint = first.endpoint % this.#endpoints.length;
    probes.push({ endpoint, name: String(this.#endpoints[endpoint]?.address), report: first });
    const leading = new Set(probes.flatMap(({ report }) => (report?.hasLeader ? [report.id] : [])));
    this.#recordSightings(probes, leading);
    if (leading.size > 1) {
      this.#obstacle = new LeaseholdError("wrong_cluster", this.#describe());
    } else if (!hasMajority && this.#hasOtherCandidate(first)) {
      const doubt = `only cluster ${first.id} has a leader, but it may be the wrong one`;
      this.#obstacle = new LeaseholdError("unreachable", `${doubt}, because ${this.#describe()}`);
    } else if (!this.#cluster.recordReport(first, this.#clock.now())) {
      // During the round, another request has tied the client to another cluster.
      const mixture = `the endpoints belong to different clusters, ${first.id} and ${this.#cluster.id}`;
      this.#obstacle = new LeaseholdError("wrong_cluster", `${mixture}; check the endpoints`);
    } else {
      this.hasPassed = true;
      return;
    }
    this.#nextRoundAt = this.#clock.now() + ROUND_INTERVAL_MS;
  }

  /** An endpoint has one vote, which needs most of its addresses that have not failed. */
  #isNamedByMajority(id: string, probes: readonly Probe[]): boolean {
    const votes = this.#endpoints.filter((_, index) => {
      const own = probes.filter(({ endpoint }) => endpoint === index);
      return own.filter(({ report }) => report?.id === id).length > own.length / 2;
    });
    return votes.length > this.#endpoints.length / 2;
  }

  /** Remembers the clusters, so that a restart of production does not send a waiting client to a stranger. */
  #recordSightings(probes: readonly Probe[], leading: ReadonlySet<string>): void {
    const now = this.#clock.now();
    for (const [id, { seenAt }] of this.#sightings) if (now - seenAt >= CHANGE_DELAY_MS) this.#sightings.delete(id);
    for (const id of new Set(probes.flatMap(({ report }) => report?.id ?? []))) {
      const names = [...new Set(probes.filter(({ report }) => report?.id === id).map(({ name }) => name))].sort();
      const since = Math.min(now, this.#sightings.get(id)?.leaderlessSince ?? now);
      this.#sightings.set(id, { names, seenAt: now, leaderlessSince: leading.has(id) ? Infinity : since });
    }
  }

  #hasOtherCandidate(first: ClusterReport): boolean {
    return [...this.#sightings].some(([id, { seenAt, leaderlessSince }]) => {
      const isReplaced = id === first.predecessor && seenAt - leaderlessSince >= CHANGE_DELAY_MS;
      return id !== first.id && !isReplaced;
    });
  }

  #describe(): string {
    const groups = [...this.#sightings].map(([id, { names }]) => `${id} at ${names.join(", ")}`).sort();
    return (
      `the endpoints belong to different clusters, which could grant the same lease: ${groups.join("; ")}; ` +
      "list the nodes of only one cluster, or stop the others"
    );
  }

  /** Asks every address of every endpoint, until most endpoints name this cluster. */
  async #askEndpoints(id: string): Promise<Probe[]> {
    const probes = new Set<Probe>();
    const end = new Completion();
    const cancelTimer = this.#clock.at(this.#clock.now() + MAX_SILENCE_MS, end.resolve, false);
    const attempts: Attempt[] = [];
    let spare = MAX_ADDRESSES - this.#endpoints.length;
    let hasEnded = false;
    const askEndpoint = async (endpoint: Endpoint, index: number) => {
      const addresses = (await endpoint.lookUp()).slice(0, 1 + spare);
      if (hasEnded || (addresses.length === 1 && this.#endpoints.length === 1)) return;
      spare -= addresses.slice(1).length;
      const askAddress = async (address: string) => {
        const name = addresses.length > 1 ? `${endpoint.address} (${address})` : endpoint.address;
        const probe: Probe = { endpoint: index, name };
        const attempt = endpoint.send({ method: "GET", path: "cluster", headers: {}, address });
        attempts.push(attempt);
        probes.add(probe);
        const report = await attempt.response.then((response) => readAnswer(index, response)).catch(() => undefined);
        if (report && report.id !== NO_CLUSTER) probe.report = report;
        else probes.delete(probe);
        if (this.#isNamedByMajority(id, [...probes])) end.resolve();
      };
      await Promise.allSettled(addresses.map(askAddress));
    };
    Promise.allSettled(this.#endpoints.map(askEndpoint)).then(end.resolve, doNothing);
    await end.promise;
    hasEnded = true;
    cancelTimer();
    for (const attempt of attempts) attempt.abort();
    return [...probes];
  }
}

/** Throws unless the response names a cluster. An error that names one counts as an answer without a leader. */
function readAnswer(endpoint: number, response: Response): ClusterReport {
  if (response.status === 200) return parseReport(endpoint, response);
  return { endpoint, id: asString(response.headers["leasehold-cluster"]), logTime: undefined, hasLeader: false };
}

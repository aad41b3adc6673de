import { backoff, failurePause, HEALTHY_ATTEMPT_MS } from "./policy.js";

/** Owners give nothing up until the workers have been unchanged for this long. */
const QUIET_PERIOD_MS = 1000;
/** Workers that keep changing delay a move by no more than this. */
const MAX_MOVE_DELAY_MS = 5000;
const MAX_PAUSE_MS = 5000;
/** After this many failures in a row, the worker asks the cluster to assign the partition to another one. */
const FAILURES_TO_DECLINE = 3;
const DECLINE_PER_FAILURE_MS = 20_000;
const MAX_DECLINE_MS = 180_000;

export interface Action {
  /** `stop` abandons an acquire, or asks the work to return. */
  readonly kind: "acquire" | "stop";
  readonly partition: number;
}

interface Partition {
  readonly number: number;
  phase: "idle" | "acquiring" | "running" | "stopping";
  isAssigned: boolean;
  startedAt: number;
  retryAt: number;
  /** The attempts in a row that have ended early without a failure of the work. */
  restarts: number;
  /** The attempts in a row whose work has failed or hung. */
  failures: number;
  /** Whether the present attempt is one of them. */
  hasFailed: boolean;
  declinedUntil: number | undefined;
}

/**
 * The decisions of a partition worker: what to acquire, give up and decline, and when to retry (rules 18 and 30).
 *
 * Call `nextActions` after each event and at `deadline`, and report the end of every acquire with `handleEnd`.
 * The plan decides nothing about safety. That comes from the lease of each partition.
 */
export class PartitionPlan {
  /** Has a bit for each declined partition. It is current after `nextActions`. */
  declined = 0n;
  readonly #partitions: Partition[];
  readonly #random: () => number;
  /** The partitions with an event since the last actions. */
  readonly #changed = new Set<Partition>();
  /** When the pause or the decline of some partition ends. */
  #nextRetryAt = Infinity;
  #workersVersion: string | undefined;
  /** When the workers first changed after the last round of moves, and when the next round begins. */
  #pendingMoves: { since: number; at: number } | undefined;
  #acquiresResumeAt = -Infinity;
  #pauseCount = 0;

  constructor(count: number, random = Math.random) {
    this.#random = random;
    this.#partitions = Array.from({ length: count }, (_, number) => ({
      number,
      phase: "idle",
      isAssigned: false,
      startedAt: Infinity,
      retryAt: -Infinity,
      restarts: 0,
      failures: 0,
      hasFailed: false,
      declinedUntil: undefined,
    }));
  }

  /** When `nextActions` is due without an event. */
  get deadline(): number {
    return Math.min(this.#nextRetryAt, this.#pendingMoves?.at ?? Infinity);
  }

  /** Records an assignment with a new version. */
  handleAssignment(assigned: readonly number[], workersVersion: string, now: number): void {
    const target = new Set(assigned);
    const changed = this.#partitions.filter(({ number, isAssigned }) => isAssigned !== target.has(number));
    if (workersVersion !== this.#workersVersion) {
      this.#workersVersion = workersVersion;
      const since = this.#pendingMoves?.since ?? now;
      this.#pendingMoves = { since, at: Math.min(now + QUIET_PERIOD_MS, since + MAX_MOVE_DELAY_MS) };
    } else if (changed.length > 0 && now >= this.#acquiresResumeAt) {
      // A grant under an older assignment has changed the target. Workers that followed each such change at once
      // would cause the next one with their own acquires, without end.
      this.#pauseCount = now - this.#acquiresResumeAt > MAX_PAUSE_MS ? 1 : this.#pauseCount + 1;
      this.#acquiresResumeAt = now + backoff(this.#pauseCount, 20, MAX_PAUSE_MS, this.#random);
    }
    for (const partition of changed) {
      this.#changed.add(partition);
      partition.isAssigned = target.has(partition.number);
    }
  }

  /** Returns whether the work starts. If not, the lease must be released. */
  handleGrant(number: number, now: number): boolean {
    const partition = this.#partitions[number];
    if (!partition) return false;
    partition.phase = partition.phase === "acquiring" && partition.isAssigned ? "running" : "stopping";
    partition.startedAt = now;
    if (partition.phase !== "running") return false;
    if (now < (partition.declinedUntil ?? now)) this.#decline(partition, now + HEALTHY_ATTEMPT_MS);
    return true;
  }

  /** Records that the work has returned or failed by itself, or that it hangs. */
  handleWork(number: number, event: "returned" | "failed" | "hung", now: number): void {
    const partition = this.#partitions[number];
    if (!partition) return;
    if (event === "returned" || now - partition.startedAt >= HEALTHY_ATTEMPT_MS) partition.failures = 0;
    if (event === "returned") return;
    partition.hasFailed = true;
    partition.failures = Math.max(partition.failures + 1, event === "hung" ? FAILURES_TO_DECLINE : 0);
    if (event === "hung") this.#decline(partition, Infinity);
  }

  /** Records that the worker has neither a claim nor work for a partition any more. */
  handleEnd(number: number, now: number): void {
    const partition = this.#partitions[number];
    if (!partition) return;
    const { failures, hasFailed, startedAt } = partition;
    if (now - startedAt > MAX_PAUSE_MS) partition.restarts = 0;
    if (now - startedAt >= HEALTHY_ATTEMPT_MS && !hasFailed) partition.failures = 0;
    if (hasFailed) {
      partition.retryAt = now + failurePause(failures, this.#random);
      const declineMs = Math.min(failures * DECLINE_PER_FAILURE_MS, MAX_DECLINE_MS);
      if (failures >= FAILURES_TO_DECLINE) this.#decline(partition, now + declineMs);
    } else if (partition.phase !== "stopping") {
      partition.retryAt = now + backoff(++partition.restarts, 100, MAX_PAUSE_MS, this.#random);
    }
    partition.hasFailed = false;
    partition.phase = "idle";
    partition.startedAt = Infinity;
    this.#changed.add(partition);
  }

  /** Takes O(partitions with an event), or O(partitions) at the deadline. */
  nextActions(now: number): Action[] {
    const isDue = now >= this.deadline;
    if (isDue) this.#nextRetryAt = Infinity;
    if (this.#pendingMoves && now >= this.#pendingMoves.at) this.#pendingMoves = undefined;
    const actions: Action[] = [];
    for (const partition of isDue ? this.#partitions : this.#changed) {
      this.#expireDecline(partition, now);
      const kind = this.#nextAction(partition, now);
      if (!kind) continue;
      partition.phase = kind === "acquire" ? "acquiring" : "stopping";
      actions.push({ kind, partition: partition.number });
    }
    this.#changed.clear();
    return actions;
  }

  #decline(partition: Partition, until: number): void {
    partition.declinedUntil = until;
    this.declined |= 1n << BigInt(partition.number);
    this.#changed.add(partition);
  }

  #expireDecline(partition: Partition, now: number): void {
    if (partition.declinedUntil === undefined) return;
    if (now < partition.declinedUntil) {
      this.#nextRetryAt = Math.min(this.#nextRetryAt, partition.declinedUntil);
    } else {
      partition.declinedUntil = undefined;
      this.declined &= ~(1n << BigInt(partition.number));
    }
  }

  #nextAction({ phase, isAssigned, retryAt }: Partition, now: number): Action["kind"] | undefined {
    if (!isAssigned) return phase === "acquiring" || (phase === "running" && !this.#pendingMoves) ? "stop" : undefined;
    if (phase !== "idle") return undefined;
    const earliest = Math.max(retryAt, this.#acquiresResumeAt);
    if (now >= earliest) return "acquire";
    this.#nextRetryAt = Math.min(this.#nextRetryAt, earliest);
    return undefined;
  }
}

import { backoff } from "./policy.js";

/** Owners give nothing up until the members have been unchanged for this long. */
const QUIET_PERIOD_MS = 1000;
/** Members that keep changing delay a move by no more than this. */
const MAX_MOVE_DELAY_MS = 5000;
const MAX_PAUSE_MS = 5000;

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
  failures: number;
}

/**
 * The decisions of a partition worker: what to acquire, what to give up, and when to retry (rule 18).
 *
 * Call `nextActions` after each event and at `deadline`, and report the end of every acquire with `handleEnd`.
 * The plan decides nothing about safety. That comes from the lease of each partition.
 */
export class PartitionPlan {
  readonly #partitions: Partition[];
  readonly #random: () => number;
  /** The partitions with an event since the last actions. */
  readonly #changed = new Set<Partition>();
  /** When the pause of some partition ends. */
  #nextRetryAt = Infinity;
  #membersVersion: string | undefined;
  /** When the members first changed after the last round of moves, and when the next round begins. */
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
      failures: 0,
    }));
  }

  /** When `nextActions` is due without an event. */
  get deadline(): number {
    return Math.min(this.#nextRetryAt, this.#pendingMoves?.at ?? Infinity);
  }

  /** Records an assignment with a new version. */
  handleAssignment(assigned: readonly number[], membersVersion: string, now: number): void {
    if (membersVersion !== this.#membersVersion) {
      this.#membersVersion = membersVersion;
      const since = this.#pendingMoves?.since ?? now;
      this.#pendingMoves = { since, at: Math.min(now + QUIET_PERIOD_MS, since + MAX_MOVE_DELAY_MS) };
    } else if (now >= this.#acquiresResumeAt) {
      // A grant under an older assignment has changed the target. Workers that followed each such change at once
      // would cause the next one with their own acquires, without end.
      this.#pauseCount = now - this.#acquiresResumeAt > MAX_PAUSE_MS ? 1 : this.#pauseCount + 1;
      this.#acquiresResumeAt = now + backoff(this.#pauseCount, 20, MAX_PAUSE_MS, this.#random);
    }
    const target = new Set(assigned);
    for (const partition of this.#partitions) {
      if (partition.isAssigned !== target.has(partition.number)) this.#changed.add(partition);
      partition.isAssigned = target.has(partition.number);
    }
  }

  /** Returns whether the work starts. If not, the lease must be released. */
  handleGrant(number: number, now: number): boolean {
    const partition = this.#partitions[number];
    if (!partition) return false;
    partition.phase = partition.phase === "acquiring" && partition.isAssigned ? "running" : "stopping";
    partition.startedAt = now;
    return partition.phase === "running";
  }

  /** Records that the worker has neither a claim nor work for a partition any more. */
  handleEnd(number: number, now: number): void {
    const partition = this.#partitions[number];
    if (!partition) return;
    if (now - partition.startedAt > MAX_PAUSE_MS) partition.failures = 0;
    if (partition.phase !== "stopping") {
      partition.retryAt = now + backoff(++partition.failures, 100, MAX_PAUSE_MS, this.#random);
    }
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
      const kind = this.#nextAction(partition, now);
      if (!kind) continue;
      partition.phase = kind === "acquire" ? "acquiring" : "stopping";
      actions.push({ kind, partition: partition.number });
    }
    this.#changed.clear();
    return actions;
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

import { types } from "node:util";
import type { JobKeys } from "./acquire.js";
import { LeaseholdError } from "./errors.js";
import { DAY_MS, lengthOf, occurrenceAt } from "./occurrence.js";
import { type HoldOptions, type Scope, withScope } from "./scope.js";
import type { Session } from "./session.js";
import { checkInteger, isLabel } from "./settings.js";
import type { JobOptions, JobResult, Lease } from "./types.js";
import { formatDuration, parseJobRun } from "./wire.js";

/** After this time, the client warns that it is still trying to record a success. */
const SLOW_SUCCESS_MS = 5000;
/** The limits of the period that the cluster accepts. */
const MIN_PERIOD_MS = 60_000;
const MAX_PERIOD_MS = 366 * DAY_MS;
/** A node refuses a duration that overflows its nanoseconds. */
const MAX_TIME_TO_NEXT_RUN_MS = 100 * MAX_PERIOD_MS;
/** No schedule has a longer gap. Even a job for 29 February runs at least every eight years. */
const MAX_PLAUSIBLE_TIME_TO_NEXT_RUN_MS = 9 * MAX_PERIOD_MS;

/** Checks the schedule of a job, and fixes its occurrence. `now` is the instant of `unixMs` on the client's clock. */
export function resolveSchedule(
  options: JobOptions,
  unixMs: number,
  now: number,
): { job: JobKeys; waitMs: number; nextRunAt: number | undefined } {
  const { oncePer, onceFor, at, zone, maxAttempts, force } = options;
  if ((oncePer === undefined) === (onceFor === undefined)) throw new TypeError("a job needs either oncePer or onceFor");
  if ((at ?? zone) !== undefined && oncePer === undefined) throw new TypeError("at and zone apply only to oncePer");
  if (at !== undefined && zone === undefined) {
    throw new TypeError("at needs zone: name the time zone of your scheduler, such as UTC or Europe/Berlin");
  }
  if (force !== undefined && typeof force !== "boolean") throw new TypeError("force must be a boolean");
  if (maxAttempts !== undefined) checkInteger("maxAttempts", maxAttempts, 1, 65_535);
  const occurrence = oncePer === undefined ? onceFor : occurrenceAt(unixMs, oncePer, zone, at);
  if (typeof occurrence !== "string" || !isLabel(occurrence, 64)) {
    throw new TypeError("onceFor needs 1 to 64 bytes of UTF-8 without control characters");
  }
  const untilNextRunMs = timeUntilNextRun(options, unixMs);
  let periodMs = oncePer && lengthOf(oncePer);
  let nextRunAt: number | undefined;
  if (untilNextRunMs !== undefined) {
    periodMs = Math.min(Math.max(untilNextRunMs, MIN_PERIOD_MS), MAX_PERIOD_MS);
    nextRunAt = now + untilNextRunMs;
  }
  const period = periodMs ? formatDuration(periodMs) : undefined;
  // With a wait of the shortest period, a standby would give up before it could retry a failure.
  const isNextRunPast = untilNextRunMs !== undefined && untilNextRunMs <= 0;
  const waitMs = options.waitMs ?? (isNextRunPast ? DAY_MS : (periodMs ?? DAY_MS));
  return { job: { occurrence, period, max_attempts: maxAttempts, force }, waitMs, nextRunAt };
}

/** Returns undefined if the job has no next run. */
function timeUntilNextRun({ nextRun, oncePer }: JobOptions, unixMs: number): number | undefined {
  if (nextRun === undefined || nextRun === null) return undefined;
  if (oncePer !== undefined) throw new TypeError("nextRun does not apply to oncePer; name the occurrence with onceFor");
  // `instanceof` would refuse a date from another realm, such as the sandbox of a test runner.
  if (!types.isDate(nextRun) || Number.isNaN(nextRun.getTime())) throw new TypeError("nextRun must be a valid Date");
  return Math.min(nextRun.getTime() - unixMs, MAX_TIME_TO_NEXT_RUN_MS);
}

/** Warns of a next run that is probably a mistake. `resolveSchedule` must have accepted the date. */
export function warnOfImplausibleNextRun(session: Session, name: string, nextRun: Date, unixMs: number): void {
  const leftMs = nextRun.getTime() - unixMs;
  if (leftMs > 0 && leftMs <= MAX_PLAUSIBLE_TIME_TO_NEXT_RUN_MS) return;
  const problem =
    leftMs <= 0
      ? "is in the past, so false alerts can follow"
      : "is over nine years away, so a missed run would go unnoticed";
  const advice = "check the unit and the time zone of nextRun";
  const text = `the next run of ${name}, ${nextRun.toISOString()}, ${problem}; ${advice}`;
  session.warn("implausible_next_run", name, text, undefined);
}

/** Runs the work unless its occurrence has succeeded. Work that was asked to stop is no success (rule 31). */
export async function runJob<T>(
  session: Session,
  name: string,
  options: HoldOptions & { job: JobKeys },
  signal: AbortSignal,
  work: (lease: Lease) => T,
): Promise<JobResult<Awaited<T>>> {
  const { occurrence } = options.job;
  let hasStarted = false;
  try {
    return await withScope(session, [name], options, signal, async (scope) => {
      hasStarted = true;
      const outcome = await scope.run(() => work(scope.lease(name)));
      if (outcome.kind !== "returned" || outcome.wasStopped || scope.loss) {
        await scope.release();
        scope.resultOf(outcome);
        throw scope.signals.stopping.reason;
      }
      await recordSuccess(session, scope, name, occurrence);
      return { ran: true, occurrence, value: outcome.value };
    });
  } catch (error) {
    if (hasStarted || !(error instanceof LeaseholdError) || error.code !== "already_done") throw error;
    return { ran: false, occurrence, skippedBy: parseJobRun(error.details) };
  }
}

async function recordSuccess(session: Session, scope: Scope, name: string, occurrence: string): Promise<void> {
  const cancelWarning = session.clock.at(session.clock.now() + SLOW_SUCCESS_MS, () => {
    const text = `the job ${name} has succeeded, and the client is still trying to record that`;
    session.warn("request_failed", name, text, undefined);
  });
  const isRecorded = await scope.release("succeeded");
  cancelWarning();
  if (isRecorded) return;
  const text = `the cluster has not confirmed the success of ${name} for ${occurrence}, so the job may run again`;
  session.warn("success_not_recorded", name, text, scope.loss);
  // The process may exit as soon as the call returns.
  await session.flushWarnings();
}

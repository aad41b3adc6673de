// Derives the occurrence of a scheduled job from the calendar (rule 31).

import type { JobPeriod } from "./types.js";
import { offsetsOf } from "./zones.js";

const SECOND_MS = 1000;
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
const WEEK_MS = 7 * DAY_MS;
/** Unix time begins on a Thursday. */
const WEEKDAYS = ["thu", "fri", "sat", "sun", "mon", "tue", "wed"];
const FIRING_TIME = /^(?:([a-z]{3}) |(0?[1-9]|[12]\d|3[01]) )?([01]?\d|2[0-3]):([0-5]\d)$/i;

/** Returns the longest duration of a period. Throws if the calendar has no such period. */
export function lengthOf(period: JobPeriod): number {
  if (period === "month") return 31 * DAY_MS;
  if (period === "week" || period === WEEK_MS) return WEEK_MS;
  if (period === "day") return DAY_MS;
  if (typeof period === "number" && period > 0 && period % MINUTE_MS === 0 && DAY_MS % period === 0) return period;
  const choices = '"day", "week", "month", or the milliseconds of whole minutes that divide a day';
  throw new RangeError(`oncePer must be ${choices}, not ${period}; for other schedules, use onceFor`);
}

/** Returns a function that gives the latest firing at or before a local time. */
function firingsOf(period: JobPeriod, at: string): (localMs: number) => number {
  const lengthMs = lengthOf(period);
  const [match, weekday, day, hour, minute] = (typeof at === "string" && FIRING_TIME.exec(at)) || [];
  const days = weekday ? WEEKDAYS.indexOf(weekday.toLowerCase()) : 0;
  if (!match || days < 0 || Boolean(weekday) !== (lengthMs === WEEK_MS) || Boolean(day) !== (period === "month")) {
    const forms = '"22:00" for a day or less, "Sun 22:00" for a week, or "28 22:00" for a month';
    throw new RangeError(`at must be a time such as ${forms}, not "${at}"`);
  }
  const shiftMs = days * DAY_MS + Number(hour) * HOUR_MS + Number(minute) * MINUTE_MS;
  if (!day) return (localMs) => Math.floor((localMs - shiftMs) / lengthMs) * lengthMs + shiftMs;
  return (localMs) => {
    const [year, month] = [new Date(localMs).getUTCFullYear(), new Date(localMs).getUTCMonth()];
    // Day 0 is the last day of the month before.
    const firingIn = (each: number) =>
      Math.min(Date.UTC(year, each, Number(day)), Date.UTC(year, each + 1, 0)) + shiftMs;
    return firingIn(month) <= localMs ? firingIn(month) : firingIn(month - 1);
  };
}

/** Names the period that contains a local time. */
function nameOf(period: JobPeriod, localMs: number, offsetMs: number): string {
  const lengthMs = lengthOf(period);
  if (period === "month") return new Date(localMs).toISOString().slice(0, 7);
  if (lengthMs === WEEK_MS) {
    // A week belongs to the year of its Thursday.
    const thursdayMs = Math.floor((localMs + 3 * DAY_MS) / WEEK_MS) * WEEK_MS;
    const year = new Date(thursdayMs).getUTCFullYear();
    const week = Math.floor((thursdayMs - Date.UTC(year, 0)) / WEEK_MS) + 1;
    return `${year}-W${String(week).padStart(2, "0")}`;
  }
  const start = new Date(Math.floor(localMs / lengthMs) * lengthMs).toISOString();
  if (lengthMs > HOUR_MS) return start.slice(0, lengthMs === DAY_MS ? 10 : 16);
  // The offset tells apart the two hours that have the same name at the end of daylight saving time.
  const offset = (offsetMs < 0 ? "-" : "+") + new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
  return start.slice(0, 16) + (offsetMs === 0 ? "Z" : offset);
}

/** Without a firing time, a run near the start of a long period could fall into the period before it. */
function missingFiringError(period: JobPeriod, zone = "Europe/Berlin"): TypeError {
  const weekday = lengthOf(period) === WEEK_MS ? "Sun " : "";
  const example = `at: "${period === "month" ? "28 " : weekday}22:00", zone: "${zone}"`;
  const problem = "a period above an hour needs at and zone, or a run could be skipped";
  return new TypeError(`${problem}; say when your scheduler fires, such as ${example}`);
}

/** Names the period of the latest firing, or without `at` the period of the instant. Both allow an early start. */
export function occurrenceAt(unixMs: number, period: JobPeriod, zone?: string, at?: string): string {
  const [lengthMs, offsetAt] = [lengthOf(period), offsetsOf(zone)];
  if (at === undefined && lengthMs > HOUR_MS) throw missingFiringError(period, zone);
  // The tolerance covers a scheduler whose clock is ahead.
  const time = Math.floor(unixMs / SECOND_MS) * SECOND_MS + Math.min(lengthMs / 10, MINUTE_MS);
  if (at === undefined) return nameOf(period, time + offsetAt(time), offsetAt(time));
  const latest = firingsOf(period, at);
  let [before, changedAt] = [time - 3 * HOUR_MS, time];
  const [oldOffset, offset] = [offsetAt(before), offsetAt(time)];
  const firing = latest(time + offset);
  if (oldOffset === offset) return nameOf(period, firing, offset);
  while (changedAt - before > SECOND_MS) {
    const middle = before + Math.floor((changedAt - before) / 2 / SECOND_MS) * SECOND_MS;
    if (offsetAt(middle) === offset) changedAt = middle;
    else before = middle;
  }
  // Periods up to an hour fire again in a repeated hour, and not in a skipped one. Longer periods fire once.
  const oldFiring = latest(before + oldOffset);
  if (lengthMs > HOUR_MS) return nameOf(period, Math.max(firing, oldFiring), offset);
  return firing - offset < changedAt ? nameOf(period, oldFiring, oldOffset) : nameOf(period, firing, offset);
}

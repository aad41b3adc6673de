// Derives the occurrence of a scheduled job from the calendar (rule 31).

import type { JobPeriod } from "./types.js";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
const WEEK_MS = 7 * DAY_MS;

/** Returns the longest duration of a period. Throws if the calendar has no such period. */
export function lengthOf(period: JobPeriod): number {
  if (period === "month") return 31 * DAY_MS;
  if (period === "week" || period === WEEK_MS) return WEEK_MS;
  if (period === "day") return DAY_MS;
  if (typeof period === "number" && period > 0 && period % MINUTE_MS === 0 && DAY_MS % period === 0) return period;
  const choices = '"day", "week", "month", or the milliseconds of whole minutes that divide a day';
  throw new RangeError(`oncePer must be ${choices}, not ${period}; for other schedules, use onceFor`);
}

/** Returns the offset from UTC at a time, such as `+05:30`, or `Z` for none. */
function offsetOf(zone: string, unixMs: number): string {
  let format: Intl.DateTimeFormat;
  try {
    format = new Intl.DateTimeFormat("en-US", { timeZone: zone, timeZoneName: "longOffset" });
  } catch (cause) {
    throw new RangeError(`the time zone "${zone}" is unknown; use a name such as Europe/Berlin`, { cause });
  }
  const offset = /GMT([+-]\d\d:\d\d)/.exec(format.format(unixMs))?.[1];
  return offset === undefined || offset === "+00:00" ? "Z" : offset;
}

export function occurrenceAt(unixMs: number, period: JobPeriod, zone?: string): string {
  const lengthMs = lengthOf(period);
  const offset = zone === undefined ? "Z" : offsetOf(zone, unixMs);
  const localMs = unixMs - Date.parse(`1970-01-01T00:00${offset}`);
  if (period === "month") return new Date(localMs).toISOString().slice(0, 7);
  if (lengthMs === WEEK_MS) {
    // A week belongs to the year of its Thursday, and Unix time begins on a Thursday.
    const thursdayMs = Math.floor((localMs + 3 * DAY_MS) / WEEK_MS) * WEEK_MS;
    const year = new Date(thursdayMs).getUTCFullYear();
    const week = Math.floor((thursdayMs - Date.UTC(year, 0)) / WEEK_MS) + 1;
    return `${year}-W${String(week).padStart(2, "0")}`;
  }
  const start = new Date(Math.floor(localMs / lengthMs) * lengthMs).toISOString();
  if (lengthMs === DAY_MS) return start.slice(0, 10);
  // The offset tells apart the two hours that have the same name at the end of daylight saving time.
  return start.slice(0, 16) + (lengthMs <= HOUR_MS ? offset : "");
}

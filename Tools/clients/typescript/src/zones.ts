// The time zones of jobs. Node.js brings its own zone data, which has more names than the tzdata of other clients.

/** These zones look like a region with daylight saving time, but have a fixed offset. */
const REGIONS_OF_FIXED_ZONES = new Map([
  ["EST", "America/New_York"],
  ["GMT", "Europe/London, or write UTC"],
  ["MST", "America/Denver, or America/Phoenix for Arizona"],
]);
/** The other names with three letters in tzdata. ICU adds ambiguous ones: it reads BST as Dhaka. */
const TZDATA_ABBREVIATIONS = ["CET", "EET", "HST", "MET", "PRC", "ROC", "ROK", "UCT", "UTC", "WET"];
/** The names that tzdata has dropped and ICU keeps, and the offsets that Node.js 22 and later accept. */
const OTHER_NAMES_BEYOND_TZDATA = /^(SYSTEMV\/|US\/PACIFIC-NEW$|CANADA\/EAST-SASKATCHEWAN$|[^A-Z])/;

/** Returns a function that gives the offset from UTC at an instant, in milliseconds. Throws for an unusable zone. */
export function offsetsOf(zone: string | undefined): (unixMs: number) => number {
  if (zone === undefined) return () => 0;
  // `Intl` ignores the case of a name.
  const name = String(zone).toUpperCase();
  const region = REGIONS_OF_FIXED_ZONES.get(name);
  if (region) {
    const cause = "is ambiguous, because its region can have daylight saving time";
    throw new RangeError(`the time zone "${zone}" ${cause}; name the region, such as ${region}`);
  }
  const problem = `the time zone "${zone}" is unknown; use a name such as Europe/Berlin`;
  const isUnknownAbbreviation = name.length === 3 && !TZDATA_ABBREVIATIONS.includes(name);
  if (isUnknownAbbreviation || OTHER_NAMES_BEYOND_TZDATA.test(name)) throw new RangeError(problem);
  try {
    const { format } = new Intl.DateTimeFormat("en-US", { timeZone: zone, timeZoneName: "longOffset" });
    return (unixMs) => -Date.parse(`1970-01-01T00:00${/GMT([+-]\d\d:\d\d)/.exec(format(unixMs))?.[1] ?? "Z"}`);
  } catch (cause) {
    throw new RangeError(problem, { cause });
  }
}

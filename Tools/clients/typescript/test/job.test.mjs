import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { resolveSchedule, runJob, warnOfImplausibleNextRun } from "../dist/job.js";
import { lengthOf, occurrenceAt } from "../dist/occurrence.js";
import { fakeSession, grant, healthy, never, observe, options, refusal } from "./fakes.mjs";

const jobOptions = { ...options, job: { occurrence: "2026-Q4" } };

test("occurrences are those of the other libraries", () => {
  for (const vector of JSON.parse(readFileSync(new URL("../../occurrences.json", import.meta.url)))) {
    const { instant, zone, period, at, occurrence } = vector;
    const derive = () => occurrenceAt(instant * 1000, typeof period === "number" ? period * 1000 : period, zone, at);
    if (occurrence === null)
      assert.throws(derive, /^(Range|Type)Error: .*(zone|oncePer|at must)/, JSON.stringify(vector));
    else assert.equal(derive(), occurrence);
  }
});

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];

test("the error of a schedule says what to write", () => {
  for (const [period, zone, message] of [
    [90 * MINUTE, undefined, /at: "22:00", zone: "Europe\/Berlin"/],
    ["day", "UTC", /at: "22:00", zone: "UTC"/],
    ["week", undefined, /at: "Sun 22:00"/],
    ["month", undefined, /at: "28 22:00"/],
    [HOUR, "EST", /America\/New_York/],
    [HOUR, "GMT", /Europe\/London.*UTC/],
    [HOUR, "mst", /America\/Denver.*America\/Phoenix/],
  ]) {
    assert.throws(() => occurrenceAt(0, period, zone), message);
  }
});

test("only the zones of tzdata are accepted, in any letter case", () => {
  const abbreviations =
    "ACT AET AGT ART AST BET BST CAT CNT CST CTT EAT ECT IET IST JST MIT NET NST PLT PNT PRT PST SST VST";
  const others = ["SystemV/EST5EDT", "US/Pacific-New", "Canada/East-Saskatchewan", "+01:00", "-0500"];
  for (const zone of [...abbreviations.split(" "), ...others].flatMap((name) => [name, name.toLowerCase()])) {
    assert.throws(() => occurrenceAt(0, HOUR, zone), /is unknown/, zone);
  }
  const known = "UTC utc CET EET HST MET PRC ROC ROK UCT WET GB EST5EDT MST7MDT Japan US/Pacific Etc/GMT+5";
  for (const zone of [...known.split(" "), ...Intl.supportedValuesOf("timeZone")]) {
    assert.match(occurrenceAt(Date.UTC(2026, 5, 15), HOUR, zone), /^2026-06-1[45]T/, zone);
  }
});

/** Walks through the minutes around an instant like a scheduler, and returns the instants at which it fires. */
function simulateFirings(matches, lengthMs, zone, around) {
  const { format } = new Intl.DateTimeFormat("sv", { timeZone: zone, dateStyle: "short", timeStyle: "medium" });
  const offsetAt = (instant) => Date.parse(`${format(instant).replace(" ", "T")}Z`) - instant;
  const spanMs = 2 * lengthMs + 2 * HOUR;
  const firings = [];
  let offset = offsetAt(around - spanMs);
  let reached = around - spanMs + offset;
  for (let instant = around - spanMs + MINUTE; instant < around + spanMs; instant += MINUTE) {
    if (Math.abs(instant - around) < 2 * HOUR || instant % DAY === 0) offset = offsetAt(instant);
    // Only long periods make up for a skipped time, and ignore a repeated one.
    if (lengthMs <= HOUR) reached = instant + offset - MINUTE;
    while (reached < instant + offset) {
      reached += MINUTE;
      if (matches(reached) && firings.at(-1) !== instant) firings.push(instant);
    }
  }
  return firings;
}

test("an early start and all retries share an occurrence, and the next firing has another", () => {
  let seed = 70;
  const below = (limit) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return Math.floor((seed / 2_147_483_647) * limit);
  };
  const pick = (items) => items[below(items.length)];
  // Each zone changes its offset at that instant, or not at all in the months around it.
  const places = [
    ["UTC", "2028-02-29T00:00Z"],
    ["Asia/Kathmandu", "2026-12-31T18:15Z"],
    ["Europe/Berlin", "2024-03-31T01:00Z"],
    ["Europe/Berlin", "2024-10-27T01:00Z"],
    ["America/Santiago", "2024-04-07T03:00Z"],
    ["America/Santiago", "2024-09-08T04:00Z"],
    ["Australia/Lord_Howe", "2024-04-06T15:00Z"],
    ["Australia/Lord_Howe", "2024-10-05T15:30Z"],
  ];
  for (let round = 0; round < 200; round++) {
    const [zone, around] = pick(places);
    const period = pick([MINUTE, 5 * MINUTE, 45 * MINUTE, HOUR, 2 * HOUR, 6 * HOUR, "day", "week", "month"]);
    const [hour, minute, weekday, day] = [
      pick([0, 1, 2, 3, 23, below(24)]),
      below(60),
      pick([0, below(7)]),
      31 - below(pick([4, 31])),
    ];
    const prefix = { week: `${["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"][weekday]} `, month: `${day} ` }[period];
    const at = `${prefix ?? ""}${hour}:${String(minute).padStart(2, "0")}`;
    const lengthMs = lengthOf(period);
    const matches = (local) => {
      if ((local - hour * HOUR - minute * MINUTE) % Math.min(lengthMs, DAY) !== 0) return false;
      const [date, isLastDay] = [new Date(local), new Date(local + DAY).getUTCDate() === 1];
      if (period === "month") return date.getUTCDate() === day || (isLastDay && date.getUTCDate() < day);
      return period !== "week" || date.getUTCDay() === weekday;
    };
    const firings = simulateFirings(matches, lengthMs, zone, Date.parse(around));
    const toleranceMs = Math.min(lengthMs / 10, MINUTE);
    const afterChange = firings.findIndex((firing) => firing >= Date.parse(around));
    for (const index of [afterChange - 1, afterChange]) {
      const [first, next] = [firings[index] - toleranceMs, firings[index + 1] - toleranceMs];
      const nameAt = (instant) => occurrenceAt(instant, period, zone, at);
      const [name, context] = [nameAt(first), JSON.stringify({ zone, period, at, first })];
      const start = Math.min(first + below(2 * toleranceMs), next - 1);
      for (const instant of [start, first + below(next - first), next - 1])
        assert.equal(nameAt(instant), name, context);
      assert.notEqual(nameAt(next), name, context);
    }
  }
});

test("the next run gives the period and the default wait", () => {
  for (const [untilMs, periodMs, defaultWaitMs = periodMs] of [
    [2 * HOUR, 2 * HOUR],
    [20_000, MINUTE],
    [0, MINUTE, DAY],
    [-5000, MINUTE, DAY],
    [1000 * DAY, 366 * DAY],
  ]) {
    const { job, waitMs, nextRunAt } = resolveSchedule({ onceFor: "x", nextRun: new Date(DAY + untilMs) }, DAY, 7);
    assert.deepEqual([job.period, waitMs, nextRunAt], [`${periodMs}ms`, defaultWaitMs, 7 + untilMs]);
  }
  assert.equal(resolveSchedule({ onceFor: "x", nextRun: new Date(8.64e15) }, 0, 0).nextRunAt, 36_600 * DAY);
  for (const nextRun of [undefined, null]) {
    const { job, waitMs, nextRunAt } = resolveSchedule({ onceFor: "x", nextRun }, DAY, 7);
    assert.deepEqual([job.period, waitMs, nextRunAt], [undefined, DAY, undefined]);
  }
});

test("an impossible next run causes a warning with its value", async () => {
  const { session, warnings } = fakeSession();
  for (const days of [-1, 0, 1, 2922, 36_500]) warnOfImplausibleNextRun(session, "a", new Date(days * DAY), 0);
  await session.flushWarnings();
  assert.deepEqual(
    warnings.map(({ kind, message }) => [kind, message.split(", so ")[0]]),
    [
      ["implausible_next_run", "the next run of a, 1969-12-31T00:00:00.000Z, is in the past"],
      ["implausible_next_run", "the next run of a, 1970-01-01T00:00:00.000Z, is in the past"],
      ["implausible_next_run", "the next run of a, 2069-12-07T00:00:00.000Z, is over nine years away"],
    ],
  );
});

test("the next run must be a valid date, and needs onceFor", () => {
  for (const nextRun of [new Date(Number.NaN), 0, "2030-01-01"]) {
    assert.throws(() => resolveSchedule({ onceFor: "x", nextRun }, 0, 0), /^TypeError: nextRun must be a valid Date/);
  }
  assert.throws(() => resolveSchedule({ oncePer: MINUTE, nextRun: new Date() }, 0, 0), /^TypeError: .*with onceFor/);
});

test("each attempt states the time until the next run", async () => {
  const dueAt = 90_000;
  const { clock, sent, session } = fakeSession((attempt) =>
    attempt.path === "acquire" && attempt.at <= dueAt ? refusal(503, "no_quorum") : healthy(attempt),
  );
  const schedule = resolveSchedule({ onceFor: "x", nextRun: new Date(dueAt), waitMs: HOUR }, 0, clock.now());
  const outcome = observe(runJob(session, "a", { ...options, ...schedule }, never, () => {}));
  await clock.advance(2 * dueAt);
  assert.equal(outcome.value.ran, true);
  for (const { at, body, headers } of sent.filter(({ path }) => path === "acquire")) {
    assert.deepEqual(
      [body.period, headers["Leasehold-Next-Run"]],
      ["90000ms", `${Math.max(0, Math.ceil(dueAt - at))}ms`],
    );
  }
});

test("a job that was stopped is no success, even if it returns normally", async () => {
  const { sent, session } = fakeSession();
  const controller = new AbortController();
  await assert.rejects(
    runJob(session, "a", jobOptions, controller.signal, () => controller.abort()),
    { name: "AbortError" },
  );
  assert.deepEqual([sent[1].path, sent[1].body.succeeded], ["release", undefined]);
});

test("a success that cannot be recorded is a warning", async () => {
  const { clock, sent, session, warnings } = fakeSession((attempt) =>
    attempt.path === "release" ? refusal(410, "lost", { reason: "revoked" }) : healthy(attempt),
  );
  const result = await runJob(session, "a", jobOptions, never, (lease) => lease.occurrence);
  await clock.advance(0);
  assert.deepEqual(result, { ran: true, occurrence: "2026-Q4", value: "2026-Q4" });
  assert.deepEqual([sent[1].body.succeeded, warnings[0].kind], [true, "success_not_recorded"]);
});

/** Starts a job whose releases fail until the outage ends. Its value is the kinds of the warnings at its return. */
function succeedInOutage(ttlMs, outageMs, signal = never) {
  const run = fakeSession((attempt) => {
    if (attempt.path === "acquire") return grant("a", ttlMs);
    return attempt.at < outageMs ? refusal(503, "unreachable") : healthy(attempt);
  });
  const call = runJob(run.session, "a", { ...jobOptions, ttlMs }, signal, () => {});
  return { ...run, outcome: observe(call.then(() => run.warnings.map(({ kind }) => kind))) };
}

test("a success is retried under one ID while the lease is valid", async () => {
  const { clock, sent, warnings, outcome } = succeedInOutage(100_000, 90_000);
  await clock.advance(91_000);
  assert.deepEqual(outcome.value, ["request_failed"]);
  assert.match(warnings[0].message, /still trying/);
  assert.equal(new Set(sent.slice(1).map(({ headers }) => headers["Leasehold-Request"])).size, 1);
});

test("a job stops recording its success after five minutes, with a warning before the call returns", async () => {
  const { clock, outcome } = succeedInOutage(3_600_000, Infinity);
  await clock.advance(299_999);
  assert.deepEqual(outcome, {});
  await clock.advance(1);
  await clock.advance(0);
  assert.ok(outcome.value.includes("success_not_recorded"));
});

test("a cancellation ends the wait for a success within a second", async () => {
  const controller = new AbortController();
  const { clock, outcome } = succeedInOutage(60_000, Infinity, controller.signal);
  await clock.advance(2000);
  controller.abort();
  await clock.advance(1000);
  await clock.advance(0);
  assert.deepEqual(outcome.value, ["success_not_recorded"]);
});

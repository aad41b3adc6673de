import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { runJob } from "../dist/job.js";
import { occurrenceAt } from "../dist/occurrence.js";
import { fakeSession, healthy, never, options, refusal } from "./fakes.mjs";

const jobOptions = { ...options, job: { occurrence: "2026-Q4" } };

test("occurrences are those of the other libraries", () => {
  for (const vector of JSON.parse(readFileSync(new URL("../../occurrences.json", import.meta.url)))) {
    const { instant, zone, period, occurrence } = vector;
    const derive = () => occurrenceAt(instant * 1000, typeof period === "number" ? period * 1000 : period, zone);
    if (occurrence === null) assert.throws(derive, RangeError, JSON.stringify(vector));
    else assert.equal(derive(), occurrence);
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

import assert from "node:assert/strict";
import { test } from "node:test";
import { holdOne } from "../dist/scope.js";
import { parseBody } from "../dist/wire.js";
import { count, fakeSession, healthy, never, observe, options, refusal, SILENT } from "./fakes.mjs";

function refusing(path, retryAfter = "4") {
  const overloaded = refusal(429, "overloaded", { headers: { "retry-after": retryAfter } });
  return (attempt) => (attempt.path === path ? overloaded : healthy(attempt));
}

function hold(session, waitMs, signal = never) {
  return observe(holdOne(session, "a", { ...options, waitMs }, signal, () => 1));
}

function assertPauses(sent, wanted, leastMs, mostMs) {
  const times = sent.filter(({ path }) => path === wanted).map(({ at }) => at);
  const pauses = times.slice(1).map((at, index) => at - times[index]);
  assert.ok(pauses.length >= 2 && pauses.every((ms) => ms >= leastMs && ms <= mostMs), `pauses: ${pauses}`);
}

for (const [text, leastMs, mostMs] of [
  ["4", 4000, 5000],
  ["3600", 8000, 10_000],
  ["-4", 0, 2000],
  ["4.5", 0, 2000],
  ["soon", 0, 2000],
]) {
  test(`a waiter pauses for ${leastMs} to ${mostMs} ms after Retry-After: ${text}`, async () => {
    const { clock, sent, session } = fakeSession(refusing("acquire", text));
    const controller = new AbortController();
    const outcome = hold(session, Infinity, controller.signal);
    await clock.advance(30_000);
    controller.abort();
    await clock.advance(0);
    assert.ok(outcome.error);
    assertPauses(sent, "acquire", leastMs, mostMs);
  });
}

for (const waitMs of [0, 2000]) {
  test(`an overloaded call with a wait of ${waitMs} ms tries each node and ends in time`, async () => {
    const { clock, sent, session } = fakeSession(refusing("acquire"));
    const outcome = hold(session, waitMs);
    await clock.advance((waitMs || 10_000) + 1);
    assert.equal(outcome.error.code, "overloaded");
    assert.equal(sent.map(({ node }) => node).join(), "0,1,2");
  });
}

test("an overloaded acquire with an unknown outcome keeps the usual backoff", async () => {
  const { clock, sent, session } = fakeSession((each) => (sent.length === 1 ? SILENT : refusing("acquire")(each)));
  const outcome = hold(session, 0);
  await clock.advance(10_000);
  assert.equal(outcome.error.code, "outcome_unknown");
  assertPauses(sent, "acquire", 0, options.ttlMs / 10);
});

test("paused acquires delay no other request", async () => {
  const { clock, sent, session } = fakeSession(refusing("acquire"));
  for (let index = 0; index < 100; index++) hold(session, Infinity, new AbortController().signal);
  await clock.advance(1000);
  observe(session.requests.send({ method: "POST", path: "update", body: "{}", change: "once", parse: parseBody }));
  await clock.advance(0);
  assert.equal(count(sent, "update"), 1);
});

test("an overloaded release does not pause", async () => {
  const { clock, sent, session } = fakeSession(refusing("release"));
  hold(session, 0);
  await clock.advance(2000);
  assertPauses(sent, "release", 0, 1000);
});

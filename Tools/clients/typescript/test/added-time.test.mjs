import assert from "node:assert/strict";
import { test } from "node:test";
import { runJob } from "../dist/job.js";
import { lead } from "../dist/lead.js";
import { hold, holdOne } from "../dist/scope.js";
import { Validity } from "../dist/validity.js";
import { count, fakeSession, grant, healthy, observe, options, refusal, SILENT } from "./fakes.mjs";

/** With the first renewal at 1 s and 2 s of validity left, this adds 7,890 ms: the loss comes at 8,890 ms. */
const GRACE_MS = 10_100;
const LOSS_AT = 8890;

/** Answers for a cluster in which the claim on `a` is revoked, and ends at a time. */
const revokedUntil = (endsAt) => (attempt) => {
  const remaining = attempt.at < endsAt ? { remaining_ms: Math.floor(endsAt - attempt.at) } : {};
  const error = refusal(410, "lost", { reason: "revoked", by: "ana", note: "disks", ...remaining });
  if (attempt.path === "update") return error;
  if (attempt.path !== "renew-batch") return healthy(attempt);
  return { claims: attempt.body.claims.map(({ name }) => (name === "a" ? error : grant(name))) };
};
const revoked = revokedUntil(1000 + GRACE_MS);

/** Starts work that runs until the test calls `finish`, and lets its first renewal pass. */
async function startWork(more, { answer = revoked, call = holdOne, name = "a" } = {}) {
  const run = { ...fakeSession(answer), controller: new AbortController(), losses: [] };
  const work = (lease) => new Promise((finish) => Object.assign(run, { lease, finish }));
  const onLoss = ({ reason }) => run.losses.push([reason, Math.round(run.clock.now()), count(run.sent, "release")]);
  run.outcome = observe(call(run.session, name, { ...options, onLoss, ...more }, run.controller.signal, work));
  await run.clock.advance(1000);
  return run;
}

test("a revocation postpones the loss by its added time, and later responses add nothing", async () => {
  const answer = (attempt) => revokedUntil(Math.ceil(attempt.at) + GRACE_MS)(attempt);
  const { clock, lease, losses } = await startWork({ graceMs: 60_000 }, { answer });
  await clock.advance(LOSS_AT - 1001);
  await lease.save("1");
  assert.deepEqual([lease.stopping.aborted, lease.signal.aborted, lease.isLost], [true, false, false]);
  await clock.advance(2);
  assert.deepEqual([losses, lease.signal.reason.revocation.note], [[["revoked", LOSS_AT, 0]], "disks"]);
});

test("an added time below a second plus 2 % of the TTL changes nothing", async () => {
  for (const [remainingMs, isLost] of [
    [3132, true],
    [3133, false],
  ]) {
    const { lease } = await startWork({}, { answer: revokedUntil(1000 + remainingMs) });
    assert.equal(lease.isLost, isLost);
  }
});

for (const [ttlMs, thresholdMs] of [
  [180_000, 4600],
  [3_600_000, 73_000],
  [86_400_000, 1_729_000],
]) {
  const reduced = (ms) => (ms * 0.99) / 1.01 - 10;
  const grantedAtZero = () => Validity.ofGrant(ttlMs, reduced(ttlMs), 0);

  test(`with a TTL of ${ttlMs} ms, a revocation without a grace adds no time`, () => {
    for (const now of [0, ttlMs / 3, ttlMs * 0.97]) {
      assert.equal(grantedAtZero().postponeLoss(ttlMs - now, now, now), false);
    }
  });

  test(`with a TTL of ${ttlMs} ms, added time begins at ${thresholdMs} ms, and keeps the allowance for drift`, () => {
    const now = ttlMs / 3;
    const remainingToAdd = (addedMs) => ((reduced(ttlMs) + addedMs - now + 10) * 1.01) / 0.99;
    const validity = grantedAtZero();
    assert.equal(validity.postponeLoss(remainingToAdd(thresholdMs - 1), now, now), false);
    assert.equal(validity.until, reduced(ttlMs));
    assert.equal(validity.postponeLoss(remainingToAdd(thresholdMs + 1), now, now), true);
    assert.equal(Math.round(validity.until), now + thresholdMs + 1);
  });
}

test("revoked work is interrupted after its grace, can still save, and is not overdue", async () => {
  for (const graceMs of [undefined, 500]) {
    const { clock, lease, warnings } = await startWork({ graceMs }, { answer: revokedUntil(600_000) });
    assert.equal(lease.signal.aborted, !graceMs);
    await clock.advance(500);
    assert.equal(lease.signal.reason.reason, "revoked");
    await clock.advance(60_000);
    lease.check();
    await lease.save("1");
    await lease.save("2");
    assert.deepEqual(warnings, []);
  }
});

test("a stop in the added time still makes the work overdue", async () => {
  const { clock, controller, losses } = await startWork({ graceMs: 500 });
  await clock.advance(2000);
  controller.abort();
  await clock.advance(2000);
  assert.deepEqual(losses, [["hung", 4500, 0]]);
});

test("the added time ends at a revocation without a grace, and within a TTL of an outage", async () => {
  for (const [later, latest] of [
    [revokedUntil(0), 3000],
    [() => SILENT, 5000],
  ]) {
    const answer = (attempt) => (attempt.at < 2000 ? revoked(attempt) : later(attempt));
    const { clock, lease, losses } = await startWork({}, { answer });
    await clock.advance(latest - 1000);
    assert.deepEqual([losses.length, lease.isLost], [1, true]);
    assert.throws(lease.check, { reason: "revoked", revocation: { by: "ana", note: "disks" } });
  }
});

test("work that returns in the added time is released first, and then reports the loss once", async () => {
  const job = (session, name, more, ...rest) => runJob(session, name, { ...more, job: { occurrence: "1" } }, ...rest);
  for (const call of [holdOne, job]) {
    const { clock, sent, finish, outcome, losses, warnings } = await startWork({}, { call });
    finish(7);
    await clock.advance(0);
    assert.deepEqual([outcome.error.reason, outcome.error.revocation.by], ["revoked", "ana"]);
    assert.deepEqual([losses, warnings.length], [[["revoked", 1000, 1]], 1]);
    assert.deepEqual([sent.at(-1).body.succeeded, clock.foreground.size], [undefined, 0]);
  }
});

test("a leader that returns in the added time campaigns again", async () => {
  const { clock, sent, finish } = await startWork({}, { call: lead });
  finish();
  await clock.advance(100);
  assert.equal(count(sent, "acquire"), 2);
});

test("a refused update does not end the added time", async () => {
  const { lease } = await startWork({});
  await assert.rejects(lease.update("1"), { name: "LeaseLostError", reason: "revoked" });
  lease.check();
});

test("work does not start under a lease that was revoked during the wait for another", async () => {
  const queued = { name: "b", claim: "c2", position: 1 };
  const answer = (attempt) => {
    if (attempt.path === "acquire" && attempt.body.name === "b") return queued;
    return attempt.body.wait && attempt.path === "renew-batch" ? SILENT : revoked(attempt);
  };
  const { clock, sent, lease } = await startWork({ waitMs: Infinity }, { answer, call: hold, name: ["a", "b"] });
  await clock.advance(100);
  assert.deepEqual([lease, count(sent, "release"), count(sent, "acquire")], [undefined, 2, 4]);
});

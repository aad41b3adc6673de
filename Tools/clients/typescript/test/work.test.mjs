import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, LeaseLostError } from "../dist/index.js";
import { lead } from "../dist/lead.js";
import { PartitionWorker } from "../dist/partition-worker.js";
import { holdOne } from "../dist/scope.js";
import { pause } from "../dist/signals.js";
import { count, fakeSession, healthy, never, observe, options, refusal, SILENT } from "./fakes.mjs";

/** Starts a block whose work runs until the test calls `finish` or `fail`. */
async function startWork(more, answer, call = holdOne) {
  const run = { ...fakeSession(answer), controller: new AbortController() };
  const work = (lease) => new Promise((finish, fail) => Object.assign(run, { lease, finish, fail }));
  run.outcome = observe(call(run.session, "a", { ...options, ...more }, run.controller.signal, work));
  await run.clock.advance(0);
  return run;
}

for (const end of ["finish", "fail"]) {
  test(`both signals abort before the release: ${end}`, async () => {
    let state;
    const run = await startWork({}, (attempt) => {
      if (attempt.path === "release")
        state = [run.lease.signal.aborted, run.lease.stopping.aborted, run.lease.validForMs];
      return healthy(attempt);
    });
    run[end](new Error("failure"));
    await run.clock.advance(0);
    assert.deepEqual([...state, run.lease.isLost], [true, true, 0, false]);
  });
}

test("a generator that the work returns is refused", async () => {
  async function* rows() {}
  await assert.rejects(
    holdOne(fakeSession().session, "a", options, never, () => rows()),
    /generator/,
  );
});

test("only the grace decides whether an orderly stop interrupts", async () => {
  for (const graceMs of [undefined, 0, 4000]) {
    const { clock, controller, lease } = await startWork({ graceMs });
    assert.equal(lease.stopping.aborted, false);
    controller.abort();
    assert.deepEqual([lease.stopping.aborted, lease.signal.aborted], [true, !graceMs]);
    await clock.advance((graceMs || 10_000) - 1);
    assert.equal(lease.signal.aborted, !graceMs);
    await lease.save("1");
    await clock.advance(1);
    assert.ok(lease.signal.aborted);
    assert.throws(lease.check, { reason: "hung" });
  }
});

const silentAt = (prefix) => (attempt) => (attempt.path.startsWith(prefix) ? SILENT : healthy(attempt));

test("work hangs only if it has not returned a second after its grace", async () => {
  for (const [returnsAfterMs, expected] of [
    [999, []],
    [1000, ["hung"]],
  ]) {
    const losses = [];
    const more = { graceMs: 500, progressTimeoutMs: 700, onLoss: ({ reason }) => losses.push(reason) };
    const { clock, controller, lease, sent, warnings, finish, outcome } = await startWork(more, silentAt("record"));
    controller.abort();
    const save = observe(lease.save("1"));
    await clock.advance(500);
    assert.deepEqual([save.error.reason, lease.signal.aborted, lease.validForMs], ["hung", true, 0]);
    await clock.advance(returnsAfterMs);
    // The progress timeout has ended the renewals in that second.
    assert.deepEqual([count(sent, "renew-batch"), count(sent, "release")], [0, 0]);
    finish(7);
    await clock.advance(0);
    assert.deepEqual([losses, warnings.length, count(sent, "release")], [expected, expected.length, 1]);
    assert.equal(outcome.error?.reason, expected[0]);
  }
});

test("the end of the validity in the second after the grace is a loss at once", async () => {
  const losses = [];
  const more = { graceMs: 2500, onLoss: ({ reason }) => losses.push(reason) };
  const { clock, controller } = await startWork(more, silentAt("renew"));
  controller.abort();
  await clock.advance(3000);
  assert.deepEqual(losses, ["expired_locally"]);
});

test("a sleep ends after its time, at a stop and at a loss, and is no progress", async () => {
  const stop = (run) => run.controller.abort();
  const wait = (run) => run.clock.advance(500);
  for (const [more, ms, provoke, expected] of [
    [{}, 500, wait, "returned"],
    [{ graceMs: 10_000 }, 60_000, stop, "returned"],
    [{}, 60_000, stop, "AbortError"],
    [{ progressTimeoutMs: 900 }, 60_000, wait, "LeaseLostError"],
  ]) {
    const run = await startWork(more);
    if (more.progressTimeoutMs) await run.clock.advance(400);
    const outcome = observe(run.lease.sleep(ms).then(() => "returned"));
    await run.clock.advance(0);
    assert.deepEqual(outcome, {});
    await provoke(run);
    await run.clock.advance(0);
    assert.equal(outcome.value ?? outcome.error.name, expected);
  }
});

test("a grace does not delay the cancellation of a wait", async () => {
  const { clock, controller, outcome } = await startWork({ graceMs: 10_000, waitMs: Infinity }, (attempt) =>
    attempt.path === "acquire" ? refusal(503, "not_ready") : healthy(attempt),
  );
  controller.abort();
  await clock.advance(0);
  assert.equal(outcome.error.name, "AbortError");
});

test("hanging work is neither renewed nor released, and the loss policy acts once", async () => {
  const reasons = [];
  const onLoss = ({ reason }) => reasons.push(reason);
  const { clock, sent, lease, finish, outcome } = await startWork({
    progressTimeoutMs: 500,
    onLoss,
    onLossAfterMs: 10_000,
  });
  await clock.advance(400);
  lease.check();
  await clock.advance(499);
  assert.equal(lease.isLost, false);
  await clock.advance(10_000);
  assert.deepEqual([lease.isLost, reasons], [true, []]);
  await clock.advance(60_000);
  assert.deepEqual([sent.length, reasons], [1, ["hung"]]);
  finish();
  await clock.advance(0);
  assert.deepEqual([outcome.error.reason, count(sent, "release")], ["hung", 1]);
});

const revokedAt = (path) => (attempt) => {
  if (attempt.path !== path) return healthy(attempt);
  const error = refusal(410, "lost", { reason: "revoked" });
  return path === "renew-batch" ? { claims: [error] } : error;
};

for (const [moment, reason, more, answer, provoke] of [
  ["a renewal", "revoked", {}, revokedAt("renew-batch"), (run) => run.clock.advance(1000)],
  ["a hang", "hung", { progressTimeoutMs: 500 }, healthy, (run) => run.clock.advance(500)],
  ["the return of the work", "process_paused", {}, healthy, (run) => Object.assign(run.clock, { time: 3000 })],
  ["the release", "revoked", {}, revokedAt("release"), () => {}],
]) {
  test(`an explicit loss policy acts once, before the call fails: a loss at ${moment}`, async (t) => {
    for (const isExit of [false, true]) {
      const seen = [];
      const record = (value) =>
        seen.push([value, run.lease.signal.aborted, count(run.sent, "release"), run.outcome.error]);
      t.mock.method(process, "exit", record);
      const run = await startWork({ ...more, onLoss: isExit ? "exit" : (loss) => record(loss.reason) }, answer);
      await provoke(run);
      run.finish();
      await run.clock.advance(60_000);
      assert.equal(run.outcome.error.reason, reason);
      const releases = isExit ? Number(moment === "the release") : seen[0][2];
      assert.deepEqual(seen, [[isExit ? 79 : reason, true, releases, undefined]]);
    }
  });
}

test("a loss policy ignores a stop, a transfer, and work that returns within its delay", async () => {
  const losses = [];
  for (const [onLossAfterMs, provoke] of [
    [0, (run) => run.controller.abort()],
    [0, (run) => run.lease.transfer("c5")],
    [1000, (run) => run.clock.advance(1499)],
  ]) {
    const more = { progressTimeoutMs: 500, onLoss: (loss) => losses.push(loss), onLossAfterMs };
    const run = await startWork(more, (attempt) => ({ token: "1", ...healthy(attempt) }));
    await provoke(run);
    run.finish();
    await run.clock.advance(60_000);
  }
  assert.deepEqual(losses, []);
});

test("without a loss policy, a warning follows after 10 s", async () => {
  const { clock, warnings } = await startWork({ progressTimeoutMs: 500 });
  await clock.advance(10_499);
  assert.equal(warnings.length, 1);
  await clock.advance(1);
  await clock.advance(0);
  assert.equal(warnings[1].kind, "work_still_running");
});

test("a save retries for one TTL", async () => {
  const { clock, lease } = await startWork({ ttlMs: 15_000 }, (attempt) => {
    if (attempt.path.startsWith("record")) return refusal(503, "unreachable");
    return { ...healthy(attempt), valid_ms_from_request: 15_000 };
  });
  const outcome = observe(lease.save("1"));
  await clock.advance(14_999);
  assert.deepEqual(outcome, {});
  await clock.advance(1);
  assert.equal(outcome.error.code, "unreachable");
});

test("each call that is in flight or waits for its turn at a loss fails with that loss", async () => {
  const { clock, lease } = await startWork({}, (attempt) => (attempt.path === "acquire" ? healthy(attempt) : SILENT));
  await clock.advance(2000);
  const outcomes = [lease.save("1"), lease.update("1"), lease.reload()].map(observe);
  await clock.advance(1000);
  for (const { error } of outcomes) assert.ok(error instanceof LeaseLostError, String(error));
});

test("a transfer that reveals a loss fails like check", async () => {
  const { lease } = await startWork({}, revokedAt("transfer"));
  await assert.rejects(lease.transfer("c5"), { name: "LeaseLostError", reason: "revoked" });
});

test("claims and tokens are refused in place of each other", async () => {
  const { lease } = await startWork({});
  for (const token of [lease.token, `${lease.token}`]) await assert.rejects(lease.transfer(token), /fencing token/);
  await assert.rejects(new Client().check("a", lease.claimID), /is a claim ID/);
  lease.check();
});

test("no release overtakes a transfer, and a refused transfer leaves the lease unusable", async () => {
  const { clock, sent, lease, finish, outcome } = await startWork({}, (attempt) =>
    attempt.path === "transfer" ? pause(clock, 100).then(() => refusal(409, "transfer_refused")) : healthy(attempt),
  );
  const transfer = observe(lease.transfer("c5"));
  await clock.advance(0);
  assert.throws(lease.check, { reason: "transferred" });
  finish(7);
  await clock.advance(99);
  assert.equal(count(sent, "release"), 0);
  await clock.advance(1);
  assert.deepEqual([transfer.error.code, outcome, count(sent, "release")], ["transfer_refused", { value: 7 }, 1]);
  assert.throws(lease.check, /by starting a transfer/);
});

test("a transfer follows even if the work returns during the read before it", async () => {
  const { clock, sent, lease, finish } = await startWork({}, (attempt) =>
    attempt.path === "transfer" ? { token: "9" } : healthy(attempt),
  );
  const transfer = observe(lease.transfer("c5"));
  finish();
  await clock.advance(0);
  assert.deepEqual([transfer, count(sent, "release")], [{ value: 9n }, 0]);
});

test("a release names the type of what the work has thrown, in a form that any header accepts", async () => {
  const named = (name) => new (Object.defineProperty(class extends Error {}, "name", { value: name }))("secret");
  const hostile = Object.create(Object.defineProperty({}, "constructor", { get: assert.fail }));
  for (const [error, reason] of [
    [Object.assign(new RangeError("secret"), { name: "secret" }), "RangeError"],
    [new DOMException("secret", "TimeoutError"), "TimeoutError"],
    ["secret", "String"],
    [undefined, "undefined"],
    [hostile, "object"],
    [named(`Größe\r\n${"x".repeat(200)}`), `Gr??e??${"x".repeat(121)}`],
  ]) {
    const { clock, sent, fail } = await startWork();
    fail(error);
    await clock.advance(0);
    assert.equal(sent.find(({ path }) => path === "release").headers["Leasehold-Failure-Reason"], reason);
  }
});

test("a failing leader releases, and backs off up to 30 s", async () => {
  const { clock, sent, session, warnings } = fakeSession();
  const error = new Error("failure");
  observe(lead(session, "a", options, never, () => Promise.reject(error)));
  await clock.advance(200_000);
  const starts = sent.filter(({ path }) => path === "acquire").map(({ at }) => at);
  for (let index = 0; index < 11; index++) {
    const share = (starts[index + 1] - starts[index]) / Math.min(30_000, 200 * 2 ** index);
    assert.ok(share >= 0.5 && share <= 1, String(starts));
  }
  assert.equal(count(sent, "release"), starts.length);
  assert.deepEqual([warnings[0].kind, warnings[0].leaseName, warnings[0].error], ["work_failed", "a", error]);
});

test("a leader can end at an error, but not at one in an orderly stop", async () => {
  const error = new Error("failure");
  for (const isStopping of [false, true]) {
    const { clock, controller, fail, outcome } = await startWork({ onError: "stop" }, healthy, lead);
    if (isStopping) controller.abort();
    fail(error);
    await clock.advance(0);
    assert.deepEqual(outcome, isStopping ? { value: undefined } : { error });
  }
});

test("a worker ends if no retry can read its assignment", async () => {
  const { clock, session } = fakeSession((attempt) =>
    attempt.path.startsWith("assignments") ? refusal(404, "not_found") : healthy(attempt),
  );
  const outcome = observe(new PartitionWorker(session, "g", 1, options, never, () => {}).run());
  await clock.advance(1000);
  assert.equal(outcome.error.code, "not_found");
});

test("a leader ends after a transfer, also if the interruption makes its work fail", async () => {
  const { clock, lease, fail, outcome } = await startWork({}, (attempt) => ({ token: "1", ...healthy(attempt) }), lead);
  await lease.transfer("c5");
  fail(new Error("the query was cancelled"));
  await clock.advance(1000);
  assert.deepEqual(outcome, { value: undefined });
});

test("the loss of a surrounding lease gives no grace", async () => {
  const outer = await startWork({ progressTimeoutMs: 500 });
  const { controller, lease } = await startWork({ graceMs: 10_000 });
  await outer.clock.advance(500);
  controller.abort(outer.lease.signal.reason);
  assert.ok(lease.signal.aborted);
});

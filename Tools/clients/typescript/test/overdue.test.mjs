import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createRequire } from "node:module";
import { test } from "node:test";
import { runJob } from "../dist/job.js";
import { lead } from "../dist/lead.js";
import { PartitionWorker } from "../dist/partition-worker.js";
import { hold, holdOne } from "../dist/scope.js";
import { count, fakeNode, fakeSession, grant, healthy, observe, options, refusal, SILENT } from "./fakes.mjs";

/** Starts a call whose work runs until the test calls `finish`. `losses` lists the calls of the loss policy. */
async function startWork(more, { answer, call = holdOne, name = "a" } = {}) {
  const run = { ...fakeSession(answer), controller: new AbortController(), losses: [] };
  const work = (lease) => new Promise((finish) => Object.assign(run, { lease, finish }));
  const onLoss = ({ reason }) => run.losses.push([reason, run.clock.now()]);
  run.outcome = observe(call(run.session, name, { ...options, onLoss, ...more }, run.controller.signal, work));
  await run.clock.advance(0);
  return run;
}

const lastRenewal = (sent, name) => sent.findLast(({ body }) => body.claims?.some((each) => each.name === name))?.at;
const releasesOf = (sent, name) => sent.filter(({ path, body }) => path === "release" && body.name === name);

/** Reports the claims of one name as revoked at their renewal. */
const revoking = (revoked) => (attempt) => {
  const resultOf = ({ name }) => (name === revoked ? refusal(410, "lost", { reason: "revoked" }) : grant(name));
  return attempt.path === "renew-batch" ? { claims: attempt.body.claims.map(resultOf) } : healthy(attempt);
};

function withAssignment(attempt) {
  if (!attempt.path.startsWith("assignments")) return healthy(attempt);
  const assignment = { assigned: [0], version: "1", workers_version: "1", index: "9007199254740993" };
  return attempt.path.includes("wait") ? SILENT : assignment;
}

for (const [kind, call, reason] of [
  ["a block", holdOne, "hung"],
  ["a leader", lead, undefined],
  [
    "a job",
    (session, name, more, ...rest) => runJob(session, name, { ...more, job: { occurrence: "1" } }, ...rest),
    "hung",
  ],
  ["a partition", (session, _, ...rest) => new PartitionWorker(session, "g", 1, ...rest).run(), undefined],
]) {
  test(`overdue work keeps its lease after close, but not the process: ${kind}`, async (t) => {
    const run = await startWork({ onLoss: "wait" }, { answer: withAssignment, call, name: "g/0" });
    const { clock, session, sent, warnings, outcome } = run;
    const disconnect = t.mock.method(session.requests, "close");
    run.controller.abort();
    await clock.advance(10_000);
    await session.close(clock.now());
    assert.equal(clock.foreground.size, 0);
    assert.throws(run.lease.check, { reason: "hung" });
    await run.lease.save("1");
    await assert.rejects(run.lease.save("2"), { reason: "hung" });
    assert.deepEqual([run.lease.isLost, run.lease.validForMs], [true, 0]);
    await clock.advance(50_000);
    assert.deepEqual([lastRenewal(sent, "g/0"), releasesOf(sent, "g/0")], [60_000, []]);
    assert.deepEqual([clock.foreground.size, disconnect.mock.callCount()], [0, 0]);
    run.finish();
    await clock.advance(0);
    assert.deepEqual(
      releasesOf(sent, "g/0").map(({ body }) => body.succeeded),
      [undefined],
    );
    assert.deepEqual([Object.keys(outcome).length, outcome.error?.reason], [1, reason]);
    assert.equal(disconnect.mock.callCount(), 1);
    assert.deepEqual(
      warnings.map(({ kind }) => kind),
      Array(3).fill("work_still_running"),
    );
  });
}

test("the warning of overdue work repeats at growing intervals", async () => {
  const ttlMs = 3_600_000;
  const answer = ({ path }) => (path === "acquire" ? grant("a", ttlMs) : { claims: [grant("a", ttlMs)] });
  const { clock, controller, warnings } = await startWork({ ttlMs }, { answer });
  controller.abort();
  await clock.advance(4 * 3_600_000);
  const pattern = /under a is overdue: it has not returned (\d+)s after .* set progressTimeoutMs/;
  assert.deepEqual(
    warnings.map(({ message }) => Number(pattern.exec(message)[1])),
    [10, 20, 40, 80, 160, 320, 640, 1280, 2560, 5120, 8720, 12_320],
  );
});

for (const [reason, progressTimeoutMs, answerLater] of [
  ["hung", 12_500, healthy],
  ["revoked", undefined, revoking("a")],
  ["expired_locally", undefined, (attempt) => (attempt.path === "renew-batch" ? SILENT : healthy(attempt))],
]) {
  test(`the renewals of overdue work end with one warning, and no second policy: ${reason}`, async () => {
    const answer = (attempt) => (attempt.at < 12_000 ? healthy(attempt) : answerLater(attempt));
    const run = await startWork({ progressTimeoutMs }, { answer });
    const { clock, sent, lease, warnings } = run;
    run.controller.abort();
    await clock.advance(10_000);
    await run.session.close(clock.now());
    // Neither the exempt save nor calls that fail are progress.
    await lease.save("1");
    while (clock.now() < 30_000) {
      assert.throws(lease.check, { reason: "hung" });
      await assert.rejects(lease.save("1"), { reason: "hung" });
      await clock.advance(1000);
    }
    assert.ok(lastRenewal(sent, "a") >= 12_000 && lastRenewal(sent, "a") <= 14_000);
    assert.deepEqual([count(sent, "release"), run.losses], [0, [["hung", 10_000]]]);
    assert.deepEqual(
      warnings.map(({ kind, error }) => error?.reason ?? kind),
      ["work_still_running", reason],
    );
    run.finish();
    await clock.advance(0);
    assert.deepEqual([run.outcome.error.reason, count(sent, "release")], ["hung", 1]);
  });
}

test("the start and the end of a save in an outage are progress", async () => {
  const answer = (attempt) => (attempt.path.startsWith("record") ? SILENT : healthy(attempt));
  const { clock, lease, losses } = await startWork({ progressTimeoutMs: 3500 }, { answer });
  await clock.advance(2000);
  const save = observe(lease.save("1"));
  await clock.advance(10_000);
  // The save has failed after one TTL, at 5 s.
  assert.deepEqual([save.error.code, losses], ["outcome_unknown", [["hung", 8500]]]);
});

test("the first save after the grace outlasts the second in which the work becomes overdue", async () => {
  const answer = (attempt) => (attempt.path.startsWith("record") && attempt.at < 2000 ? SILENT : healthy(attempt));
  const { clock, controller, lease } = await startWork({ graceMs: 500 }, { answer });
  controller.abort();
  const saves = [observe(lease.save("before"))];
  await clock.advance(500);
  await assert.rejects(lease.update("1"), { reason: "hung" });
  saves.push(observe(lease.save("first")), observe(lease.save("second")));
  await clock.advance(3000);
  assert.deepEqual(
    saves.map((save) => ("value" in save ? "saved" : save.error.reason)),
    ["hung", "saved", "hung"],
  );
  assert.equal(lease.record.text, "first");
});

test("the exempt save fails as soon as the renewals end", async () => {
  for (const [progressTimeoutMs, answerOther] of [
    [1000, healthy],
    [undefined, revoking("a")],
  ]) {
    for (const startsAt of [500, 1000]) {
      const answer = (attempt) => (attempt.path.startsWith("record") ? SILENT : answerOther(attempt));
      const { clock, controller, lease } = await startWork({ graceMs: 500, progressTimeoutMs }, { answer });
      controller.abort();
      await clock.advance(startsAt);
      const save = observe(lease.save("1"));
      await clock.advance(1000 - startsAt);
      assert.equal(save.error.code, "lost");
    }
  }
});

test("a delayed loss policy applies to overdue work", async () => {
  const { clock, controller, losses, warnings } = await startWork({ graceMs: 500, onLossAfterMs: 2000 });
  controller.abort();
  await clock.advance(5000);
  assert.deepEqual([losses, warnings.length], [[["hung", 3500]], 1]);
});

test("a lease that was given up in the second after the grace is lost when its validity ends", async () => {
  const answer = (attempt) => (attempt.path === "renew-batch" ? SILENT : healthy(attempt));
  const { clock, controller, losses } = await startWork({ graceMs: 2500, progressTimeoutMs: 2700 }, { answer });
  controller.abort();
  await clock.advance(5000);
  assert.deepEqual(losses, [["hung", 3000]]);
});

test("the loss of one lease leaves the others renewed until the progress timeout", async () => {
  for (const [progressTimeoutMs, expected] of [
    [undefined, 30_000],
    [2500, 2000],
    [20_500, 20_000],
  ]) {
    const setup = { answer: revoking("a"), call: hold, name: ["a", "b"] };
    const { clock, sent, losses } = await startWork({ progressTimeoutMs }, setup);
    await clock.advance(30_000);
    assert.deepEqual([lastRenewal(sent, "a"), lastRenewal(sent, "b"), losses], [1000, expected, [["revoked", 1000]]]);
  }
});

/** Runs a program against a node that grants everything. Resolves to its requests after the acquire. */
async function requestsAfterClose(t, workAfterClose) {
  const answer = (attempt) => (attempt.path === "acquire" ? grant("a", 600_000) : healthy(attempt));
  const { endpoints, sent } = await fakeNode(t, answer);
  const program = `
    const { Client } = require(${JSON.stringify(createRequire(import.meta.url).resolve("leasehold"))});
    const client = new Client({ endpoints: "${endpoints}" });
    const work = () => client.close().then(() => ${workAfterClose});
    client.withLease("a", { ttlMs: 600_000, graceMs: 1, progressTimeoutMs: 600_000 }, work).catch(() => {});`;
  const child = spawn(process.execPath, ["-e", program], { timeout: 30_000, killSignal: "SIGKILL" });
  assert.deepEqual(await once(child, "exit"), [0, null]);
  const paths = sent.map(({ path }) => path);
  return paths.slice(paths.lastIndexOf("acquire") + 1);
}

test("a process exits after close without its overdue work, or releases when that returns", async (t) => {
  const [pending, returning] = await Promise.all([
    requestsAfterClose(t, "new Promise(() => {})"),
    requestsAfterClose(t, "new Promise((resolve) => setTimeout(resolve, 100))"),
  ]);
  assert.deepEqual([pending, new Set(returning)], [[], new Set(["release"])]);
});

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createRequire } from "node:module";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { LeaseholdError } from "../dist/errors.js";
import { runJob } from "../dist/job.js";
import { register } from "../dist/registration.js";
import { holdOne } from "../dist/scope.js";
import { pause } from "../dist/signals.js";
import { Control } from "../dist/thread/protocol.js";
import { RenewalThread } from "../dist/thread/renewal-thread.js";
import { Scanner } from "../dist/thread/scanner.js";
import {
  count,
  fakeNode,
  fakeSession,
  grant,
  healthy,
  never,
  observe,
  options,
  REFUSED,
  refusal,
  SILENT,
} from "./fakes.mjs";

/** A client and its renewal thread, each with its own timers and endpoints. */
class Process {
  #isPinged = false;
  #handle;
  orders = [];
  receivedCAs = [];
  /** How often the thread has closed the connections of a route. */
  disconnects = 0;
  isTerminated = false;

  constructor(answer = healthy, { usesDefaultCAs, caStore, ...loopOptions } = {}) {
    const control = new Control();
    const reports = [];
    this.thread = fakeSession(answer);
    this.thread.session.requests.close = () => this.disconnects++;
    const scanner = new Scanner(this.thread.clock, control, {
      connect: () => this.thread.session.requests,
      receiveDefaultCAs: (certificates) => this.receivedCAs.push(certificates),
      ping: () => {
        this.#isPinged = true;
      },
      report: (report) => reports.push(report),
    });
    const send = (order) => {
      this.orders.push(order);
      scanner.handleOrder(order);
    };
    const terminate = () => {
      this.isTerminated = true;
    };
    const thread = {
      add: (tenure, at) => this.#handle.add(tenure, route, at),
      close: () => this.#handle.releaseRoute(route),
    };
    this.loop = fakeSession(answer, { thread, ...loopOptions });
    const port = { send, receive: () => reports.shift(), terminate };
    this.#handle = new RenewalThread(this.loop.clock, control, port, caStore);
    const route = this.#handle.retainRoute({ usesDefaultCAs }, {});
  }

  /** Lets another client use the thread, and returns the function that closes it. */
  addClient(settings = {}) {
    const route = this.#handle.retainRoute(settings, {});
    return () => this.#handle.releaseRoute(route);
  }

  /** Starts a job that runs until the test calls `finish`. */
  async startJob(more) {
    const run = {};
    const work = (lease) => new Promise((finish, fail) => Object.assign(run, { lease, finish, fail }));
    run.outcome = observe(
      runJob(this.loop.session, "a", { ...options, job: { occurrence: "x" }, ...more }, never, work),
    );
    await this.run(0);
    return run;
  }

  /** Starts work that runs until the test calls `finish`. */
  async hold(more, name = "a") {
    const run = {};
    const work = (lease) => new Promise((finish) => Object.assign(run, { lease, finish }));
    run.outcome = observe(holdOne(this.loop.session, name, { ...options, ...more }, never, work));
    await this.run(0);
    return run;
  }

  /** Lets time pass on both threads. */
  async run(ms) {
    for (let left = ms; left >= 0; left -= 50) {
      const stepMs = Math.min(left, 50);
      await this.loop.clock.advance(stepMs);
      await this.thread.clock.advance(stepMs);
      if (this.#isPinged) this.#handle.handlePing();
      this.#isPinged = false;
    }
  }

  /** Lets time pass while the event loop is blocked. */
  async block(ms) {
    await this.thread.clock.advance(ms);
    this.loop.clock.time += ms;
  }
}

const timesOf = ({ sent }) => sent.map(({ at }) => at);
const atRenewal = (resultOf) => (attempt) => (attempt.path === "renew-batch" ? resultOf(attempt) : healthy(attempt));
const revocation = (remaining) => refusal(410, "lost", { reason: "revoked", by: "ana", remaining_ms: remaining });

test("the thread renews while the event loop is blocked, and the stale timers report nothing", async () => {
  const process = new Process();
  const { lease, finish, outcome } = await process.hold();
  await process.block(5000);
  assert.deepEqual([timesOf(process.thread), lease.validForMs], [[1300, 2450, 3600, 4750], 2750]);
  await process.run(5000);
  finish(7);
  await process.run(0);
  assert.deepEqual([outcome, process.thread.sent.length, process.loop.warnings], [{ value: 7 }, 4, []]);
});

test("the thread completes a renewal that the event loop has begun", async () => {
  let isFirst = true;
  const process = new Process(atRenewal((attempt) => (isFirst ? SILENT : healthy(attempt))));
  const { lease } = await process.hold();
  await process.run(1000);
  isFirst = false;
  await process.block(10_000);
  await process.run(1000);
  assert.deepEqual([lease.isLost, process.loop.warnings], [false, []]);
});

test("the thread sends nothing in an outage while the event loop runs", async () => {
  const process = new Process(atRenewal(() => SILENT));
  const { lease } = await process.hold();
  await process.run(4000);
  assert.deepEqual([lease.signal.reason.reason, process.thread.sent], ["expired_locally", []]);
});

test("the thread renews neither registrations nor leases whose work has returned", async () => {
  const process = new Process();
  observe(register(process.loop.session, "service", options, never, () => SILENT));
  (await process.hold()).finish();
  await process.run(0);
  await process.block(5000);
  assert.deepEqual(process.thread.sent, []);
});

test("most leases need no message to the thread, and many share its renewals", async () => {
  const process = new Process();
  for (let number = 0; number < 100; number++) await process.hold({}, `lease-${number}`);
  await process.block(1300);
  assert.deepEqual(
    [process.orders.map(({ kind }) => kind), process.thread.sent.map(({ body }) => body.claims.length)],
    [["route", "page", "page"], [100]],
  );
});

for (const [reason, more, resultOf] of [
  ["revoked", {}, () => ({ claims: [revocation()] })],
  ["unauthorized", {}, () => refusal(403, "denied")],
  ["expired_locally", {}, () => refusal(503, "no_quorum")],
  ["hung", { progressTimeoutMs: 2000 }, healthy],
]) {
  test(`a blocked event loop sees a loss with its reason, however late it looks: ${reason}`, async () => {
    for (const look of [
      (lease) => assert.throws(lease.check, { reason }),
      (lease) => assert.equal(lease.validForMs, 0),
      ({ stopping }) => assert.ok(stopping.aborted),
      ({ signal }) => assert.ok(signal.aborted),
    ]) {
      const process = new Process(atRenewal(resultOf));
      const { lease } = await process.hold(more);
      await process.block(60_000);
      look(lease);
      assert.equal(lease.signal.reason.reason, reason);
      assert.ok(process.thread.sent.at(-1).at < 3000);
    }
  });
}

const untrusted = () => Promise.reject(new LeaseholdError("untrusted_node", "not trusted"));

for (const [title, resultOf, error] of [
  ["a failed handshake", untrusted, "not trusted"],
  ["an error for the claim alone", () => ({ claims: [refusal(503, "overloaded")] }), "overloaded"],
  ["a refusal that follows silence", ({ at }) => (at < 1500 ? SILENT : REFUSED), "refused"],
]) {
  test(`a loss names the failure of the thread's renewals: ${title}`, async () => {
    const process = new Process(atRenewal(resultOf));
    const { finish, outcome } = await process.hold();
    await process.block(60_000);
    finish();
    await process.run(20_000);
    assert.deepEqual([outcome.error.reason, outcome.error.lastAttempt?.error], ["expired_locally", error]);
    assert.ok(outcome.error.message.endsWith(`: ${error})`));
  });
}

test("each check of blocking work is progress for the thread too", async () => {
  const process = new Process();
  const { lease } = await process.hold({ progressTimeoutMs: 2000 });
  for (let step = 0; step < 10; step++) {
    await process.block(1900);
    lease.check();
  }
});

test("the added time is computed once, whichever thread learns of the revocation", async () => {
  for (const runsMs of [0, 1000]) {
    const process = new Process(atRenewal(() => ({ claims: [revocation(10_100)] })));
    const { lease } = await process.hold({ graceMs: 60_000 });
    // The first response comes to the event loop at 1 s, or to the thread at 1.3 s.
    const lossAt = runsMs ? 8890 : 9490;
    await process.run(runsMs);
    await process.block(5000 - runsMs);
    assert.deepEqual([lease.stopping.aborted, lease.signal.aborted], [true, false]);
    await process.run(1000);
    await process.block(lossAt - 6001);
    lease.check();
    await process.block(2);
    assert.throws(lease.check, { reason: "revoked", revocation: { by: "ana", note: undefined } });
  }
});

test("a revocation without a grace ends the added time of blocking work", async () => {
  const process = new Process(atRenewal(({ at }) => ({ claims: [revocation(at < 2000 ? 600_000 : undefined)] })));
  const { lease } = await process.hold();
  await process.block(2200);
  lease.check();
  await process.block(300);
  assert.throws(lease.check, { reason: "revoked" });
});

test("a late response revives neither a lost lease nor the next lease in its slot", async () => {
  const process = new Process(atRenewal(() => pause(process.thread.clock, 500).then(() => ({ claims: [grant("a")] }))));
  const first = await process.hold();
  await process.block(1300);
  // Only the event loop sees the validity end.
  process.loop.clock.time = 3000;
  assert.ok(first.lease.isLost);
  process.loop.clock.time = 1300;
  const second = await process.hold({ ttlMs: 2000 }, "b");
  await process.block(500);
  assert.deepEqual([first.lease.validForMs, second.lease.validForMs], [0, 1500]);
});

test("blocking work sees its progress timeout before a renewal is due", async () => {
  for (const isOver of [
    (lease) => lease.signal.aborted,
    (lease) => lease.stopping.aborted,
    (lease) => lease.isLost,
    (lease) => lease.validForMs === 0,
  ]) {
    const process = new Process();
    const { lease } = await process.hold({ progressTimeoutMs: 500 });
    await process.block(499);
    assert.ok(!isOver(lease));
    await process.block(1);
    assert.ok(isOver(lease));
    assert.equal(lease.signal.reason.reason, "hung");
  }
});

test("the grace of blocking work ends in the added time of a revocation", async () => {
  const process = new Process(atRenewal(() => ({ claims: [revocation(600_000)] })));
  const { lease } = await process.hold({ graceMs: 2000 });
  await process.block(1300);
  assert.ok(lease.stopping.aborted);
  await process.block(1999);
  assert.ok(!lease.signal.aborted);
  await process.block(1);
  assert.deepEqual([lease.signal.aborted, lease.signal.reason.reason], [true, "revoked"]);
  lease.check();
});

const withoutRelease = (attempt) => (attempt.path === "release" ? SILENT : healthy(attempt));

for (const step of ["probe", "release"]) {
  test(`the thread renews a finished job until its success is recorded, if the loop blocks in the ${step}`, async () => {
    let silentStep;
    const process = new Process((attempt) => (silentStep === "release" ? withoutRelease(attempt) : healthy(attempt)), {
      clusterAt: () => (silentStep === "probe" ? SILENT : {}),
    });
    const { lease, finish, outcome } = await process.startJob({ progressTimeoutMs: 50_000 });
    // The log time is then too old for a release.
    await process.block(40_000);
    silentStep = step;
    finish(7);
    await process.run(0);
    await process.block(60_000);
    assert.ok(process.thread.sent.at(-1).at > 98_000);
    assert.throws(lease.check, { reason: "released" });
    assert.deepEqual([lease.signal.aborted, lease.validForMs], [true, 0]);
    silentStep = undefined;
    await process.run(500);
    const releases = process.loop.sent.filter(({ body }) => body.succeeded);
    assert.equal(new Set(releases.map(({ headers }) => headers["Leasehold-Request"])).size, 1);
    assert.deepEqual([outcome.value.value, process.loop.warnings], [7, []]);
    await process.block(5000);
    assert.ok(process.thread.sent.at(-1).at <= 100_000);
  });
}

test("the thread renews a finished job for at most five minutes, whatever the work still calls", async () => {
  const process = new Process(withoutRelease);
  const { lease, finish, outcome } = await process.startJob();
  finish();
  await process.run(0);
  await process.block(200_000);
  assert.throws(lease.check);
  await process.block(200_000);
  const lastAt = process.thread.sent.at(-1).at;
  assert.ok(lastAt > 298_000 && lastAt < 300_000);
  await process.run(50);
  assert.deepEqual([outcome.value.ran, process.loop.warnings.at(-1).kind], [true, "success_not_recorded"]);
});

test("the thread does not renew a job that has failed", async () => {
  const process = new Process(withoutRelease);
  (await process.startJob()).fail(new Error("failed"));
  await process.run(0);
  await process.block(5000);
  assert.deepEqual(process.thread.sent, []);
});

test("the thread ends only when its last client and its last lease have been gone for a while", async () => {
  const process = new Process();
  const { finish } = await process.hold();
  await process.loop.session.close(0);
  await process.run(6000);
  finish();
  await process.run(4000);
  const close = process.addClient();
  await process.run(6000);
  close();
  await process.run(4950);
  assert.deepEqual([process.isTerminated, process.loop.clock.foreground.size], [false, 0]);
  await process.run(50);
  assert.ok(process.isTerminated);
});

test("the thread closes the connections of a route that is replaced or no longer used", async () => {
  const process = new Process();
  process.addClient({ cluster: "another" });
  const { finish } = await process.hold();
  await process.block(2000);
  process.addClient()();
  assert.equal(process.disconnects, 1);
  await process.block(2000);
  finish();
  await process.run(0);
  await process.loop.session.close(0);
  assert.deepEqual([process.disconnects, process.orders.at(-1)], [2, { kind: "removeRoute", number: 0 }]);
});

test("the thread gets the default CAs once, and replaced ones with the next lease or renewal", async () => {
  let certificates = ["first"];
  const process = new Process(healthy, { usesDefaultCAs: true, caStore: { getCACertificates: () => certificates } });
  await process.hold();
  await process.hold({}, "b");
  await process.run(2000);
  certificates = ["second"];
  await process.hold({}, "c");
  certificates = ["third"];
  await process.run(1000);
  assert.deepEqual(process.receivedCAs, [["first"], ["second"], ["third"]]);
});

test("the thread gets no default CAs for a client that does not use them", async () => {
  const process = new Process(healthy, { usesDefaultCAs: false, caStore: { getCACertificates: () => ["first"] } });
  await process.hold();
  await process.run(2000);
  assert.deepEqual(process.receivedCAs, []);
});

/** Runs a program that has `connect` and `block`. Resolves to its output, and to its requests. */
async function runProgram(t, flags, blockMs, main) {
  const { endpoints, sent } = await fakeNode(t);
  const program = `
    const { Client } = require(${JSON.stringify(createRequire(import.meta.url).resolve("leasehold"))});
    const connect = () => new Client({ endpoints: "${endpoints}", onWarning: ({ message }) => console.log(message) });
    const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${blockMs});
    (async () => { ${main} })();`;
  const child = spawn(process.execPath, [...flags, "-e", program], { timeout: 30_000, killSignal: "SIGKILL" });
  const [output, status] = await Promise.all([text(child.stdout), once(child, "exit")]);
  assert.deepEqual(status, [0, null]);
  return { output, sent };
}

function runBlockingProgram(t, flags, blockMs) {
  const main = `
    const client = connect();
    for (const work of [block, () => {}]) await client.withLease("a", { ttlMs: 3000 }, work);`;
  return runProgram(t, flags, blockMs, main);
}

test("short-lived clients share a real thread, which ends after them and starts again on demand", async (t) => {
  const main = `
    const workers = [];
    process.on("worker", (worker) => workers.push(worker));
    const lock = async (work) => {
      const client = connect();
      await client.withLease("a", { ttlMs: 3000 }, work);
      await client.close();
    };
    for (let number = 0; number < 3; number++) await lock(() => {});
    const keepAlive = setInterval(() => {}, 1000);
    await events.once(workers[0], "exit");
    clearInterval(keepAlive);
    await lock(block);
    console.log(String(workers.length));`;
  assert.equal((await runProgram(t, [], 4000, main)).output, "2\n");
});

test("a real thread renews with the ID of the cluster, and lets the process exit", async (t) => {
  const { output, sent } = await runBlockingProgram(t, [], 4000);
  assert.deepEqual([output, sent[1].path, sent[1].headers["leasehold-cluster"]], ["", "renew-batch", "c1"]);
});

for (const runtime of ["bun", "deno"]) {
  test(`under ${runtime}, the client starts no thread, warns once and works`, async (t) => {
    const main = `
      process.versions.${runtime} = "1.0.0";
      process.on("worker", () => console.log("a thread has started"));
      const client = connect();
      for (const name of ["a", "b"]) await client.withLease(name, { ttlMs: 3000 }, () => {});`;
    const { output, sent } = await runProgram(t, [], 0, main);
    assert.match(output, /^cannot run the renewal thread.*: it needs Node\.js\n$/);
    assert.equal(count(sent, "release"), 2);
  });
}

test("where no thread can start, the client warns once and works", async (t) => {
  const flag = process.allowedNodeEnvironmentFlags.has("--permission") ? "--permission" : "--experimental-permission";
  const network = process.allowedNodeEnvironmentFlags.has("--allow-net") ? ["--allow-net"] : [];
  const { output, sent } = await runBlockingProgram(t, [flag, "--allow-fs-read=*", ...network], 0);
  assert.match(output, /^cannot run the renewal thread.*\n$/);
  assert.equal(count(sent, "release"), 2);
});

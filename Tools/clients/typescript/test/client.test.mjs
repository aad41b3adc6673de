import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { spawn } from "node:child_process";
import { subscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import fs from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { test } from "node:test";
import { Client } from "leasehold";
import { SystemClock } from "../dist/clock.js";

test("an unknown option is refused with the valid ones", async () => {
  assert.throws(() => new Client({ timeout: 5 }), { name: "TypeError", message: /'timeout'.*requestTimeoutMs/ });
  const client = new Client({ endpoints: "127.0.0.1:1" });
  const options = { wait: 30, signal: AbortSignal.abort() };
  await assert.rejects(client.withLease("a", options, assert.fail), /'wait'.*waitMs/);
  for (const call of [
    ...["lead", "register", "runPartitions", "runJob"].map((method) => () => client[method]("a", options, assert.fail)),
    ...["acquire", "get", "members", "position", "getRecord", "deleteRecord"].map(
      (method) => () => client[method]("a", options),
    ),
    ...["list", "listRecords", "watch", "observe"].map((method) => () => client[method]("a", options).next()),
    () => client.withLeases(["a"], options, assert.fail),
    () => client.putRecord("a", "1", options),
  ]) {
    await assert.rejects(call, { name: "TypeError", message: /unknown option 'wait'.*signal/ });
  }
});

test("require and import load the same classes", () => {
  assert.equal(createRequire(import.meta.url)("leasehold").Client, Client);
});

test("a generator or a wrong schedule is refused before any request", async () => {
  const client = new Client();
  const signal = AbortSignal.abort();
  await assert.rejects(
    client.lead("a", { signal }, async function* () {}),
    /generator/,
  );
  for (const schedule of [
    {},
    { oncePer: "day", onceFor: "a" },
    { onceFor: "a", zone: "UTC" },
    { onceFor: "a", at: "3:00" },
    { oncePer: "day", at: "3:00" },
    { oncePer: "day", zone: "UTC" },
    { onceFor: "" },
  ]) {
    await assert.rejects(client.runJob("a", { ...schedule, signal }, assert.fail), TypeError);
  }
});

test("by default, a standby at the port of another program warns on standard error", { timeout: 30_000 }, async (t) => {
  const server = createServer((_, response) => response.end()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = new Client({ endpoints: `http://127.0.0.1:${server.address().port}`, requestTimeoutMs: 500 });
  t.after(() => client.close().then(() => server.close()));
  const warning = new Promise((resolve) => {
    for (const name of ["write", "writeSync"]) t.mock.method(fs, name, (_, line) => resolve(line));
  });
  void client.lead("a", assert.fail);
  // On a busy machine, the request can time out before the answer. Both warnings name the endpoint.
  assert.match(await warning, new RegExp(`^leasehold: waiting for a: .*127.0.0.1:${server.address().port}`));
});

test("timers and requests run outside the trace in which the client was created", async () => {
  const trace = new AsyncLocalStorage();
  const seen = [];
  subscribe("net.client.socket", () => seen.push(trace.getStore()));
  await trace.run("request", async () => {
    await assert.rejects(new Client({ endpoints: "http://127.0.0.1:1", requestTimeoutMs: 200 }).get("a"));
    assert.deepEqual(new Set(seen), new Set([undefined]));
    assert.equal(await new Promise((resolve) => new SystemClock().at(0, () => resolve(trace.getStore()))), undefined);
    assert.equal(trace.getStore(), "request");
  });
});

test("a warning leaves standard error blocking for children", { skip: process.platform !== "linux" }, async () => {
  const program = `
    const { logWarning } = require(${JSON.stringify(createRequire(import.meta.url).resolve("../dist/log.js"))});
    const mode = () => /flags.*/.exec(require("node:fs").readFileSync("/proc/self/fdinfo/2", "utf8"))[0];
    const before = mode();
    logWarning({ message: "x" });
    process.exit(mode() === before ? 0 : 1);`;
  // Standard error is a socket, and then a pipe.
  for (const script of ['"$@"', 'set -o pipefail; "$@" 2>&1 | cat']) {
    const child = spawn("bash", ["-c", script, "bash", process.execPath, "-e", program]);
    assert.deepEqual(await once(child, "exit"), [0, null]);
  }
});

test("the renewal thread leaves standard output blocking", { skip: process.platform !== "linux" }, async () => {
  const library = createRequire(import.meta.url).resolve("../dist/thread/renewal-thread.js");
  const program = `
    const mode = () => /flags.*/.exec(require("node:fs").readFileSync("/proc/self/fdinfo/1", "utf8"))[0];
    const before = mode();
    require(${JSON.stringify(library)}).startRenewalThread(() => process.exit(2));
    setTimeout(() => process.exit(mode() === before ? 0 : 1), 500);`;
  assert.deepEqual(await once(spawn(process.execPath, ["-e", program]), "exit"), [0, null]);
});

test("a log that nobody reads does not prevent an exit", async () => {
  const program = `
    const { logWarning } = require(${JSON.stringify(createRequire(import.meta.url).resolve("../dist/log.js"))});
    logWarning({ message: "x".repeat(10_000_000) });
    // A child process makes the pipe blocking again.
    require("node:child_process").spawnSync(process.execPath, ["--version"], { stdio: "inherit" });
    logWarning({ message: "x".repeat(10_000_000) });
    setTimeout(() => process.exit(79), 200);`;
  const child = spawn(process.execPath, ["-e", program], { timeout: 20_000, killSignal: "SIGKILL" });
  assert.deepEqual(await once(child, "exit"), [79, null]);
});

// Tests as a user of the TypeScript library writes them. They run in Jest and in node:test.

const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:http");
const { setTimeout: sleep } = require("node:timers/promises");
const { Client, HeldError } = require("leasehold");
const { startServer } = require("leasehold/testing");

const isJest = typeof jest !== "undefined";
const { test, mock } = isJest ? globalThis : require("node:test");

function testWithServer(name, body) {
  test(name, async () => {
    const warnings = [];
    const server = await startServer({ program: process.env.LEASEHOLD, onWarning: ({ kind }) => warnings.push(kind) });
    await body(server, warnings).finally(server.close);
  });
}

testWithServer("results can be written as JSON", async ({ client }) => {
  const after = await client.position();
  await client.withLease("a", { value: "v" }, async (lease) => {
    await lease.save("1");
    const [change, holders] = [await client.watch("", { after }).next(), await client.observe("a").next()];
    for (const result of [lease, await client.get("a"), change, holders]) {
      assert.ok(JSON.stringify(result).includes(`"token":"${lease.token}"`));
    }
    await assert.rejects(client.acquire("a"), HeldError);
  });
  assert.equal(JSON.parse(JSON.stringify(await client.getRecord("a"))).text, "1");
});

testWithServer("an interrupted timer is no failure", async ({ client }, warnings) => {
  await client.lead("a", ({ signal }) => {
    void client.close();
    return sleep(600_000, undefined, { signal });
  });
  await sleep(1);
  assert.ok(!warnings.includes("work_failed"));
});

testWithServer("work can begin a close, which waits for all work", async ({ client }) => {
  const events = [];
  let closed;
  await client.runPartitions("group", { count: 3 }, async ({ number }) => {
    events.push("started");
    while (events.length < 3) await sleep(10);
    closed ??= client.close().then(() => events.push("closed"));
    await sleep(100 * number);
    events.push("finished");
  });
  await closed;
  assert.deepEqual(events.slice(3), ["finished", "finished", "finished", "closed"]);
});

testWithServer("a call that carries the signal of a lease does not wait for that lease", async ({ client }) => {
  await client.withLease("a", async ({ signal }) => {
    const inner = (lease) => client.acquire("a", { waitMs: Infinity, signal: lease.signal });
    await assert.rejects(client.withLease("b", { signal }, inner), { code: "deadlock" });
    await assert.rejects(client.acquire("a", { waitMs: 100 }), HeldError);
  });
});

test("a client of the environment reaches no other cluster while a test server runs", async () => {
  const clientOf = (endpoints) => {
    const original = process.env;
    process.env = { LEASEHOLD_ENDPOINTS: endpoints };
    try {
      return new Client();
    } finally {
      process.env = original;
    }
  };
  const runJob = (client) => client.runJob("a", { onceFor: "today" }, () => {});
  let requests = 0;
  const other = createServer((_, response) => response.end(String(++requests))).unref();
  await once(other.listen(0, "127.0.0.1"), "listening");
  const otherURL = `http://127.0.0.1:${other.address().port}`;
  const earlier = clientOf(otherURL);
  const server = await startServer({ program: process.env.LEASEHOLD });
  try {
    for (const client of [earlier, clientOf(otherURL)]) await assert.rejects(runJob(client), { code: "usage" });
    assert.equal(requests, 0);
    assert.ok((await runJob(clientOf(server.endpoints))).ran);
    await server.close();
    earlier.get("a").catch(() => {});
    await once(other, "request");
  } finally {
    await Promise.all([server.close(), earlier.close()]);
    other.close().closeAllConnections();
  }
});

testWithServer("the end of the server releases a lease from acquire", async ({ client, close }, warnings) => {
  const lease = await client.acquire("a");
  await close();
  assert.deepEqual([lease.validForMs, warnings], [0, []]);
});

testWithServer("an outage costs a lease, and then ends", async ({ client, pause, resume }) => {
  const lease = await client.acquire("a", { ttlMs: 1000, waitMs: Infinity });
  pause();
  if (!lease.isLost) await once(lease.signal, "abort");
  resume();
  assert.match(lease.signal.reason.reason, /expired_locally|process_paused/);
  assert.ok((await client.acquire("a", { waitMs: Infinity })).token > lease.token);
});

testWithServer("renewals continue with fake timers, and after them", async ({ client, revoke }) => {
  for (const isFake of [true, false]) {
    if (isJest) isFake ? jest.useFakeTimers() : jest.useRealTimers();
    else isFake ? mock.timers.enable() : mock.timers.reset();
    // Only a renewal can notice the revocation.
    const call = client.withLease(`fake-${isFake}`, { ttlMs: 4500 }, ({ name, signal }) => {
      if (isFake) isJest ? jest.advanceTimersByTime(3_600_000) : mock.timers.tick(3_600_000);
      return Promise.all([once(signal, "abort"), revoke(name)]);
    });
    await assert.rejects(call, { reason: "revoked" });
  }
});

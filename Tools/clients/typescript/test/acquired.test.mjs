import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "leasehold";
import { withScope } from "../dist/scope.js";
import { count, fakeNode, fakeSession, grant, healthy, options } from "./fakes.mjs";

async function acquire(t, more) {
  const answer = (attempt) => (attempt.path === "acquire" ? grant("a", 600_000) : healthy(attempt));
  const { endpoints, sent } = await fakeNode(t, answer);
  const warnings = [];
  const client = new Client({ endpoints, onWarning: ({ message }) => warnings.push(message) });
  return { client, sent, warnings, lease: await client.acquire("a", { ttlMs: 600_000, ...more }) };
}

test("close asks the work of an acquired lease to finish, and leaves the release to it", async (t) => {
  for (const more of [{}, { signal: new AbortController().signal }]) {
    const { client, sent, warnings, lease } = await acquire(t, more);
    await client.close();
    await client.close();
    assert.deepEqual([lease.stopping.aborted, lease.signal.aborted, count(sent, "release")], [true, false, 0]);
    lease.check();
    await lease.save("1");
    await lease.release();
    assert.deepEqual([count(sent, "release"), warnings.length], [1, 1]);
    assert.match(warnings[0], /holds a .* release/);
  }
});

test("the end of a client's block releases its acquired leases, also after close", async (t) => {
  for (const wasClosed of [false, true]) {
    const { client, sent, warnings, lease } = await acquire(t);
    if (wasClosed) await client.close();
    await client[Symbol.asyncDispose]();
    assert.deepEqual([count(sent, "release"), warnings.length], [1, Number(wasClosed)]);
    assert.throws(lease.check, { reason: "released" });
  }
});

test("after close, an acquired lease keeps no process alive, and is lost silently when its validity ends", async () => {
  const { clock, session, sent, warnings } = fakeSession();
  const closing = new AbortController();
  const lease = await withScope(session, ["a"], options, closing.signal, async (scope) => {
    scope.runWithoutBlock(closing.signal);
    return scope.lease("a");
  });
  await clock.advance(1500);
  closing.abort();
  await clock.advance(2499);
  assert.deepEqual([lease.validForMs, count(sent, "renew-batch"), clock.foreground.size], [1, 1, 0]);
  await clock.advance(1);
  assert.deepEqual([lease.signal.reason.reason, warnings.length], ["stopped", 1]);
});

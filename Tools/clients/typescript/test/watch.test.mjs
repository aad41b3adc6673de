import assert from "node:assert/strict";
import { test } from "node:test";
import { follow } from "../dist/watch.js";
import { fakeSession, observe } from "./fakes.mjs";

test("a stream that ends with not_ready continues at another node", async () => {
  const cutOff = 'id: 5\n\ndata: {"error": "not_ready", "class": "unavailable", "message": "cut off"}\n\n';
  const healthy = 'data: {"event": "granted", "name": "a", "position": "6"}\n\n';
  const { clock, sent, session } = fakeSession(({ node }) => ({
    stream: [Buffer.from(node === 0 ? cutOff : healthy)],
  }));
  const progress = follow(session, { prefix: "" }, undefined, new AbortController().signal);
  await progress.next();
  const next = observe(progress.next());
  await clock.advance(1);
  // Another request gets a response from the node that is cut off.
  session.requests.cluster.preferred = 0;
  await clock.advance(100);
  assert.equal(next.value.value.event.kind, "granted");
  assert.deepEqual(
    sent.map(({ node, path }) => `${node} ${path}`),
    ["0 watch?prefix=", "1 watch?prefix=&after=5"],
  );
});

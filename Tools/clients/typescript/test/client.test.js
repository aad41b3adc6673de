import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import { createServer } from "node:http";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { Client } from "../dist/index.js";

test("an unknown option is refused with the valid ones", async () => {
  assert.throws(() => new Client({ timeout: 5 }), { name: "TypeError", message: /'timeout'.*timeoutMs/ });
  const client = new Client({ endpoints: "127.0.0.1:1" });
  const options = { wait: 30, signal: AbortSignal.abort() };
  await assert.rejects(client.withLease("a", options, assert.fail), /'wait'.*waitMs/);
  for (const call of [
    ...["lead", "register", "partitions"].map((method) => () => client[method]("a", options, assert.fail)),
    ...["get", "members", "position", "getRecord", "deleteRecord"].map((method) => () => client[method]("a", options)),
    ...["list", "listRecords", "watch"].map((method) => () => client[method]("a", options).next()),
    () => client.withLeases(["a"], options, assert.fail),
    () => client.putRecord("a", "1", options),
  ]) {
    await assert.rejects(call, { name: "TypeError", message: /unknown option 'wait'.*signal/ });
  }
});

test("by default, a standby at a wrong port warns on standard error", { timeout: 30_000 }, async (t) => {
  const server = createServer((_, response) => response.end()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = new Client({ endpoints: `127.0.0.1:${server.address().port}`, timeoutMs: 500 });
  t.after(() => client.close().then(() => server.close()));
  const warning = new Promise((resolve) => t.mock.method(fs, "write", (_, line) => resolve(line)));
  syncBuiltinESMExports();
  void client.lead("a", assert.fail);
  assert.match(await warning, /^leasehold: .*another program.*7601/);
});

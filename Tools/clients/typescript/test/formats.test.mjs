import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { EventStreamParser } from "../dist/event-stream.js";
import { resolveSettings } from "../dist/settings.js";
import { asLogIndex, parseBody, parseHolder } from "../dist/wire.js";

test("a log index keeps all its digits, and values stay as they are", () => {
  const body = Buffer.from('{"value": "\\"index\\": 1", "index": 9007199254740993}');
  assert.deepEqual(parseBody({ body }), { value: '"index": 1', index: "9007199254740993" });
});

test("a log index of any size is exact, and a malformed one is refused", () => {
  const read = (text) => asLogIndex(parseBody({ body: Buffer.from(`{"index": ${text}}`) }).index);
  for (const index of [0n, 9n * 10n ** 15n - 1n, 9n * 10n ** 15n, 2n ** 53n + 1n, 10n ** 16n + 1n, 2n ** 64n - 1n]) {
    assert.equal(read(index), String(index));
  }
  for (const text of ["-1", "1.5", "1e17", "null", "true", "[1]", '"x"', "1".repeat(21)]) {
    assert.throws(() => read(text), TypeError, text);
  }
});

test("events survive any split of the stream", () => {
  const text =
    'id: 5\n\n:\n\nid: 6.0\ndata: {"position": "6.0", "event": "granted", "name": "é", "token": "6"}\n\nid: 7';
  const parser = new EventStreamParser();
  const progress = [...Buffer.from(text)].flatMap((byte) => [...parser.read(Uint8Array.of(byte))]);
  assert.deepEqual(
    progress.map(({ position, event }) => [position, event?.name, event?.token]),
    [
      ["5", undefined, undefined],
      ["6.0", "é", 6n],
    ],
  );
  assert.throws(() => [...parser.read(Buffer.alloc(300_000, "x"))], /too long/);
});

test("endpoints match the vectors of all libraries", () => {
  for (const { list, http } of JSON.parse(readFileSync(new URL("../../endpoints.json", import.meta.url)))) {
    for (const endpoints of [undefined, list, list.split(",")]) {
      const resolve = () => resolveSettings({ endpoints }, { LEASEHOLD_ENDPOINTS: endpoints ? "other" : list });
      if (http) assert.equal(resolve().endpoints.join(), `${http.replaceAll(",", "/,")}/`);
      else assert.throws(resolve, /endpoint/, list);
    }
  }
});

test("the default is the development cluster", () => {
  const { endpoints } = resolveSettings({}, { LEASEHOLD_ENDPOINTS: "", LEASEHOLD_TLS: "certs" });
  assert.equal(endpoints.join(), "https://127.0.0.1:7601/,https://127.0.0.1:7602/,https://127.0.0.1:7603/");
});

test("a credential never travels unencrypted", () => {
  const resolve = (endpoints) => resolveSettings({ endpoints, credentialFile: "credential" }, {});
  assert.throws(() => resolve("127.0.0.1.example.com"), { code: "tls_required" });
  resolve("http://127.0.0.1:7601,https://example.com");
});

test("a TLS folder is never ignored", () => {
  assert.throws(() => resolveSettings({ endpoints: "a:1,http://b:1" }, { LEASEHOLD_TLS: "certs" }), /use https/);
});

test("results keep all digits and bytes in JSON", () => {
  const token = "9007199254740993";
  const holder = parseHolder({ holder: "a", token, claim: "c2", value_base64: "/w==", remaining_ms: 1 });
  const copy = JSON.parse(JSON.stringify(holder));
  assert.deepEqual([copy.token, copy.value], [token, "/w=="]);
});

test("a secret that is given as a path is not repeated", () => {
  const secret = `leasehold_${"x".repeat(43)}`;
  assert.throws(
    () => resolveSettings({}, { LEASEHOLD_CREDENTIAL_FILE: `"${secret}"\n` }),
    (error) => error.message.includes("save it in a file") && !error.stack.includes(secret),
  );
});

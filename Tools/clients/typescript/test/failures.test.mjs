import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { HTTPEndpoint } from "../dist/endpoint.js";
import { lead } from "../dist/lead.js";
import { stayRegistered } from "../dist/registration.js";
import { holdOne } from "../dist/scope.js";
import { Session } from "../dist/session.js";
import { resolveSettings } from "../dist/settings.js";
import { parseBody } from "../dist/wire.js";
import { FakeClock, fakeSession, healthy, never, observe, options, REFUSED, refusal, SILENT } from "./fakes.mjs";

const read = { method: "GET", path: "lease", parse: parseBody };
const change = { method: "POST", path: "update", body: "{}", change: "once", parse: parseBody };
const noQuorum = refusal(503, "no_quorum", { message: "no majority" });

async function errorOf({ clock, session }, request) {
  const outcome = observe(session.requests.send(request));
  await clock.advance(10_000);
  return outcome.error;
}

test("the most telling error ends a request, at any position", async () => {
  const order = [
    [SILENT, "unreachable", /no answer from node-.*leasehold status.*firewall/],
    [REFUSED, "unreachable", /refused/],
    [refusal(503, "not_ready"), "not_ready", /^not_ready$/],
    [refusal(503, "overloaded"), "overloaded", /overloaded/],
    [refusal(421, "wrong_cluster", { class: "unavailable" }), "wrong_cluster", /wrong_cluster/],
    [refusal(400, "tls_required"), "unreachable", /requires TLS; set LEASEHOLD_TLS/],
    [refusal(401, "unauthenticated"), "unauthenticated", /unauthenticated/],
    [noQuorum, "no_quorum", /^no majority$/],
  ];
  for (const [rank, [answer, code, message]] of order.entries()) {
    for (const position of [0, 1, 2]) {
      const other = order[Math.max(0, rank - 1)][0];
      const answers = [answer, other, SILENT];
      const fake = fakeSession(({ node }) => answers[(node + position) % 3]);
      const error = await errorOf(fake, read);
      assert.equal(error.code, code);
      assert.match(error.message, message);
    }
  }
});

test("only the newest failure of an endpoint counts", async () => {
  const fake = fakeSession(() => (fake.sent.length === 1 ? noQuorum : SILENT));
  assert.match((await errorOf(fake, read)).message, /no answer/);
});

test("slow refusals end a request with their cause, and a known outcome", async () => {
  for (const request of [read, change]) {
    for (const silenceMs of [300, 1000]) {
      const slowRefusal = () =>
        new Promise((resolve) => fake.clock.at(fake.clock.now() + 500, () => resolve(noQuorum)));
      const fake = fakeSession(({ node }) => (node === 1 ? slowRefusal() : REFUSED));
      assert.equal((await errorOf(fake, { ...request, silenceMs })).code, "no_quorum");
    }
  }
});

test("an unknown outcome names the most telling cause", async () => {
  const fake = fakeSession(({ node }) => [SILENT, noQuorum, REFUSED][node]);
  const { code, message } = await errorOf(fake, change);
  assert.deepEqual([code, message.includes("no majority")], ["outcome_unknown", true]);
});

test("the outage in the answer to a probe is no_quorum, also at the default endpoints", async () => {
  const clusterAt = (node) => (node === 1 ? { has_leader: false, outage: "no majority" } : REFUSED);
  const fake = fakeSession(healthy, { clusterAt });
  for (const endpoint of fake.session.requests.endpoints) endpoint.isDefault = true;
  const { code, errorClass, message } = await errorOf(fake, change);
  assert.deepEqual([code, errorClass, message], ["no_quorum", "unavailable", "no majority"]);
});

test("only default endpoints that have never answered suggest leasehold dev", async () => {
  let answer = REFUSED;
  const fake = fakeSession(() => answer);
  for (const endpoint of fake.session.requests.endpoints) endpoint.isDefault = true;
  assert.match((await errorOf(fake, read)).message, /connection refused.*127.0.0.1:7401.*leasehold dev/);
  answer = noQuorum;
  await errorOf(fake, read);
  answer = REFUSED;
  assert.doesNotMatch((await errorOf(fake, read)).message, /leasehold dev/);
});

test("a loss names the missing majority", async () => {
  const { clock, session } = fakeSession((attempt) =>
    attempt.path === "renew-batch" ? [REFUSED, noQuorum, SILENT][attempt.node] : healthy(attempt),
  );
  const outcome = observe(holdOne(session, "a", options, never, ({ signal }) => once(signal, "abort")));
  await clock.advance(5000);
  assert.deepEqual(outcome.error.lastAttempt, { cause: "no_leader", node: "node-1", error: "no majority" });
});

test("a standby warns at once, after 10 s of another code, and after 60 s of the same", async () => {
  for (const start of [
    (session) => lead(session, "a", options, never, assert.fail),
    (session) => stayRegistered(session, "a", options, never, assert.fail),
  ]) {
    let answer = REFUSED;
    const { clock, session, warnings } = fakeSession(healthy, { clusterAt: () => answer, timeoutMs: 500 });
    observe(start(session));
    await clock.advance(600);
    answer = noQuorum;
    const codesAfter = (ms) => clock.advance(ms).then(() => warnings.map(({ error }) => error.code).join());
    assert.equal(await codesAfter(9000), "unreachable");
    assert.equal(await codesAfter(60_000), "unreachable,no_quorum");
    assert.equal(await codesAfter(7000), "unreachable,no_quorum,no_quorum");
  }
});

test("the warning of a node is logged once an hour, short and printable", async () => {
  const headers = { "leasehold-warning": `expires\x1b soon${"!".repeat(5000)}` };
  const { clock, session, warnings } = fakeSession(() => ({ headers }));
  for (const expected of [1, 1, 2]) {
    await session.requests.send(read);
    await clock.advance(1_800_000);
    assert.equal(warnings.length, expected);
  }
  assert.match(warnings[0].message, /^expires\? soon!{1,500}$/);
});

test("a mistyped variable does not select the default endpoints", () => {
  const mistyped = { LEASEHOLD_TSL: "certs", LEASEHOLD_ENDPOINT: "a", LEASEHOLD_ENDPOINTS: "" };
  const message = /^unknown variable LEASEHOLD_ENDPOINT, and LEASEHOLD_ENDPOINTS is not set: name your nodes/;
  assert.throws(() => resolveSettings({}, mistyped), { code: "usage", message });
  assert.throws(() => resolveSettings({}, { LEASEHOLD_PORTS: "1" }), { code: "usage" });
  resolveSettings({ endpoints: "a" }, mistyped);
  resolveSettings({}, { ...mistyped, LEASEHOLD_ENDPOINTS: "a" });
  resolveSettings({}, { LEASEHOLD_ENDPOINT: "", LEASEHOLD: "a" });
  for (const name of ["TLS", "OPENSSL", "SERVE_DATA", "PORT", "PORT_7401_TCP", "HTTP_SERVICE_HOST"]) {
    resolveSettings({}, { [`LEASEHOLD_${name}`]: "a" });
  }
});

/** Returns the port of a server that gives this answer to each request. */
async function serve(t, status, headers, body = {}) {
  const server = createServer((_, response) => response.writeHead(status, headers).end(JSON.stringify(body)));
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server.address().port;
}

/** Reads over real connections. The clock stands still during each attempt, so a busy machine causes no timeout. */
async function readFrom(addresses) {
  const settings = resolveSettings({ endpoints: addresses }, {});
  const responses = [];
  class ObservedEndpoint extends HTTPEndpoint {
    send(message) {
      const attempt = super.send(message);
      responses.push(attempt.response);
      return attempt;
    }
  }
  const clock = new FakeClock();
  const endpoints = settings.endpoints.map((url) => new ObservedEndpoint(url, settings));
  const { requests } = new Session(clock, endpoints, { timeoutMs: 500, holder: "test", onWarning() {} });
  const result = requests.send(read).finally(() => requests.close());
  const outcome = observe(result);
  while (!outcome.error && clock.now() <= 500) {
    await Promise.allSettled(responses);
    await clock.advance(10);
  }
  return result;
}

test("a mistake has its own code only if all endpoints show it", { timeout: 60_000 }, async (t) => {
  const at = async (...answer) => `127.0.0.1:1:${await serve(t, ...answer)}`;
  const down = "127.0.0.1:1:1";
  const newer = await at(404, { "Leasehold-Api": "2" });
  const wrongPort = await at(400, { "Leasehold-Api": "none" });
  const secure = await at(400, { "Leasehold-Api": "1" }, refusal(400, "tls_required"));
  const cases = [
    [[down], "unreachable", /127.0.0.1:1 .*connection refused/],
    [[down, await at(502, {})], "unreachable", /a proxy or another program.*502.*7601/],
    [[newer, newer], "not_supported", /version 2.*upgrade/],
    [[newer, wrongPort], "unreachable", /version 2.*upgrade/],
    [[wrongPort], "usage", /HOST\[:PORT\[:HTTP_PORT]]/],
    [[wrongPort, down], "unreachable", /wrong port/],
    [[secure], "tls_required", /requires TLS; set LEASEHOLD_TLS/],
    [[`http://${secure.replace(":1:", ":")}`], "tls_required", /use https:.*LEASEHOLD_TLS/],
    [[`https://${secure.replace(":1:", ":")}`], "tls_not_enabled", /do not use TLS.*LEASEHOLD_TLS/],
  ];
  for (const [endpoints, code, message] of cases) await assert.rejects(readFrom(endpoints), { code, message });
});

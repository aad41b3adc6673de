import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { ClusterView } from "../dist/cluster.js";
import { HTTPEndpoint } from "../dist/endpoint.js";
import { renewal } from "../dist/renewal.js";
import { parseBody } from "../dist/wire.js";
import { fakeSession, observe, REFUSED, refusal, SILENT } from "./fakes.mjs";

const change = { method: "POST", path: "update", body: "{}", change: "once", parse: parseBody };

for (const [name, first, later, code] of [
  ["refused connections change nothing", REFUSED, REFUSED, "unreachable"],
  ["a silent attempt leaves the outcome unknown", SILENT, REFUSED, "outcome_unknown"],
  ["a denial says nothing about an earlier attempt", SILENT, refusal(403, "denied"), "outcome_unknown"],
  ["an expired ID says nothing about an earlier attempt", SILENT, refusal(410, "request_expired"), "outcome_unknown"],
  ["a node's unknown outcome stays unknown", refusal(504, "outcome_unknown"), REFUSED, "outcome_unknown"],
  ["a damaged response leaves the outcome unknown", { status: 500 }, REFUSED, "outcome_unknown"],
  ["a stored result holds for all attempts", SILENT, refusal(409, "held"), "held"],
]) {
  test(name, async () => {
    const { clock, sent, session } = fakeSession(() => (sent.length === 1 ? first : later));
    const outcome = observe(session.requests.send(change));
    await clock.advance(10_000);
    assert.equal(outcome.error.code, code);
    assert.equal(new Set(sent.map(({ headers }) => headers["Leasehold-Request"])).size, 1);
    assert.ok(sent.length < 100);
  });
}

test("later requests go to the node that has answered", async () => {
  const { clock, sent, session } = fakeSession(({ node }) => (node === 0 ? SILENT : {}));
  const first = observe(session.requests.send(change));
  await clock.advance(1000);
  assert.equal(first.value.sentAt, 1000);
  await session.requests.send(change);
  assert.deepEqual(
    sent.map(({ node }) => node),
    [0, 1, 1],
  );
});

test("a node without a leader keeps its connection", async () => {
  const { clock, closed, session } = fakeSession(() => refusal(503, "unreachable"));
  observe(session.requests.send(change));
  await clock.advance(10_000);
  assert.deepEqual(closed, []);
});

test("only a return to a silent endpoint needs a new connection", async () => {
  const { clock, closed, session } = fakeSession(() => SILENT);
  observe(session.requests.send(change));
  await clock.advance(7499);
  assert.deepEqual(closed, []);
  await clock.advance(1001);
  assert.deepEqual(closed, [0]);
});

/** Returns the times between the attempts of a request that gets no answer for a minute. */
async function gapsBetweenAttempts(request, answer) {
  const { clock, sent, session } = fakeSession(() => answer);
  observe(session.requests.send({ ...request, deadline: 60_000 }));
  await clock.advance(60_000);
  return sent.slice(1).map(({ at }, index) => at - sent[index].at);
}

test("attempts at silent nodes back off with jitter", async () => {
  const [first, second, , ...later] = await gapsBetweenAttempts(change, SILENT);
  assert.deepEqual([first, second], [1000, 1000]);
  assert.ok(Math.min(...later) >= 2000 && Math.max(...later) <= 4000 && new Set(later).size > 1, String(later));
});

test("a renewal waits a fifth of the TTL after silence, and a tenth after failures", async () => {
  for (const [answer, longest] of [
    [SILENT, 3000],
    [REFUSED, 1500],
  ]) {
    const gaps = await gapsBetweenAttempts(renewal([{ name: "a", claim: "c1", ttlMs: 15_000 }]), answer);
    assert.ok(Math.max(...gaps) <= longest, String(gaps));
  }
});

test("without a known class, the status decides", async () => {
  for (const [status, errorClass] of [
    [409, "final"],
    [503, "unknown"],
  ]) {
    const { clock, session } = fakeSession(() => refusal(status, "new_code", { class: "new_class" }));
    const outcome = observe(session.requests.send(change));
    await clock.advance(10_000);
    assert.equal(outcome.error.errorClass, errorClass);
    assert.match(outcome.error.message, /new_code/);
  }
});

test("a setting that all endpoints refuse fails at once", async () => {
  const { session } = fakeSession(() => refusal(400, "tls_required"));
  await assert.rejects(session.requests.send(change), { code: "tls_required" });
});

test("the refusal of one endpoint does not hide an outage of the others", async () => {
  const { clock, session } = fakeSession(({ node }) =>
    node === 2 ? refusal(421, "host_unknown") : refusal(503, "not_ready"),
  );
  const outcome = observe(session.requests.send(change));
  await clock.advance(10_000);
  assert.equal(outcome.error.code, "unreachable");
});

test("a response with status 101 fails the attempt", { timeout: 10_000 }, async (t) => {
  const response = "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: other\r\n\r\n";
  const server = createServer((socket) => socket.once("data", () => socket.end(response))).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const endpoint = new HTTPEndpoint(new URL(`http://127.0.0.1:${server.address().port}/`), {});
  await assert.rejects(endpoint.send({ method: "GET", path: "watch", headers: {} }).response, { code: "unreachable" });
});

const acquire = { ...change, path: "acquire" };
const instancesOf = (sent) => sent.map(({ headers }) => headers["Leasehold-Request"].slice(0, 16));

test("a refused request ID is replaced once, with a new instance", async () => {
  for (const error of [refusal(410, "request_expired"), refusal(422, "key_reused")]) {
    const { sent, session } = fakeSession(() => error);
    await assert.rejects(session.requests.send(change), { code: error.error });
    assert.equal(sent.length, 2);
    assert.notEqual(...instancesOf(sent));
    assert.match(sent[1].headers["Leasehold-Request"], /^[0-7][0-9a-f]{15}-1$/);
  }
});

test("a series of changes keeps its instance", async () => {
  const { sent, session } = fakeSession(() => (sent.length === 2 ? refusal(422, "key_reused") : {}));
  const series = {};
  for (const request of [{ ...change, series }, change, { ...change, series }]) await session.requests.send(request);
  assert.equal(instancesOf(sent)[3], instancesOf(sent)[0]);
});

test("acquires share one survey that ends when most endpoints agree", async () => {
  const { clock, sent, surveyed, session } = fakeSession(() => ({}), {
    clusterAt: (node) => (node === 2 ? SILENT : {}),
  });
  for (let index = 0; index < 3; index++) observe(session.requests.send(acquire));
  await clock.advance(5000);
  await session.requests.send(acquire);
  assert.deepEqual(
    sent.map(({ at }) => at),
    [0, 0, 0, 5000],
  );
  assert.deepEqual(surveyed, [0, 1, 2]);
});

test("different clusters stop acquires until only one has a leader", async () => {
  let hasLeader = true;
  const clusterAt = (node) => (node === 0 ? { cluster: "c2", has_leader: hasLeader } : {});
  const { clock, sent, surveyed, session } = fakeSession(() => ({}), { clusterAt });
  const message = /different clusters.*c1 at node-1, node-2; c2 at node-0/;
  for (const _ of [1, 2]) await assert.rejects(session.requests.send(acquire), { code: "wrong_cluster", message });
  assert.deepEqual([sent.length, surveyed.length], [0, 3]);
  hasLeader = false;
  await clock.advance(1000);
  await session.requests.send(acquire);
  assert.equal(sent[0].headers["Leasehold-Cluster"], "c1");
});

test("a silent majority costs 2 s, even with a shorter deadline", async () => {
  const { clock, sent, session } = fakeSession(() => ({}), { clusterAt: (node) => (node === 0 ? {} : SILENT) });
  const outcome = observe(session.requests.send({ ...acquire, deadline: 1000 }));
  await clock.advance(5000);
  assert.deepEqual([sent[0].at, outcome.error], [2000, undefined]);
});

test("a stranger grants nothing while production has no leader or restarts", async () => {
  let production = { has_leader: false };
  const clusterAt = (node) => (node === 0 ? { cluster: "c2" } : production);
  const { clock, sent, session } = fakeSession(() => ({}), { clusterAt });
  const outcome = observe(session.requests.send({ ...acquire, deadline: 35_000 }));
  await clock.advance(30_000);
  production = REFUSED;
  await clock.advance(5000);
  assert.deepEqual([sent, outcome.error.code], [[], "unreachable"]);
  assert.match(outcome.error.message, /different clusters/);
});

test("a predecessor stops counting after 10 s without a leader", async () => {
  const clusterAt = (node) => (node === 0 ? { cluster: "c2", predecessor: "c1" } : { has_leader: false });
  const { clock, sent, session } = fakeSession(() => ({}), { clusterAt });
  observe(session.requests.send({ ...acquire, deadline: 20_000 }));
  await clock.advance(20_000);
  assert.equal(sent[0].at, 10_000);
});

test("requests beyond the limit wait, and keep their timeout", async () => {
  const { clock, sent, session } = fakeSession(() => SILENT);
  const outcomes = Array.from({ length: 100 }, () => observe(session.requests.send(change)));
  await clock.advance(1);
  assert.equal(sent.length, 64);
  await clock.advance(9999);
  assert.equal(outcomes.filter(({ error }) => error.code === "unreachable").length, 36);
});

test("the client moves only to a cluster that alone has had a leader for 10 s", () => {
  // Each letter is the cluster of an endpoint. A dash is a failure, a capital has no leader, and r was restored from a.
  for (const [reports, expected] of Object.entries({
    "b--": "a",
    "bb-": "b",
    "r--": "r",
    rAB: "r",
    RRR: "a",
    "r-a": "a",
    "r-b": "a",
    "r-": "a",
  })) {
    const view = new ClusterView(3);
    view.recordReport({ endpoint: 0, id: "a", hasLeader: true }, 0);
    for (let now = 0; now <= 10_000; now += 1000) {
      assert.equal(view.id, "a");
      for (const [endpoint, letter] of [...reports].entries()) {
        const id = letter.toLowerCase();
        const predecessor = id === "r" ? "a" : null;
        if (id !== "-") view.recordReport({ endpoint, id, hasLeader: id === letter, predecessor }, now);
        view.recordFailure(endpoint);
      }
      view.adoptReplacement(now);
    }
    assert.equal(view.id, expected, reports);
  }
});

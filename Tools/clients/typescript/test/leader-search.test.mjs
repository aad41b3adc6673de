import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { ClusterView } from "../dist/cluster.js";
import { HTTPEndpoint } from "../dist/endpoint.js";
import { LeaderSearch } from "../dist/leader-search.js";
import { renewal } from "../dist/renewal.js";
import { parseBody } from "../dist/wire.js";
import { FakeClock, fakeSession, observe, REFUSED, refusal, SILENT } from "./fakes.mjs";

const read = { method: "GET", path: "lease?name=a", parse: parseBody };

/** Returns what node 2 answers as the leader, and the other nodes as followers. */
function answerOf(node, keys = {}) {
  const headers = { "leasehold-cluster": "c1", "leasehold-role": node === 2 ? "leader" : "follower" };
  return { ...keys, headers };
}

/** Returns a session that begins at node 0. `searched` lists its reads of `cluster`. */
function sessionAtFollower(answer = ({ node }) => answerOf(node), clusterAt = answerOf) {
  const searched = [];
  const fake = fakeSession(answer, {
    clusterAt(node, headers) {
      searched.push({ node, headers, at: fake.clock.now() });
      return clusterAt(node);
    },
  });
  /** Starts requests at a steady rate, without waiting for their answers. */
  const sendFor = async (durationMs, pauseMs = 20, request = read) => {
    const outcomes = [];
    while (outcomes.length < durationMs / pauseMs) {
      outcomes.push(observe(fake.session.requests.send(request)));
      await fake.clock.advance(pauseMs);
    }
    return outcomes;
  };
  return { ...fake, searched, sendFor };
}

const nodesOf = (attempts) => attempts.map(({ node }) => node);

test("a busy client moves to the leader in spite of requests in flight", async () => {
  const { clock, sent, searched, sendFor } = sessionAtFollower(({ node }) => {
    return new Promise((resolve) => clock.at(clock.now() + (node === 0 ? 110 : 1), () => resolve(answerOf(node))));
  });
  await sendFor(5000);
  const move = nodesOf(sent).indexOf(2);
  assert.ok(sent[move].at >= 1000 && sent[move].at <= 3200);
  assert.deepEqual(new Set(nodesOf(sent.slice(move))), new Set([2]));
  assert.deepEqual(nodesOf(searched), [1, 2]);
  assert.deepEqual(searched[1].headers, { "Leasehold-Cluster": "c1" });
});

test("a client leaves a leader that fails", async () => {
  const { sent, sendFor } = sessionAtFollower(({ node, at }) => (node === 2 && at >= 4000 ? REFUSED : answerOf(node)));
  await sendFor(4000);
  assert.equal(sent.at(-1).node, 2);
  await sendFor(1000);
  assert.deepEqual(nodesOf(sent.slice(-3)), [0, 0, 0]);
});

test("conclusive errors make a client busy", async () => {
  const { sent, sendFor } = sessionAtFollower(({ node }) => answerOf(node, refusal(409, "held")));
  await sendFor(4000);
  assert.equal(sent.at(-1).node, 2);
});

test("a quiet client, bursts and renewals cause no search", async () => {
  const { clock, searched, sendFor } = sessionAtFollower();
  await sendFor(20_000, 60);
  assert.deepEqual(searched, []);
  for (let burst = 0; burst < 10; burst++) {
    await clock.advance(1000);
    await sendFor(300, 2);
  }
  assert.deepEqual(searched, []);
  const outcomes = await sendFor(5000, 10, { ...renewal([{ name: "a", claim: "c1", ttlMs: 3000 }]), parse: parseBody });
  assert.ok(outcomes.every(({ value }) => value));
  assert.deepEqual(searched, []);
});

test("a client of gateways does not search", async () => {
  const { searched, sendFor } = sessionAtFollower(() => ({ headers: { "leasehold-cluster": "c1" } }));
  await sendFor(5000);
  assert.deepEqual(searched, []);
});

test("a fruitless search is repeated once a minute, and delays no call", async () => {
  const clusterAt = (node) => (node === 1 ? SILENT : answerOf(node, refusal(409, "wrong_cluster")));
  const { sent, searched, sendFor, warnings } = sessionAtFollower(undefined, clusterAt);
  const outcomes = await sendFor(72_000, 40);
  const searches = searched.map(({ node, at }) => `${node} after ${at - searched[0].at}`);
  assert.deepEqual(searches, ["1 after 0", "2 after 1000", "1 after 60000", "2 after 61000"]);
  assert.ok(outcomes.every(({ value }, index) => value.sentAt === 40 * index));
  assert.deepEqual(new Set(nodesOf(sent)), new Set([0]));
  assert.deepEqual(warnings, []);
});

test("a search keeps no process alive, and ends when the client closes", async () => {
  const { clock, session, searched, sendFor } = sessionAtFollower(undefined, () => SILENT);
  while (searched.length === 0 && clock.now() < 4000) await sendFor(20);
  assert.equal(clock.foreground.size, 0);
  session.requests.close();
  await clock.advance(5000);
  assert.deepEqual(nodesOf(searched), [1]);
});

test("a search closes the connection to a silent node, and goes on", { timeout: 30_000 }, async (t) => {
  const server = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const silent = new HTTPEndpoint(new URL(`http://127.0.0.1:${server.address().port}/`), {});
  const leader = { send: () => ({ response: Promise.resolve({ status: 200, ...answerOf(2) }) }) };
  const clock = new FakeClock();
  const cluster = new ClusterView(3);
  const search = new LeaderSearch(clock, cluster, [undefined, silent, leader], () => {});
  for (let now = 0; now <= 3000; now += 20) search.recordForwarded(0, "c1", now);
  const [socket] = await once(server, "connection");
  const closing = once(socket, "close");
  await clock.advance(1000);
  await closing;
  await clock.advance(0);
  assert.equal(cluster.preferred, 2);
});

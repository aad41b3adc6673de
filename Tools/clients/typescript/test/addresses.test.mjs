import assert from "node:assert/strict";
import { test } from "node:test";
import { AddressBook } from "../dist/addresses.js";
import { ClusterView } from "../dist/cluster.js";
import { fakeSession, observe, REFUSED, refusal, SILENT } from "./fakes.mjs";

/** Small letters are IPv4 addresses, and capitals are IPv6 addresses. */
function addressesOf(letters) {
  return [...letters].map((letter) => (letter < "a" ? `:${letter}` : letter));
}

function choose(book, ...pools) {
  const chosen = pools.flatMap((pool) => book.choose(pool));
  return chosen.join("").replaceAll(":", "");
}

const sorted = (letters) => [...letters].sort().join("");
const read = { method: "GET", path: "lease", parse: () => true };

test("pools keep different addresses", () => {
  const book = new AddressBook();
  book.update(addressesOf("a"));
  assert.equal(choose(book, 0, 1, 2), "aaa");
  for (const answer of ["abc", "DEFdef", "ghi"]) {
    book.update(addressesOf(answer));
    assert.equal(sorted(choose(book, 0, 1, 2)), answer);
  }
  const first = choose(book, 0, 1, 2);
  for (const answer of ["igh", "hig"]) {
    book.update(addressesOf(answer));
    book.moveOn(1);
    assert.equal(choose(book, 0, 1, 2), first);
  }
});

test("a pool stays until it fails, and then tries every address", () => {
  const book = new AddressBook();
  book.update(addressesOf("abcde"));
  let tried = "";
  for (let count = 0; count < 5; count++) {
    tried += choose(book, 0);
    assert.equal(choose(book, 0), tried.at(-1));
    book.moveOn(0);
  }
  assert.equal(sorted(tried), "abcde");
  book.update(addressesOf("Ff"));
  assert.equal(choose(book, 0), "Ff");
  book.moveOn(0);
  assert.equal(choose(book, 0), "fF");
});

test("a name reports another cluster only with most addresses of one family", () => {
  for (const [name, reporters, expected] of [
    ["a", "a", "new"],
    ["Aa", "a", "new"],
    ["ab", "a", "old"],
    ["abc", "aa", "old"],
    ["abc", "ab", "new"],
    ["ABCabc", "Aa", "old"],
    ["ABCabc", "AB", "new"],
    ["Aabc", "A", "old"],
  ]) {
    const view = new ClusterView(1);
    view.recordReport({ endpoint: 0, id: "old", hasLeader: true }, 0);
    for (let now = 0; now <= 10_000; now += 1000) {
      for (const address of addressesOf(reporters)) {
        const origin = { address, port: 1, addresses: addressesOf(name) };
        view.recordReport({ endpoint: 0, id: "new", hasLeader: true, origin }, now);
      }
      view.adoptReplacement(now);
    }
    assert.equal(view.id, expected, `${reporters} of ${name}`);
  }
});

test("a further attempt at a lone endpoint uses the next pool, and closes no connection", async () => {
  const { clock, session, sent, closed } = fakeSession(({ node }) => (node === 0 ? SILENT : {}), { nodes: [0] });
  const outcome = observe(session.requests.send(read));
  await clock.advance(1000);
  assert.deepEqual([outcome.value.endpoint, sent.length, closed], [1, 2, []]);
});

test("lasting errors of a lone endpoint cost one new connection in each round", async () => {
  const { clock, session, closed } = fakeSession(() => refusal(503, "unreachable"), { nodes: [0] });
  observe(session.requests.send(read));
  await clock.advance(2000);
  assert.deepEqual(closed, []);
  await clock.advance(8000);
  assert.deepEqual([...new Set(closed)], [2]);
});

test("an error names the most telling failure of all pools", async () => {
  const answer = ({ node }) => (node === 0 ? refusal(503, "no_quorum") : REFUSED);
  const { clock, session } = fakeSession(answer, { nodes: [0] });
  const outcome = observe(session.requests.send(read));
  await clock.advance(10_000);
  assert.equal(outcome.error.code, "no_quorum");
});

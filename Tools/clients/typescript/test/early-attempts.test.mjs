import assert from "node:assert/strict";
import { test } from "node:test";
import { EarlyAttempts } from "../dist/early-attempts.js";
import { parseBody } from "../dist/wire.js";
import { fakeSession, observe, SILENT } from "./fakes.mjs";

const change = { method: "POST", path: "update", change: "once", allowsEarlyAttempt: true, parse: parseBody };

test("the first silence follows the slowest recent round trip", () => {
  const early = new EarlyAttempts();
  assert.equal(early.firstSilenceMs(1000), 1000);
  const silences = [1, 160, 1, 400].map((roundTripMs) => {
    early.recordAnswer(roundTripMs);
    return early.firstSilenceMs(1000);
  });
  assert.deepEqual(silences, [250, 480, 420, 1000]);
  assert.equal(early.firstSilenceMs(50), 50);
});

test("ten answers earn one early attempt", () => {
  const early = new EarlyAttempts();
  const attempts = [0, 9, 1, 500].map((answers) => {
    for (let index = 0; index < answers; index++) early.recordAnswer(0);
    return Array.from({ length: 20 }).filter(() => early.spend()).length;
  });
  assert.deepEqual(attempts, [10, 0, 1, 10]);
});

test("a client leaves a silent node, but stays after a stall of the cluster", async () => {
  for (const firstAnswerAt of [410, Infinity]) {
    const answerAt = (time) => new Promise((resolve) => clock.at(time, () => resolve({})));
    const { clock, sent, session } = fakeSession(({ node }) =>
      sent.length === 1 ? {} : answerAt(node === 0 ? firstAnswerAt : 400),
    );
    await session.requests.send(change);
    observe(session.requests.send(change));
    await clock.advance(450);
    assert.equal(sent.length, 3);
    assert.equal(session.requests.cluster.preferred, firstAnswerAt === 410 ? 0 : 1);
  }
});

test("only the first silence is short, and only with several endpoints", async () => {
  for (const nodes of [[0, 1, 2], [0]]) {
    const { clock, sent, session, warnings } = fakeSession(() => (sent.length === 1 ? {} : SILENT), { nodes });
    await session.requests.send(change);
    const outcome = observe(session.requests.send(change));
    await clock.advance(10_000);
    const times = sent.slice(1, 4).map(({ at }) => at);
    assert.deepEqual(times, nodes.length === 1 ? [0, 1000, 2000] : [0, 250, 1250]);
    assert.equal(outcome.error.code, "outcome_unknown");
    assert.deepEqual(warnings, []);
  }
});

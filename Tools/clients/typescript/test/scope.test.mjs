import assert from "node:assert/strict";
import { test } from "node:test";
import { heldUnder, holdOne, inByteOrder } from "../dist/scope.js";
import { pause } from "../dist/signals.js";
import { count, fakeSession, grant, healthy, never, observe, options, refusal, SILENT } from "./fakes.mjs";

function holdUntilSignalled(session, name, more, signal = never) {
  const work = (lease) => pause(session.clock, Infinity, lease.signal);
  return observe(holdOne(session, name, { ...options, ...more }, signal, work));
}

test("validity counts from the send time", async () => {
  const { clock, session } = fakeSession((attempt) => {
    if (attempt.path === "acquire") return pause(clock, 200).then(() => grant("a"));
    return attempt.path === "renew-batch" ? SILENT : healthy(attempt);
  });
  const outcome = holdUntilSignalled(session, "a");
  await clock.advance(2999);
  assert.deepEqual(outcome, {});
  await clock.advance(1);
  assert.equal(outcome.error.reason, "expired_locally");
  assert.equal(outcome.error.lastAttempt.cause, "unreachable");
});

test("no acquire follows a token that is not above an earlier one", async () => {
  const same = grant("a");
  const { clock, session, sent } = fakeSession((attempt) => (attempt.path === "acquire" ? same : healthy(attempt)));
  for (const code of [undefined, "cluster_rolled_back", "cluster_rolled_back"]) {
    const outcome = observe(holdOne(session, "a", options, never, () => 1));
    await clock.advance(100);
    assert.equal(outcome.error?.code, code);
  }
  const waiter = holdUntilSignalled(session, "a", { waitMs: 5000 });
  await clock.advance(4999);
  assert.deepEqual(waiter, {});
  await clock.advance(1);
  assert.equal(waiter.error.code, "cluster_rolled_back");
  assert.deepEqual([count(sent, "acquire"), count(sent, "release")], [2, 2]);
});

test("check notices a loss without a timer, and the result is dropped", async () => {
  const { clock, session } = fakeSession();
  const call = holdOne(session, "a", options, never, ({ check, signal, token }) => {
    assert.equal(token % 2n, 1n);
    clock.time += 3000;
    assert.throws(check, { code: "lost" });
    assert.equal(signal.reason.code, "lost");
    return "result";
  });
  await assert.rejects(call, (error) => error.code === "lost" && error.cause === undefined);
});

test("work does not start with a lease that other work has blocked for too long", async () => {
  const { clock, session } = fakeSession();
  const remaining = [];
  const work = (lease) => {
    remaining.push(lease.validForMs);
    clock.time += 3000;
  };
  await Promise.allSettled(["a", "b"].map((name) => holdOne(session, name, options, never, work)));
  assert.deepEqual(remaining, [3000]);
});

test("a cancellation does not hide the unknown outcome of a save", async () => {
  const { clock, session } = fakeSession((attempt) => (attempt.path.startsWith("record") ? SILENT : healthy(attempt)));
  const controller = new AbortController();
  const outcome = observe(
    holdOne(session, "a", options, controller.signal, ({ save, signal }) => save("1", { signal })),
  );
  await clock.advance(1);
  controller.abort();
  await clock.advance(1);
  assert.equal(outcome.error.code, "outcome_unknown");
});

for (const [errorClass, endsBefore, endsAfter] of [
  ["final", true, true],
  ["access", true, false],
  ...["busy", "unavailable", "unknown", "ended"].map((name) => [name, false, false]),
]) {
  test(`a waiter handles a new code of the class ${errorClass}`, async () => {
    for (const isAccepted of [false, true]) {
      const failure = refusal(409, "new_code", { class: errorClass });
      const { clock, sent, session } = fakeSession(() =>
        isAccepted && sent.length === 1 ? { name: "a", claim: "c2", position: 1 } : failure,
      );
      const outcome = holdUntilSignalled(session, "a", { waitMs: Infinity });
      await clock.advance(25_000);
      assert.equal(outcome.error?.code, (isAccepted ? endsAfter : endsBefore) ? "new_code" : undefined);
    }
  });
}

test("only the front of a long queue asks for its grant, and all of it is renewed", async () => {
  let claim = 100;
  const { clock, sent, session } = fakeSession(({ path, body }) => {
    // Responses overtake each other, so the last one can be first in the queue.
    if (path === "acquire") return { name: "a", claim: `c${claim--}`, position: 1 };
    const claims = body.claims?.map((each) => ({ ...each, position: 1 }));
    return claims ? pause(clock, Number.parseInt(body.wait, 10)).then(() => ({ claims })) : {};
  });
  const controllers = Array.from({ length: 50 }, () => new AbortController());
  for (const { signal } of controllers) holdUntilSignalled(session, "a", { waitMs: Infinity }, signal);
  const claimsOf = (polls) => new Set(polls.flatMap(({ body }) => body.claims?.map((each) => each.claim) ?? []));
  await clock.advance(2000);
  sent.length = 0;
  await clock.advance(1100);
  assert.equal(claimsOf(sent).size, 50);
  assert.deepEqual(
    claimsOf(sent.splice(0).filter(({ body }) => body.wait !== "1ms")),
    new Set(["c51", "c52", "c53", "c54"]),
  );
  controllers.at(-1).abort();
  await clock.advance(0);
  assert.deepEqual(claimsOf(sent), new Set(["c55"]));
});

test("a contended lease is handed over as fast as the cluster answers", async () => {
  const queue = [];
  const polls = new Set();
  let lastClaim = 0;
  const statusOf = ({ claim }) => (claim === queue[0] ? { ...grant("a"), claim } : { name: "a", claim, position: 1 });
  const { clock, session } = fakeSession(async ({ path, body }) => {
    await pause(clock, 1);
    if (path === "acquire") {
      queue.push(`c${++lastClaim}`);
      return statusOf({ claim: queue.at(-1) });
    }
    if (path === "release") {
      queue.shift();
      for (const poll of polls) poll();
      return { released: true };
    }
    return new Promise((resolve) => {
      const poll = () => {
        if (!body.claims.some(({ claim }) => claim === queue[0])) return;
        polls.delete(poll);
        resolve({ claims: body.claims.map(statusOf) });
      };
      polls.add(poll);
      poll();
    });
  });
  const call = () => holdOne(session, "a", { ...options, waitMs: Infinity }, never, () => 1);
  const outcome = observe(Promise.all(Array.from({ length: 50 }, call)));
  while (!outcome.value && clock.now() < 1000) await clock.advance(1);
  assert.ok(clock.now() <= 55, `${clock.now()} ms`);
});

test("a node that does not hold a poll causes no busy loop", async () => {
  const queued = { name: "a", claim: "c2", position: 1 };
  const { clock, sent, session } = fakeSession(() => ({ ...queued, claims: [queued] }));
  holdUntilSignalled(session, "a", { waitMs: Infinity });
  await clock.advance(199);
  assert.equal(count(sent, "renew-batch"), 10);
});

test("many leases share few renewals and one listener", async () => {
  const { clock, sent, session } = fakeSession();
  for (let number = 0; number < 1500; number++) holdUntilSignalled(session, `lease-${number}`);
  await clock.advance(1000);
  assert.equal(count(sent, "renew-batch"), 2);
});

test("a denied renewal loses only the lease that it is about", async () => {
  const { clock, session } = fakeSession((attempt) =>
    attempt.body.claims?.some(({ name }) => name === "b") ? refusal(403, "denied") : healthy(attempt),
  );
  const outcomes = ["a", "b", "c"].map((name) => holdUntilSignalled(session, name));
  await clock.advance(5000);
  assert.deepEqual(
    outcomes.map(({ error }) => error?.reason),
    [undefined, "unauthorized", undefined],
  );
});

test("cancelled work is renewed until it returns, and its release delays nothing", async () => {
  const { clock, sent, session } = fakeSession((attempt) => (attempt.path === "release" ? SILENT : healthy(attempt)));
  const controller = new AbortController();
  const outcome = observe(holdOne(session, "a", options, controller.signal, () => pause(clock, 9000).then(() => 7)));
  await clock.advance(1);
  controller.abort();
  await clock.advance(8998);
  assert.equal(count(sent, "release"), 0);
  await clock.advance(1000);
  assert.deepEqual(outcome, { value: 7 });
});

test("an acquire stays unanswered until its cancel has ended", async () => {
  const { clock, sent, session } = fakeSession(() => SILENT);
  const outcome = holdUntilSignalled(session, "a");
  await clock.advance(10_001);
  assert.equal(outcome.error.code, "outcome_unknown");
  const { body, headers } = sent.find(({ path }) => path === "cancel");
  assert.equal(body.request, sent[0].headers["Leasehold-Request"]);
  assert.equal(headers["Leasehold-Lowest-Unanswered"], "1");
});

test("only a wait with a long TTL has a waiting TTL, and an immediate grant needs no renewal", async () => {
  for (const [ttlMs, waitMs, expected] of [
    [60_000, 1, 15_000],
    [60_000, 0, undefined],
    [15_000, Infinity, undefined],
  ]) {
    const { sent, session } = fakeSession(() => grant("a", ttlMs));
    await holdOne(session, "a", { ...options, ttlMs, waitMs }, never, () => 1);
    assert.deepEqual([sent[0].body.waiting_ttl_ms, count(sent, "renew-batch")], [expected, 0]);
  }
});

test("a grant that may have the waiting TTL is renewed once before the work starts", async () => {
  for (const ttlMs of [15_001, 20_000, 600_000]) {
    for (const first of [{ name: "a", claim: grant("a").claim, position: 1 }, undefined]) {
      // Without the first answer, a repeated acquire reports the grant.
      const answers = [first, grant("a", 14_900), grant("a", ttlMs - 100)].filter(Boolean);
      const { session } = fakeSession(({ path }) =>
        path === "renew-batch" ? { claims: [answers.shift()] } : (answers.shift() ?? {}),
      );
      const more = { ...options, ttlMs, waitMs: Infinity };
      assert.equal(await holdOne(session, "a", more, never, (lease) => lease.validForMs), ttlMs - 100);
    }
  }
});

test("a waiter with a long TTL retries as often as one with 15 s", async () => {
  const { clock, sent, session } = fakeSession(({ path }) =>
    path === "acquire" ? { name: "a", claim: "c2", position: 1 } : SILENT,
  );
  holdUntilSignalled(session, "a", { ttlMs: 600_000, waitMs: Infinity });
  await clock.advance(11_000);
  const times = sent.slice(2).map(({ at }) => at);
  assert.deepEqual(times, [4000, 7000, 10_000]);
});

test("a short wait is short in an outage", async () => {
  const queueOnce = ({ path }) => (path === "acquire" ? { name: "a", claim: "c2", position: 1 } : SILENT);
  for (const [{ clock, session }, code, afterMs] of [
    [fakeSession(() => SILENT, { clusterAt: () => SILENT }), "unreachable", 1000],
    [fakeSession(() => SILENT), "outcome_unknown", 1000],
    [fakeSession(queueOnce), "held", 1700],
  ]) {
    const outcome = holdUntilSignalled(session, "a", { ttlMs: 15_000, waitMs: 200 });
    await clock.advance(afterMs - 1);
    assert.deepEqual(outcome, {});
    await clock.advance(1);
    assert.equal(outcome.error.code, code);
  }
});

test("a call that would wait for its own caller fails", async () => {
  const { sent, session } = fakeSession((attempt) =>
    sent.length === 2 ? { name: "a", claim: "c2", position: 1 } : healthy(attempt),
  );
  const inner = ({ signal }) =>
    holdOne(session, "a", { ...options, waitMs: Infinity, callerTenures: heldUnder(signal) }, signal, assert.fail);
  await assert.rejects(holdOne(session, "a", options, never, inner), { code: "deadlock" });
  assert.equal(count(sent, "release"), 2);
});

test("waiters that arrive one by one share their polls", async () => {
  const { clock, sent, session } = fakeSession(({ path, body }) =>
    path === "acquire" ? { name: body.name, claim: "c2", position: 1 } : SILENT,
  );
  for (let number = 0; number < 40; number++) {
    holdUntilSignalled(session, `lease-${number}`, { waitMs: Infinity });
    await clock.advance(1);
  }
  assert.ok(sent.at(-1).body.claims.length > 1);
});

test("names are sorted by their bytes", () => {
  assert.deepEqual(inByteOrder(["😀", "～", "a", "B", "a"]), ["B", "a", "～", "😀"]);
});

test("validity is at most one TTL, whatever a node reports", async () => {
  const { clock, session } = fakeSession(({ path }) =>
    path === "renew-batch" ? { claims: [grant("a", 99_000)] } : grant("a", 99_000),
  );
  const remaining = [];
  const call = holdOne(session, "a", options, never, async (lease) => {
    remaining.push(lease.validForMs);
    await pause(clock, 1500);
    remaining.push(lease.validForMs);
    await assert.rejects(lease.save("1", { ttlMs: 1 }), /unknown option 'ttlMs'/);
  });
  await clock.advance(1500);
  await call;
  assert.deepEqual(remaining, [3000, 2500]);
});

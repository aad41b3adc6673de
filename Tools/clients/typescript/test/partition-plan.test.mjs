import assert from "node:assert/strict";
import { test } from "node:test";
import { PartitionPlan } from "../dist/partition-plan.js";

function actions(plan, now) {
  return plan.nextActions(now).map(({ kind, partition }) => `${kind} ${partition}`);
}

/** A worker that runs partition 0, and waits for partition 1. */
function startedPlan() {
  const plan = new PartitionPlan(3, () => 1);
  plan.handleAssignment([0, 1], "1", 0);
  assert.deepEqual(actions(plan, 0), ["acquire 0", "acquire 1"]);
  assert.ok(plan.handleGrant(0, 0));
  assert.deepEqual(actions(plan, 1000), []);
  return plan;
}

test("a wait ends at once, and work after the quiet period", () => {
  const plan = startedPlan();
  plan.handleAssignment([], "2", 2000);
  assert.deepEqual(actions(plan, 2000), ["stop 1"]);
  assert.equal(plan.handleGrant(1, 2001), false);
  assert.equal(plan.deadline, 3000);
  assert.deepEqual(actions(plan, 3000), ["stop 0"]);
});

test("workers that keep changing delay a move by 5 s", () => {
  const plan = startedPlan();
  for (let now = 2000; now < 7000; now += 500) {
    plan.handleAssignment([1], String(now), now);
    assert.deepEqual(actions(plan, now), []);
  }
  assert.deepEqual(actions(plan, 7000), ["stop 0"]);
});

test("a target that shifts under the same workers pauses acquires", () => {
  const plan = startedPlan();
  plan.handleAssignment([0, 1, 2], "1", 2000);
  assert.deepEqual(actions(plan, 2000), []);
  assert.deepEqual(actions(plan, 2020), ["acquire 2"]);
});

test("work that ends by itself runs again after a growing pause", () => {
  const plan = startedPlan();
  for (const [end, next] of [
    [1000, 1100],
    [1100, 1300],
  ]) {
    plan.handleEnd(0, end);
    assert.deepEqual(actions(plan, end), []);
    assert.equal(plan.deadline, next);
    assert.deepEqual(actions(plan, next), ["acquire 0"]);
  }
});

test("the third failure declines a partition, which still runs while it is assigned", () => {
  const plan = startedPlan();
  for (const [end, next, declined] of [
    [1000, 1200, 0n],
    [1200, 1600, 0n],
    [1600, 2400, 1n],
  ]) {
    plan.handleWork(0, "failed", end);
    plan.handleEnd(0, end);
    assert.deepEqual([actions(plan, end), plan.declined, plan.deadline], [[], declined, next]);
    assert.deepEqual(actions(plan, next), ["acquire 0"]);
    plan.handleGrant(0, next);
  }
  assert.deepEqual([actions(plan, 2400), plan.deadline], [[], 32_400]);
  assert.deepEqual([actions(plan, 32_400), plan.declined], [[], 0n]);
});

test("hanging work declines its partition until a minute after its return", () => {
  const plan = startedPlan();
  plan.handleWork(0, "hung", 2000);
  assert.deepEqual([actions(plan, 500_000), plan.declined], [[], 1n]);
  plan.handleEnd(0, 500_000);
  assert.deepEqual([actions(plan, 559_999), plan.declined], [["acquire 0"], 1n]);
  assert.deepEqual([actions(plan, 560_000), plan.declined], [[], 0n]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { createClockState, includingSuspension, SystemClock } from "../dist/clock.js";
import { Heap } from "../dist/heap.js";

test("the clock counts suspension, and ignores a step back", () => {
  let [monotonic, wall] = [0, 5000];
  const now = includingSuspension(
    () => monotonic,
    () => wall,
  );
  assert.equal(now(), 0);
  [monotonic, wall] = [10, 1000];
  assert.equal(now(), 10);
  wall += 60_000;
  assert.equal(now(), 60_010);
});

test("two threads read the same time, whichever of them has seen a step", () => {
  let wall = 5000;
  const state = createClockState();
  const [first, second] = [0, 1].map(() =>
    includingSuspension(
      () => 0,
      () => wall,
      state,
    ),
  );
  first();
  for (const stepMs of [20_000, -20_000]) {
    wall += stepMs;
    assert.equal(second(), 20_000);
  }
  wall += 1000;
  assert.deepEqual([first(), second()], [21_000, 21_000]);
});

test("a distant timer neither overflows nor sleeps through a resume", { timeout: 30_000 }, async () => {
  let time = 0;
  const clock = new SystemClock(() => time);
  const fired = new Promise((resolve) => clock.at(2 ** 40, () => resolve(time)));
  setTimeout(() => {
    time = 2 ** 40;
  }, 10);
  assert.equal(await fired, 2 ** 40);
});

test("the heap stays in order after removals", () => {
  const heap = new Heap();
  const entries = Array.from({ length: 200 }, (_, index) => heap.add((index * 73) % 200));
  for (const entry of entries) if (entry.key % 2 === 1) heap.remove(entry);
  for (let key = 0; key < 200; key += 2) {
    assert.equal(heap.first.key, key);
    heap.remove(heap.first);
  }
  assert.equal(heap.first, undefined);
});

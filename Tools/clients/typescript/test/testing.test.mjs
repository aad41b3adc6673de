import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseLostError } from "leasehold";
import { FakeLease, startServer } from "leasehold/testing";

test("a fake lease saves in a stop, and not after a loss", async () => {
  const lease = new FakeLease({ record: "1", graceMs: 1000 });
  const { signal, stopping, save, check } = lease;
  lease.stop();
  await save(`${lease.record.text}2`);
  assert.deepEqual([stopping.aborted, signal.aborted, lease.isLost], [true, false, false]);
  lease.lose();
  assert.throws(check, LeaseLostError);
  await assert.rejects(save("3"), { reason: "revoked" });
  assert.deepEqual([signal.reason.code, lease.isLost, lease.validForMs, lease.record.text], ["lost", true, 0, "12"]);
});

test("the sleep of a fake lease ends at a stop, and fails after a loss", async () => {
  const lease = new FakeLease({ graceMs: 1000 });
  const sleep = lease.sleep(60_000);
  lease.stop();
  await sleep;
  lease.lose();
  await assert.rejects(lease.sleep(60_000), LeaseLostError);
});

test("a stop interrupts a fake lease without a grace", () => {
  const lease = new FakeLease();
  assert.equal(lease.stopping.aborted, false);
  lease.stop();
  assert.ok(lease.signal.aborted);
});

test("a fake lease is unusable, but not lost, after a release or a transfer", async () => {
  for (const method of ["release", "transfer"]) {
    const lease = new FakeLease();
    await lease[method]("c1");
    assert.throws(lease.check, LeaseLostError);
    assert.deepEqual([lease.signal.aborted, lease.isLost], [true, false]);
  }
});

test("a server that cannot start says why", async () => {
  await assert.rejects(startServer({ program: "/missing/leasehold" }), /install leasehold-server/);
  await assert.rejects(startServer({ program: "false" }), /has ended with 1/);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { createCAReceiver, systemCAVariables } from "../dist/thread/trust.js";

test("the thread gets the system's CAs if the program has them, and none of its other settings", () => {
  for (const [flags, variables] of [
    [["--require", "./preload.cjs", "--use-system-ca"], { PATH: "/bin" }],
    [["--use_system_ca"], {}],
    [[], { NODE_OPTIONS: '--require ./preload.cjs  "--use-system-ca"' }],
    [[], { NODE_USE_SYSTEM_CA: "1" }],
    [["--use-system-ca"], { NODE_OPTIONS: "--no-use-system-ca" }],
  ]) {
    assert.deepEqual(systemCAVariables(flags, variables), { NODE_USE_SYSTEM_CA: "1" });
  }
});

test("the thread does not get the system's CAs if the program lacks them", () => {
  for (const [flags, variables] of [
    [[], {}],
    [[], { NODE_USE_SYSTEM_CA: "0" }],
    [["--no-use-system-ca"], { NODE_USE_SYSTEM_CA: "1" }],
    [["--no-use-system-ca"], { NODE_OPTIONS: "--use-system-ca" }],
    [["--use-openssl-ca"], { NODE_USE_SYSTEM_CA: "1" }],
  ]) {
    assert.deepEqual(systemCAVariables(flags, variables), {});
  }
});

/**
 * Returns the lists that a thread copies, out of those that it receives.
 * @param {string[]} original The default CAs of the thread.
 * @param {string[][]} received
 * @returns {string[][]}
 */
function copiesOf(original, received) {
  const copies = [];
  const receive = createCAReceiver({
    getCACertificates: (type) => (type === "extra" ? ["extra"] : (copies.at(-1) ?? original)),
    setDefaultCACertificates: (certificates) => copies.push(certificates),
  });
  for (const certificates of received) receive(certificates);
  return copies;
}

test("the thread copies no CAs that the program has not replaced", () => {
  // The list is empty under --use-openssl-ca.
  for (const original of [["bundled"], []]) {
    assert.deepEqual(copiesOf(original, [[...original]]), []);
    assert.deepEqual(copiesOf(original, [[...original, "extra"]]), []);
  }
});

test("the thread copies each replacement of the program's CAs", () => {
  const replacements = [["company"], ["company", "extra"], ["bundled"], []];
  assert.deepEqual(copiesOf(["bundled"], [["bundled", "extra"], ...replacements]), replacements);
});

import { randomBytes } from "node:crypto";
import { closeSync, openSync, readSync } from "node:fs";

/** Returns a random ID from 1 to 2^63 - 1. */
export function randomID(): bigint {
  return systemRandomBytes(8).readBigUInt64BE() >> 1n || 1n;
}

/** The generator of `node:crypto` has its state in this process, so all copies of a memory snapshot would share it. */
function systemRandomBytes(count: number): Buffer {
  try {
    const bytes = new Uint8Array(count);
    const file = openSync("/dev/urandom", "r");
    try {
      if (readSync(file, bytes, 0, count, null) === count) return Buffer.from(bytes);
    } finally {
      closeSync(file);
    }
  } catch {
    // Windows has no such file, and a sandbox can forbid it.
  }
  return randomBytes(count);
}

/** A series of request IDs. */
export class Instance {
  readonly id = randomID().toString(16).padStart(16, "0");
  /** In ascending order. */
  readonly unanswered = new Set<number>();
  lastNumber = 0;
}

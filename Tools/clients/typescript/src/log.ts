import { write } from "node:fs";
import { types } from "node:util";
import type { Warning } from "./types.js";

/** Further lines are dropped until standard error accepts the earlier ones. */
const MAX_QUEUED_LINES = 100;

/** The first line is being written. */
const lines: string[] = [];

/** Writes a warning to standard error. Unlike `console.warn`, it does not block the event loop at a full pipe. */
export function logWarning({ kind, message, error }: Warning): void {
  // No call rejects with the error of retried work, so only this shows where it was thrown.
  const stack = kind === "work_failed" && types.isNativeError(error) ? `${error.stack}\n` : "";
  if (lines.length < MAX_QUEUED_LINES && lines.push(`leasehold: ${message}\n${stack}`) === 1) writeNext();
}

function writeNext(): void {
  const line = lines[0];
  if (line === undefined) return;
  // Opening `process.stderr` makes a pipe non-blocking. `process.exit` would wait for a blocked write (rule 7).
  write(process.stderr.fd ?? 2, line, () => {
    lines.shift();
    writeNext();
  });
}

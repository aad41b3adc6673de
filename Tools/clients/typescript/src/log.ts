import { write, writeSync } from "node:fs";
import { types } from "node:util";
import type { Warning } from "./types.js";

/** Further lines are dropped until standard error accepts the earlier ones. */
const MAX_QUEUED_LINES = 100;

/** The lines for a file, whose disk may be slow. The first line is being written. */
const lines: string[] = [];

/** Writes a warning to standard error. Unlike `console.warn`, it does not block the event loop at a full pipe. */
export function logWarning({ kind, message, error }: Warning): void {
  // No call rejects with the error of retried work, so only this shows where it was thrown.
  const stack = kind === "work_failed" && types.isNativeError(error) ? `${error.stack}\n` : "";
  const line = `leasehold: ${message}\n${stack}`;
  // `process.exit` would wait for a write that blocks in the background (rule 7).
  if (stderrHandle()) writeOrDrop(line);
  else if (lines.length < MAX_QUEUED_LINES && lines.push(line) === 1) writeNext();
}

/** Writes to standard error at once. Drops the text if a pipe, a socket or a terminal has no room for it. */
export function writeOrDrop(text: string): void {
  const handle = stderrHandle();
  try {
    // Terminals block, and so does a pipe once a child process has inherited it.
    handle?.setBlocking?.(false);
    writeSync(2, text);
  } catch {
    // Standard error is full or closed.
  }
  if (process.stderr.isTTY) handle?.setBlocking?.(true);
}

/** Node.js has no public way to make a descriptor non-blocking. A file has no handle. */
function stderrHandle() {
  return (process.stderr as { _handle?: { setBlocking?(isBlocking: boolean): void } })._handle;
}

function writeNext(): void {
  const line = lines[0];
  if (line === undefined) return;
  write(2, line, () => {
    lines.shift();
    writeNext();
  });
}

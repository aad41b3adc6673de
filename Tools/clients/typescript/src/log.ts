import { closeSync, constants, fstatSync, openSync, readFileSync, write, writeSync } from "node:fs";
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
  if (!isStderrAFile()) writeOrDrop(line);
  else if (lines.length < MAX_QUEUED_LINES && lines.push(line) === 1) writeNext();
}

/** Writes to standard error at once. Drops the text if a pipe, a socket or a terminal has no room for it. */
export function writeOrDrop(text: string): void {
  try {
    if (isStderrAFile()) writeSync(2, text);
    else if (!writeThroughOwnDescriptor(text)) writeInChangedMode(text);
  } catch {
    // Standard error is full or closed.
  }
}

/** Child processes share the mode of descriptor 2, and fail if it stops blocking. Linux can reopen all but sockets. */
function writeThroughOwnDescriptor(text: string): boolean {
  const flags = constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY;
  const descriptor = orUndefined(() => openSync("/proc/self/fd/2", flags));
  if (descriptor === undefined) return false;
  try {
    writeSync(descriptor, text);
  } finally {
    closeSync(descriptor);
  }
  return true;
}

/** Makes descriptor 2 non-blocking for one write. Node.js has no public way to do that. */
function writeInChangedMode(text: string): void {
  const flags = orUndefined(() => /flags:\s*(\d+)/.exec(readFileSync("/proc/self/fdinfo/2", "utf8"))?.[1]);
  const wasBlocking = (Number.parseInt(flags ?? "0", 8) & constants.O_NONBLOCK) === 0;
  const handle = (process.stderr as { _handle?: { setBlocking?(isBlocking: boolean): void } })._handle;
  handle?.setBlocking?.(false);
  try {
    writeSync(2, text);
  } finally {
    handle?.setBlocking?.(wasBlocking);
  }
}

function isStderrAFile(): boolean {
  return orUndefined(() => fstatSync(2).isFile()) ?? false;
}

function orUndefined<Result>(call: () => Result): Result | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}

function writeNext(): void {
  const line = lines[0];
  if (line === undefined) return;
  write(2, line, () => {
    lines.shift();
    writeNext();
  });
}

// The real timers and clocks. The cluster's time passes even while a test has replaced the global ones.

import { AsyncResource } from "node:async_hooks";
import timers from "node:timers";
import { runInNewContext } from "node:vm";

// Jest replaces only the globals. `node:test` also replaces the functions of this module, so keep them now.
export const { setTimeout, clearTimeout, setImmediate } = timers;
const uptimeSeconds = process.uptime.bind(process);
/**
 * Unlike `performance.now`, it has the same origin on all threads of Node.js. Unlike `process.hrtime`, no fake timers
 * replace it.
 */
export const monotonicNow = (): number => uptimeSeconds() * 1000;
// Jest can replace `Date` before any module loads. A new context has the original.
export const wallNow: () => number = runInNewContext("Date.now");

/** Created with the module, because a program may create its client inside a request. */
const ownContext = new AsyncResource("Leasehold");

/** Starts timers and requests outside the caller's async context, so that they neither join nor retain its trace. */
export function inOwnContext<T>(start: () => T): T {
  return ownContext.runInAsyncScope(start);
}

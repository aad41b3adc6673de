// The real timers and clocks. The cluster's time passes even while a test has replaced the global ones.

import { AsyncResource } from "node:async_hooks";
import { performance } from "node:perf_hooks";
import timers from "node:timers";
import { runInNewContext } from "node:vm";

// Jest replaces only the globals. `node:test` also replaces the functions of this module, so keep them now.
export const { setTimeout, clearTimeout, setImmediate } = timers;
export const monotonicNow: () => number = performance.now.bind(performance);
// Jest can replace `Date` before any module loads. A new context has the original.
export const wallNow: () => number = runInNewContext("Date.now");

/** Created with the module, because a program may create its client inside a request. */
const ownContext = new AsyncResource("Leasehold");

/** Starts timers and requests outside the caller's async context, so that they neither join nor retain its trace. */
export function inOwnContext<T>(start: () => T): T {
  return ownContext.runInAsyncScope(start);
}

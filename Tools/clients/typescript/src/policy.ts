// What an error means, and when to try again. The rules are those of the manual's page "Write a client".

import { LeaseholdError } from "./errors.js";

/** The content of the request is wrong, so every attempt fails. */
const INVALID = new Set([
  "usage",
  "name_invalid",
  "name_reserved",
  "holder_invalid",
  "value_too_long",
  "record_too_long",
  "version_required",
]);
/** The cluster stores these results under the request ID. */
const STORED = new Set([
  "held",
  "ended",
  "claim_unknown",
  "version_mismatch",
  "capacity_mismatch",
  "partition_count_mismatch",
]);
const TRANSIENT = new Set([
  "unreachable",
  "not_ready",
  "overloaded",
  "too_many_connections",
  "request_timeout",
  "outcome_unknown",
]);
/** An endpoint does not accept the client's settings, or the client does not accept the endpoint. */
const SETTINGS = new Set([
  "host_unknown",
  "tls_required",
  "tls_not_spoken",
  "untrusted_node",
  "certificate_invalid",
  "unauthenticated",
]);
/** How far the time for an attempt grows while all nodes are silent. */
const MAX_SILENCE_BACKOFF_MS = 4000;
/** Every node reports these, although their status is 503. */
const CLUSTER_STATES = new Set(["disk_low", "state_full", "quarantined"]);

/**
 * What follows from the error of one attempt:
 * - `conclusive`: it holds for all attempts, so the outcome is known (rule 10).
 * - `transient`: try again.
 * - `endpoint`: try the other endpoints, and fail if all refuse (rule 20).
 * - `final`: fail. An earlier attempt may still take effect.
 */
export function classify(code: string, status = 0): "conclusive" | "transient" | "endpoint" | "final" {
  if (INVALID.has(code) || STORED.has(code)) return "conclusive";
  if (SETTINGS.has(code) || code === "wrong_cluster") return "endpoint";
  return TRANSIENT.has(code) || (status >= 500 && !CLUSTER_STATES.has(code)) ? "transient" : "final";
}

/** Returns the stable code of an error, or an empty string if it has none. */
export function codeOf(error: unknown): string {
  return error instanceof LeaseholdError ? error.code : "";
}

/** Returns the message of anything that was thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Whether a request has failed because of an outage, which a waiter sits out. */
export function isOutage(code: string): boolean {
  return (
    TRANSIENT.has(code) ||
    CLUSTER_STATES.has(code) ||
    ["wrong_cluster", "wrong_identity", "request_expired", "internal"].includes(code)
  );
}

/** Whether no retry can make a request succeed. */
export function isInvalid(code: string): boolean {
  return INVALID.has(code) || code === "ttl_out_of_range" || code === "partition_count_mismatch";
}

/** Whether the cluster refuses the client's identity or settings. */
export function isRefusal(code: string): boolean {
  return SETTINGS.has(code) || code === "denied";
}

/** Returns why a claim has ended, or undefined if the error says nothing about that. */
export function endReason(error: unknown): string | undefined {
  if (!(error instanceof LeaseholdError) || (error.code !== "ended" && error.code !== "claim_unknown")) return;
  return typeof error.details.reason === "string" ? error.details.reason : error.code;
}

/** For how long a node may be silent before the next one is tried (rule 5). */
export function silenceFor(ttlMs: number): number {
  return Math.max(50, Math.min(1000, ttlMs / 10));
}

/** Returns a random pause that doubles with each failure (rule 6). */
export function backoff(failures: number, shortestMs: number, longestMs: number, random = Math.random): number {
  return Math.min(longestMs, shortestMs * 2 ** (failures - 1)) * (0.5 + random() / 2);
}

/** Returns for how long an attempt may be silent after that time has doubled, up to a tenth of the TTL (rule 6). */
export function silenceBackoff(doublings: number, shortestMs: number, ttlMs = Infinity): number {
  const longestMs = Math.min(shortestMs * 2 ** doublings, MAX_SILENCE_BACKOFF_MS, ttlMs / 10);
  const fromMs = Math.max(shortestMs, longestMs / 2);
  return fromMs + Math.random() * Math.max(0, longestMs - fromMs);
}

/** Returns the items in random order (rule 22). */
export function shuffled<T>(items: readonly T[]): T[] {
  const result: T[] = [];
  for (const item of items) result.splice(Math.floor(Math.random() * (result.length + 1)), 0, item);
  return result;
}

// What an error means, and when to try again. The rules are in Tests/EndToEnd/conformance/RULES.md.

import { inspect } from "node:util";
import type { ErrorCode, LossReason } from "./codes.js";
import { LeaseholdError, LeaseLostError, type Revocation } from "./errors.js";
import { parseRevocation, type Response } from "./wire.js";

/** How far the time for an attempt grows while all nodes are silent. */
const MAX_SILENCE_BACKOFF_MS = 4000;
/** The longest silence that a renewal accepts. A node that runs answers within this time. */
const MAX_PATIENCE_MS = 10_000;
/** The longest time that `Retry-After` can ask for. */
const MAX_RETRY_AFTER_MS = 8000;
/** After an attempt of this length, the failures of work count from the start (rule 28). */
export const HEALTHY_ATTEMPT_MS = 30_000;

/**
 * What follows from the error of one attempt:
 * - `conclusive`: it holds for all attempts, so the outcome is known (rule 10).
 * - `transient`: try again.
 * - `endpoint`: try the other endpoints, and fail if all refuse (rule 20).
 * - `final`: fail. An earlier attempt may still take effect.
 */
export function classify(error: LeaseholdError, status = 0): "conclusive" | "transient" | "endpoint" | "final" {
  const { code, errorClass } = error;
  if (code === "held" || errorClass === "ended" || (errorClass === "final" && status < 500)) return "conclusive";
  // All nodes have the same rights, but each has its own settings.
  if ((errorClass === "access" && code !== "denied") || code === "wrong_cluster") return "endpoint";
  return isOutage(error) ? "transient" : "final";
}

export function codeOf(error: unknown): ErrorCode | undefined {
  return error instanceof LeaseholdError ? error.code : undefined;
}

/** Returns the message of anything that was thrown. Under Jest, the errors of Node.js are no instances of `Error`. */
export function messageOf(error: unknown): string {
  const message = (error as Partial<Error> | undefined)?.message ?? error;
  return typeof message === "string" ? message : inspect(error);
}

export function isOutage(error: unknown): boolean {
  return error instanceof LeaseholdError && (error.errorClass === "unavailable" || error.errorClass === "unknown");
}

/** Whether waiting cannot help (rule 26). Credentials that the cluster has accepted before may soon be replaced. */
export function endsStandby(error: unknown, wasAccepted: boolean): boolean {
  if (!(error instanceof LeaseholdError)) return true;
  return error.errorClass === "final" || (error.errorClass === "access" && !wasAccepted);
}

/** Returns why the cluster has ended a claim, or undefined if the error says nothing about that. */
export function endReason(error: unknown): LossReason | undefined {
  if (!(error instanceof LeaseholdError) || error.errorClass !== "ended" || error instanceof LeaseLostError) return;
  return (typeof error.details.reason === "string" ? error.details.reason : error.code) as LossReason;
}

/** What a response says about a claim that can no longer be renewed. */
export interface ClaimEnd {
  readonly reason: LossReason;
  readonly revocation?: Revocation | undefined;
  /** Set if the claim was revoked, and has not ended yet. */
  readonly remainingMs?: number | undefined;
}

/** Returns undefined if the error says nothing about the end of a claim. */
export function claimEndOf(error: unknown): ClaimEnd | undefined {
  const reason = endReason(error);
  if (reason !== "revoked") return reason && { reason };
  const { details } = error as LeaseholdError;
  const remainingMs = Number.isSafeInteger(details.remaining_ms) ? (details.remaining_ms as number) : undefined;
  return { reason, revocation: parseRevocation(details), remainingMs };
}

/** For how long a node may be silent before the next one is tried (rule 5). */
export function silenceFor(ttlMs: number): number {
  return Math.max(50, Math.min(1000, ttlMs / 10));
}

/** How long a renewal waits for a node. More attempts would add to the load of a cluster that is only slow. */
export function patienceFor(ttlMs: number, validForMs = Infinity): number {
  return Math.max(50, Math.min(MAX_PATIENCE_MS, ttlMs / 5, validForMs / 3));
}

/** Returns a random pause that doubles with each failure (rule 6). */
export function backoff(failures: number, shortestMs: number, longestMs: number, random = Math.random): number {
  return Math.min(longestMs, shortestMs * 2 ** (failures - 1)) * (0.5 + random() / 2);
}

/** Returns the time for which an overloaded node asks the client to pause, or 0. */
export function retryAfterMs(error: LeaseholdError, { status, headers }: Response): number {
  const text = String(headers["retry-after"]);
  const isOverloaded = status === 429 && error.code === "overloaded";
  return isOverloaded && /^\d{1,9}$/.test(text) ? Math.min(Number(text) * 1000, MAX_RETRY_AFTER_MS) : 0;
}

/** Returns the pause after work has failed or hung (rule 28). */
export function failurePause(failures: number, random = Math.random): number {
  return backoff(failures, 200, 30_000, random);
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

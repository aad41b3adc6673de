// Says why work has failed, for its release. The message of an error can hold secrets, so it is never used (rule 12).

import { LeaseLostError } from "./errors.js";
import { codeOf, messageOf } from "./policy.js";

/** The cluster keeps no more of a reason. */
const MAX_REASON_LENGTH = 128;

/** Names the class of anything that was thrown. Only for a `DOMException`, the `name` stands for the class. */
export function errorType(error: unknown): string {
  if (error === null || error === undefined) return String(error);
  try {
    const name: unknown = Object.getPrototypeOf(error)?.constructor?.name;
    if (name === "DOMException") return String((error as Error).name);
    return typeof name === "string" && name ? name : typeof error;
  } catch {
    // A getter or a proxy of the program must not prevent the release.
    return typeof error;
  }
}

/** Says why a job was stopped, given the reason of its signal. That can be any error of the program. */
export function stopReason(cause: unknown): string {
  if (cause instanceof LeaseLostError)
    return `stopped: the lease was ${cause.reason === "revoked" ? "revoked" : "lost"}`;
  return `stopped: ${codeOf(cause) === "stopped" ? messageOf(cause) : "the call was cancelled"}`;
}

/** Returns the header for the reason of a failure. Any node and any proxy accepts its value. */
export function reasonHeaders(reason = ""): Record<string, string> {
  const value = reason
    .replace(/[^ -~]/gu, "?")
    .slice(0, MAX_REASON_LENGTH)
    .trim();
  return value ? { "Leasehold-Failure-Reason": value } : {};
}

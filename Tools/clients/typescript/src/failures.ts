// Chooses the failure that explains a request or a loss best.

import type { ErrorCode } from "./codes.js";
import { type FailedAttempt, LeaseholdError } from "./errors.js";

/** A later kind explains more: if two of three nodes are down, the answer of the third one is the cause. */
const KINDS = [
  "connection",
  "silence",
  "unresolved",
  "refused",
  "other_program",
  "wrong_port",
  "not_ready",
  "node",
  "no_leader",
  "wrong_cluster",
  "other_version",
  "tls",
  "unauthenticated",
  "no_quorum",
] as const;

export type FailureKind = (typeof KINDS)[number];

const KINDS_OF_CODES: Partial<Record<ErrorCode, FailureKind>> = {
  wrong_cluster: "wrong_cluster",
  tls_required: "tls",
  tls_not_enabled: "tls",
  untrusted_node: "tls",
  unauthenticated: "unauthenticated",
  not_ready: "not_ready",
  no_quorum: "no_quorum",
};

/** An endpoint has no answer from the cluster. */
export class UnreachableError extends LeaseholdError {
  readonly kind: FailureKind;

  constructor(kind: FailureKind, message: string, options?: { cause: unknown }) {
    super("unreachable", message, options);
    this.kind = kind;
  }
}

export function kindOf(error: LeaseholdError): FailureKind {
  return error instanceof UnreachableError ? error.kind : (KINDS_OF_CODES[error.code] ?? "node");
}

export function isLeaderless(error: LeaseholdError): boolean {
  return ["no_leader", "not_ready", "no_quorum"].includes(kindOf(error));
}

export function silenceError(address: string): LeaseholdError {
  const advice = "run leasehold status, and check that no firewall drops the packets";
  return new UnreachableError("silence", `no answer from ${address} in time; ${advice}`);
}

export function pauseError(address: string): LeaseholdError {
  const cause = "this process was paused, or its event loop was blocked";
  const advice = "allow a longer wait or timeout";
  return new UnreachableError("silence", `no answer from ${address} was read in time: ${cause}; ${advice}`);
}

export interface Failure {
  /** The URL of the endpoint. */
  readonly node: string;
  /** The index of the endpoint. The pools of a lone endpoint have the same URL. */
  readonly endpoint: number;
  readonly error: LeaseholdError;
  /** Marks a silence so short that the node may still repeat its last answer. */
  readonly isPremature?: boolean;
}

/** The newest failure of each endpoint. */
export class Failures {
  readonly #newest = new Map<number, Failure>();

  record(failure: Failure): void {
    if (failure.isPremature && this.#newest.has(failure.endpoint)) return;
    this.#newest.delete(failure.endpoint);
    this.#newest.set(failure.endpoint, failure);
  }

  /** Among failures of one kind, it is the newest. */
  get mostTelling(): Failure | undefined {
    const rank = ({ error }: Failure) => KINDS.indexOf(kindOf(error));
    return [...this.#newest.values()].sort((a, b) => rank(a) - rank(b)).at(-1);
  }

  /** Returns how many endpoints have last failed in this way. */
  count(kind: FailureKind): number {
    return [...this.#newest.values()].filter(({ error }) => kindOf(error) === kind).length;
  }

  /** Explains why a lease was not renewed (rule 24). */
  explainLoss(): FailedAttempt | undefined {
    const failure = this.mostTelling;
    if (!failure) return undefined;
    const { node, error } = failure;
    const other = error.code === "unreachable" ? error.code : "unconfirmed";
    return { cause: isLeaderless(error) ? "no_leader" : other, node, error: error.message };
  }
}

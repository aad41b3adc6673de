import type { ErrorClass, ErrorCode, LossReason } from "./codes.js";

/** The errors that the client creates itself, unless they are final. Those of the cluster bring their class. */
const OWN_CLASSES: Partial<Record<ErrorCode, ErrorClass>> = {
  certificate_invalid: "access",
  tls_not_enabled: "access",
  tls_required: "access",
  unauthenticated: "access",
  untrusted_node: "access",
  cluster_rolled_back: "busy",
  held: "busy",
  paused: "busy",
  no_quorum: "unavailable",
  unreachable: "unavailable",
  wrong_cluster: "unavailable",
  outcome_unknown: "unknown",
  lost: "ended",
};

/** A call failed. It changed nothing, unless the class is `unknown` or the lease was lost meanwhile. */
export class LeaseholdError extends Error {
  override name = "LeaseholdError";
  /** The stable code, such as `unreachable` or `denied`. */
  readonly code: ErrorCode;
  /** What a caller can do about the error. */
  readonly errorClass: ErrorClass;
  /** Further keys of the cluster's response, such as `remaining_ms`, or `by` and `note` with the code `paused`. */
  readonly details: Readonly<Record<string, unknown>>;

  constructor(
    code: ErrorCode,
    message: string,
    options: { errorClass?: ErrorClass; details?: Record<string, unknown>; cause?: unknown } = {},
  ) {
    super(message, options);
    this.code = code;
    this.errorClass = options.errorClass ?? OWN_CLASSES[code] ?? "final";
    this.details = options.details ?? {};
  }
}

/** Another client holds the lease, and the wait has ended. */
export class HeldError extends LeaseholdError {
  override name = "HeldError";
  declare readonly code: "held";
  /** The label of the holder, if it is known. */
  readonly holder: string | undefined;

  constructor(message: string, details: Record<string, unknown> = {}) {
    super("held", message, { details });
    this.holder = typeof details.holder === "string" ? details.holder : undefined;
  }
}

const LOSS_EXPLANATIONS = new Map([
  ["expired_locally", "no renewal was confirmed before the TTL had passed"],
  ["process_paused", "the process was paused or its event loop was blocked, so it was not renewed in time"],
  ["hung", "its work has hung: it made no progress in time, or has outlasted its grace"],
  ["stopped", "the client was closed, so it was no longer renewed"],
  ["expired", "the cluster received no renewal before the TTL had passed"],
  ["released", "it was released"],
  ["revoked", "an administrator has revoked it"],
  ["transferred", "its holder gave it up by starting a transfer, whatever the result"],
  ["restored", "the cluster was restored from a backup"],
  ["claim_unknown", "the cluster does not know the claim"],
  ["unauthorized", "this client may no longer hold it"],
]);

/** Explains why a lease was not renewed. */
export interface FailedAttempt {
  /** `unconfirmed` means that a node has answered with another error. */
  readonly cause: "unreachable" | "unconfirmed" | "no_leader";
  /** The URL of the endpoint. */
  readonly node: string;
  /** What went wrong there, for people. */
  readonly error: string;
}

const CAUSES = {
  unreachable: "no node answered",
  unconfirmed: "the cluster was reachable, but confirmed nothing",
  no_leader: "the cluster had no leader",
};

/** Who has revoked a lease, and why. */
export interface Revocation {
  /** The verified identity of the administrator, or else the name that they have given. */
  readonly by: string;
  /** Undefined if they have given no reason. */
  readonly note: string | undefined;
}

export function attribution({ by, note }: Revocation): string {
  return note ? `by ${by}: ${note}` : `by ${by}`;
}

/** What is known about a loss besides its reason. */
export interface LossDetails {
  lastAttempt?: FailedAttempt | undefined;
  revocation?: Revocation | undefined;
}

/** The lease was lost while it was in use. If the work failed too, its error is the `cause`. */
export class LeaseLostError extends LeaseholdError {
  override name = "LeaseLostError";
  declare readonly code: "lost";
  /** The name of the lease. */
  readonly leaseName: string;
  /** Why it was lost, such as `expired_locally`, `process_paused` or `revoked`. */
  readonly reason: LossReason;
  /** Why the renewals have failed, if the reason is `expired_locally`. */
  readonly lastAttempt: FailedAttempt | undefined;
  /** Who has revoked the lease and why, if the reason is `revoked` and the cluster has said so. */
  readonly revocation: Revocation | undefined;

  constructor(leaseName: string, reason: LossReason, options?: LossDetails & { cause?: unknown }) {
    const revocation = options?.revocation;
    const explanation = revocation ? `it was revoked ${attribution(revocation)}` : LOSS_EXPLANATIONS.get(reason);
    const last = options?.lastAttempt;
    const detail = last ? `: ${CAUSES[last.cause]} (last attempt at ${last.node}: ${last.error})` : "";
    super("lost", `the lease ${leaseName} was lost: ${explanation ?? reason}${detail}`, options);
    this.leaseName = leaseName;
    this.reason = reason;
    this.lastAttempt = last;
    this.revocation = revocation;
  }
}

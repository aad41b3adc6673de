/** A call failed. It changed nothing, unless the code is `outcome_unknown`. */
export class LeaseholdError extends Error {
  override name = "LeaseholdError";
  /** The stable code, such as `unreachable` or `denied`. */
  readonly code: string;
  /** Further keys of the cluster's response, such as `remaining_ms`. */
  readonly details: Readonly<Record<string, unknown>>;

  constructor(code: string, message: string, options: { details?: Record<string, unknown>; cause?: unknown } = {}) {
    super(message, options);
    this.code = code;
    this.details = options.details ?? {};
  }
}

/** Another client holds the lease, and the wait has ended. */
export class HeldError extends LeaseholdError {
  override name = "HeldError";
  declare readonly code: "held";
  /** The label of the holder. It is unknown after a wait. */
  readonly holder: string | undefined;

  constructor(message: string, details: Record<string, unknown> = {}) {
    super("held", message, { details });
    this.holder = typeof details.holder === "string" ? details.holder : undefined;
  }
}

const LOSS_EXPLANATIONS = new Map([
  ["expired_locally", "no renewal was confirmed before the TTL had passed"],
  ["expired", "the cluster received no renewal before the TTL had passed"],
  ["released", "it was released"],
  ["revoked", "an administrator has revoked it"],
  ["broken", "an administrator has ended it"],
  ["transferred", "it was transferred to another client"],
  ["restored", "the cluster was restored from a backup"],
  ["claim_unknown", "the cluster does not know the claim"],
  ["unauthorized", "this client may no longer hold it"],
]);

/** The lease was lost while it was in use. If the work failed too, its error is the `cause`. */
export class LeaseLostError extends LeaseholdError {
  override name = "LeaseLostError";
  declare readonly code: "lost";
  /** The name of the lease. */
  readonly leaseName: string;
  /** Why it was lost, such as `expired_locally`, `revoked` or `broken`. */
  readonly reason: string;

  constructor(leaseName: string, reason: string, options?: { cause?: unknown }) {
    super("lost", `the lease ${leaseName} was lost: ${LOSS_EXPLANATIONS.get(reason) ?? reason}`, options);
    this.leaseName = leaseName;
    this.reason = reason;
  }
}

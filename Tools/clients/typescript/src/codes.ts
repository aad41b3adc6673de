/**
 * What a caller can do about an error:
 * - `final`: no retry helps.
 * - `access`: the identity or the settings are refused.
 * - `busy`: a refusal that waiting can cure.
 * - `unavailable`: nothing has happened. Repeat the call.
 * - `unknown`: the request may have taken effect, or may still do so.
 * - `ended`: the claim is gone.
 */
export type ErrorClass = (typeof ERROR_CLASSES)[number];

export const ERROR_CLASSES = ["final", "access", "busy", "unavailable", "unknown", "ended"] as const;

/** The stable code of an error. A newer cluster can report further codes, so decide by the class where you can. */
export type ErrorCode =
  | "already_done"
  | "attempts_exhausted"
  | "budget_exceeded"
  | "capacity_mismatch"
  | "certificate_invalid"
  | "claim_unknown"
  | "cluster_rolled_back"
  | "deadlock"
  | "denied"
  | "disk_low"
  | "held"
  | "host_unknown"
  | "internal"
  | "key_reused"
  | "lost"
  | "malformed"
  | "moved"
  | "name_invalid"
  | "no_quorum"
  | "not_found"
  | "not_ready"
  | "not_supported"
  | "outcome_unknown"
  | "overloaded"
  | "partition_count_mismatch"
  | "paused"
  | "quarantined"
  | "quota_exceeded"
  | "request_expired"
  | "request_timeout"
  | "stale_token"
  | "state_full"
  | "stopped"
  | "tls_not_enabled"
  | "tls_required"
  | "tls_unavailable"
  | "too_large"
  | "transfer_refused"
  | "ttl_out_of_range"
  | "unauthenticated"
  | "unreachable"
  | "unrecognized"
  | "untrusted_node"
  | "usage"
  | "version_mismatch"
  | "version_required"
  | "wrong_cluster";

/** Why a claim has ended. A newer cluster can report further reasons. */
export type LossReason =
  | "expired_locally"
  | "process_paused"
  | "hung"
  | "stopped"
  | "expired"
  | "released"
  | "cancelled"
  | "revoked"
  | "transferred"
  | "restored"
  | "claim_unknown"
  | "unauthorized";

import { ClusterClient } from "./client.js";
import type { ClientOptions } from "./types.js";

export type { ErrorClass, ErrorCode, LossReason } from "./codes.js";
export { type FailedAttempt, HeldError, LeaseholdError, LeaseLostError, type Revocation } from "./errors.js";
export type {
  AcquiredLease,
  AcquireOptions,
  CallOptions,
  ClientOptions,
  Data,
  DeleteRecordOptions,
  JobOptions,
  JobPeriod,
  JobResult,
  JobRun,
  LeadOptions,
  Lease,
  LeaseChange,
  LeaseHolder,
  LeaseOptions,
  LeaseRecord,
  LeaseStatus,
  ObservedHolder,
  Partition,
  PartitionOptions,
  Pause,
  PutRecordOptions,
  RegisterOptions,
  Registration,
  ResyncRequired,
  TokenStatus,
  Warning,
  WatchEvent,
  WatchOptions,
} from "./types.js";

/**
 * A client of one Leasehold cluster. Create one, and share it. It keeps the process alive only while a call runs or a
 * lease is held. The type has no private members, so a test can pass an object of its own.
 *
 * A call rejects with a `LeaseholdError`, with a `TypeError` or `RangeError` for a wrong argument or an unknown
 * option, with the reason of its `signal`, or with the error of its work.
 */
export interface Client extends Pick<ClusterClient, keyof ClusterClient> {}

export const Client: {
  /**
   * Creates a client. It connects at its first call.
   * @throws `TypeError` or `RangeError` for a wrong setting; `tls_required` if a credential would travel unencrypted.
   */
  new (options?: ClientOptions): Client;
  readonly prototype: Client;
} = ClusterClient;

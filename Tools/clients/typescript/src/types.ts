/// <reference lib="esnext.disposable" preserve="true" />

// The options and results of the public interface. They need no types of Node.js.

import type { LeaseLostError, Revocation } from "./errors.js";

/** A value or the content of a record. A string is stored as UTF-8. */
export type Data = string | Uint8Array;

/** The last arguments of a call that runs work: the work, with or without options before it. */
export type WorkArguments<Options, Work> = [work: Work] | [options: Options, work: Work];

/** How a client connects. An option takes precedence over its environment variable. */
export interface ClientOptions {
  /**
   * Up to 32 nodes as `HOST[:PORT[:HTTP_PORT]]`, or URLs of gateways and proxies, which take precedence. A string
   * separates them by commas. Default: `LEASEHOLD_ENDPOINTS`, or else the cluster of `leasehold dev`.
   */
  endpoints?: string | readonly string[] | undefined;
  /** A folder with `ca.crt`, and optionally `tls.crt` and `tls.key`, read for each connection. Default: `LEASEHOLD_TLS`. */
  tls?: string | undefined;
  /** A file with a credential, read for each request. Default: `LEASEHOLD_CREDENTIAL_FILE`. */
  credentialFile?: string | undefined;
  /** The time for one request with all its retries. Default: 10,000. */
  requestTimeoutMs?: number | undefined;
  /** The label that others see as the holder, 1 to 255 bytes. Default: `HOST:PID`. */
  holder?: string | undefined;
  /**
   * Receives losses, and failures that the client retries. Its errors are ignored. Default: a line on standard
   * error, with the prefix `leasehold:`.
   */
  onWarning?: ((warning: Warning) => void) | undefined;
}

/** A problem that no call reports, or not yet. */
export interface Warning {
  /**
   * What has happened. `work_still_running` follows a loss if the work outlasts the delay of `onLoss`. It also reports
   * overdue work, whose lease is still renewed, and then repeats at growing intervals. At `close`, it reports each
   * lease from `acquire` that was not released.
   */
  readonly kind:
    | "lost"
    | "work_failed"
    | "work_still_running"
    | "request_failed"
    | "success_not_recorded"
    | "implausible_next_run";
  /** The name of the lease or group, or the prefix of a watch. Empty for a warning about credentials or certificates. */
  readonly leaseName: string;
  /** A complete description for people. */
  readonly message: string;
  /** What the work has thrown, or the `LeaseholdError` behind the warning, if there is one. */
  readonly error: unknown;
}

/** The options of every call. */
export interface CallOptions {
  /** Cancels the call. */
  signal?: AbortSignal | undefined;
}

/** The options of every call that holds leases. */
export interface HolderOptions extends CallOptions {
  /** How long a lease outlives a dead holder: from 500 ms to 24 hours. Default: 15,000. */
  ttlMs?: number | undefined;
}

/** The options of a claim with a value. */
export interface ValueOptions extends HolderOptions {
  /** Data that others can read, such as an address: at most 4 KiB. */
  value?: Data | undefined;
}

/** The options of `register`. */
export interface RegisterOptions extends ValueOptions {
  /** How long a disruption budget counts a lost member as unavailable: at most 24 hours. Default: 600,000. */
  replacementTimeoutMs?: number | undefined;
}

/** The options of `acquire`. Its signal cancels only the wait. */
export interface AcquireOptions extends ValueOptions {
  /** The longest time in the queue and in outages, or `Infinity`. Default: 0. */
  waitMs?: number | undefined;
  /** The size of a semaphore, or `"shared"` for a reader. Default: 1, an exclusive lease. */
  capacity?: number | "shared" | undefined;
  /** How long the lease stays blocked after it has expired: at most 24 hours. Default: 0. */
  lockDelayMs?: number | undefined;
}

/** The options of every call that runs work under a lease. Its signal begins an orderly stop. */
export interface WorkOptions extends HolderOptions {
  /**
   * How long the work may continue after `stopping` without an interruption. Then the lease is unusable except for
   * one save, and the work is overdue unless it returns within 1 s. Overdue work sees the loss `hung`, but its lease is
   * still renewed.
   * Default: 0, so an orderly stop interrupts at once, and the work is overdue after 10 s.
   */
  graceMs?: number | undefined;
  /**
   * The lease is lost as `hung`, and no longer renewed, after this long without a `check` or `save` on a usable lease.
   * That also applies to overdue work, and after `close`. Default: no limit, so it is renewed until the work returns.
   */
  progressTimeoutMs?: number | undefined;
  /**
   * What happens at a loss, even if the work has returned: a call of this function, or the exit of the process with
   * status 79. Default: `"wait"`, which only warns if the work still runs after 10 s. It runs on the event loop, so
   * it cannot end a synchronous step.
   */
  onLoss?: "wait" | "exit" | ((loss: LeaseLostError) => unknown) | undefined;
  /** Delays `onLoss`, which then acts only if the work still runs. Default: 0, or 10,000 for `"wait"`. */
  onLossAfterMs?: number | undefined;
}

/** The options of the calls that run their work again. */
export interface RetryOptions {
  /** Whether work that fails or hangs runs again after a pause, or ends the call. Default: `"retry"`. */
  onError?: "retry" | "stop" | undefined;
}

/** The options of `withLease` and `withLeases`. */
export interface LeaseOptions extends AcquireOptions, WorkOptions {}

/** The options of `lead`. */
export interface LeadOptions extends Omit<LeaseOptions, "waitMs" | "capacity">, RetryOptions {}

/** A period of the calendar. A number is in milliseconds: whole minutes that divide a day. Weeks begin on Monday. */
export type JobPeriod = number | "day" | "week" | "month";

/** The options of `runJob`. It needs either `oncePer` or `onceFor`. */
export interface JobOptions extends WorkOptions {
  /**
   * The occurrence is the period of the latest firing. Without `at`, it is the period in which the call starts. In both
   * cases, a call may start early by a tenth of the period, and at most a minute.
   */
  oncePer?: JobPeriod | undefined;
  /**
   * When the schedule fires: `22:00` for a day or less, `Sun 22:00` for a week, or `28 22:00` for a month. With it, a
   * late retry cannot cancel the next run. A period above an hour needs it.
   */
  at?: string | undefined;
  /**
   * The time zone of your scheduler, such as `Europe/Berlin`. `at` needs it. Default without `at`: UTC. `EST`, `MST`,
   * `GMT` and names that tzdata lacks, such as `BST`, are refused. The rules of the zone come from Node.js.
   */
  zone?: string | undefined;
  /** The name of the occurrence, such as `2026-Q4`: 1 to 64 bytes. Never use a name again for a later run. */
  onceFor?: string | undefined;
  /**
   * With `onceFor`, when your scheduler fires next, so that the cluster notices a missed run. The time until then is
   * the job's period, from 1 minute to 366 days. Null means that there is no next run. A time in the past, or over
   * nine years away, causes a warning. After a time in the past, the default wait is a day.
   */
  nextRun?: Date | null | undefined;
  /** After this many failed runs of the occurrence, calls fail with `attempts_exhausted`. Default: no limit. */
  maxAttempts?: number | undefined;
  /** Runs the work whatever has happened before. The run neither completes the occurrence nor counts as an attempt. */
  force?: boolean | undefined;
  /** How long to wait for another run, and through outages. Default: one period, or one day if the job has none. */
  waitMs?: number | undefined;
}

/** The job has run here, or was skipped because an earlier run has succeeded. */
export type JobResult<T> =
  | { readonly ran: true; readonly occurrence: string; readonly value: T }
  | { readonly ran: false; readonly occurrence: string; readonly skippedBy: JobRun };

/** A successful run of a job. If the cluster remembers only its occurrence, `holder` is empty, and all numbers are 0. */
export interface JobRun extends Pick<LeaseHolder, "token" | "claimID"> {
  /** The label of the client that has done the work. */
  readonly holder: string;
  readonly grantedAt: Date;
  readonly endedAt: Date;
}

/** The options of `runPartitions`. */
export interface PartitionOptions extends WorkOptions, RetryOptions {
  /** The number of partitions, from 1 to 4,096. All workers must use the same. */
  count: number;
}

/** The options of `putRecord`. */
export interface PutRecordOptions extends CallOptions {
  /** The version that the write replaces. Without it, the record must not exist. */
  version?: bigint | undefined;
  /** Deletes the record after this long without a holder or a write: from 1 s to 366 days, or 0 for never. */
  ttlMs?: number | undefined;
}

/** The options of `deleteRecord`. */
export interface DeleteRecordOptions extends CallOptions {
  /** The version that the record must have. */
  version: bigint;
}

/** The options of `watch`. */
export interface WatchOptions extends CallOptions {
  /** The `position` of an event or a read. Default: the time at which the iteration begins. */
  after?: string | undefined;
}

/** A lease that this process holds. Use it only until the work has returned. */
export interface Lease {
  /** The name of the lease. */
  readonly name: string;
  /** The fencing token. Send it with every write, and let the resource refuse lower ones. */
  readonly token: bigint;
  /** Identifies this hold on the lease: a text such as `c173`, as in `leasehold get --wide`. */
  readonly claimID: string;
  /**
   * Interrupts the work: at a loss, with a `LeaseLostError` as its reason, and before each release or transfer. In an
   * orderly stop, and after `leasehold revoke --grace`, it aborts at once unless the call has a `graceMs`.
   */
  readonly signal: AbortSignal;
  /** Asks the work to finish: at a move, a cancellation, a revocation or `close`, and whenever `signal` aborts. */
  readonly stopping: AbortSignal;
  /** Whether the lease was lost, its grace has ended, or its work is overdue. A release and a transfer are no losses. */
  readonly isLost: boolean;
  /** The occurrence, if this is the lease of a job. */
  readonly occurrence: string | undefined;
  /** The record as of the grant, or of the last `save` or `reload`. */
  readonly record: LeaseRecord | undefined;
  /** How much longer the lease is valid without a renewal. It is 0 after a loss or the release. */
  readonly validForMs: number;
  /**
   * Throws `LeaseLostError` if the lease is lost. It reads the clock, so it also works in code that never yields.
   * It passes in an orderly stop, and in the time that `leasehold revoke --grace` adds. If it passes, it counts as
   * progress.
   */
  check(): void;
  /**
   * Sleeps for a time, or until the work is asked to stop. It does not count as progress.
   * @throws `LeaseLostError` as `check` does. The reason of `signal` after a stop without a `graceMs`.
   */
  sleep(ms: number): Promise<void>;
  /**
   * Writes the record, at most 16 KiB. Saves take turns, and still work in an orderly stop. In an outage, a save
   * retries while the lease is valid, for one TTL at most. After a loss, the next holder may find either record.
   * The first save after the end of a grace, or of overdue work, succeeds while the lease is renewed. Later ones fail.
   * @throws `LeaseLostError`; `version_mismatch` if another holder of a shared lease has saved first.
   */
  save(content: Data, options?: CallOptions): Promise<void>;
  /** Reads the record again, for example after `version_mismatch`. */
  reload(options?: CallOptions): Promise<LeaseRecord | undefined>;
  /**
   * Changes the value that others can read, at most 4 KiB.
   * @throws `LeaseLostError`
   */
  update(value: Data, options?: CallOptions): Promise<void>;
  /**
   * Gives the lease to a claim in its queue, and returns the new token. Stop using the resource first. If the lease is
   * paused, it stays held. Otherwise both signals abort before the request is sent, and the lease stays unusable even
   * if the transfer fails.
   * @throws `paused`; `transfer_refused`; `LeaseLostError`
   */
  transfer(claimID: string): Promise<bigint>;
}

/** The lease of one partition of a group. */
export interface Partition extends Lease {
  /** From 0 to `count` - 1. */
  readonly number: number;
}

/**
 * A lease from `acquire`. It is renewed until `release`, or until the client closes. After `close`, it stays usable
 * until its validity ends, and is then lost as `stopped`.
 */
export interface AcquiredLease extends Lease {
  /** Aborts both signals, and releases the lease. Call it after a loss too. It can be repeated, and never rejects. */
  release(): Promise<void>;
  /** Releases the lease at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** What `Client.check` returns for a current token. */
export interface TokenStatus {
  /** How much longer its lease is valid without a renewal. */
  readonly validForMs: number;
}

/** This process as a member of a service. */
export interface Registration {
  /** Aborts when the call is cancelled, if the cluster refuses the first registration, and after the work. */
  readonly signal: AbortSignal;
  /**
   * Changes the member's value, at most 4 KiB. Resolves to whether the cluster has confirmed it. If not, the client
   * publishes the latest value as soon as it can.
   */
  update(value: Data): Promise<boolean>;
}

/** Data that belongs to a lease name, and outlives its holders. */
export interface LeaseRecord {
  /** The name of the lease. */
  readonly name: string;
  /** The stored bytes. */
  readonly content: Uint8Array;
  /** The content, decoded as UTF-8. */
  readonly text: string;
  /** Each write gives the record a higher version. */
  readonly version: bigint;
}

/** A holder of a lease, or a member of a service. */
export interface ObservedHolder {
  /** The holder's label, by default `HOST:PID`. */
  readonly label: string;
  /** The fencing token. */
  readonly token: bigint;
  /** Identifies this hold on the lease. */
  readonly claimID: string;
  /** The holder's value. It is empty if there is none. */
  readonly value: Uint8Array;
  /** The value, decoded as UTF-8. */
  readonly valueText: string;
}

/** A holder at the time of a read. The properties after `remainingMs` are undefined in `members`. */
export interface LeaseHolder extends ObservedHolder {
  /** The time until the claim expires without a renewal. */
  readonly remainingMs: number;
  /** The identity that the cluster has verified. Undefined without authentication. */
  readonly identity: string | undefined;
  /** The occurrence, if the holder runs a job. */
  readonly occurrence: string | undefined;
  /** When it got the lease. */
  readonly grantedAt: Date | undefined;
  /** How long it has held the lease. */
  readonly durationMs: number | undefined;
  /** Set if an administrator has revoked the claim, which has not ended yet. */
  readonly revocation: Revocation | undefined;
}

/** While it lasts, no lease under its prefix is granted. */
export interface Pause {
  /** The beginning of the paused names. */
  readonly prefix: string;
  /** Who has paused them. */
  readonly by: string;
  /** Why, if they have given a reason. */
  readonly note: string | undefined;
  /** When the pause began. */
  readonly pausedAt: Date;
  /** The time until its end. Undefined if only `leasehold resume` ends it. */
  readonly remainingMs: number | undefined;
}

/** The state of a lease at one moment. */
export interface LeaseStatus {
  /** The name of the lease. */
  readonly name: string;
  /** Empty if the lease is free. */
  readonly holders: readonly LeaseHolder[];
  /** The length of the queue. */
  readonly waiterCount: number;
  /** The pauses that apply to the lease. */
  readonly pauses: readonly Pause[];
  /** Pass it to `watch` as `after`, to get every change after this read. */
  readonly position: string;
}

/** A change of a lease, or the notice that changes were missed. */
export type WatchEvent = LeaseChange | ResyncRequired;

/** A claim has joined the queue, got the lease, changed its value, or ended. */
export interface LeaseChange {
  /** What has happened. All kinds after `updated` end the claim. */
  readonly kind:
    | "queued"
    | "granted"
    | "updated"
    | "released"
    | "expired"
    | "cancelled"
    | "revoked"
    | "transferred"
    | "restored";
  /** Pass it to `watch` as `after`, to continue after this event. */
  readonly position: string;
  /** The name of the lease. */
  readonly name: string;
  /** The claim that has changed. */
  readonly claimID: string | undefined;
  /** The fencing token, if the claim has had the lease. */
  readonly token: bigint | undefined;
  /** The label of the claim's holder. */
  readonly holder: string | undefined;
  /** The claim's value. It is empty if the event has none. */
  readonly value: Uint8Array;
  /** The value, decoded as UTF-8. */
  readonly valueText: string;
}

/** Older events have been discarded. Read the leases again, and continue. */
export interface ResyncRequired {
  readonly kind: "resync_required";
  /** Every change after this position follows. */
  readonly position: string;
}

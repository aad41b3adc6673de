// Converts between JSON and the library's types. A parser throws if a response is damaged.

import { types } from "node:util";
import { ERROR_CLASSES, type ErrorCode } from "./codes.js";
import { HeldError, LeaseholdError, type Revocation } from "./errors.js";
import type { Data, JobRun, LeaseHolder, LeaseRecord, Pause } from "./types.js";

export type JSONObject = Record<string, unknown>;

const MAX_VALUE_BYTES = 4096;
const MAX_RECORD_BYTES = 16_384;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** A complete response of a node. */
export interface Response {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: Uint8Array;
}

/** The state of a claim. It waits in the queue if it has no grant. */
export interface ClaimStatus {
  readonly claim: string;
  /** `record` is null if there is none, and undefined if the response does not include it. */
  readonly grant?: { token: bigint; validForMs: number; record: LeaseRecord | null | undefined };
}

export function asObject(value: unknown): JSONObject {
  if (typeof value !== "object" || value === null) throw new TypeError("expected an object");
  return value as JSONObject;
}

export function asArray(value: unknown): unknown[] {
  if (!Array.isArray(value)) throw new TypeError("expected an array");
  return value;
}

export function asString(value: unknown): string {
  if (typeof value !== "string") throw new TypeError("expected a string");
  return value;
}

export function asInteger(value: unknown): number {
  if (!Number.isSafeInteger(value)) throw new TypeError("expected an integer");
  return value as number;
}

/** Checks the decimal digits of a 64-bit integer. */
export function asDigits(value: unknown): string {
  if (typeof value !== "string" || !/^\d{1,20}$/.test(value)) throw new TypeError("expected a 64-bit integer");
  return value;
}

/** Returns the digits of a log index, which `parseBody` leaves as a number unless it is very large. */
export function asLogIndex(value: unknown): string {
  return asDigits(Number.isSafeInteger(value) ? String(value) : value);
}

export function asBigInt(value: unknown): bigint {
  return BigInt(asDigits(value));
}

export function isClaimID(value: unknown): value is string {
  return typeof value === "string" && /^c\d{1,20}$/.test(value);
}

export function asClaimID(value: unknown): string {
  if (isClaimID(value)) return value;
  const advice = /^\d+$/.test(String(value)) ? `, but ${value} is a fencing token` : "";
  throw new TypeError(`expected a claim ID such as "c173"${advice}`);
}

/** The index of the log entry that has created a claim. It orders the queue. */
export function claimIndex(claimID: string): bigint {
  return BigInt(claimID.slice(1));
}

export function optional<T>(value: unknown, parse: (value: unknown) => T): T | undefined {
  return value === null || value === undefined ? undefined : parse(value);
}

export function decodeText(bytes: Uint8Array): string {
  // Most values in a list are empty, and the decoder is slow even for those.
  return bytes.length === 0 ? "" : decoder.decode(bytes);
}

export function parseBody(response: Response): JSONObject {
  // A log index is a JSON number, and can exceed 2^53. Inside a string, the second quote would be escaped.
  // An index below 9e15 is exact as a number. To quote those too would copy every page of a list.
  return asObject(JSON.parse(decodeText(response.body).replace(/"index":\s*(\d{17,}|9\d{15})/g, '"index":"$1"')));
}

/** Without a known class, the status decides (rule 26). An error inside a successful response has no status. */
export function parseError({ error, message, class: reported, ...details }: JSONObject, status = 0): LeaseholdError {
  if (error === "held") return new HeldError(asString(message), details);
  const errorClass = ERROR_CLASSES.find((known) => known === reported) ?? (status >= 500 ? "unknown" : "final");
  return new LeaseholdError(asString(error) as ErrorCode, asString(message), { errorClass, details });
}

/** Converts the properties of an object for `JSON.stringify`: a `bigint` to decimal digits, and bytes to Base64. */
export function toJSON(this: object): JSONObject {
  const convert = (value: unknown) => {
    if (types.isUint8Array(value)) return Buffer.from(value).toString("base64");
    return typeof value === "bigint" ? String(value) : value;
  };
  return Object.fromEntries(Object.entries(this).map(([key, value]) => [key, convert(value)]));
}

/** Lets `JSON.stringify` accept a result. Comparisons and copies do not see the method. */
export function serializable<T extends object>(result: T): T {
  return Object.defineProperty(result, "toJSON", { value: toJSON });
}

/** Reads the bytes under a key, or under `KEY_base64` if they are not UTF-8. */
export function parseBytes(object: JSONObject, key: string): Uint8Array {
  const base64 = optional(object[`${key}_base64`], asString);
  if (base64 !== undefined) return Uint8Array.from(Buffer.from(base64, "base64"));
  const text = optional(object[key], asString);
  return text ? encoder.encode(text) : new Uint8Array();
}

export function makeRecord(name: string, content: Uint8Array, version: bigint): LeaseRecord {
  return serializable({ name, content, text: decodeText(content), version });
}

export function parseRecord(value: unknown): LeaseRecord {
  const record = asObject(value);
  return makeRecord(asString(record.name), parseBytes(record, "content"), asBigInt(record.version));
}

export function parseHolder(element: unknown): LeaseHolder {
  const holder = asObject(element);
  const value = parseBytes(holder, "value");
  return serializable({
    label: asString(holder.holder),
    token: asBigInt(holder.token),
    claimID: asClaimID(holder.claim),
    value,
    valueText: decodeText(value),
    remainingMs: asInteger(holder.remaining_ms),
    identity: optional(holder.identity, asString),
    occurrence: optional(holder.occurrence, asString),
    grantedAt: optional(holder.granted_at_ms, (ms) => new Date(asInteger(ms))),
    durationMs: optional(holder.duration_ms, asInteger),
    revocation: parseRevocation(optional(holder.revocation, asObject) ?? {}),
  });
}

/** Returns undefined if the cluster has named no author. It never throws, because a loss must be reported anyway. */
export function parseRevocation({ by, note }: Readonly<JSONObject>): Revocation | undefined {
  return typeof by === "string" ? { by, note: typeof note === "string" ? note : undefined } : undefined;
}

export function parsePause(element: unknown): Pause {
  const pause = asObject(element);
  return {
    prefix: asString(pause.prefix),
    by: asString(pause.by),
    note: optional(pause.note, asString),
    pausedAt: new Date(asInteger(pause.paused_at_ms)),
    remainingMs: optional(pause.remaining_ms, asInteger),
  };
}

export function parseJobRun(run: JSONObject): JobRun {
  return serializable({
    holder: asString(run.holder),
    token: asBigInt(run.token),
    claimID: asClaimID(run.claim),
    grantedAt: new Date(asInteger(run.granted_at_ms)),
    endedAt: new Date(asInteger(run.ended_at_ms)),
  });
}

export function parseStatus(status: JSONObject, name: string): ClaimStatus {
  if (status.name !== name) throw new TypeError("the response is about another lease");
  const claim = asClaimID(status.claim);
  if ("position" in status) return { claim };
  const record = status.record === null ? null : optional(status.record, parseRecord);
  const validForMs = asInteger(status.valid_ms_from_request);
  return { claim, grant: { token: asBigInt(status.token), validForMs, record } };
}

export function formatDuration(ms: number): string {
  return `${Math.max(0, Math.ceil(ms))}ms`;
}

/** Puts parameters into the query. In a path, proxies would merge the slashes of a name (rule 14). */
export function withQuery(route: string, parameters: Record<string, string | undefined>): string {
  const pairs = Object.entries(parameters).flatMap(([key, value]) =>
    value === undefined ? [] : [`${key}=${encodeURIComponent(value)}`],
  );
  return `${route}?${pairs.join("&")}`;
}

/** Copies data, so that all attempts are the same even if the caller reuses its buffer. */
function toBytes(data: Data, what: "value" | "record", maxBytes: number): Uint8Array {
  if (typeof data !== "string" && !ArrayBuffer.isView(data)) {
    throw new TypeError(`a ${what} must be a string or a Uint8Array`);
  }
  const bytes =
    typeof data === "string" ? encoder.encode(data) : new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
  if (bytes.length > maxBytes) {
    throw new LeaseholdError("too_large", `a ${what} has at most ${maxBytes} bytes, not ${bytes.length}`);
  }
  return bytes.slice();
}

export function encodeContent(content: Data): Uint8Array {
  return toBytes(content, "record", MAX_RECORD_BYTES);
}

/** Returns a value for the key `value_base64`. */
export function encodeValue(value: Data): string {
  return Buffer.from(toBytes(value, "value", MAX_VALUE_BYTES)).toString("base64");
}

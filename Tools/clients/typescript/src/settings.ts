// Finds the cluster (rule 19), and checks arguments.

import { LeaseholdError } from "./errors.js";
import type { ClientOptions } from "./types.js";

export const DEFAULT_TTL_MS = 15_000;
const DEFAULT_CLIENT_PORT = 7401;
const MAX_ENDPOINTS = 32;
const HTTP_PORT_OFFSET = 200;

export interface Settings {
  /** Each path ends with a slash. */
  readonly endpoints: readonly URL[];
  readonly tls: string | undefined;
  readonly credentialFile: string | undefined;
}

export function resolveSettings(options: ClientOptions, environment: Record<string, string | undefined>): Settings {
  const tls = options.tls || environment.LEASEHOLD_TLS || undefined;
  const credentialFile = options.credentialFile || environment.LEASEHOLD_CREDENTIAL_FILE || undefined;
  // An error about that file would reveal the secret in logs.
  if (/^\s*leasehold_[\w-]{43}\s*$/.test(credentialFile ?? "")) {
    throw new TypeError("a credential was given as a path; save it in a file, and name that file");
  }
  const given = options.endpoints ?? (environment.LEASE_HTTP_ENDPOINTS || undefined);
  const addresses =
    given === undefined ? httpAddresses(environment.LEASEHOLD_ENDPOINTS || "127.0.0.1:7401,7402,7403") : split(given);
  if (addresses.length < 1 || addresses.length > MAX_ENDPOINTS) {
    throw new RangeError(`a client needs 1 to ${MAX_ENDPOINTS} endpoints, not ${addresses.length}`);
  }
  const endpoints = addresses.map((address) => parseEndpoint(address, tls ? "https" : "http"));
  const plain = endpoints.find((url) => url.protocol === "http:");
  if (tls && plain) throw new TypeError(`${plain} would not use the TLS folder; use https://, or name no TLS folder`);
  const exposed = endpoints.find((url) => url.protocol === "http:" && !isLoopback(url.hostname));
  if (credentialFile && exposed) {
    throw new LeaseholdError("tls_required", `the credential would be sent to ${exposed} unencrypted; use https://`);
  }
  return { endpoints, tls, credentialFile };
}

function split(list: string | readonly string[]): string[] {
  return (typeof list === "string" ? list.split(",") : list).map((address) => address.trim()).filter(Boolean);
}

/** Converts the client addresses of the nodes to their HTTP addresses. */
function httpAddresses(list: string): string[] {
  let host: string | undefined;
  return split(list).map((address) => {
    const match = /^(?:(.+):)?(\d+)$/.exec(address) ?? /^([\w.-]+|\[.+\])$/.exec(address);
    host = match?.[1] ?? host;
    if (!match || !host) throw new TypeError(`LEASEHOLD_ENDPOINTS takes addresses such as host:7401, not '${address}'`);
    return `${host}:${Number(match[2] ?? DEFAULT_CLIENT_PORT) + HTTP_PORT_OFFSET}`;
  });
}

function parseEndpoint(address: string, scheme: string): URL {
  const text = address.includes("://") ? address : `${scheme}://${address}`;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.username || url?.password) throw new TypeError("an endpoint cannot contain a user or a password");
  if (!url || !/^https?:$/.test(url.protocol) || url.search || url.hash) {
    throw new TypeError(`an endpoint is a URL such as https://host:7601, not '${address}'`);
  }
  if (!url.pathname.endsWith("/")) url.pathname += "/";
  return url;
}

function isLoopback(host: string): boolean {
  return host === "localhost" || host === "[::1]" || /^127(\.\d+){3}$/.test(host);
}

/** Refuses unknown keys, which JavaScript would ignore: `{ wait: 30 }` must not mean "do not wait". */
export function checkOptions<Options extends object>(options: Options, keys: readonly (keyof Options)[]): void {
  if (typeof options !== "object" || options === null) throw new TypeError("the options must be an object");
  const unknown = Object.keys(options).find((key) => !keys.includes(key as keyof Options));
  if (unknown !== undefined) throw new TypeError(`unknown option '${unknown}'; the options are ${keys.join(", ")}`);
}

export function checkNumber(name: string, value: number, min: number, max: number): number {
  if (typeof value !== "number") throw new TypeError(`${name} must be a number`);
  if (!(value >= min && value <= max)) throw new RangeError(`${name} must be from ${min} to ${max}, not ${value}`);
  return value;
}

export function checkInteger(name: string, value: number, min: number, max: number): number {
  if (!Number.isInteger(checkNumber(name, value, min, max))) throw new RangeError(`${name} must be a whole number`);
  return value;
}

export function checkBigInt(name: string, value: bigint): bigint {
  if (typeof value !== "bigint") throw new TypeError(`${name} must be a bigint`);
  return value;
}

export function isLabel(text: string, maxBytes: number): boolean {
  return text !== "" && Buffer.byteLength(text) <= maxBytes && !/[\p{Cc}\p{Cs}]/u.test(text);
}

export function checkName(name: string): string {
  if (typeof name !== "string") throw new TypeError("a lease name must be a string");
  if (!isLabel(name, 255)) {
    throw new LeaseholdError("name_invalid", "a lease name needs 1 to 255 bytes of UTF-8 without control characters");
  }
  return name;
}

export function checkPrefix(prefix: string): string {
  return prefix === "" ? prefix : checkName(prefix);
}

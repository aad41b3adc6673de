// Finds the cluster (rule 19), and checks arguments.

import { LeaseholdError } from "./errors.js";
import type { ClientOptions } from "./types.js";

export const DEFAULT_TTL_MS = 15_000;
const DEFAULT_CLIENT_PORT = 7401;
const MAX_ENDPOINTS = 32;
const HTTP_PORT_OFFSET = 200;
const MAX_PORT = 65_535;
const DEFAULT_ENDPOINTS = "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403";
const NODE = /^([\w.-]{1,253}|\[\w*:[\w.:%-]*\])(?::([1-9]\d{0,4}))?(?::([1-9]\d{0,4}))?$/;
/** The variables of Leasehold, and those that Kubernetes sets for a service whose name begins with `leasehold`. */
const KNOWN_VARIABLE = /^LEASEHOLD_(TLS$|CREDENTIAL_FILE$|OPENSSL$|SERVE_)|_(PORT|SERVICE)(_|$)/;

export interface Settings {
  /** Each path ends with a slash. */
  readonly endpoints: readonly URL[];
  /** Whether neither the program nor its environment names endpoints. */
  readonly hasDefaultEndpoints: boolean;
  /** The list from the environment, or the default one. Undefined if the program names endpoints. */
  readonly implicitEndpoints: string | undefined;
  /** Whether the user wrote the endpoints as URLs. */
  readonly hasURLs: boolean;
  /** For each entry `HOST:PORT`, the URL with that port. The user may have given the HTTP port by mistake. */
  readonly asWritten?: ReadonlyMap<URL, URL>;
  readonly tls: string | undefined;
  readonly credentialFile: string | undefined;
}

export function resolveSettings(options: ClientOptions, environment: Record<string, string | undefined>): Settings {
  const tls = options.tls || environment.LEASEHOLD_TLS || undefined;
  const credentialFile = options.credentialFile || environment.LEASEHOLD_CREDENTIAL_FILE || undefined;
  // An error about that file would reveal the secret in logs.
  if (/leasehold_[\w-]{43}/.test(credentialFile ?? "")) {
    throw new TypeError("a credential was given as a path; save it in a file, and name that file");
  }
  const given = options.endpoints ?? (environment.LEASEHOLD_ENDPOINTS || undefined);
  if (given === undefined) checkVariables(environment);
  const addresses = httpURLs(given ?? DEFAULT_ENDPOINTS, tls ? "https" : "http");
  const hasURLs = addresses.some(({ isURL }) => isURL);
  if (addresses.length < 1 || addresses.length > MAX_ENDPOINTS) {
    throw new RangeError(`a client needs 1 to ${MAX_ENDPOINTS} endpoints that serve HTTP, not ${addresses.length}`);
  }
  const asWritten = new Map<URL, URL>();
  const endpoints = addresses.map((address) => {
    const url = parseURL(address.url);
    if (given && address.asWritten) asWritten.set(url, parseURL(address.asWritten));
    return url;
  });
  const plain = endpoints.find((url) => url.protocol === "http:");
  if (tls && plain) throw new TypeError(`${plain} would not use the TLS directory; use https://, or name none`);
  const exposed = endpoints.find((url) => url.protocol === "http:" && !isLoopback(url.hostname));
  if (credentialFile && exposed) {
    throw new LeaseholdError(
      "tls_required",
      `the credential would be sent to ${exposed} unencrypted; ${tlsAdvice(hasURLs)}`,
    );
  }
  const implicitEndpoints = options.endpoints ? undefined : environment.LEASEHOLD_ENDPOINTS || DEFAULT_ENDPOINTS;
  return {
    endpoints,
    hasDefaultEndpoints: given === undefined,
    implicitEndpoints,
    hasURLs,
    asWritten,
    tls,
    credentialFile,
  };
}

/** A mistyped variable must not select the default cluster. */
function checkVariables(environment: Record<string, string | undefined>): void {
  const isUnknown = (name: string) => name.startsWith("LEASEHOLD_") && environment[name] && !KNOWN_VARIABLE.test(name);
  const [unknown] = Object.keys(environment).filter(isUnknown).sort();
  if (!unknown) return;
  const advice = "name your nodes in LEASEHOLD_ENDPOINTS, or set it to 127.0.0.1 for the cluster of leasehold dev";
  throw new LeaseholdError("usage", `unknown variable ${unknown}, and LEASEHOLD_ENDPOINTS is not set: ${advice}`);
}

export function tlsAdvice(isURL: boolean): string {
  return `${isURL ? "use https://, and " : ""}set LEASEHOLD_TLS to a certificate directory`;
}

interface Address {
  readonly url: string;
  readonly isURL?: boolean;
  readonly asWritten?: string | undefined;
}

/** Returns the URLs in a list of endpoints. If it has none, they are those of its nodes. */
function httpURLs(list: string | readonly string[], scheme: string): Address[] {
  const urls: Address[] = [];
  const nodes: Address[] = [];
  for (const text of [list].flat().flatMap((part) => part.split(","))) {
    const entry = text.trim();
    if (/^https?:\/\//i.test(entry)) urls.push({ url: entry, isURL: true });
    else if (!/^unix:./.test(entry)) nodes.push(nodeAddress(entry, scheme));
  }
  return urls.length > 0 ? urls : nodes;
}

function nodeAddress(entry: string, scheme: string): Address {
  const [, host, port, httpPort] = NODE.exec(entry) ?? [];
  if (!host || /^(\d+|unix)$/.test(host) || Number(port) > MAX_PORT || Number(httpPort) > MAX_PORT) {
    // A password may precede the host.
    const shown = entry.replace(/.*@/, "…@");
    throw new TypeError(`invalid endpoint '${shown}': use HOST[:PORT[:HTTP_PORT]], or a URL for a gateway or a proxy`);
  }
  const url = `${scheme}://${host}:${httpPort ?? Number(port ?? DEFAULT_CLIENT_PORT) + HTTP_PORT_OFFSET}`;
  return { url, asWritten: port && !httpPort ? `${scheme}://${entry}` : undefined };
}

function parseURL(address: string): URL {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url?.username || url?.password) throw new TypeError("an endpoint cannot contain a user or a password");
  if (!url || url.search || url.hash) {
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

// Reads leases, services and records. Each read follows `next` to the last page (rule 16).

import { attribution, LeaseholdError } from "./errors.js";
import type { Requests } from "./requests.js";
import type { LeaseHolder, LeaseRecord, LeaseStatus, TokenStatus } from "./types.js";
import {
  asArray,
  asInteger,
  asLogIndex,
  asObject,
  asString,
  type JSONObject,
  optional,
  parseBody,
  parseHolder,
  parsePause,
  parseRecord,
  withQuery,
} from "./wire.js";

async function* pages<T>(
  requests: Requests,
  route: string,
  query: Record<string, string>,
  signal: AbortSignal | undefined,
  parsePage: (body: JSONObject) => T,
): AsyncGenerator<T> {
  let after: string | undefined;
  do {
    const { value } = await requests.send({
      method: "GET",
      path: withQuery(route, { ...query, after }),
      // A list of many leases can take long.
      allowsEarlyAttempt: route === "lease" || route === "members",
      signal,
      parse(response) {
        const body = parseBody(response);
        const next = optional(body.next, asString);
        if (next !== undefined && next === after) throw new TypeError("the list does not advance");
        return { page: parsePage(body), next };
      },
    });
    yield value.page;
    after = value.next;
  } while (after !== undefined);
}

function parseLease(value: unknown): LeaseStatus {
  const lease = asObject(value);
  return {
    name: asString(lease.name),
    holders: asArray(lease.holders).map(parseHolder),
    waiterCount: asInteger(lease.waiter_count),
    pauses: (optional(lease.pauses, asArray) ?? []).map(parsePause),
    position: asLogIndex(lease.index),
  };
}

export async function getLease(requests: Requests, name: string, signal?: AbortSignal): Promise<LeaseStatus> {
  const parts: LeaseStatus[] = [];
  for await (const page of pages(requests, "lease", { name }, signal, parseLease)) parts.push(page);
  // The position is that of the first page, so that a watch misses no change of any page.
  return { ...(parts[0] as LeaseStatus), holders: parts.flatMap((part) => part.holders) };
}

/** How long a wait that has timed out, or a transfer, looks for the holder and the pauses. */
const PEEK_MS = 1000;

/** Reads the first holders and the pauses of a lease. Returns undefined if that takes long, or fails. */
export async function peek(requests: Requests, name: string, signal?: AbortSignal): Promise<LeaseStatus | undefined> {
  const answer = await requests
    .send({
      method: "GET",
      path: withQuery("lease", { name }),
      allowsEarlyAttempt: true,
      deadline: requests.clock.now() + PEEK_MS,
      signal,
      parse: (response) => parseLease(parseBody(response)),
    })
    .catch(() => undefined);
  return answer?.value;
}

/** Returns the error that a node gives for the pause that ends last, or undefined if the lease is not paused. */
export function pausedError(lease: LeaseStatus | undefined): LeaseholdError | undefined {
  if (!lease?.pauses.length) return undefined;
  const pause = lease.pauses.reduce((a, b) => ((b.remainingMs ?? Infinity) > (a.remainingMs ?? Infinity) ? b : a));
  const { prefix, by, note = null, pausedAt, remainingMs = null } = pause;
  const end = remainingMs === null ? "until it is resumed" : `for another ${Math.ceil(remainingMs / 1000)}s`;
  const message = `${prefix} is paused ${end}, ${attribution(pause)}; try again when the pause has ended`;
  const details = { prefix, by, note, paused_at_ms: pausedAt.getTime(), remaining_ms: remainingMs };
  return new LeaseholdError("paused", message, { details });
}

export async function checkToken(
  requests: Requests,
  name: string,
  token: bigint,
  signal: AbortSignal,
): Promise<TokenStatus> {
  const { value, sentAt } = await requests.send({
    method: "POST",
    path: "check",
    body: JSON.stringify({ name, token: String(token) }),
    allowsEarlyAttempt: true,
    signal,
    parse(response) {
      const body = parseBody(response);
      if (body.current !== true) throw new TypeError("expected a confirmation");
      return asInteger(body.valid_ms_from_request);
    },
  });
  return { validForMs: Math.max(0, sentAt + value - requests.clock.now()) };
}

export async function getMembers(requests: Requests, name: string, signal: AbortSignal): Promise<LeaseHolder[]> {
  const members: LeaseHolder[] = [];
  const parse = (body: JSONObject) => asArray(body.members).map(parseHolder);
  for await (const page of pages(requests, "members", { name }, signal, parse)) members.push(...page);
  return members;
}

export function leasePages(requests: Requests, prefix: string, signal: AbortSignal): AsyncGenerator<LeaseStatus[]> {
  return pages(requests, "leases", { prefix }, signal, (body) => asArray(body.leases).map(parseLease));
}

export function recordPages(requests: Requests, prefix: string, signal: AbortSignal): AsyncGenerator<LeaseRecord[]> {
  const parse = (body: JSONObject) => asArray(body.records).map(parseRecord);
  return pages(requests, "records", { prefix, content: "true" }, signal, parse);
}

/** Yields the items of all pages. Apply it last, because each generator that passes an item on creates promises. */
export async function* flatten<T>(source: AsyncIterable<T[]>): AsyncGenerator<T, void, undefined> {
  for await (const page of source) for (const item of page) yield item;
}

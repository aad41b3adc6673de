// Reads leases, services and records. Each read follows `next` to the last page (rule 16).

import type { Requests } from "./requests.js";
import type { LeaseHolder, LeaseRecord, LeaseStatus, TokenStatus } from "./types.js";
import {
  asArray,
  asDigits,
  asInteger,
  asObject,
  asString,
  type JSONObject,
  optional,
  parseBody,
  parseHolder,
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
    position: asDigits(lease.index),
  };
}

export async function getLease(requests: Requests, name: string, signal?: AbortSignal): Promise<LeaseStatus> {
  const parts: LeaseStatus[] = [];
  for await (const page of pages(requests, "lease", { name }, signal, parseLease)) parts.push(page);
  // The position is that of the first page, so that a watch misses no change of any page.
  return { ...(parts[0] as LeaseStatus), holders: parts.flatMap((part) => part.holders) };
}

/** Reads the first holder of a lease. Returns undefined if there is none, or if the read fails. */
export async function findHolder(
  requests: Requests,
  name: string,
  deadline: number,
  signal: AbortSignal,
): Promise<LeaseHolder | undefined> {
  const answer = await requests
    .send({
      method: "GET",
      path: withQuery("lease", { name }),
      allowsEarlyAttempt: true,
      deadline,
      signal,
      parse: (response) => parseLease(parseBody(response)),
    })
    .catch(() => undefined);
  return answer?.value.holders[0];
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

export async function* listLeases(
  requests: Requests,
  prefix: string,
  signal: AbortSignal,
): AsyncGenerator<LeaseStatus> {
  const parse = (body: JSONObject) => asArray(body.leases).map(parseLease);
  for await (const page of pages(requests, "leases", { prefix }, signal, parse)) yield* page;
}

export async function* listRecords(
  requests: Requests,
  prefix: string,
  signal: AbortSignal,
): AsyncGenerator<LeaseRecord> {
  const parse = (body: JSONObject) => asArray(body.records).map(parseRecord);
  for await (const page of pages(requests, "records", { prefix, content: "true" }, signal, parse)) yield* page;
}

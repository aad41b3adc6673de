// One renewal of a batch of claims. The event loop and the renewal thread decide when to send it.

import { LeaseholdError } from "./errors.js";
import type { Failure } from "./failures.js";
import { type ClaimEnd, claimEndOf, codeOf, patienceFor, silenceFor } from "./policy.js";
import type { Requests } from "./requests.js";
import type { Claim } from "./tenure.js";
import type { Validity } from "./validity.js";
import { asArray, asObject, type ClaimStatus, parseBody, parseError, parseStatus, type Response } from "./wire.js";

const MAX_CLAIMS = 1000;
/** Leaves room for the rest of the body within 60,000 bytes. */
const MAX_CLAIM_BYTES = 59_900;
/** The longest time for one renewal, unless its four attempts take longer. The next one follows. */
export const RENEWAL_TIMEOUT_MS = 10_000;
const DENIAL: ClaimEnd = { reason: "unauthorized" };

function reference({ name, claim }: Claim) {
  return { name, claim };
}

/** Splits items into groups whose claims fit into one renewal (rule 4). */
export function batches<T extends { claim: Claim }>(items: Iterable<T>, maxClaims = MAX_CLAIMS): T[][] {
  const result: T[][] = [];
  let batch: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const size = Buffer.byteLength(JSON.stringify(reference(item.claim))) + 1;
    if (batch.length === 0 || batch.length === maxClaims || bytes + size > MAX_CLAIM_BYTES) {
      [batch, bytes] = [[], 0];
      result.push(batch);
    }
    batch.push(item);
    bytes += size;
  }
  return result;
}

/** The parts of a request that renews claims. The result has a status or an error for each claim. */
export function renewal(claims: readonly Claim[], wait?: string) {
  const ttlMs = Math.min(...claims.map((claim) => claim.ttlMs));
  return {
    method: "POST",
    path: "renew-batch",
    body: JSON.stringify({ claims: claims.map(reference), wait }),
    lane: "none",
    isBackground: true,
    cluster: claims[0]?.cluster,
    silenceMs: silenceFor(ttlMs),
    patienceMs: patienceFor(ttlMs),
    ttlMs,
    parse(response: Response): (ClaimStatus | LeaseholdError)[] {
      const elements = asArray(parseBody(response).claims);
      return claims.map(({ name, claim }, index) => {
        const element = asObject(elements[index]);
        if ("error" in element) return parseError(element);
        if (element.claim !== claim) throw new TypeError("the response is about another claim");
        return parseStatus(element, name);
      });
    },
  } as const;
}

/** Splits a batch that was denied as a whole, to find the claims that the denial is about. */
export function halves<T>(batch: readonly T[]): T[][] {
  return [batch.slice(0, batch.length >> 1), batch.slice(batch.length >> 1)];
}

/** A held lease, as its renewal sees it. */
export interface Renewable {
  readonly claim: Claim;
  readonly validity: Validity;
  needsRenewal(): boolean;
  extend(validUntil: number): void;
  handleClaimEnd(end: ClaimEnd, sentAt: number): void;
  recordFailure(failure: Failure): void;
}

/** Learns the outcome for the leases that still need renewals. */
export interface RenewalObserver<T> {
  onRenewed(lease: T): void;
  /** `error` is set if the whole request has failed. */
  onFailed(leases: T[], error?: unknown): void;
}

/** Renews leases once, at one endpoint after another, and gives each lease its result. It never rejects. */
export async function renew<T extends Renewable>(
  requests: Requests,
  batch: T[],
  observer?: RenewalObserver<T>,
): Promise<void> {
  const { clock } = requests;
  const request = renewal(batch.map((lease) => lease.claim));
  const onFailure = (failure: Failure) => {
    for (const lease of batch) lease.recordFailure(failure);
  };
  const beforeAttempt = () => {
    if (!batch.some((lease) => lease.needsRenewal())) throw new LeaseholdError("stopped", "the leases have ended");
  };
  const latestEnd = () => Math.max(...batch.map((lease) => lease.validity.until));
  const validUntil = latestEnd();
  try {
    const patienceMs = patienceFor(request.ttlMs, validUntil - clock.now());
    const deadline = Math.min(validUntil, clock.now() + Math.max(RENEWAL_TIMEOUT_MS, 4 * patienceMs));
    const options = { patienceMs, deadline, beforeAttempt, onFailure };
    const { value: results, sentAt, endpoint } = await requests.send({ ...request, ...options });
    const node = requests.endpoints[endpoint]?.address ?? "";
    const failed: T[] = [];
    batch.forEach((lease, index) => {
      const result = results[index];
      const grant = result instanceof LeaseholdError ? undefined : result?.grant;
      const end = codeOf(result) === "denied" ? DENIAL : claimEndOf(result);
      if (grant) lease.extend(sentAt + grant.validForMs);
      if (end) lease.handleClaimEnd(end, sentAt);
      else if (result instanceof LeaseholdError) lease.recordFailure({ node, endpoint, error: result });
      if (!lease.needsRenewal()) return;
      if (grant || end) observer?.onRenewed(lease);
      else failed.push(lease);
    });
    if (failed.length > 0) observer?.onFailed(failed);
  } catch (error) {
    if (codeOf(error) === "denied" && batch.length === 1) {
      batch[0]?.handleClaimEnd(DENIAL, clock.now());
      return;
    }
    const held = batch.filter((lease) => lease.needsRenewal());
    if (held.length === 0) return;
    if (codeOf(error) === "denied") {
      await Promise.all(halves(batch).map((half) => renew(requests, half, observer)));
    } else {
      // The request has timed out in a blocked event loop, but the renewal thread has stood in for it.
      const wasRenewedMeanwhile = latestEnd() > validUntil;
      observer?.onFailed(held, wasRenewedMeanwhile ? undefined : error);
    }
  }
}

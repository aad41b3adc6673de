import type { Cancel } from "./clock.js";
import { LeaseholdError } from "./errors.js";
import type { Failure } from "./failures.js";
import { Heap } from "./heap.js";
import { backoff, type ClaimEnd, claimEndOf, codeOf, patienceFor, silenceFor } from "./policy.js";
import type { Requests } from "./requests.js";
import type { Session } from "./session.js";
import { doNothing } from "./signals.js";
import type { Claim, Tenure } from "./tenure.js";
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

/** Renews the leases of a client together. Each event takes O(log n). */
export class Renewer {
  readonly #requests: Requests;
  readonly #warn: Session["warn"];
  /** Each lease, with the function that unschedules its next renewal. */
  readonly #tenures = new Map<Tenure, Cancel>();
  /** The leases without a renewal in flight, by the time from which they join the renewal of another. */
  readonly #upcoming = new Heap<Tenure>();

  constructor(requests: Requests, warn: Session["warn"]) {
    this.#requests = requests;
    this.#warn = warn;
  }

  get isEmpty(): boolean {
    return this.#tenures.size === 0;
  }

  /** Renews a lease from now on, after each third of its TTL. */
  add(tenure: Tenure): void {
    const { ttlMs } = tenure.claim;
    // Never renew again at once, whatever validity a node reports.
    const dueAt = Math.max(tenure.validity.renewalDueAt, this.#requests.clock.now() + ttlMs / 20);
    tenure.expectRenewal(dueAt);
    this.#schedule(tenure, dueAt, dueAt - ttlMs / 20);
  }

  remove(tenure: Tenure): void {
    this.#tenures.get(tenure)?.();
    this.#tenures.delete(tenure);
  }

  #schedule(tenure: Tenure, dueAt: number, joinsAt: number): void {
    const entry = this.#upcoming.add(joinsAt, tenure);
    const cancelTimer = this.#requests.clock.at(dueAt, () => this.#renewDue(), true);
    this.#tenures.set(tenure, () => {
      this.#upcoming.remove(entry);
      cancelTimer();
    });
  }

  #renewDue(): void {
    const now = this.#requests.clock.now();
    const due: Tenure[] = [];
    for (let entry = this.#upcoming.first; entry && entry.key <= now; entry = this.#upcoming.first) {
      this.#tenures.get(entry.value)?.();
      this.#tenures.set(entry.value, doNothing);
      due.push(entry.value);
    }
    for (const batch of batches(due.filter((tenure) => tenure.needsRenewal()))) void this.#renew(batch);
  }

  async #renew(batch: Tenure[]): Promise<void> {
    const { clock } = this.#requests;
    const request = renewal(batch.map((tenure) => tenure.claim));
    const pauseMs = backoff(1, request.silenceMs, request.silenceMs);
    const retry = (tenure: Tenure, now: number) => {
      tenure.recordFailure();
      this.#schedule(tenure, now + pauseMs, now + pauseMs);
    };
    const onFailure = (failure: Failure) => {
      for (const tenure of batch) tenure.recordFailure(failure);
    };
    const beforeAttempt = () => {
      if (!batch.some((tenure) => tenure.needsRenewal())) throw new LeaseholdError("stopped", "the leases have ended");
    };
    try {
      const validUntil = Math.max(...batch.map((tenure) => tenure.validity.until));
      const patienceMs = patienceFor(request.ttlMs, validUntil - clock.now());
      const deadline = Math.min(validUntil, clock.now() + Math.max(RENEWAL_TIMEOUT_MS, 4 * patienceMs));
      const options = { patienceMs, deadline, beforeAttempt, onFailure };
      const { value: results, sentAt } = await this.#requests.send({ ...request, ...options });
      const now = clock.now();
      batch.forEach((tenure, index) => {
        const result = results[index];
        const grant = result instanceof LeaseholdError ? undefined : result?.grant;
        const end = codeOf(result) === "denied" ? DENIAL : claimEndOf(result);
        if (grant) tenure.extend(sentAt + grant.validForMs);
        if (end) tenure.handleClaimEnd(end, sentAt);
        if (!tenure.needsRenewal()) return;
        if (grant || end) this.add(tenure);
        else retry(tenure, now);
      });
    } catch (error) {
      const held = batch.filter((tenure) => tenure.needsRenewal());
      const [first] = held;
      if (!first) return;
      if (codeOf(error) !== "denied") {
        const now = clock.now();
        for (const tenure of held) retry(tenure, now);
        const others = held.length > 1 ? ` and ${held.length - 1} more leases` : "";
        this.#warn("request_failed", first.claim.name, `cannot renew ${first.claim.name}${others}`, error);
      } else if (batch.length === 1) {
        first.handleClaimEnd(DENIAL, clock.now());
      } else {
        for (const half of halves(batch)) void this.#renew(half);
      }
    }
  }
}

import { backoff, endsStandby } from "./policy.js";
import { getLease } from "./reads.js";
import type { Session } from "./session.js";
import { pause } from "./signals.js";
import type { LeaseChange, ObservedHolder } from "./types.js";
import { follow } from "./watch.js";
import { serializable } from "./wire.js";

/** Keeps only what events report too. */
function toObserved({ label, token, claimID, value, valueText }: ObservedHolder): ObservedHolder {
  return serializable({ label, token, claimID, value, valueText });
}

/** Returns whether the event has changed the holders. */
function applyChange(holders: Map<string, ObservedHolder>, event: LeaseChange): boolean {
  const { kind, claimID, token, holder: label = "", value, valueText } = event;
  if (claimID === undefined) return false;
  if (kind !== "granted" && kind !== "updated") return holders.delete(claimID);
  const holder = kind === "granted" && token !== undefined ? { label, token, claimID } : holders.get(claimID);
  if (holder) holders.set(claimID, serializable({ ...holder, value, valueText }));
  return holder !== undefined;
}

/** Yields the holders of a lease: first as read, and then after each change. It waits through outages (rule 32). */
export async function* observe(session: Session, name: string, signal: AbortSignal): AsyncGenerator<ObservedHolder[]> {
  for (let failures = 1; ; failures++) {
    try {
      const status = await getLease(session.requests, name, signal);
      const holders = new Map(status.holders.map((holder) => [holder.claimID, toObserved(holder)]));
      const inOrder = () => [...holders.values()].sort((a, b) => (a.token < b.token ? -1 : 1));
      yield inOrder();
      for await (const { event } of follow(session, { name }, status.position, signal)) {
        if (event?.kind === "resync_required") break;
        if (!event || !applyChange(holders, event)) continue;
        failures = 1;
        yield inOrder();
      }
    } catch (error) {
      signal.throwIfAborted();
      if (endsStandby(error, false)) throw error;
      session.warn("request_failed", name, `cannot observe ${name}`, error);
    }
    await pause(session.clock, backoff(failures, 100, 2000), signal);
  }
}

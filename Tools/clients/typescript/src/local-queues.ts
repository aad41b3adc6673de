import type { Clock } from "./clock.js";
import { Alarm } from "./signals.js";
import type { Claim } from "./tenure.js";
import { claimIndex } from "./wire.js";

/** How many waiters of one lease ask for their grant. More than one, so that the next request is already there. */
const FRONT_LENGTH = 4;

/**
 * The claims of one client that wait for exclusive leases, in the cluster's order.
 *
 * A node answers for all claims of a poll at each grant. So waiters behind the front only renew their claims, and the
 * cost of a grant does not grow with the queue.
 */
export class LocalQueues {
  readonly #clock: Clock;
  readonly #queues = new Map<string, { id: bigint; alarm: Alarm }[]>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  join({ name, claim }: Claim): QueueEntry {
    const queue = this.#queues.get(name) ?? [];
    const entry = { id: claimIndex(claim), alarm: new Alarm(this.#clock) };
    this.#queues.set(name, queue);
    queue.splice(queue.findLastIndex(({ id }) => id < entry.id) + 1, 0, entry);
    return {
      alarm: entry.alarm,
      isAtFront: () => queue.lastIndexOf(entry, FRONT_LENGTH - 1) >= 0,
      leave: () => {
        queue.splice(queue.indexOf(entry), 1);
        queue[FRONT_LENGTH - 1]?.alarm.wake();
        if (queue.length === 0) this.#queues.delete(name);
      },
    };
  }
}

export interface QueueEntry {
  /** Wakes when the claim reaches the front. */
  readonly alarm: Alarm;
  isAtFront(): boolean;
  /** Call it once. */
  leave(): void;
}

// The renewal thread finds the leases in shared memory. A message for each lease would slow down every lock.

import { AtomicNumber } from "../atomic-number.js";
import { Validity, type ValidityCells } from "../validity.js";

const SLOTS_PER_PAGE = 64;
const NUMBER_BYTES = 5 * 8;
/** Has room for the number of a route, a claim ID of 21 bytes and a name of 255 bytes. */
const TEXT_BYTES = 304;
const SLOT_BYTES = NUMBER_BYTES + TEXT_BYTES;

/** What the thread needs to renew a lease. */
export interface SlotContent {
  readonly route: number;
  readonly name: string;
  readonly claim: string;
  readonly ttlMs: number;
}

/**
 * How long after its due time a renewal counts as missed. The thread then takes over if the event loop does not
 * answer within the same time.
 */
export function toleranceFor(ttlMs: number): number {
  return Math.min(500, ttlMs / 20);
}

/**
 * The place of one lease whose work runs. The event loop fills it, and then moves the lease's validity into it.
 *
 * The thread pins a slot before it reads the content, and the event loop fills only slots that are neither in use nor
 * pinned. So a late response never extends the next lease in the same slot.
 */
export class Slot implements ValidityCells {
  readonly index: number;
  readonly renewedUntil: AtomicNumber;
  readonly lossAt: AtomicNumber;
  /** When the work hangs unless it makes progress, or `Infinity`. After a job, the limit for recording its success. */
  readonly hangsAt: AtomicNumber;
  readonly #ttlMs: AtomicNumber;
  readonly #pin: AtomicNumber;
  readonly #text: Buffer;

  constructor(page: SharedArrayBuffer, index: number) {
    const start = (index % SLOTS_PER_PAGE) * SLOT_BYTES;
    const numberAt = (position: number) => new AtomicNumber(page, start / 8 + position);
    this.index = index;
    this.renewedUntil = numberAt(0);
    this.lossAt = numberAt(1);
    this.hangsAt = numberAt(2);
    this.#ttlMs = numberAt(3);
    this.#pin = numberAt(4);
    this.#text = Buffer.from(page, start + NUMBER_BYTES, TEXT_BYTES);
  }

  get isInUse(): boolean {
    return this.renewedUntil.get() > 0;
  }

  get isPinned(): boolean {
    return this.#pin.get() !== 0;
  }

  /** Unless the slot is pinned, this and `validity` can already belong to the next lease. */
  get ttlMs(): number {
    return this.#ttlMs.get();
  }

  get validity(): Validity {
    return new Validity(this.ttlMs, this);
  }

  fill({ route, name, claim, ttlMs }: SlotContent): void {
    // A name has no control characters.
    this.#text.write(`${route}\n${claim}\n${name}\n`);
    this.#ttlMs.set(ttlMs);
  }

  /** Pins the slot and returns its content, unless its lease has ended. */
  pin(): SlotContent | undefined {
    this.#pin.set(1);
    if (!this.isInUse) {
      this.unpin();
      return undefined;
    }
    const [route, claim = "", name = ""] = this.#text.toString().split("\n");
    return { route: Number(route), name, claim, ttlMs: this.ttlMs };
  }

  unpin(): void {
    this.#pin.set(0);
  }
}

export function createPage(): SharedArrayBuffer {
  return new SharedArrayBuffer(SLOTS_PER_PAGE * SLOT_BYTES);
}

export function slotsOf(page: SharedArrayBuffer, firstIndex: number): Slot[] {
  return Array.from({ length: SLOTS_PER_PAGE }, (_, position) => new Slot(page, firstIndex + position));
}

/** `Atomics` has no operations on floating-point numbers, so these two views convert between a number and its bits. */
const number = new Float64Array(1);
const bits = new BigInt64Array(number.buffer);

function toBits(value: number): bigint {
  number[0] = value;
  return bits[0] as bigint;
}

function fromBits(value: bigint): number {
  bits[0] = value;
  return number[0] as number;
}

/** A number that two threads can use without a lock. */
export class AtomicNumber {
  readonly #cell: BigInt64Array;

  /** Without arguments, the number has memory of its own. New memory holds 0. */
  constructor(memory: ArrayBufferLike = new ArrayBuffer(8), index = 0) {
    this.#cell = new BigInt64Array(memory, 8 * index, 1);
  }

  get(): number {
    return fromBits(Atomics.load(this.#cell, 0));
  }

  set(value: number): void {
    Atomics.store(this.#cell, 0, toBits(value));
  }

  /** Replaces the number in one step, and returns the previous one. `change` may be called more than once. */
  update(change: (current: number) => number): number {
    for (;;) {
      const seen = Atomics.load(this.#cell, 0);
      const current = fromBits(seen);
      if (Atomics.compareExchange(this.#cell, 0, seen, toBits(change(current))) === seen) return current;
    }
  }
}

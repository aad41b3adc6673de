/** The handle of a value in a heap. */
export interface HeapEntry<T> {
  readonly key: number;
  readonly value: T;
  /** The index in the heap's array, or -1 after the removal. */
  index: number;
}

/** A binary min-heap. Adding and removing any entry take O(log n). */
export class Heap<T> {
  readonly #entries: HeapEntry<T>[] = [];

  /** The entry with the lowest key. */
  get first(): HeapEntry<T> | undefined {
    return this.#entries[0];
  }

  add(key: number, value: T): HeapEntry<T> {
    const entry = { key, value, index: this.#entries.length };
    this.#entries.push(entry);
    this.#restoreOrder(entry);
    return entry;
  }

  /** Returns false if the entry was removed before. */
  remove(entry: HeapEntry<T>): boolean {
    if (entry.index < 0) return false;
    const last = this.#entries.pop();
    if (last && last !== entry) {
      last.index = entry.index;
      this.#entries[last.index] = last;
      this.#restoreOrder(last);
    }
    entry.index = -1;
    return true;
  }

  #restoreOrder(entry: HeapEntry<T>): void {
    while (entry.index > 0) {
      const parent = this.#entries[(entry.index - 1) >> 1];
      if (!parent || parent.key <= entry.key) break;
      this.#swap(entry, parent);
    }
    for (;;) {
      const left = this.#entries[2 * entry.index + 1];
      const right = this.#entries[2 * entry.index + 2];
      const child = left && right && right.key < left.key ? right : left;
      if (!child || child.key >= entry.key) break;
      this.#swap(entry, child);
    }
  }

  #swap(a: HeapEntry<T>, b: HeapEntry<T>): void {
    [a.index, b.index] = [b.index, a.index];
    this.#entries[a.index] = a;
    this.#entries[b.index] = b;
  }
}

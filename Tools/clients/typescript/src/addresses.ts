// The addresses of a name: where a new connection goes (rule 22), and when they speak for the name (rule 21).

import { shuffled } from "./policy.js";

/** A lone endpoint may lead to several nodes. So it counts as this many endpoints, each with its own connection pool. */
export const LONE_ENDPOINT_POOLS = 3;

/** Where a response has come from. */
export interface Origin {
  readonly address: string;
  readonly port: number;
  /** All IP addresses of the endpoint, from the last successful lookup. */
  readonly addresses: readonly string[];
}

export function familyOf(address: string): 4 | 6 {
  return address.includes(":") ? 6 : 4;
}

/**
 * Whether the address and the reporters of its family are most of the nodes that the name stands for. A node can have
 * an address in each family, so the larger family gives the number of nodes.
 */
export function hasMajority({ address, port, addresses }: Origin, reporters: readonly Origin[]): boolean {
  const family = addresses.filter((other) => familyOf(other) === familyOf(address));
  const nodeCount = Math.max(family.length, addresses.length - family.length);
  const agreeing = family.filter((other) => reporters.some((each) => each.address === other && each.port === port));
  return new Set([address, ...agreeing]).size > nodeCount / 2;
}

/** Gives each connection pool of one name its own address, so that the pools reach different nodes. */
export class AddressBook {
  /** The address that was chosen least recently comes first. */
  addresses: readonly string[] = [];
  readonly #choices = new Map<number, string[]>();

  /** Takes the result of a lookup. Its order counts only for the family that is tried first. */
  update(found: readonly string[]): void {
    // Clients spread over the nodes, even if the name server always answers in the same order.
    const added = shuffled([...new Set(found)].filter((address) => !this.addresses.includes(address)));
    const firstFamily = added.filter((address) => familyOf(address) === familyOf(found[0] ?? address));
    const kept = this.addresses.filter((address) => found.includes(address));
    this.addresses = [...new Set([...firstFamily, ...added, ...kept])];
  }

  /** Returns the address for a new connection, followed by one of the other family if the name has both. */
  choose(pool: number): string[] {
    const own = (this.#choices.get(pool) ?? []).filter((address) => this.addresses.includes(address));
    this.#choices.delete(pool);
    const taken = [...this.#choices.values()].flat();
    const preferred = [...own, ...this.addresses];
    const ranked = [...preferred.filter((address) => !taken.includes(address)), ...preferred];
    const [first] = ranked;
    if (first === undefined) return [];
    const otherFamily = ranked.filter((address) => familyOf(address) !== familyOf(first));
    const choice = [first, ...otherFamily.slice(0, 1)];
    this.#choices.set(pool, choice);
    // In reverse, so that the other family comes first after a failure.
    this.addresses = [...this.addresses.filter((address) => !choice.includes(address)), ...[...choice].reverse()];
    return choice;
  }

  /** Sends the next connection of a pool to another address, if there is one that no other pool uses. */
  moveOn(pool: number): void {
    this.#choices.delete(pool);
  }
}

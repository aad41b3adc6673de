import dns from "node:dns";
import type { LookupFunction } from "node:net";
import { AddressBook, familyOf } from "./addresses.js";
import { clearTimeout, setImmediate, setTimeout } from "./real-time.js";

/** How long a connection waits for the name server if earlier addresses are known. */
const LOOKUP_TIMEOUT_MS = 200;

type Waiter = (error: NodeJS.ErrnoException | null) => void;

/** Returns a lookup function with one result. TLS still verifies the name. */
export function fixedAddress(address: string): LookupFunction {
  const family = familyOf(address);
  // Node.js listens for the errors of a socket only after this call has returned.
  return (_, options, callback) =>
    void setImmediate(() => callback(null, options.all ? ([{ address, family }] as never) : address, family));
}

/** Resolves the name of one endpoint for its pools. It keeps the last addresses through a DNS outage (rule 25). */
export class NameResolver {
  readonly book = new AddressBook();
  readonly #waiters = new Set<Waiter>();
  #isRunning = false;

  /** Returns the lookup function of one connection pool. Node.js tries the second family if the first is slow. */
  forPool(pool: number): LookupFunction {
    return (host, options, callback) =>
      this.#resolve(host, options, (error) => {
        const choice = this.book.choose(pool).map((address) => ({ address, family: familyOf(address) }));
        const [first] = choice;
        if (!first) callback(error, "", 0);
        // Older type definitions lack the form with all addresses.
        else callback(null, options.all ? (choice as never) : first.address, first.family);
      });
  }

  #resolve(host: string, options: dns.LookupOptions, then: Waiter): void {
    const finish: Waiter = (error) => {
      this.#waiters.delete(finish);
      clearTimeout(timer);
      then(error);
    };
    const timer = this.book.addresses.length > 0 ? setTimeout(finish, LOOKUP_TIMEOUT_MS, null).unref() : undefined;
    this.#waiters.add(finish);
    // A lookup that hangs occupies one of the few threads of Node.js.
    if (this.#isRunning) return;
    this.#isRunning = true;
    dns.lookup(host, { ...options, all: true }, (error, found) => {
      this.#isRunning = false;
      if (!error) this.book.update(found.map(({ address }) => address));
      for (const waiter of [...this.#waiters]) waiter(error);
    });
  }
}

import dns from "node:dns";
import { isIP, type LookupFunction } from "node:net";
import { clearTimeout, setImmediate, setTimeout } from "./real-time.js";

/** How long a connection waits for the name server if earlier addresses are known. */
const LOOKUP_TIMEOUT_MS = 200;

type Waiter = (error: Error | null) => void;

/** Returns a lookup function with one result. TLS still verifies the name. */
export function fixedAddress(address: string): LookupFunction {
  const family = isIP(address);
  // Node.js listens for the errors of a socket only after this call has returned.
  return (_, options, callback) =>
    void setImmediate(() => callback(null, options.all ? ([{ address, family }] as never) : address, family));
}

/** Returns the lookup function of one endpoint. It keeps the last addresses through a DNS outage (rule 25). */
export function keepingAddresses(): LookupFunction {
  let known: dns.LookupAddress[] = [];
  let isRunning = false;
  const waiters = new Set<Waiter>();
  return (host, options, callback) => {
    const finish: Waiter = (error) => {
      waiters.delete(finish);
      clearTimeout(timer);
      const [first] = known;
      if (!first) callback(error, "", 0);
      // Older type definitions lack the form with all addresses.
      else callback(null, options.all ? (known as never) : first.address, first.family);
    };
    const timer = known.length > 0 ? setTimeout(finish, LOOKUP_TIMEOUT_MS, null).unref() : undefined;
    waiters.add(finish);
    // A lookup that hangs occupies one of the few threads of Node.js.
    if (isRunning) return;
    isRunning = true;
    dns.lookup(host, { ...options, all: true }, (error, addresses) => {
      isRunning = false;
      if (!error) known = addresses;
      for (const waiter of [...waiters]) waiter(error);
    });
  };
}

// A client that was created from the environment, for example at import, may name a real cluster. A test that used it
// by mistake could complete a real job, so such a client sends nothing while `startServer` runs a server.

import { LeaseholdError } from "./errors.js";

/** The endpoints of each server, as `leasehold dev` has reported them. */
export const runningTestServers = new Set<string>();

/** Throws if test servers are running, and none of them has the endpoints that a client has from its environment. */
export function checkTestServers(implicitEndpoints: string): void {
  if (runningTestServers.size === 0 || runningTestServers.has(implicitEndpoints)) return;
  throw new LeaseholdError(
    "usage",
    "a test server is running, so this client does not use the endpoints that it has from the environment or by " +
      "default; use server.client, or create the client with the option endpoints: server.endpoints",
  );
}

import type { Identity, IdentityFiles } from "../credentials.js";
import type { Settings } from "../settings.js";
import type { Tenure } from "../tenure.js";
import { type RenewalThread, type SharedRoute, startRenewalThread } from "./renewal-thread.js";

const NO_THREAD = "cannot run the renewal thread, so a blocked event loop renews nothing and can lose its leases";

/** All clients share one thread. It is undefined while none runs, and null for good once it has failed. */
let thread: RenewalThread | null | undefined;

/** Connects one client to the renewal thread of the process. */
export class ThreadLink {
  readonly #settings: Settings;
  readonly #timeoutMs: number;
  readonly #identity: Identity;
  readonly #warn: (context: string, error: unknown) => void;
  /** What the thread has last been told. */
  #route: { shared: SharedRoute; cluster: string | undefined; lastGood: IdentityFiles } | undefined;
  #isClosed = false;

  constructor(
    settings: Settings,
    timeoutMs: number,
    identity: Identity,
    warn: (context: string, error: unknown) => void,
  ) {
    this.#settings = settings;
    this.#timeoutMs = timeoutMs;
    this.#identity = identity;
    this.#warn = warn;
  }

  /** Lets the thread renew a lease whose work begins. Starts the thread if none runs. */
  add(tenure: Tenure, hangsAt: number): void {
    if (thread === undefined) this.#start();
    thread?.add(tenure, this.#routeTo(thread, tenure.claim.cluster), hangsAt);
    if (this.#isClosed) this.#releaseRoute();
  }

  /** Leases that the thread still renews keep their route. */
  close(): void {
    this.#isClosed = true;
    this.#releaseRoute();
  }

  #releaseRoute(): void {
    if (this.#route) thread?.releaseRoute(this.#route.shared);
    this.#route = undefined;
  }

  #start(): void {
    const handleFailure = (error: unknown) => {
      thread = null;
      this.#warn(NO_THREAD, error);
    };
    const handleIdleEnd = () => {
      if (thread) thread = undefined;
    };
    try {
      thread = startRenewalThread(handleFailure, handleIdleEnd);
    } catch (error) {
      handleFailure(error);
    }
  }

  #routeTo(running: RenewalThread, cluster: string | undefined): SharedRoute {
    const { lastGood } = this.#identity;
    const known = this.#route;
    const hasSameFiles =
      known?.lastGood.credential === lastGood.credential && known?.lastGood.certificates === lastGood.certificates;
    if (known && known.cluster === cluster && hasSameFiles) return known.shared;
    const { hasDefaultEndpoints, hasURLs, tls, credentialFile } = this.#settings;
    const endpoints = this.#settings.endpoints.map(({ href }) => href);
    const timeoutMs = this.#timeoutMs;
    const usesDefaultCAs = tls === undefined && endpoints.some((url) => url.startsWith("https:"));
    const route = { endpoints, hasDefaultEndpoints, hasURLs, tls, credentialFile, timeoutMs, cluster, usesDefaultCAs };
    const shared = running.retainRoute(route, lastGood);
    this.#releaseRoute();
    this.#route = { shared, cluster, lastGood };
    return shared;
  }
}

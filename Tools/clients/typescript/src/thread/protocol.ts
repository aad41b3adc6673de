// What the event loop and the renewal thread exchange, besides the slots.

import type { MessagePort } from "node:worker_threads";
import { AtomicNumber } from "../atomic-number.js";
import type { IdentityFiles } from "../credentials.js";
import type { Settings } from "../settings.js";
import type { StandInReport } from "../tenure.js";

/** The shared numbers that belong to no single lease. */
export class Control {
  readonly memory: SharedArrayBuffer;
  /** The thread looks at all slots by this time. Only a lease that is due earlier needs a message. */
  readonly nextScanAt: AtomicNumber;
  /** When the thread sent the ping that the event loop has not answered yet, or 0. */
  readonly pingedAt: AtomicNumber;
  /** Lets `check` notice a report without reading the port. */
  readonly reportCount: AtomicNumber;

  constructor(memory = new SharedArrayBuffer(3 * 8)) {
    this.memory = memory;
    this.nextScanAt = new AtomicNumber(memory, 0);
    this.pingedAt = new AtomicNumber(memory, 1);
    this.reportCount = new AtomicNumber(memory, 2);
  }
}

export interface ThreadData {
  readonly control: SharedArrayBuffer;
  readonly clock: ArrayBufferLike;
  /** Carries each `Report`. The event loop reads it synchronously. */
  readonly reports: MessagePort;
}

/** How a client reaches its cluster. */
export interface Route extends Pick<Settings, "hasDefaultEndpoints" | "hasURLs" | "tls" | "credentialFile"> {
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
  readonly cluster: string | undefined;
  /** Whether an endpoint uses TLS, and the client has no `ca.crt`. */
  readonly usesDefaultCAs: boolean;
}

/** A message to the thread. */
export type Order =
  | { kind: "page"; page: SharedArrayBuffer }
  | { kind: "route"; number: number; route: Route; lastGood: IdentityFiles }
  | { kind: "removeRoute"; number: number }
  | { kind: "defaultCAs"; certificates: readonly string[] }
  | { kind: "scan"; at: number };

/** A message about a lease. Its slot may have another claim by the time it is read. */
export type Report = StandInReport & { readonly slot: number; readonly claim: string };

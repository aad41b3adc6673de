import { MessageChannel, receiveMessageOnPort, Worker } from "node:worker_threads";
import { type Clock, PROCESS_CLOCK, SystemClock } from "../clock.js";
import type { IdentityFiles } from "../credentials.js";
import { inOwnContext } from "../real-time.js";
import { doNothing } from "../signals.js";
import type { Tenure } from "../tenure.js";
import { Control, type Order, type Report, type Route, type ThreadData } from "./protocol.js";
import { createPage, type Slot, slotsOf, toleranceFor } from "./slot.js";
import { THREAD_SOURCE } from "./source.js";
import { CA_STORE, type CAStore, systemCAVariables } from "./trust.js";

/** How long an unused thread stays, so that a program with a client for each lock does not start one each time. */
const IDLE_DELAY_MS = 5000;

/** The event loop's end of the connection to the thread. */
export interface ThreadPort {
  send(order: Order): void;
  /** Takes the next report, which must exist. */
  receive(): Report;
  terminate(): void;
}

/** A route that the thread knows. Clients with the same settings share it. */
export interface SharedRoute {
  readonly key: string;
  readonly number: number;
  readonly usesDefaultCAs: boolean;
  /** The open clients and the slots that use it. */
  userCount: number;
}

/** Hands leases to the thread that renews them while the event loop is blocked (rule 4). */
export class RenewalThread {
  readonly #clock: Clock;
  readonly #control: Control;
  readonly #port: ThreadPort;
  readonly #caStore: CAStore | undefined;
  readonly #routes = new Map<string, SharedRoute>();
  /** The lease in each slot. */
  readonly #tenures: (Tenure | undefined)[] = [];
  readonly #freeSlots: Slot[] = [];
  #sentCAs: readonly string[] | undefined;
  #reportCount = 0;
  #nextRouteNumber = 0;
  #cancelIdleTimer = doNothing;

  constructor(clock: Clock, control: Control, port: ThreadPort, caStore: CAStore | undefined = CA_STORE) {
    this.#clock = clock;
    this.#control = control;
    this.#port = port;
    this.#caStore = caStore;
  }

  /** Sends a route to the thread, which keeps running at least until the matching `releaseRoute`. */
  retainRoute(route: Route, lastGood: IdentityFiles): SharedRoute {
    const key = JSON.stringify(route);
    const { usesDefaultCAs } = route;
    const shared = this.#routes.get(key) ?? { key, number: this.#nextRouteNumber++, usesDefaultCAs, userCount: 0 };
    shared.userCount++;
    this.#routes.set(key, shared);
    this.#cancelIdleTimer();
    this.#port.send({ kind: "route", number: shared.number, route, lastGood });
    return shared;
  }

  /** The thread drops the secrets and connections of an unused route, and ends soon after its last route. */
  releaseRoute(route: SharedRoute): void {
    if (--route.userCount > 0) return;
    this.#routes.delete(route.key);
    this.#port.send({ kind: "removeRoute", number: route.number });
    if (this.#routes.size > 0) return;
    this.#cancelIdleTimer = this.#clock.at(this.#clock.now() + IDLE_DELAY_MS, () => this.#port.terminate(), true);
  }

  /** Lets the thread renew a lease until the renewals of its tenure end. */
  add(tenure: Tenure, route: SharedRoute, hangsAt: number): void {
    const { name, claim, ttlMs } = tenure.claim;
    const shareCAs = route.usesDefaultCAs ? this.#shareCAs : doNothing;
    shareCAs();
    const slot = this.#takeSlot();
    route.userCount++;
    slot.fill({ route: route.number, name, claim, ttlMs });
    slot.hangsAt.set(hangsAt);
    this.#tenures[slot.index] = tenure;
    const ownCells = tenure.validity.moveTo(slot);
    tenure.standIn = {
      hangsAt: slot.hangsAt,
      receiveReports: this.#receiveReports,
      shareCAs,
      end: () => {
        tenure.validity.moveTo(ownCells);
        this.#tenures[slot.index] = undefined;
        this.#freeSlots.push(slot);
        this.releaseRoute(route);
      },
    };
    const at = tenure.validity.renewalDueAt + toleranceFor(ttlMs);
    const wasScheduledAt = this.#control.nextScanAt.update((current) => Math.min(current, at));
    if (at < wasScheduledAt) this.#port.send({ kind: "scan", at });
  }

  /** Call it only from a turn of the event loop, because it tells the thread that the loop runs. */
  handlePing(): void {
    this.#control.pingedAt.set(0);
    this.#receiveReports();
  }

  /** A report can cause a nested call, which handles the later reports. */
  readonly #receiveReports = (): void => {
    while (this.#reportCount < this.#control.reportCount.get()) {
      this.#reportCount++;
      const report = this.#port.receive();
      const tenure = this.#tenures[report.slot];
      if (tenure?.claim.claim === report.claim) tenure.handleReport(report);
    }
  };

  readonly #shareCAs = (): void => {
    const certificates = this.#caStore?.getCACertificates("default");
    if (!certificates || certificates === this.#sentCAs) return;
    this.#sentCAs = certificates;
    this.#port.send({ kind: "defaultCAs", certificates });
  };

  #takeSlot(): Slot {
    const position = this.#freeSlots.findLastIndex((slot) => !slot.isPinned);
    if (position >= 0) return this.#freeSlots.splice(position, 1)[0] as Slot;
    const page = createPage();
    for (const slot of slotsOf(page, this.#tenures.length)) {
      this.#tenures.push(undefined);
      this.#freeSlots.push(slot);
    }
    this.#port.send({ kind: "page", page });
    return this.#takeSlot();
  }
}

/**
 * Starts a thread that does not keep the process alive. It throws, or calls `onFailure` if the thread fails later.
 * It calls `onIdleEnd` when it ends the thread because nothing uses it.
 */
export function startRenewalThread(onFailure: (error: unknown) => void, onIdleEnd: () => void): RenewalThread {
  // In Bun and Deno, `process.uptime` begins at zero in each thread, which would make the shared clock run ahead.
  if (process.versions.bun || process.versions.deno) throw new Error("it needs Node.js");
  const control = new Control();
  const { port1: inbox, port2: reports } = new MessageChannel();
  const workerData: ThreadData = { control: control.memory, clock: PROCESS_CLOCK, reports };
  const options = {
    // A bundler moves files and rewrites functions, but leaves a string as it is.
    eval: true,
    workerData,
    transferList: [reports],
    // The thread would otherwise inherit the preloads of the program, from its flags and from NODE_OPTIONS.
    execArgv: [],
    env: systemCAVariables(process.execArgv, process.env),
    // Node.js would otherwise open the standard streams of the process, which makes its pipes non-blocking.
    stdout: true,
    stderr: true,
    // V8 aborts the whole process if a limit such as `ulimit -v` has no room for its much larger default.
    resourceLimits: { codeRangeSizeMb: 16 },
  };
  const worker = inOwnContext(() => new Worker(THREAD_SOURCE, options));
  const thread = new RenewalThread(new SystemClock(), control, {
    send: (order) => worker.postMessage(order),
    receive: () => receiveMessageOnPort(inbox)?.message,
    terminate: () => {
      worker.removeAllListeners("message");
      inbox.close();
      void worker.terminate();
      onIdleEnd();
    },
  });
  worker.on("message", () => thread.handlePing());
  worker.on("error", onFailure);
  // This must come last, because a listener references the worker again.
  worker.unref();
  return thread;
}

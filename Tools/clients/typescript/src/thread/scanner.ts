import type { Cancel, Clock } from "../clock.js";
import type { IdentityFiles } from "../credentials.js";
import { batches, renew } from "../renewal.js";
import type { Requests } from "../requests.js";
import { doNothing } from "../signals.js";
import { MissedLease } from "./missed-lease.js";
import type { Control, Order, Report, Route } from "./protocol.js";
import { type Slot, slotsOf, toleranceFor } from "./slot.js";

/** The effects of a scanner. */
export interface ScannerShell {
  connect(route: Route, lastGood: IdentityFiles): Requests;
  receiveDefaultCAs(certificates: readonly string[]): void;
  /** Makes the event loop clear `pingedAt` and read the reports, as soon as it runs. */
  ping(): void;
  report(report: Report): void;
}

/**
 * Finds the renewals that the event loop has missed, and sends them. It runs on the renewal thread.
 *
 * In an outage, the leases of a running event loop are late too. That loop answers pings, so the scanner sends nothing.
 */
export class Scanner {
  readonly #clock: Clock;
  readonly #control: Control;
  readonly #shell: ScannerShell;
  readonly #slots: Slot[] = [];
  readonly #pinned = new Map<Slot, MissedLease>();
  readonly #routes = new Map<number, { route: Route; lastGood: IdentityFiles; requests?: Requests }>();
  #scanAt = Infinity;
  #cancelTimer: Cancel = doNothing;

  constructor(clock: Clock, control: Control, shell: ScannerShell) {
    this.#clock = clock;
    this.#control = control;
    this.#shell = shell;
  }

  handleOrder(order: Order): void {
    if (order.kind === "route" || order.kind === "removeRoute") {
      // If this ends a renewal that is still needed, the next scan repeats it.
      this.#routes.get(order.number)?.requests?.close();
      if (order.kind === "route") this.#routes.set(order.number, order);
      else this.#routes.delete(order.number);
    } else if (order.kind === "defaultCAs") {
      this.#shell.receiveDefaultCAs(order.certificates);
    } else if (order.kind === "scan") {
      this.#scheduleScan(order.at);
    } else {
      this.#slots.push(...slotsOf(order.page, this.#slots.length));
      // The leases on this page may have relied on a scan that has already passed.
      this.#scheduleScan(this.#clock.now());
    }
  }

  #scheduleScan(at: number): void {
    if (at >= this.#scanAt) return;
    this.#scanAt = at;
    this.#control.nextScanAt.update((current) => Math.min(current, at));
    this.#cancelTimer();
    this.#cancelTimer = this.#clock.at(at, () => this.#scan());
  }

  #scan(): void {
    this.#scanAt = Infinity;
    this.#control.nextScanAt.set(Infinity);
    const now = this.#clock.now();
    const missed: MissedLease[] = [];
    let nextScanAt = Infinity;
    for (const slot of this.#slots) {
      const isInUse = slot.isInUse;
      if (!isInUse && !this.#pinned.get(slot)?.isRenewing) {
        if (this.#pinned.delete(slot)) slot.unpin();
        continue;
      }
      const dueAt = slot.validity.renewalDueAt;
      nextScanAt = Math.min(nextScanAt, Math.max(dueAt, now) + toleranceFor(slot.ttlMs));
      if (!isInUse || now < dueAt) continue;
      this.#ping(now);
      const lease = this.#isLoopBlocked(slot.ttlMs) ? this.#pin(slot) : undefined;
      lease?.checkProgress();
      if (lease?.needsRenewal() && !lease.isRenewing) missed.push(lease);
    }
    for (const route of new Set(missed.map((lease) => lease.route))) {
      for (const batch of batches(missed.filter((lease) => lease.route === route))) void this.#renew(route, batch);
    }
    this.#scheduleScan(nextScanAt);
  }

  #ping(now: number): void {
    if (this.#control.pingedAt.get() !== 0) return;
    this.#control.pingedAt.set(now);
    this.#shell.ping();
  }

  #isLoopBlocked(ttlMs: number): boolean {
    const pingedAt = this.#control.pingedAt.get();
    return pingedAt !== 0 && this.#clock.now() >= pingedAt + toleranceFor(ttlMs);
  }

  #pin(slot: Slot): MissedLease | undefined {
    const content = this.#pinned.has(slot) ? undefined : slot.pin();
    if (content) {
      const lease = new MissedLease(this.#clock, slot, content, {
        isLoopBlocked: () => this.#isLoopBlocked(content.ttlMs),
        report: (report) => this.#report({ ...report, slot: slot.index, claim: content.claim }),
      });
      this.#pinned.set(slot, lease);
    }
    return this.#pinned.get(slot);
  }

  #report(report: Report): void {
    this.#shell.report(report);
    this.#control.reportCount.update((count) => count + 1);
    this.#ping(this.#clock.now());
  }

  async #renew(routeNumber: number, batch: MissedLease[]): Promise<void> {
    const entry = this.#routes.get(routeNumber);
    // The message with the route is still queued. The next scan follows soon.
    if (!entry) return;
    entry.requests ??= this.#shell.connect(entry.route, entry.lastGood);
    for (const lease of batch) lease.isRenewing = true;
    await renew(entry.requests, batch);
    for (const lease of batch) lease.isRenewing = false;
  }
}

import { backoff, failurePause, HEALTHY_ATTEMPT_MS } from "./policy.js";
import { type HoldOptions, withScope } from "./scope.js";
import type { Session } from "./session.js";
import { pause } from "./signals.js";
import type { Lease, RetryOptions } from "./types.js";

/** Runs the work whenever the caller has the lease, until it returns without a loss or the signal aborts (rule 28). */
export async function lead<T>(
  session: Session,
  name: string,
  options: HoldOptions & RetryOptions,
  signal: AbortSignal,
  work: (lease: Lease) => T,
): Promise<Awaited<T> | undefined> {
  const { clock } = session;
  let failures = 0;
  for (let wasAccepted = false; !signal.aborted; wasAccepted = true) {
    const standby = { ...options, waitMs: Infinity, wasAccepted };
    const attempt = await withScope(session, [name], standby, signal, async (scope) => {
      const startedAt = clock.now();
      let hungAt: number | undefined;
      const recordHang = () => {
        hungAt = clock.now();
      };
      const outcome = await scope.run(() => work(scope.lease(name)), recordHang);
      if ((hungAt ?? clock.now()) - startedAt >= HEALTHY_ATTEMPT_MS) failures = 0;
      if (outcome.kind === "failed") session.warnOfFailure(name, outcome.error);
      const hasThrown = outcome.kind === "failed" && !outcome.wasStopped;
      const hasFailed = !signal.aborted && (scope.loss ? scope.loss.reason === "hung" : hasThrown);
      await scope.release();
      return { scope, outcome, hasFailed };
    }).catch((error) => {
      if (!signal.aborted) throw error;
    });
    if (!attempt) break;
    const { scope, outcome, hasFailed } = attempt;
    if (hasFailed && options.onError === "stop") return scope.resultOf(outcome);
    if (!hasFailed && !scope.loss) return outcome.kind === "returned" ? outcome.value : undefined;
    await pause(clock, hasFailed ? failurePause(++failures) : backoff(1, 100, 100), signal);
  }
  return undefined;
}

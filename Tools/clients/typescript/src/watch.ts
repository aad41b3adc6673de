import type { Endpoint } from "./endpoint.js";
import { LeaseholdError } from "./errors.js";
import { EventStreamParser, type Progress } from "./event-stream.js";
import { backoff, endsStandby, messageOf } from "./policy.js";
import type { Session } from "./session.js";
import { onAbort, pause } from "./signals.js";
import { parseBody, parseError, withQuery } from "./wire.js";

/** Nodes send a heartbeat every 10 s. */
const MAX_SILENCE_MS = 25_000;
const MAX_OPENING_MS = 3000;
/** How often a running watch tries again after a refusal, such as that of credentials that are being replaced. */
const REFUSAL_RETRIES = 3;

/**
 * Follows the events of a prefix or of one lease across failures (rule 16). It reads no faster than the consumer.
 * Until a node has accepted the watch, an outage ends it after the timeout of a request.
 */
export async function* follow(
  session: Session,
  subject: { prefix: string } | { name: string },
  after: string | undefined,
  signal: AbortSignal,
): AsyncGenerator<Progress> {
  const { clock, requests } = session;
  let deadline = clock.now() + requests.timeoutMs;
  let position = after;
  let cluster: string | undefined;
  let needsResync = false;
  let failures = 0;
  let refusals = 0;
  const onOpen = () => {
    deadline = Infinity;
  };
  for (;;) {
    const startedAt = clock.now();
    let endpoint: number | undefined;
    try {
      // A watch cannot name its cluster, so this request checks the endpoint.
      const answer = await requests.probe({ signal, deadline: Math.min(deadline, startedAt + requests.timeoutMs) });
      endpoint = answer.endpoint;
      // A position has no meaning in a cluster that has replaced the old one.
      if (cluster && cluster !== answer.id) [position, needsResync] = [undefined, true];
      cluster = answer.id;
      const path = withQuery("watch", { ...subject, after: position });
      const openBy = Math.min(deadline, clock.now() + MAX_OPENING_MS);
      for await (const progress of read(
        session,
        requests.endpoints[endpoint] as Endpoint,
        path,
        openBy,
        signal,
        onOpen,
      )) {
        // A node can open a stream, and then refuse the watch in it. Only progress shows that it was accepted.
        [position, refusals] = [progress.position, 0];
        if (needsResync) yield { position, event: { kind: "resync_required", position } };
        needsResync = false;
        yield progress;
        signal.throwIfAborted();
      }
    } catch (error) {
      signal.throwIfAborted();
      const isRunning = deadline === Infinity;
      const canRetry = endsStandby(error, false) ? isRunning && ++refusals <= REFUSAL_RETRIES : clock.now() < deadline;
      if (!canRetry) throw error;
      const name = "name" in subject ? subject.name : subject.prefix;
      session.warn("request_failed", name, `the watch of '${name}' is interrupted`, error);
    }
    failures = clock.now() - startedAt > MAX_SILENCE_MS ? 1 : failures + 1;
    await pause(clock, Math.min(backoff(failures, 20, 2000), deadline - clock.now()), signal);
    // A node that is cut off still answers some requests. One of them may have made it preferred during the pause.
    if (endpoint !== undefined) requests.cluster.recordFailure(endpoint);
  }
}

/** Reads one stream until it ends. */
async function* read(
  { clock }: Session,
  endpoint: Endpoint,
  path: string,
  openBy: number,
  signal: AbortSignal,
  onOpen: () => void,
): AsyncGenerator<Progress> {
  const attempt = endpoint.send({ method: "GET", path, headers: { Accept: "text/event-stream" }, isStream: true });
  const unsubscribe = onAbort(signal, () => attempt.abort());
  let cancelTimer = clock.at(openBy, () => attempt.abort());
  try {
    const response = await attempt.response;
    if (!response.stream) throw parseError(parseBody(response), response.status);
    onOpen();
    const parser = new EventStreamParser();
    const awaitBytes = () => {
      cancelTimer();
      cancelTimer = clock.at(clock.now() + MAX_SILENCE_MS, () => attempt.abort());
    };
    awaitBytes();
    for await (const chunk of response.stream) {
      // The time that the consumer takes is no silence of the node.
      cancelTimer();
      yield* parser.read(chunk);
      awaitBytes();
    }
  } catch (error) {
    if (error instanceof LeaseholdError) throw error;
    throw new LeaseholdError("unreachable", `the stream from ${endpoint.address} has failed: ${messageOf(error)}`);
  } finally {
    cancelTimer();
    unsubscribe();
    attempt.abort();
  }
}

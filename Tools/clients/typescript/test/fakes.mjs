// A clock and endpoints that the tests control.

import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { setImmediate } from "node:timers/promises";
import { UnreachableError } from "../dist/failures.js";
import { Heap } from "../dist/heap.js";
import { Session } from "../dist/session.js";

/** Waits for all promise reactions, and for the polls that they start in the next turn of the event loop. */
async function settle() {
  await setImmediate();
  await setImmediate();
}

export class FakeClock {
  time = 0;
  #timers = new Heap();
  /** The timers that would keep a process alive. */
  foreground = new Set();

  now() {
    return this.time;
  }

  at(time, callback, isBackground) {
    const entry = this.#timers.add(time, callback);
    if (!isBackground) this.foreground.add(entry);
    return () => this.#remove(entry);
  }

  #remove(entry) {
    this.#timers.remove(entry);
    this.foreground.delete(entry);
  }

  /** Runs the timers that become due, and all promise reactions after each. */
  async advance(ms) {
    const end = this.time + ms;
    await settle();
    for (let entry = this.#timers.first; entry && entry.key <= end; entry = this.#timers.first) {
      this.#remove(entry);
      this.time = Math.max(this.time, entry.key);
      entry.value();
      await settle();
    }
    this.time = end;
  }
}

export const SILENT = new Promise(() => {});
export const REFUSED = Symbol("refused");

/** The classes of the errors that tests use, unless the status implies them. */
const CLASSES = {
  access: ["denied", "host_unknown", "tls_required", "unauthenticated"],
  busy: ["disk_low", "held", "request_expired"],
  unavailable: ["no_quorum", "not_ready", "overloaded", "unreachable"],
  ended: ["lost"],
};

export function refusal(status, error, details) {
  const errorClass = Object.keys(CLASSES).find((key) => CLASSES[key].includes(error));
  return { status, error, class: errorClass, message: error, ...details };
}

let lastToken = 9007199254740993n;

/** Tokens are odd and above 2^53, so no `number` can represent them. */
export function grant(name, validMs = 3000) {
  lastToken += 2n;
  return { name, claim: "c9007199254740993", token: `${lastToken}`, valid_ms_from_request: validMs, record: null };
}

/** The answers of a cluster in which every lease is free. */
export function healthy({ path, body }) {
  if (path === "acquire") return grant(body.name);
  if (path === "renew-batch") return { claims: body.claims.map(({ name }) => grant(name)) };
  if (path.startsWith("lease?")) return { name: "a", holders: [], waiter_count: 0, index: 1 };
  return { released: true, version: "1" };
}

/**
 * Returns a session with fake endpoints. `answer` gets each attempt except probes, and `sent` lists them. `closed` lists
 * the nodes whose idle connections were closed, and `surveyed` those that a survey has asked. `clusterAt` changes the
 * answer of a node to a probe, and gets its headers.
 */
export function fakeSession(answer = healthy, { nodes = [0, 1, 2], clusterAt = () => ({}), ...options } = {}) {
  const clock = new FakeClock();
  const sent = [];
  const closed = [];
  const surveyed = [];
  // Like `createEndpoints`. The number of a pool then stands for the node.
  const isLone = nodes.length === 1;
  const endpoints = (isLone ? [0, 1, 2] : nodes).map((node) => ({
    address: `node-${isLone ? 0 : node}`,
    pool: isLone ? node : 0,
    replaceConnections: () => void closed.push(node),
    close() {},
    lookUp: async () => ["10.0.0.1"],
    send({ path, headers, body, address }) {
      if (address) surveyed.push(node);
      const attempt = { node, path, headers, body: typeof body === "string" && JSON.parse(body), at: clock.now() };
      if (path !== "cluster") sent.push(attempt);
      const report = (keys) => (keys === SILENT || keys === REFUSED ? keys : { cluster: "c1", log_time: "7", ...keys });
      const result = path === "cluster" ? report(clusterAt(node, headers)) : answer(attempt);
      let abort;
      const aborted = new Promise((_, reject) => {
        abort = () => reject(new UnreachableError("connection", "aborted"));
      });
      const response = Promise.race([result, aborted]).then((value) => {
        if (value === REFUSED) throw new UnreachableError("refused", "refused");
        const { status = 200, headers = {}, stream, ...json } = value;
        return { status, headers, stream, body: Buffer.from(JSON.stringify(json)) };
      });
      return { isSent: result !== REFUSED, isReused: false, response, abort };
    },
  }));
  const warnings = [];
  const onWarning = (warning) => warnings.push(warning);
  const session = new Session(clock, endpoints, { timeoutMs: 10_000, holder: "test", onWarning, ...options });
  return { clock, sent, closed, surveyed, session, warnings };
}

/** Serves HTTP on loopback until the test ends, with answers like those of `fakeSession`. */
export async function fakeNode(t, answer = healthy) {
  const sent = [];
  const server = createServer(async (request, response) => {
    const [path, content] = [request.url.split("/").at(-1), await text(request)];
    const attempt = { path, headers: request.headers, body: request.method === "POST" && JSON.parse(content) };
    if (path !== "cluster") sent.push(attempt);
    const { status = 200, ...body } = path === "cluster" ? { cluster: "c1", log_time: "7" } : await answer(attempt);
    response.writeHead(status, { "Leasehold-API": "1" }).end(JSON.stringify(body));
  }).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  return { endpoints: `http://127.0.0.1:${server.address().port}`, sent };
}

export const options = { ttlMs: 3000, waitMs: 0, capacity: 1 };
export const never = new AbortController().signal;

export function count(sent, wanted) {
  return sent.filter(({ path }) => path === wanted).length;
}

/** Returns an object that gets the `value` or the `error` of a promise. */
export function observe(promise) {
  const outcome = {};
  promise.then(
    (value) => Object.assign(outcome, { value }),
    (error) => Object.assign(outcome, { error }),
  );
  return outcome;
}

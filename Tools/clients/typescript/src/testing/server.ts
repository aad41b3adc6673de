/// <reference lib="esnext.disposable" preserve="true" />

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import type { Socket } from "node:net";
import { ClusterClient } from "../client.js";
import { SystemClock } from "../clock.js";
import { HTTPEndpoint } from "../endpoint.js";
import type { Client } from "../index.js";
import { messageOf } from "../policy.js";
import { getLease } from "../reads.js";
import { clearTimeout, setTimeout } from "../real-time.js";
import { Requests } from "../requests.js";
import { checkOptions, resolveSettings } from "../settings.js";
import { runningTestServers } from "../test-servers.js";
import type { ClientOptions } from "../types.js";
import { asArray, asInteger, asObject, asString, parseBody } from "../wire.js";

/** The limit for the start, the stop and a revocation. */
const TIMEOUT_MS = 30_000;
const MAX_OUTPUT_LENGTH = 8192;

/** The options of `startServer`, and those of its client. */
export interface TestServerOptions extends Pick<ClientOptions, "requestTimeoutMs" | "holder" | "onWarning"> {
  /** The program. Default: `leasehold` from the `PATH`. */
  program?: string | undefined;
}

/** A real server with temporary data. It ends with this process at the latest. */
export interface TestServer {
  /** A client of this server. It ignores the variables of the environment. */
  readonly client: Client;
  /** For the option `endpoints` of further clients, or for `LEASEHOLD_ENDPOINTS`. */
  readonly endpoints: string;
  /** Revokes a lease from all its holders, who notice it at their next renewal. Rejects if there is no holder. */
  revoke(name: string): Promise<void>;
  /** Begins an outage: the server answers nothing. */
  pause(): void;
  /** Ends the outage. */
  resume(): void;
  /** Closes the client, stops the server, and deletes its data. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts `leasehold dev --temporary` at a free port, and waits until it is ready.
 *
 * Until the server is closed, no client reaches another cluster unless it has the option `endpoints`. Its requests fail
 * with `usage`, so that a test cannot complete a job in the real cluster of the environment.
 */
export async function startServer(options: TestServerOptions = {}): Promise<TestServer> {
  checkOptions(options, ["program", "requestTimeoutMs", "holder", "onWarning"]);
  const { program = "leasehold", ...clientOptions } = options;
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("LEASEHOLD_")));
  const child = spawn(program, ["dev", "--temporary", "--port", "0", "-o", "json"], { env });
  try {
    const ready = asObject(JSON.parse(await readFirstLine(child)));
    const server = connect(child, asString(ready.endpoints), asArray(ready.pids).map(asInteger), clientOptions);
    // A test that forgets `close` must still end.
    for (const handle of [child, child.stdout as Socket, child.stderr as Socket]) handle.unref();
    return server;
  } catch (error) {
    await terminate(child);
    const problem =
      (error as NodeJS.ErrnoException).code === "ENOENT"
        ? "the binary is missing; install it with `pipx install leasehold-server` or as the manual's page Installation says, and add its directory to PATH"
        : messageOf(error);
    throw new Error(`cannot start ${program}: ${problem}`, { cause: error });
  }
}

function readFirstLine(child: ChildProcessWithoutNullStreams): Promise<string> {
  let timer: NodeJS.Timeout;
  return new Promise<string>((resolve, reject) => {
    let [output, log] = ["", ""];
    timer = setTimeout(() => reject(new Error(`it was not ready after ${TIMEOUT_MS} ms: ${log}`)), TIMEOUT_MS);
    child.on("error", reject);
    child.on("close", (status, signal) => reject(new Error(`it has ended with ${status ?? signal}: ${log}`)));
    child.stderr.setEncoding("utf8").on("data", (text) => {
      log = (log + text).slice(-MAX_OUTPUT_LENGTH);
    });
    child.stdout.setEncoding("utf8").on("data", (text) => {
      output = (output + text).slice(0, MAX_OUTPUT_LENGTH);
      if (output.includes("\n")) resolve(output.slice(0, output.indexOf("\n")));
    });
  }).finally(() => clearTimeout(timer));
}

function isRunning(child: ChildProcessWithoutNullStreams): boolean {
  return child.pid !== undefined && child.exitCode === null && child.signalCode === null;
}

async function terminate(child: ChildProcessWithoutNullStreams): Promise<void> {
  if (!isRunning(child)) return;
  const timer = setTimeout(() => child.kill("SIGKILL"), TIMEOUT_MS);
  child.ref();
  await new Promise((resolve) => child.once("exit", resolve).kill("SIGTERM"));
  clearTimeout(timer);
}

function connect(
  child: ChildProcessWithoutNullStreams,
  endpoints: string,
  pids: number[],
  options: ClientOptions,
): TestServer {
  // A signal to 0 or a negative ID would reach other processes.
  if (pids.some((pid) => pid <= 0)) throw new TypeError("expected process IDs");
  const client = new ClusterClient({ ...options, endpoints }, {});
  const settings = resolveSettings({ endpoints }, {});
  const nodes = settings.endpoints.map((url) => new HTTPEndpoint(url, settings));
  const requests = new Requests(new SystemClock(), nodes, TIMEOUT_MS);
  const signalNodes = (signal: NodeJS.Signals) => {
    if (isRunning(child) && !child.killed) for (const pid of pids) process.kill(pid, signal);
  };
  const close = async () => {
    signalNodes("SIGCONT");
    // Unlike `close`, this also ends the leases from `acquire`, which must not outlive their server.
    await client[Symbol.asyncDispose]();
    requests.close();
    await terminate(child);
    runningTestServers.delete(endpoints);
  };
  runningTestServers.add(endpoints);
  return {
    client,
    endpoints,
    async revoke(name) {
      const { holders } = await getLease(requests, name);
      if (holders.length === 0) throw new Error(`cannot revoke ${name}: it has no holder; wait until the work starts`);
      for (const { claimID } of holders) {
        const body = JSON.stringify({ name, claim: claimID });
        await requests.send({ method: "POST", path: "revoke", body, change: "once", parse: parseBody });
      }
    },
    pause: () => signalNodes("SIGSTOP"),
    resume: () => signalNodes("SIGCONT"),
    close,
    [Symbol.asyncDispose]: close,
  };
}

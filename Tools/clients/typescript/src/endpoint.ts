import dns from "node:dns";
import http from "node:http";
import https from "node:https";
import type { LookupFunction, Socket } from "node:net";
import tls from "node:tls";
import { type AddressBook, LONE_ENDPOINT_POOLS, type Origin } from "./addresses.js";
import type { ErrorCode } from "./codes.js";
import { Identity } from "./credentials.js";
import { LeaseholdError } from "./errors.js";
import { type FailureKind, silenceError, UnreachableError } from "./failures.js";
import { fixedAddress, NameResolver } from "./lookup.js";
import { messageOf, shuffled } from "./policy.js";
import { inOwnContext } from "./real-time.js";
import type { Settings } from "./settings.js";
import { doNothing } from "./signals.js";
import type { Response } from "./wire.js";

const MAX_RESPONSE_BYTES = 16 * 1024 * 1024;
const MAX_IDLE_CONNECTIONS = 128;
/** How TLS reports that a port does not serve HTTP. */
const WRONG_PORT_ALERT = "alert no application protocol";
const NODE_SYNTAX = "give the node as HOST[:PORT[:HTTP_PORT]]";

export interface Message {
  readonly method: string;
  /** The part after `/leasehold/v1/`. */
  readonly path: string;
  readonly headers: Record<string, string>;
  readonly body?: string | Uint8Array | undefined;
  /** Whether a successful response is a stream without an end. */
  readonly isStream?: boolean;
  /** A result of `lookUp`. The message gets a connection to it, which is closed afterwards. */
  readonly address?: string;
}

/** One message on its way to one endpoint. */
export interface Attempt {
  /** Whether any byte of the message may have left this process. */
  readonly isSent: boolean;
  /** Whether the connection has carried an earlier message. */
  readonly isReused: boolean;
  /** Set when a response arrives. */
  readonly origin?: Origin | undefined;
  /** Rejects with a `LeaseholdError`, also if the response is not from a node. */
  readonly response: Promise<Response & { stream?: AsyncIterable<Uint8Array> }>;
  abort(): void;
}

/** The address of a node, a gateway or a proxy. Its connections do not keep the process alive. */
export interface Endpoint {
  readonly address: string;
  /** Whether neither the program nor its environment names endpoints. */
  readonly isDefault: boolean;
  /** Whether the user wrote a URL. */
  readonly isURL: boolean;
  /** Numbers the connection pools of a lone endpoint. It is 0 in a list. */
  readonly pool: number;
  send(message: Message): Attempt;
  /** Returns the IP addresses of the host. */
  lookUp(): Promise<string[]>;
  /** Makes the next message use a new connection, to another address if possible. */
  replaceConnections(): void;
  close(): void;
}

/** Returns the endpoints of a client. A lone endpoint is listed once for each of its connection pools. */
export function createEndpoints(settings: Settings, identity: Identity): Endpoint[] {
  const pools = settings.endpoints.length === 1 ? LONE_ENDPOINT_POOLS : 1;
  // Clients spread over the nodes, also when one fails.
  return shuffled(settings.endpoints).flatMap((url) => {
    const resolver = new NameResolver();
    return Array.from({ length: pools }, (_, pool) => new HTTPEndpoint(url, settings, identity, resolver, pool));
  });
}

export class HTTPEndpoint implements Endpoint {
  readonly address: string;
  readonly isDefault: boolean;
  readonly isURL: boolean;
  readonly pool: number;
  readonly #book: AddressBook;
  readonly #url: URL;
  readonly #isSecure: boolean;
  readonly #credentialFile: string | undefined;
  readonly #identity: Identity;
  readonly #host: string;
  readonly #tlsFolder: string | undefined;
  readonly #agent: http.Agent;
  readonly #asWritten: HTTPEndpoint | undefined;

  constructor(url: URL, settings: Settings, identity = new Identity(), resolver = new NameResolver(), pool = 0) {
    this.pool = pool;
    this.#book = resolver.book;
    this.address = url.href.slice(0, -1);
    this.#url = url;
    this.isDefault = settings.hasDefaultEndpoints;
    this.isURL = settings.hasURLs;
    this.#isSecure = url.protocol === "https:";
    this.#credentialFile = settings.credentialFile;
    this.#identity = identity;
    this.#host = url.hostname.replace(/^\[|\]$/g, "");
    this.#tlsFolder = settings.tls;
    // The agent has no limit, because a renewal must not queue (rule 4). `Requests` limits the other messages.
    const options = { keepAlive: true, maxFreeSockets: MAX_IDLE_CONNECTIONS, lookup: resolver.forPool(pool) };
    this.#agent = this.#createAgent(options);
    const asWritten = settings.asWritten?.get(url);
    this.#asWritten = asWritten && new HTTPEndpoint(asWritten, { ...settings, credentialFile: undefined }, identity);
  }

  send(message: Message): Attempt {
    return inOwnContext(() => this.#send(message));
  }

  #send(message: Message): Attempt {
    let abort: () => void = doNothing;
    const state = { isSent: false, isReused: false, origin: undefined as Origin | undefined };
    const response: Attempt["response"] = new Promise((resolve, reject) => {
      const sent = this.#request(message);
      abort = () => sent.destroy();
      const fail = (error: unknown) => {
        const failure = this.#describe(error, sent.socket);
        sent.destroy();
        const written = message.headers["Leasehold-Cluster"] || message.address ? undefined : this.#asWritten;
        if (!written || !isRefusal(error)) return reject(failure);
        // Only an answer distinguishes a wrong port from a cluster that is down (rule 19).
        const probe = written.send({ method: "GET", path: "", headers: { Connection: "close" } });
        abort = probe.abort;
        probe.response.then(
          () => reject(written.#httpPortError()),
          () => reject(failure),
        );
      };
      const markSent = () => {
        state.isSent = true;
      };
      state.isSent = state.isReused = sent.reusedSocket;
      sent.on("socket", (socket) => {
        socket.unref();
        if (sent.reusedSocket) return;
        // The agent can also hand over a connection that another message has just finished with.
        if (socket.connecting) socket.prependOnceListener(this.#isSecure ? "secureConnect" : "connect", markSent);
        else markSent();
      });
      sent.on("error", fail);
      // Without this listener, status 101 ends the request without a response or an error.
      sent.on("upgrade", (_, socket) => {
        socket.destroy();
        fail(otherProgramError(this.address, 101));
      });
      sent.on("response", (incoming) => {
        const { remoteAddress: address = "", remotePort: port = 0 } = incoming.socket;
        state.origin = { address, port, addresses: this.#book.addresses };
        receive(this.address, incoming, message).then(resolve, fail);
      });
      sent.end(message.body);
    });
    return Object.assign(state, { response, abort: () => abort() });
  }

  async lookUp(): Promise<string[]> {
    const found = await dns.promises.lookup(this.#host, { all: true });
    return [...new Set(found.map(({ address }) => address))];
  }

  replaceConnections(): void {
    this.#book.moveOn(this.pool);
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket?.destroy();
  }

  close(): void {
    this.#agent.destroy();
    this.#asWritten?.close();
  }

  #httpPortError(): LeaseholdError {
    const advice = `${NODE_SYNTAX} with its client port, 7401 by default, or write ${this.address}`;
    return new UnreachableError("wrong_port", `${this.#url.host} is an HTTP port; ${advice}`);
  }

  #createAgent(options: http.AgentOptions & { lookup: LookupFunction }): http.Agent {
    return this.#isSecure ? secureAgent(options, this.#tlsFolder, this.#identity) : new http.Agent(options);
  }

  #request({ method, path, headers, address }: Message): http.ClientRequest {
    const file = this.#credentialFile;
    return (this.#isSecure ? https : http).request({
      agent: address ? this.#createAgent({ keepAlive: false, lookup: fixedAddress(address) }) : this.#agent,
      host: this.#host,
      port: this.#url.port,
      method,
      path: `${this.#url.pathname}leasehold/v1/${path}`,
      headers: file ? { ...headers, Authorization: `Bearer ${this.#identity.loadCredential(file)}` } : headers,
    });
  }

  #describe(error: unknown, socket: Socket | null): LeaseholdError {
    if (error instanceof LeaseholdError) return error;
    const { code, syscall } = error as NodeJS.ErrnoException;
    // After failed connections to all addresses of a name, the message is empty.
    const text = messageOf(error).trim() || String(code);
    const refusal = (code: ErrorCode, problem: string) =>
      new LeaseholdError(code, `${this.address} ${problem}`, { cause: error });
    const outage = (kind: FailureKind, problem: string) =>
      new UnreachableError(kind, `${this.address} ${problem}`, { cause: error });
    if (text.includes(WRONG_PORT_ALERT)) {
      const advice = `${NODE_SYNTAX}, or use its HTTP port, 7601 by default, in a URL`;
      return outage("wrong_port", `is the wrong port for HTTP; ${advice}`);
    }
    if (isRefusal(error))
      return outage("refused", "cannot be reached: connection refused; check that a node listens there");
    if (code === "ETIMEDOUT") return silenceError(this.address);
    if (code === "ERR_TLS_CERT_ALTNAME_INVALID") {
      const advice = "use a name that it contains, or add this one with leasehold cert renew --host";
      return refusal("untrusted_node", `has a certificate for another host; ${advice}`);
    }
    if (code === "CERT_HAS_EXPIRED" || code === "CERT_NOT_YET_VALID") {
      const advice = "check the clock of this machine, or run leasehold cert renew for the node";
      return refusal("untrusted_node", `has a certificate that has expired or is not yet valid; ${advice}`);
    }
    if (socket instanceof tls.TLSSocket && socket.authorizationError) {
      return refusal("untrusted_node", `is not trusted: ${text}; check the endpoints, and ca.crt in LEASEHOLD_TLS`);
    }
    if (/alert insufficient security|wrong version number|packet length too long/.test(text)) {
      const advice = `${this.isURL ? "use http:// and " : ""}unset LEASEHOLD_TLS, or start the nodes with --tls`;
      return refusal("tls_not_enabled", `refuses the handshake: the nodes do not use TLS; ${advice}`);
    }
    if (syscall === "getaddrinfo") return outage("unresolved", `has a name that does not resolve: ${text}`);
    const alert = /alert ((\w+ )?certificate( \w+)?|unknown ca|access denied|decrypt error)/.exec(text);
    if (alert) return refusal("unauthenticated", `refuses the client's certificate: ${alert[1]}`);
    return outage("connection", `cannot be reached: ${text}`);
  }
}

/** A refusal says more than the error of an address family that this machine cannot use. */
function isRefusal(error: unknown): boolean {
  const { errors = [error] } = error as Partial<AggregateError>;
  return errors.some((each: NodeJS.ErrnoException) => each.code === "ECONNREFUSED");
}

function otherProgramError(address: string, status: number): LeaseholdError {
  const problem = `a proxy or another program answers at ${address} with status ${status}, not a node`;
  return new UnreachableError("other_program", `${problem}; the HTTP port of a node is 7601 by default`);
}

/** Returns an agent that reads the certificates for each connection. */
function secureAgent(options: http.AgentOptions, folder: string | undefined, identity: Identity): https.Agent {
  return Object.assign(new https.Agent(options), {
    createConnection(target: tls.ConnectionOptions, fail: (error: unknown) => void): tls.TLSSocket | undefined {
      try {
        const secureContext = folder === undefined ? undefined : identity.loadContext(folder);
        const security = { secureContext, rejectUnauthorized: true, ALPNProtocols: ["http/1.1"] };
        return tls.connect({ ...target, ...security }).setNoDelay();
      } catch (error) {
        fail(error);
        return undefined;
      }
    },
  });
}

function receive(address: string, incoming: http.IncomingMessage, message: Message): Attempt["response"] {
  return new Promise((resolve, reject) => {
    const { statusCode: status = 0, headers } = incoming;
    incoming.on("error", message.isStream && status === 200 ? doNothing : reject);
    const version = String(headers["leasehold-api"]);
    if (version === "none") throw new Error(WRONG_PORT_ALERT);
    if (!/^\d{1,9}$/.test(version)) throw otherProgramError(address, status);
    if (version !== "1") {
      const problem = `${address} serves version ${version} of the HTTP interface, and this library needs version 1`;
      throw new UnreachableError("other_version", `${problem}; upgrade the older one`);
    }
    if ((headers["content-encoding"] ?? "identity") !== "identity") throw new Error("a proxy compresses the responses");
    if (message.isStream && status === 200)
      return resolve({ status, headers, body: new Uint8Array(), stream: incoming });
    const chunks: Uint8Array[] = [];
    let size = 0;
    incoming.on("data", (chunk: Uint8Array) => {
      size += chunk.length;
      if (size > MAX_RESPONSE_BYTES) reject(new Error(`the response has more than ${MAX_RESPONSE_BYTES} bytes`));
      else chunks.push(chunk);
    });
    incoming.on("end", () => {
      const body = Buffer.concat(chunks);
      resolve({ status, headers, body: new Uint8Array(body.buffer, body.byteOffset, body.length) });
    });
  });
}

// Sends bare requests to Leasehold, without renewals, retries or request IDs.
import { readFileSync } from "node:fs";

const folder = process.env.LEASEHOLD_TLS;
const [host, port] = process.env.ENDPOINT.split(":");
const { Agent, request } = await import(folder ? "node:https" : "node:http");
const read = (file) => readFileSync(`${folder}/${file}`);
const identity = folder ? { ca: read("ca.crt"), cert: read("tls.crt"), key: read("tls.key") } : {};
const agent = new Agent({ keepAlive: true, ...identity });

function send(method, path, body, headers) {
  return new Promise((resolve, reject) => {
    const receive = (response) => {
      const chunks = [];
      response.on("data", (chunk) => chunks.push(chunk));
      response.on("end", () => {
        const text = Buffer.concat(chunks).toString();
        if (response.statusCode === 200) resolve(JSON.parse(text));
        else reject(new Error(`${path}: ${text}`));
      });
    };
    const options = { agent, host, port, method, headers, path: `/leasehold/v1/${path}` };
    request(options, receive).on("error", reject).end(body);
  });
}

const post = (path, body) => send("POST", path, JSON.stringify(body));

const lock = (name) => async () => {
  const { claim } = await post("acquire", { name, ttl: "15s", wait: "forever" });
  await post("release", { name, claim });
};

export const close = () => agent.destroy();

export const calls = {
  lock,
  queue: lock,
  async save(name, size) {
    const { claim } = await post("acquire", { name, ttl: "1h" });
    const content = Buffer.alloc(size, "x");
    return () => send("PUT", `record/${name}`, content, { "Leasehold-Claim": claim, "If-Match": "*" });
  },
  async check(name) {
    const { token } = await post("acquire", { name, ttl: "1h" });
    return () => post("check", { name, token });
  },
  job: (name) => async (number) => {
    const { claim } = await post("acquire", { name, ttl: "15s", occurrence: `run-${number}` });
    await post("release", { name, claim, succeeded: true });
  },
  list: (prefix, size) => async () => {
    const query = new URLSearchParams({ prefix, limit: 1000 });
    const leases = [];
    let page;
    do {
      page = await send("GET", `leases?${query}`);
      leases.push(...page.leases);
      query.set("after", page.next);
    } while (page.next);
    if (leases.length !== size) throw new Error(`the list has ${leases.length} leases`);
  },
};

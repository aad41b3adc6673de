import { Client } from "leasehold";

const client = new Client();
const work = () => {};
const lock = (name) => () => client.withLease(name, { waitMs: Number.POSITIVE_INFINITY }, work);

// Unlike `close`, this releases the leases from `acquire`.
export const close = () => client[Symbol.asyncDispose]();

export const calls = {
  lock,
  queue: lock,
  async save(name, size) {
    const lease = await client.acquire(name);
    const content = Buffer.alloc(size, "x");
    return () => lease.save(content);
  },
  async check(name) {
    const lease = await client.acquire(name);
    return () => client.check(name, lease.token);
  },
  job: (name) => async (number) => {
    const result = await client.runJob(name, { onceFor: `run-${number}` }, work);
    if (!result.ran) throw new Error("the job was skipped");
  },
  list: (prefix, size) => async () => {
    const leases = [];
    for await (const lease of client.list(prefix)) leases.push(lease);
    if (leases.length !== size) throw new Error(`the list has ${leases.length} leases`);
  },
};

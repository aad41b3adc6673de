// Waits for a lease, and works in steps of `execSync` that never yield to the event loop. Prints one event on each line.
//
//   node typescript-blocking.mjs '{"name": "a", "steps": 3, "stepSeconds": 0.1, "verb": "withLease", "ttlMs": 3000}'

import { execSync } from "node:child_process";
import { readFileSync, writeSync } from "node:fs";
import tls from "node:tls";
import { Client } from "leasehold";

const { name, steps, stepSeconds, verb, caBeforeClient, caAfterClient, ...options } = JSON.parse(process.argv[2]);

const now = () => Number(process.hrtime.bigint()) / 1e9;
const print = (event, keys) => writeSync(1, `${JSON.stringify({ event, time: now(), ...keys })}\n`);
if (caBeforeClient) tls.setDefaultCACertificates([readFileSync(caBeforeClient)]);
const client = new Client({ onWarning: ({ message }) => print("warning", { message }) });
if (caAfterClient) tls.setDefaultCACertificates([readFileSync(caAfterClient)]);

function work({ check, stopping }) {
  print("started");
  for (let step = 0; step < steps; step++) {
    execSync(`sleep ${stepSeconds}`);
    if (stopping.aborted) print("stopping");
    const time = now();
    check();
    print("valid", { time });
  }
}

const verbs = {
  withLease: () => client.withLease(name, { ...options, waitMs: Infinity }, work),
  runJob: () => client.runJob(name, { ...options, onceFor: "today" }, work),
  async acquire() {
    const lease = await client.acquire(name, { ...options, waitMs: Infinity });
    try {
      work(lease);
    } finally {
      await lease.release();
    }
  },
};

verbs[verb]().then(
  () => print("done"),
  (error) => print("done", { error: error.reason ?? String(error) }),
);

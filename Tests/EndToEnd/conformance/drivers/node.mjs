// The conformance driver of the TypeScript library. ../README.md describes its commands and events.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, LeaseholdError, LeaseLostError } from "leasehold";

const STEP_MS = 10;

class WorkFailed extends Error {}

const nowMicroseconds = () => Number(process.hrtime.bigint() / 1000n);

function emit(event, keys = {}) {
  process.stdout.write(`${JSON.stringify({ event, time_us: nowMicroseconds(), ...keys })}\n`);
}

function describe(error) {
  const { message } = error;
  if (error instanceof WorkFailed) return { code: "work_failed", message };
  if (error instanceof LeaseLostError) return { code: error.code, message, reason: error.reason };
  if (error instanceof LeaseholdError) return { code: error.code === "stopped" ? "cancelled" : error.code, message };
  if (error.name === "AbortError") return { code: "cancelled", message };
  if (error instanceof TypeError || error instanceof RangeError) return { code: "usage", message };
  throw error;
}

let hasLogged = false;

function onWarning(message) {
  const isBlocked = process.env.DRIVER_LOG === "blocked";
  if (!isBlocked || !hasLogged) emit("log", { message });
  hasLogged = true;
  if (isBlocked) throw new Error("the log handler fails");
}

/** The running commands by ID: `controller` cancels one, and `works` has its running work. */
const calls = new Map();

/** One run of the work, which other commands can reach. */
class Work {
  /** Resolves to `finish`, `fail`, or undefined after an interruption. */
  ended = new Promise((resolve) => {
    this.resolve = resolve;
  });
  hasEnded = false;

  constructor(command, leases) {
    this.command = command;
    this.leases = leases;
    this.handle = leases[0];
  }

  emit(event, keys) {
    emit(event, { id: this.command.id, name: this.handle.name, ...keys });
  }

  end(order) {
    this.hasEnded = true;
    this.resolve(order);
  }

  interrupt(by, error) {
    if (!this.hasEnded) this.emit("interrupted", { by, reason: error instanceof LeaseLostError ? error.reason : null });
    this.end();
  }

  /** Returns whether the leases are valid. */
  check() {
    const time = nowMicroseconds();
    // A check that finds the loss also aborts the signal.
    this.isChecking = true;
    try {
      for (const lease of this.leases) lease.check();
      this.emit("valid", { time_us: time });
      return true;
    } catch (error) {
      this.interrupt("check", error);
      return false;
    } finally {
      this.isChecking = false;
    }
  }

  async step() {
    const { handle: lease, command } = this;
    let offset = Number(lease.record?.text ?? 0);
    while (!this.hasEnded && this.check()) {
      if (command.command) {
        const [program, ...words] = [...command.command, lease.name, String(lease.token), String(offset)];
        const [status] = await once(spawn(program, words, { stdio: ["ignore", "ignore", "inherit"] }), "exit");
        if (status === 0) await lease.save(String(++offset)).catch(() => {});
      }
      await sleep(STEP_MS);
    }
  }

  async run() {
    const { handle: lease, leases, command } = this;
    const { works } = calls.get(command.id);
    const { signal } = lease;
    works.add(this);
    this.emit("started", {
      tokens: leases.map(({ token }) => String(token)),
      records: leases.map(({ record }) => record?.text ?? null),
    });
    signal.addEventListener("abort", () => this.isChecking || this.interrupt("signal", signal.reason));
    if (command.steps !== false) await this.step();
    const order = await this.ended;
    if (!order) {
      if (command.cleanup_ms) await sleep(command.cleanup_ms);
      if (command.save_at_end !== undefined) await lease.save(command.save_at_end).catch(() => {});
    }
    works.delete(this);
    this.emit("stopped");
    if (order === "fail") throw new WorkFailed("the work has failed");
  }
}

function workOf({ target }) {
  const [work] = calls.get(target)?.works ?? [];
  if (!work) throw new TypeError(`command ${target} has no running work`);
  return work;
}

function valueOptions(command, signal) {
  return { ttlMs: command.ttl_ms, value: command.value ?? undefined, signal };
}

function leaseOptions(command, signal) {
  const waitMs = command.wait_ms === "forever" ? Infinity : command.wait_ms;
  return { ...valueOptions(command, signal), waitMs, capacity: command.capacity };
}

const operations = {
  hold(command, signal) {
    const { names } = command;
    const options = leaseOptions(command, signal);
    if (names.length === 1) return client.withLease(names[0], options, (lease) => new Work(command, [lease]).run());
    return client.withLeases(names, options, (leases) => new Work(command, leases).run());
  },
  lead: (command, signal) =>
    client.lead(command.name, valueOptions(command, signal), (lease) => new Work(command, [lease]).run()),
  partitions: (command, signal) =>
    client.partitions(command.name, { count: command.count, ttlMs: command.ttl_ms, signal }, (lease) =>
      new Work(command, [lease]).run(),
    ),
  register: (command, signal) =>
    client.register(command.name, valueOptions(command, signal), async (registration) => {
      const work = new Work(command, [registration]);
      calls.get(command.id).works.add(work);
      registration.signal.addEventListener("abort", () => work.end());
      emit("started", { id: command.id, name: command.name });
      if ((await work.ended) === "fail") throw new WorkFailed("the work has failed");
    }),
  async watch({ id, prefix, after }, signal) {
    for await (const { kind, name, token, position } of client.watch(prefix, { after: after ?? undefined, signal })) {
      emit("change", { id, kind, name: name ?? null, token: token?.toString() ?? null, position });
    }
  },
  cancel: ({ target }) => calls.get(target)?.controller.abort(),
  finish: (command) => workOf(command).end("finish"),
  fail: (command) => workOf(command).end("fail"),
  block(command) {
    const work = workOf(command);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, command.ms);
    work.check();
  },
  save: (command, signal) => workOf(command).handle.save(command.content, { signal }),
  async update(command, signal) {
    await workOf(command).handle.update(command.value, { signal });
  },
  async get({ name }, signal) {
    const { holders, waiterCount } = await client.get(name, { signal });
    return {
      holders: holders.map(({ token, valueText }) => ({ token: String(token), value: valueText })),
      waiter_count: waiterCount,
    };
  },
  async list({ prefix }, signal) {
    const names = [];
    for await (const { name } of client.list(prefix, { signal })) names.push(name);
    return { names };
  },
  async members({ name }, signal) {
    return { values: (await client.members(name, { signal })).map(({ valueText }) => valueText) };
  },
  async get_record({ name }, signal) {
    const record = await client.getRecord(name, { signal });
    return { content: record?.text ?? null, version: record?.version.toString() ?? null };
  },
  async put_record({ name, content, version }, signal) {
    const options = { version: version ? BigInt(version) : undefined, signal };
    return { version: String(await client.putRecord(name, content, options)) };
  },
  delete_record: ({ name, version }, signal) => client.deleteRecord(name, { version: BigInt(version), signal }),
  async cycle({ prefix, workers, ms }) {
    const end = performance.now() + ms;
    let pairs = 0;
    const cycle = async (_, number) => {
      for (; performance.now() < end; pairs++) await client.withLease(`${prefix}${number}`, () => {});
    };
    await Promise.all(Array.from({ length: workers }, cycle));
    return { pairs };
  },
};

async function perform(command) {
  const { id, op } = command;
  const controller = new AbortController();
  calls.set(id, { controller, works: new Set() });
  try {
    emit("done", { id, result: (await operations[op](command, controller.signal)) ?? {} });
  } catch (error) {
    emit("done", { id, error: describe(error) });
  } finally {
    calls.delete(id);
  }
}

function createClient() {
  try {
    const timeout = process.env.DRIVER_TIMEOUT_MS;
    return new Client({ timeoutMs: timeout ? Number(timeout) : undefined, onWarning });
  } catch (error) {
    emit("done", { id: 0, error: describe(error) });
    process.exit(1);
  }
}

const client = createClient();

// The driver never calls `process.exit` here, so the suite also tests that the library lets a program end.
function stop() {
  process.stdin.destroy();
  void client.close();
}

process.on("SIGTERM", stop);
createInterface({ input: process.stdin })
  .on("line", (line) => void perform(JSON.parse(line)))
  .on("close", stop);
emit("ready");

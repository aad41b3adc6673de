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
  if (error instanceof LeaseholdError) {
    const { code, errorClass, reason, holder } = error;
    const { by, note } = error.revocation ?? error.details;
    return { code: code === "stopped" ? "cancelled" : code, class: errorClass, message, reason, holder, by, note };
  }
  if (error.name === "AbortError") return { code: "cancelled", message };
  if (error instanceof TypeError || error instanceof RangeError) return { code: "usage", message };
  throw error;
}

let hasLogged = false;

function onWarning({ message }) {
  const isBlocked = process.env.DRIVER_LOG === "blocked";
  if (!isBlocked || !hasLogged) emit("log", { message });
  hasLogged = true;
  if (isBlocked) throw new Error("the log handler fails");
}

/** The running commands by ID: `controller` cancels one, and `works` has its running work. */
const calls = new Map();
/** The latest lease or registration of each command, also after its end. */
const handles = new Map();

/** One run of the work, which other commands can reach. */
class Work {
  /** Resolves to `finish`, `fail`, `stop`, or undefined after an interruption. */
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
    // A revocation with added time interrupts the work before the loss.
    const isLost = error?.reason === "revoked" || this.leases.some((lease) => lease.isLost);
    const isLoss = error instanceof LeaseLostError && isLost;
    if (!this.hasEnded) this.emit("interrupted", { by, reason: isLoss ? error.reason : null });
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
    while (!this.hasEnded && !this.isStalled && this.check()) {
      if (command.command) {
        const [program, ...words] = [...command.command, lease.name, String(lease.token), String(offset)];
        const [status] = await once(spawn(program, words, { stdio: ["ignore", "ignore", "inherit"] }), "exit");
        if (status === 0) await lease.save(String(++offset)).catch(() => {});
      }
      await sleep(STEP_MS);
    }
  }

  /** Reacts to `stopping`: goes on for a while, and then ends. */
  finishSoon() {
    if (this.hasEnded || this.leases.some((lease) => lease.validForMs === 0)) return;
    this.emit("stopping");
    this.timer = setTimeout(() => this.end("stop"), this.command.finish_ms);
  }

  async run() {
    const { handle: lease, leases, command } = this;
    const { works } = calls.get(command.id);
    const { signal } = lease;
    works.add(this);
    handles.set(command.id, lease);
    if (command.finish_ms !== undefined) lease.stopping.addEventListener("abort", () => this.finishSoon());
    this.emit("started", {
      tokens: leases.map(({ token }) => String(token)),
      records: leases.map(({ record }) => record?.text ?? null),
    });
    signal.addEventListener("abort", () => this.isChecking || this.interrupt("signal", signal.reason));
    if (command.fail_names?.includes(lease.name)) this.end("fail");
    if (command.sleep_ms !== undefined) {
      await lease.sleep(command.sleep_ms).catch(() => {});
      this.end("stop");
    }
    if (command.steps !== false) await this.step();
    const order = await this.ended;
    const wasStopped = !order || order === "stop";
    clearTimeout(this.timer);
    if (!order && command.cleanup_ms) await sleep(command.cleanup_ms);
    if (wasStopped && command.save_at_end !== undefined) await lease.save(command.save_at_end).catch(() => {});
    works.delete(this);
    this.emit("stopped");
    if (order === "fail" || (wasStopped && command.fail_at_end)) throw new WorkFailed("the work has failed");
  }
}

function workOf({ target, name }) {
  const work = [...(calls.get(target)?.works ?? [])].find(({ handle }) => !name || handle.name === name);
  if (!work) throw new TypeError(`command ${target} has no running work`);
  return work;
}

const OPTIONS = {
  at: "at",
  capacity: "capacity",
  count: "count",
  force: "force",
  grace_ms: "graceMs",
  lock_delay_ms: "lockDelayMs",
  loss_after_ms: "onLossAfterMs",
  max_attempts: "maxAttempts",
  on_error: "onError",
  on_loss: "onLoss",
  once_for: "onceFor",
  once_per: "oncePer",
  progress_timeout_ms: "progressTimeoutMs",
  ttl_ms: "ttlMs",
  value: "value",
  wait_ms: "waitMs",
  zone: "zone",
};

function optionsOf(command, signal) {
  const options = { signal };
  for (const [key, value] of Object.entries(command))
    if (key in OPTIONS && value !== null) options[OPTIONS[key]] = value;
  if (command.finish_ms !== undefined) options.graceMs ??= 10_000;
  if (command.next_run_at_ms !== undefined) options.nextRun = new Date(command.next_run_at_ms);
  if (options.waitMs === "forever") options.waitMs = Infinity;
  if (options.onLoss === "call") options.onLoss = ({ reason }) => emit("loss_handled", { id: command.id, reason });
  return options;
}

const workFor = (command) => (leases) => new Work(command, [leases].flat()).run();
const describeHolder = ({ token, valueText }) => ({ token: String(token), value: valueText });

const operations = {
  hold(command, signal) {
    const { names } = command;
    if (names.length === 1) return client.withLease(names[0], optionsOf(command, signal), workFor(command));
    return client.withLeases(names, optionsOf(command, signal), workFor(command));
  },
  lead: (command, signal) => client.lead(command.name, optionsOf(command, signal), workFor(command)),
  partitions: (command, signal) => client.runPartitions(command.name, optionsOf(command, signal), workFor(command)),
  async job(command, signal) {
    const work = (lease) => workFor(command)(lease).then(() => "result");
    const { skippedBy, ...result } = await client.runJob(command.name, optionsOf(command, signal), work);
    return { ...result, token: skippedBy?.token.toString() };
  },
  async acquire(command, signal) {
    const lease = await client.acquire(command.name, optionsOf(command, signal));
    handles.set(command.id, lease);
    return { token: String(lease.token) };
  },
  release: ({ target }) => handles.get(target).release(),
  async transfer({ target, claim }) {
    await handles.get(target).transfer(claim);
  },
  async inspect({ target }) {
    const { check, validForMs, stopping, signal } = handles.get(target);
    const [{ status }] = await Promise.allSettled([Promise.resolve().then(check)]);
    return {
      is_valid: status === "fulfilled",
      valid_for_ms: validForMs,
      stopping: stopping.aborted,
      interrupted: signal.aborted,
    };
  },
  async check({ name, token }, signal) {
    await client.check(name, BigInt(token), { signal });
    return { is_current: true };
  },
  async observe({ id, name }, signal) {
    for await (const holders of client.observe(name, { signal })) {
      emit("holders", { id, holders: holders.map(describeHolder) });
    }
  },
  stall(command) {
    workOf(command).isStalled = true;
  },
  recover({ target }) {
    calls.get(target).command.fail_names = [];
  },
  close: () => client.close(),
  register: (command, signal) =>
    client.register(command.name, optionsOf(command, signal), async (registration) => {
      const work = new Work(command, [registration]);
      calls.get(command.id).works.add(work);
      handles.set(command.id, registration);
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
  save: (command, signal) => handles.get(command.target).save(command.content, { signal }),
  async update(command, signal) {
    await handles.get(command.target).update(command.value, { signal });
  },
  async get({ name }, signal) {
    const { holders, waiterCount, pauses } = await client.get(name, { signal });
    return {
      holders: holders.map((holder) => ({
        ...describeHolder(holder),
        identity: holder.identity ?? null,
        occurrence: holder.occurrence ?? null,
        granted_at_ms: holder.grantedAt?.getTime() ?? null,
        duration_ms: holder.durationMs ?? null,
        revocation: holder.revocation ?? null,
      })),
      waiter_count: waiterCount,
      pauses: pauses.map(({ prefix, by, note }) => ({ prefix, by, note })),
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
  async cycle({ prefix, workers, ms, contended }) {
    const end = performance.now() + ms;
    let pairs = 0;
    const cycle = async (_, number) => {
      const [name, waitMs] = contended ? [prefix, Infinity] : [`${prefix}${number}`, 0];
      const count = () => performance.now() < end && pairs++;
      while (performance.now() < end) await client.withLease(name, { waitMs }, count);
    };
    await Promise.all(Array.from({ length: workers }, cycle));
    return { pairs };
  },
};

async function perform(command) {
  const { id, op } = command;
  const controller = new AbortController();
  calls.set(id, { command, controller, works: new Set() });
  try {
    emit("done", { id, result: (await operations[op](command, controller.signal)) ?? {} });
  } catch (error) {
    emit("done", { id, error: describe(error) });
  } finally {
    calls.delete(id);
    if (command.forget) handles.delete(id);
  }
}

function createClient() {
  try {
    const timeout = process.env.DRIVER_TIMEOUT_MS;
    return new Client({ requestTimeoutMs: timeout ? Number(timeout) : undefined, onWarning });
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

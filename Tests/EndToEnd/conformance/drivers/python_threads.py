"""The driver of `leasehold.Client`. Each command has a thread. It cannot cancel a single call."""

import collections
import concurrent.futures
import contextlib
import signal
import subprocess
import threading
import time

import leasehold
from python_protocol import (
    STEP_SECONDS,
    Work,
    WorkFailed,
    create_client,
    describe,
    hold_block,
    read_commands,
    simple_call,
    ttl,
    write,
    write_change,
)


class Call(threading.Thread):
    def __init__(self, command):
        super().__init__(daemon=False)
        self.command, self.orders, self.target = command, collections.deque(), None

    def run(self):
        try:
            result = self.perform(self.command)
        except Exception as error:
            return write("done", id=self.command["id"], error=describe(error))
        if self.command["op"] != "block":
            write("done", id=self.command["id"], result=result)

    def perform(self, command):
        match command["op"]:
            case "hold":
                with hold_block(client, command) as held:
                    self.work(held)
            case "lead":
                client.lead(command["name"], self.work, value=command.get("value"), **ttl(command))
            case "partitions":
                client.run_partitions(command["name"], command["count"], self.work, **ttl(command))
            case "register":
                with client.register(command["name"], command.get("value", ""), **ttl(command)) as self.target:
                    write("started", id=command["id"], name=command["name"])
                    while not self.orders and not self.target.stopping.wait(STEP_SECONDS):
                        pass
                    if self.orders and self.orders[0]["op"] == "fail":
                        raise WorkFailed
            case "watch":
                for change in client.watch(command["prefix"], after=command.get("after")):
                    write_change(command, change)
            case "finish" | "fail" | "block":
                calls[command["target"]].orders.append(command)
            case "save":
                calls[command["target"]].target.save(command["content"])
            case "update":
                calls[command["target"]].target.update(command["value"])
            case "cycle":
                end, names = time.monotonic() + command["ms"] / 1000, range(command["workers"])
                with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
                    return {"pairs": sum(pool.map(lambda number: cycle(f"{command['prefix']}{number}", end), names))}
            case _:
                result, convert = simple_call(client, command)
                return convert(result)

    def work(self, held):
        work = Work(self, held)
        try:
            try:
                by = take_steps(work)
            except leasehold.LeaseLostError:
                by = "check"
            if by:
                work.report_interruption(by)
                time.sleep(work.cleanup_seconds)
                if "save_at_end" in self.command:
                    with contextlib.suppress(leasehold.LeaseholdError):
                        work.lease.save(self.command["save_at_end"])
        finally:
            work.report("stopped")


def take_steps(work):
    """Returns `signal` if the library has ended the work."""
    while work.obey():
        if work.has_steps:
            work.check()
            if "command" in work.command and subprocess.run(work.program, stdin=subprocess.DEVNULL, stdout=2).returncode == 0:
                work.offset += 1
                with contextlib.suppress(leasehold.LeaseholdError):
                    work.lease.save(str(work.offset))
        # Thousands of threads without steps must not keep the processor busy.
        if work.lease.stopping.wait(STEP_SECONDS if work.has_steps else max(STEP_SECONDS, len(calls) / 1000)):
            return "signal"
    return None


def cycle(name, end):
    pairs = 0
    while time.monotonic() < end:
        with client.lease(name):
            pairs += 1
    return pairs


def serve():
    for command in read_commands():
        calls[command["id"]] = Call(command)
        calls[command["id"]].start()


signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
calls = {}
with create_client(leasehold.Client) as client:
    write("ready")
    threading.Thread(target=serve, daemon=True).start()
    signal.sigwait([signal.SIGTERM])

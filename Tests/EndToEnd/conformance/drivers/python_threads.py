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
    calls,
    create_client,
    cycle_block,
    describe,
    describe_holders,
    hold_block,
    inspect,
    options,
    read_commands,
    simple_call,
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
        finally:
            if self.command.get("forget"):
                del calls[self.command["id"]]
        if self.command["op"] != "block":
            write("done", id=self.command["id"], result=result)

    def perform(self, command):
        match command["op"]:
            case "hold":
                with hold_block(client, command) as held:
                    self.work(held)
            case "register":
                with client.register(command["name"], **options(command)) as self.target:
                    write("started", id=command["id"], name=command["name"])
                    while not self.orders and not self.target.stopping.wait(STEP_SECONDS):
                        pass
                    if self.orders and self.orders[0]["op"] == "fail":
                        raise WorkFailed
            case "watch":
                for change in client.watch(command["prefix"], after=command.get("after")):
                    write_change(command, change)
            case "finish" | "fail" | "block" | "stall":
                calls[command["target"]].orders.append(command)
            case "recover":
                calls[command["target"]].command["fail_names"] = []
            case "inspect":
                return inspect(calls[command["target"]].target)
            case "observe":
                for holders in client.observe(command["name"]):
                    write("holders", id=command["id"], holders=describe_holders(holders))
            case "cycle":
                end, names = time.monotonic() + command["ms"] / 1000, range(command["workers"])
                with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
                    return {"pairs": sum(pool.map(lambda number: cycle(command, number, end), names))}
            case _:
                result, convert = simple_call(client, self)
                return convert(result)

    def work(self, held):
        work = Work(self, held)
        try:
            if "sleep_ms" in self.command:
                work.lease.stopping.wait(self.command["sleep_ms"] / 1000)
                return self.save_at_end(work)
            try:
                by = take_steps(work)
            except leasehold.LeaseLostError:
                by = "check"
            if by:
                work.report_interruption(by)
            if work.was_stopped:
                time.sleep(work.cleanup_seconds)
                self.save_at_end(work)
        finally:
            work.report("stopped")
        return work.result()

    def save_at_end(self, work):
        if "save_at_end" in self.command:
            with contextlib.suppress(leasehold.LeaseholdError):
                work.lease.save(self.command["save_at_end"])


def take_steps(work):
    """Returns `signal` if the library has ended the work."""
    while work.goes_on():
        if work.has_steps:
            work.check()
            if "command" in work.command and subprocess.run(work.program, stdin=subprocess.DEVNULL, stdout=2).returncode == 0:
                work.offset += 1
                with contextlib.suppress(leasehold.LeaseholdError):
                    work.lease.save(str(work.offset))
        # Thousands of threads without steps must not keep the processor busy.
        interruption = work.lease.lost if work.stopping else work.lease.stopping
        if interruption.wait(STEP_SECONDS if work.has_steps else max(STEP_SECONDS, len(calls) / 1000)):
            return "signal"
    return None


def cycle(command, number, end):
    pairs = 0
    while time.monotonic() < end:
        with cycle_block(client, command, number):
            pairs += time.monotonic() < end
    return pairs


def serve():
    for command in read_commands():
        calls[command["id"]] = Call(command)
        calls[command["id"]].start()


signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
with contextlib.closing(create_client(leasehold.Client)) as client:
    write("ready")
    threading.Thread(target=serve, daemon=True).start()
    signal.sigwait([signal.SIGTERM])

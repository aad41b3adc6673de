"""The work under `leasehold run`. It writes to the output of the driver, and finds its orders as files in TMPDIR."""

import json
import os
import signal
import sys
import time

FAILURE_STATUS = 3
STEP_SECONDS = 0.01


def write(event, **keys):
    """A pipe keeps one write of up to 4 KiB together, so several processes can share it."""
    os.write(1, json.dumps({"event": event, "time_us": time.monotonic_ns() // 1000, **keys}).encode() + b"\n")


def order_path(call, op, name=""):
    return f"{os.environ['TMPDIR']}/order-{call}-{op}-{name.encode().hex()}"


class Work:
    def __init__(self, command, orders):
        self.command, self.orders = command, orders
        self.name, self.record = os.environ["LEASE_NAME"], os.environ.get("LEASE_RECORD")

    def report(self, event, **keys):
        write(event, id=self.command["id"], name=self.name, **keys)

    def take_order(self, op):
        for name in ("", self.name):
            try:
                os.unlink(order_path(self.orders, op, name))
            except FileNotFoundError:
                continue
            return True
        return False

    def step(self):
        """A command has no `check`: `run` confirms the lease by not killing it. Returns whether SIGTERM has arrived."""
        if self.command.get("steps", True):
            self.report("valid")
        time.sleep(STEP_SECONDS)
        return signal.SIGTERM in signal.sigpending()

    def report_start(self):
        tokens = [os.environ[f"LEASE_TOKEN_{number + 1}"] for number in range(int(os.environ["LEASE_COUNT"]))]
        records = [None] * len(tokens)
        if self.record:
            with open(self.record, encoding="utf-8") as file:
                records = [file.read() or None]
        self.report("started", tokens=tokens, records=records)

    def run(self):
        """Returns whether the work has succeeded."""
        self.report_start()
        if self.name in self.command.get("fail_names", []) and not os.path.exists(order_path(self.orders, "recover")):
            return False
        while not self.step():
            for op in ("finish", "fail"):
                if self.take_order(op):
                    return op == "finish"
        if "finish_ms" in self.command:
            self.report("stopping")
        else:
            self.report("interrupted", by="signal", reason=None)
        end = time.monotonic() + self.command.get("finish_ms", self.command.get("cleanup_ms", 0)) / 1000
        while time.monotonic() < end:
            self.step()
        if "save_at_end" in self.command:
            with open(self.record, "w", encoding="utf-8") as file:
                file.write(self.command["save_at_end"])
        return not self.command.get("fail_at_end")


def main(command, orders, events):
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    work = Work(json.loads(command), orders)
    if work.command["op"] == "job":
        print(json.dumps({"value": "result", "occurrence": os.environ["LEASE_OCCURRENCE"]}), flush=True)
    os.dup2(os.open(events, os.O_WRONLY), 1)
    has_succeeded = work.run()
    work.report("stopped")
    return 0 if has_succeeded else FAILURE_STATUS


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))

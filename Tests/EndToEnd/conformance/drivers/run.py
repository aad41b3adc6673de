"""The driver of `leasehold run`. Its argument is the binary. Each call is one `run` of run_work.py."""

import json
import os
import pathlib
import signal
import subprocess
import sys
import threading

import run_work
from run_work import FAILURE_STATUS, order_path, write

DURATIONS = {"ttl_ms": "--ttl", "wait_ms": "--wait", "grace_ms": "--grace", "lock_delay_ms": "--lock-delay"}
DURATIONS["once_per"] = "--once-per"
TEXTS = {
    "value": "--value",
    "count": "--partitions",
    "once_for": "--once-for",
    "at": "--at",
    "zone": "--zone",
    "max_attempts": "--max-attempts",
}


def duration(value):
    return f"{value}ms" if isinstance(value, int) else {"day": "1d"}.get(value, value)


def arguments(command):
    names = command.get("names") or [command["name"]]
    yield from names
    if len(names) == 1:
        yield "--record"
    if command["op"] == "lead":
        yield from ("--wait", "forever")
    if timeout := os.environ.get("DRIVER_TIMEOUT_MS"):
        yield from ("--timeout", f"{timeout}ms")
    if "finish_ms" in command and "grace_ms" not in command:
        yield from ("--grace", "10s")
    for key, value in command.items():
        if key in DURATIONS:
            yield from (DURATIONS[key], duration(value))
        elif key in TEXTS:
            yield from (TEXTS[key], str(value))
        elif key == "capacity":
            yield from ["--shared"] if value == "shared" else ["--capacity", str(value)]
        elif key == "force" and value:
            yield "--force"


class Call(threading.Thread):
    def __init__(self, command):
        super().__init__(daemon=False)
        self.command, self.orders = command, f"{os.getpid()}-{command['id']}"
        work = [sys.executable, "-S", run_work.__file__, json.dumps(command), self.orders, f"/proc/{os.getpid()}/fd/1"]
        words = [sys.argv[1], "run", *arguments(command), "-o", "jsonl", "--", *work]
        self.process = subprocess.Popen(
            words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )

    def run(self):
        error = None
        for line in self.process.stderr:
            sys.stderr.write(line)
            if line.startswith("{"):
                error = json.loads(line)
            else:
                write("log", message=line.strip())
        output, status = self.process.stdout.read(), self.process.wait()
        if self.command.get("forget"):
            del calls[self.command["id"]]
        if status == 0:
            # Either `run` has reported a skip, or the work has printed its result.
            report = json.loads(output) if self.command["op"] == "job" else None
            return write("done", id=self.command["id"], result=report and {"ran": not report.get("already_done"), **report})
        if error:
            code = error["error"]
        else:
            code = {FAILURE_STATUS: "work_failed", -signal.SIGTERM: "cancelled"}.get(status, "driver_failed")
        write("done", id=self.command["id"], error={"message": "", **(error or {}), "code": code, "exit_status": status})


def perform(command):
    match command["op"]:
        case "hold" | "lead" | "partitions" | "job":
            calls[command["id"]] = Call(command)
            return calls[command["id"]].start()
        case "cancel":
            calls[command["target"]].process.terminate()
        case "finish" | "fail" | "recover":
            pathlib.Path(order_path(calls[command["target"]].orders, command["op"], command.get("name", ""))).touch()
        case _:
            return write("done", id=command["id"], error={"code": "driver_failed", "message": "run has no such operation"})
    write("done", id=command["id"], result=None)


calls = {}
signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
write("ready")
try:
    for text in sys.stdin:
        perform(json.loads(text))
finally:
    for call in list(calls.values()):
        call.process.terminate()

"""What the two drivers of the Python library share. ../README.md describes the protocol."""

import json
import logging
import os
import sys
import threading
import time

import leasehold

STEP_SECONDS = 0.01
_output = threading.Lock()


class WorkFailed(Exception):
    """The driver's own error."""


def now_us():
    return time.monotonic_ns() // 1000


def write(event, time_us=None, **keys):
    line = json.dumps({"event": event, "time_us": time_us or now_us(), **keys}) + "\n"
    with _output:
        sys.stdout.write(line)
        sys.stdout.flush()


def read_commands():
    """Yields the commands. The lock of `sys.stdin` would keep a thread that reads it from ending with the process."""
    rest = b""
    while data := os.read(0, 1 << 16):
        *lines, rest = (rest + data).split(b"\n")
        yield from map(json.loads, lines)


class LogHandler(logging.Handler):
    def handle(self, record):
        write("log", message=record.getMessage())
        if os.environ.get("DRIVER_LOG") == "blocked":
            threading.Event().wait()


def create_client(kind):
    logging.getLogger("leasehold").addHandler(LogHandler())
    timeout = os.environ.get("DRIVER_TIMEOUT_MS")
    try:
        return kind(timeout=int(timeout) / 1000) if timeout else kind()
    except ValueError as error:
        write("done", id=0, error=describe(error))
        sys.exit(1)


def describe(error):
    """Returns the key `error` of `done`."""
    if isinstance(error, leasehold.LeaseholdError):
        code = "cancelled" if error.code == "stopped" else error.code
        return {"code": code, "message": error.message, "reason": getattr(error, "reason", None)}
    codes = {"WorkFailed": "work_failed", "CancelledError": "cancelled", "ValueError": "usage", "TypeError": "usage"}
    return {"code": codes.get(type(error).__name__, "driver_failed"), "message": repr(error)}


def text(content):
    return None if content is None else content.decode()


def version(command):
    return None if command.get("version") is None else int(command["version"])


def ttl(command):
    return {"ttl": command["ttl_ms"] / 1000} if "ttl_ms" in command else {}


def hold_block(client, command):
    """Returns the context manager for `hold`."""
    wait, capacity, names = command.get("wait_ms", 0), command.get("capacity", 1), command["names"]
    options = {"shared": True} if capacity == "shared" else {"capacity": capacity}
    options.update(ttl(command), wait=None if wait == "forever" else wait / 1000, value=command.get("value"))
    return client.lease(names[0], **options) if len(names) == 1 else client.leases(names, **options)


def write_change(command, change):
    token = None if change.token is None else str(change.token)
    write("change", id=command["id"], kind=change.kind, name=change.name, token=token, position=change.position)


def simple_call(client, command):
    """Begins a command that is one call. Returns its result or awaitable, and the function that converts the result."""
    name = command.get("name")
    match command["op"]:
        case "get":
            return client.get(name), lambda status: {
                "holders": [{"token": str(holder.token), "value": text(holder.value)} for holder in status.holders],
                "waiter_count": status.waiter_count,
            }
        case "list":
            return client.list(command["prefix"]), lambda leases: {"names": [lease.name for lease in leases]}
        case "members":
            return client.members(name), lambda members: {"values": [text(member.value) for member in members]}
        case "get_record":
            return client.get_record(name), lambda record: {
                "content": record and text(record.content),
                "version": record and str(record.version),
            }
        case "put_record":
            return client.put_record(name, command["content"], version=version(command)), lambda new: {"version": str(new)}
        case "delete_record":
            return client.delete_record(name, version=version(command)), lambda _: None
    raise ValueError(f"unsupported op {command['op']}")


class Work:
    """One run of the work, without its waits."""

    def __init__(self, call, held):
        self.call, self.command = call, call.command
        self.leases = held if isinstance(held, tuple) else (held,)
        self.lease = call.target = self.leases[0]
        self.offset = int(self.lease.record or 0) if "command" in self.command else 0
        self.report("started", tokens=[str(one.token) for one in self.leases], records=[text(one.record) for one in self.leases])

    def report(self, event, time_us=None, **keys):
        write(event, time_us, id=self.command["id"], name=self.lease.name, **keys)

    @property
    def has_steps(self):
        return self.command.get("steps", True)

    @property
    def cleanup_seconds(self):
        return self.command.get("cleanup_ms", 0) / 1000

    @property
    def program(self):
        return [*self.command["command"], self.lease.name, str(self.lease.token), str(self.offset)]

    def check(self):
        """Raises `LeaseLostError`."""
        time_us = now_us()
        for lease in self.leases:
            lease.check()
        self.report("valid", time_us)

    def obey(self):
        """Carries out the next order of the suite. Returns whether the work goes on."""
        try:
            order = self.call.orders.popleft()
        except IndexError:
            return True
        if order["op"] == "fail":
            raise WorkFailed
        if order["op"] == "block":
            time.sleep(order["ms"] / 1000)
            write("done", id=order["id"], result=None)
            self.check()
        return order["op"] == "block"

    def report_interruption(self, by):
        self.report("interrupted", by=by, reason=next(filter(None, (lease.reason for lease in self.leases)), None))

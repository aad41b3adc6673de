"""What the two drivers of the Python library share. ../README.md describes the protocol."""

import contextlib
import datetime
import json
import logging
import os
import sys
import threading
import time

import leasehold

STEP_SECONDS = 0.01
#: The commands by their IDs.
calls = {}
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
        return kind(request_timeout=int(timeout) / 1000) if timeout else kind()
    except ValueError as error:
        write("done", id=0, error=describe(error))
        sys.exit(1)


def describe(error):
    """Returns the key `error` of `done`."""
    if isinstance(error, leasehold.LeaseholdError):
        code = "cancelled" if error.code == "stopped" else error.code
        revocation = getattr(error, "revocation", None)
        author = revocation._asdict() if revocation else error.details
        return {
            "code": code,
            "message": error.message,
            "reason": getattr(error, "reason", None),
            "class": error.error_class,
            "holder": error.details.get("holder"),
            "by": author.get("by"),
            "note": author.get("note"),
        }
    codes = {"WorkFailed": "work_failed", "CancelledError": "cancelled", "ValueError": "usage", "TypeError": "usage"}
    return {"code": codes.get(type(error).__name__, "driver_failed"), "message": repr(error)}


def text(content):
    return None if content is None else content.decode()


def version(command):
    return None if command.get("version") is None else int(command["version"])


def seconds(milliseconds):
    return leasehold.FOREVER if milliseconds == "forever" else milliseconds / 1000


def options(command):
    """Returns the keyword arguments for a command. A missing key leaves the library's default."""
    same = ("value", "on_error", "once_for", "at", "zone", "max_attempts", "force", "capacity")
    keywords = {key: command[key] for key in same if command.get(key) is not None}
    if "finish_ms" in command:
        keywords["grace"] = 10
    for key in ("ttl", "wait", "grace", "progress_timeout", "lock_delay", "loss_after"):
        if f"{key}_ms" in command:
            keywords["on_loss_after" if key == "loss_after" else key] = seconds(command[f"{key}_ms"])
    if command.get("capacity") == "shared":
        keywords.update(capacity=1, shared=True)
    if period := command.get("once_per"):
        keywords["once_per"] = period if isinstance(period, str) else seconds(period)
    if "next_run_at_ms" in command:
        keywords["next_run"] = datetime.datetime.fromtimestamp(command["next_run_at_ms"] / 1000, datetime.timezone.utc)
    if command.get("on_loss") == "exit":
        keywords["on_loss"] = leasehold.exit_process
    elif command.get("on_loss") == "call":
        keywords["on_loss"] = lambda error: write("loss_handled", id=command["id"], reason=error.reason)
    return keywords


def hold_block(client, command):
    """Returns the context manager for `hold`."""
    names = command["names"]
    return client.lease(names[0], **options(command)) if len(names) == 1 else client.leases(names, **options(command))


def cycle_block(client, command, number):
    """Returns the context manager for one step of a worker of `cycle`."""
    if command.get("contended"):
        return client.lease(command["prefix"], wait=leasehold.FOREVER)
    return client.lease(f"{command['prefix']}{number}")


def describe_holders(holders):
    return [{"token": str(holder.token), "value": text(holder.value)} for holder in holders]


def describe_lease(status):
    details = [
        {
            "identity": holder.identity,
            "occurrence": holder.occurrence,
            "granted_at_ms": holder.granted_at and round(holder.granted_at * 1000),
            "duration_ms": holder.duration and round(holder.duration * 1000),
            "revocation": holder.revocation and holder.revocation._asdict(),
        }
        for holder in status.holders
    ]
    return {
        "holders": [holder | more for holder, more in zip(describe_holders(status.holders), details)],
        "waiter_count": status.waiter_count,
        "pauses": [{"prefix": pause.prefix, "by": pause.by, "note": pause.note} for pause in status.pauses],
    }


def describe_job(result):
    keys = {"value": result.value} if result.ran else {"token": str(result.skipped_by.token)}
    return {"ran": result.ran, "occurrence": result.occurrence, **keys}


def inspect(lease):
    try:
        lease.check()
        is_valid = True
    except leasehold.LeaseLostError:
        is_valid = False
    return {
        "is_valid": is_valid,
        "valid_for_ms": int(lease.valid_for * 1000),
        "stopping": lease.stopping.is_set(),
        "interrupted": None,
    }


def write_change(command, change):
    token = None if change.token is None else str(change.token)
    write("change", id=command["id"], kind=change.kind, name=change.name, token=token, position=change.position)


def simple_call(client, call):
    """Begins a command that is one call. Returns its result or awaitable, and the function that converts the result."""
    command = call.command
    name, target = command.get("name"), calls[command["target"]].target if "target" in command else None

    def keep(lease):
        call.target = lease
        return {"token": str(lease.token)}

    match command["op"]:
        case "lead":
            return client.lead(name, call.work, **options(command)), lambda _: None
        case "partitions":
            return client.run_partitions(name, command["count"], call.work, **options(command)), lambda _: None
        case "job":
            return client.run_job(name, call.work, **options(command)), describe_job
        case "acquire":
            return client.acquire(name, **options(command)), keep
        case "release":
            return target.release(), lambda _: None
        case "transfer":
            return target.transfer(command["claim"]), lambda _: None
        case "save":
            return target.save(command["content"]), lambda _: None
        case "update":
            return target.update(command["value"]), lambda _: None
        case "close":
            return client.close(), lambda _: None
        case "check":
            return client.check(name, int(command["token"])), lambda _: {"is_current": True}
        case "get":
            return client.get(name), describe_lease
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
        self.has_steps = self.command.get("steps", True)
        self.stopping = self.lease.stopping if "finish_ms" in self.command else None
        #: When the work ends after a request to finish.
        self.finish_at = None
        self.was_interrupted = False
        self.report("started", tokens=[str(one.token) for one in self.leases], records=[text(one.record) for one in self.leases])

    def report(self, event, time_us=None, **keys):
        write(event, time_us, id=self.command["id"], name=self.lease.name, **keys)

    @property
    def was_stopped(self):
        return self.was_interrupted or self.finish_at is not None

    @property
    def cleanup_seconds(self):
        return self.command.get("cleanup_ms", 0) / 1000 if self.was_interrupted else 0

    @property
    def program(self):
        return [*self.command["command"], self.lease.name, str(self.lease.token), str(self.offset)]

    def check(self):
        """Raises `LeaseLostError`."""
        time_us = now_us()
        for lease in self.leases:
            lease.check()
        self.report("valid", time_us)

    def goes_on(self):
        """Follows `stopping` and the next order of the suite. Returns whether another step follows."""
        if self.lease.name in self.command.get("fail_names", []):
            raise WorkFailed
        if self.stopping and not self.finish_at and self.stopping.is_set() and all(one.is_held for one in self.leases):
            self.report("stopping")
            self.finish_at = time.monotonic() + seconds(self.command["finish_ms"])
        if self.finish_at and time.monotonic() >= self.finish_at:
            return False
        order = self.take_order()
        match order and order["op"]:
            case "finish":
                return False
            case "fail":
                raise WorkFailed
            case "stall":
                self.has_steps = False
            case "block":
                time.sleep(order["ms"] / 1000)
                write("done", id=order["id"], result=None)
                self.check()
        return True

    def take_order(self):
        for order in list(self.call.orders):
            if order.get("name", self.lease.name) == self.lease.name:
                # The work of another partition can take it first.
                with contextlib.suppress(ValueError):
                    self.call.orders.remove(order)
                    return order
        return None

    def report_interruption(self, by, reason=None):
        self.was_interrupted = True
        losses = (lease.reason for lease in self.leases if lease.reason not in (None, "released", "transferred"))
        self.report("interrupted", by=by, reason=next(losses, reason))

    def result(self):
        if self.was_stopped and self.command.get("fail_at_end"):
            raise WorkFailed
        return "result"

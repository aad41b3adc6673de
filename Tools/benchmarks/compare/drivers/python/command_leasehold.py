"""The command `leasehold`."""

import json

import commands
from commands import run
from threads_driver import Operation

close = commands.close


def prepare(call: str, name: str, size: int) -> Operation:
    match call:
        case "lock" | "queue":
            return lambda _: run("run", name, "--wait", "forever", "--", "true")
        case "save":
            claim = json.loads(run("acquire", name, "--ttl", "1h", "-o", "json"))["claim"]
            return lambda _: run("record", "put", name, "x" * size, "--claim", claim)
        case "check":
            token = json.loads(run("acquire", name, "--ttl", "1h", "-o", "json"))["token"]
            return lambda _: run("check", name, "--token", str(token))
        case "job":
            return lambda number: run("run", name, "--once-for", f"run-{number}", "--", "true")
        case "list":
            return commands.list_operation(name, size, "list", name)
        case "backup":
            return commands.backup_operation("backup", "save")
    raise ValueError(f"unknown call: {call}")

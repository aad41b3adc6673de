"""etcdctl."""

import os

import commands
from commands import run
from threads_driver import Operation

close = commands.close
os.environ["ETCDCTL_ENDPOINTS"] = os.environ["ENDPOINT"]
if folder := os.environ.get("LEASEHOLD_TLS"):
    os.environ.update(ETCDCTL_CACERT=f"{folder}/ca.crt", ETCDCTL_CERT=f"{folder}/tls.crt", ETCDCTL_KEY=f"{folder}/tls.key")

JOB = '[ "$("$PROGRAM" get --print-value-only "$0")" = "$1" ] || "$PROGRAM" put "$0" "$1"'


def prepare(call: str, name: str, size: int) -> Operation:
    match call:
        case "lock" | "queue":
            return lambda _: run("lock", name, "--", "true")
        case "save":
            return lambda _: run("put", name, "x" * size)
        case "check":
            run("put", name, "holder")
            return lambda _: run("get", name)
        case "job":
            return lambda number: run("lock", name, "--", "sh", "-c", JOB, f"record/{name}", str(number))
        case "list":
            return commands.list_operation(name, size, "get", "--prefix", name)
        case "backup":
            return commands.backup_operation("snapshot", "save")
    raise ValueError(f"unknown call: {call}")

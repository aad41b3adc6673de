"""Commands that run in the background while a test reads what the cluster says about them."""

import subprocess
from typing import Any

from harness import processes
from harness.command_line import CommandLine
from harness.timing import wait_for


def start(line: CommandLine, *words: str) -> subprocess.Popen[str]:
    """Starts a command. Its standard error is a pipe."""
    return processes.start(
        [line.binary, *words], env=line.environment, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
    )


def await_holder(line: CommandLine, name: str) -> dict[str, Any]:
    """Waits until a lease is held, and returns its first holder."""
    return wait_for(lambda: line.value(None, "get", name)["holders"], 30, f"a holder of {name}", interval=0.1)[0]


def await_waiters(line: CommandLine, name: str, count: int) -> None:
    wait_for(lambda: line.value(None, "get", name)["waiter_count"] == count, 30, f"{count} waiters of {name}", interval=0.1)


def await_tenure(line: CommandLine, name: str) -> dict[str, Any]:
    """Waits until a tenure of a lease has ended, and returns the newest one."""
    return wait_for(lambda: line.value(None, "history", name), 30, f"a past tenure of {name}", interval=0.1)[0]

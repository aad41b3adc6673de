"""An asyncio program whose work is a step in an executor or a child process. It writes each event with the monotonic time.

Usage: python_executor_calls.py asyncio|uvloop EXECUTOR WORK NAME SECONDS
SIGTERM closes the client, SIGHUP cancels the work, SIGUSR1 lets the main task return, and SIGUSR2 calls `sys.exit`.
"""

import asyncio
import concurrent.futures
import multiprocessing
import os
import signal
import sys
import threading
import time
from collections.abc import Callable

import leasehold

TTL = 2
LOOP, EXECUTOR, WORK, NAME, SECONDS = sys.argv[1:]
#: Does what `step` does.
CHILD = """
import os, sys, time
os.write(1, f"begin {sys.argv[1]} {time.monotonic()}\\n".encode())
time.sleep(float(sys.argv[2]))
os.write(1, f"end {sys.argv[1]} {time.monotonic()}\\n".encode())
"""


def report(event: str, name: str) -> None:
    os.write(1, f"{event} {name} {time.monotonic()}\n".encode())


def step(name: str) -> None:
    report("begin", name)
    time.sleep(float(SECONDS))
    report("end", name)


class DaemonExecutor(concurrent.futures.Executor):
    """The interpreter does not wait for its threads."""

    def submit(self, function: Callable[..., None], *arguments: object) -> concurrent.futures.Future:
        future = concurrent.futures.Future()
        future.set_running_or_notify_cancel()
        threading.Thread(target=lambda: future.set_result(function(*arguments)), daemon=True).start()
        return future


def create_executor() -> concurrent.futures.Executor:
    if EXECUTOR == "processes":
        return concurrent.futures.ProcessPoolExecutor(2, multiprocessing.get_context("spawn"))
    return DaemonExecutor() if EXECUTOR == "daemon" else concurrent.futures.ThreadPoolExecutor()


async def work(lease: leasehold.AsyncLease) -> None:
    try:
        if EXECUTOR == "to_thread":
            await asyncio.to_thread(step, lease.name)
        elif EXECUTOR == "shielded":
            await asyncio.shield(asyncio.to_thread(step, lease.name))
        elif EXECUTOR == "child":
            child = await asyncio.create_subprocess_exec(sys.executable, "-c", CHILD, lease.name, SECONDS)
            await child.wait()
        elif EXECUTOR == "sync_to_async":
            from asgiref.sync import sync_to_async

            await sync_to_async(step, thread_sensitive=False)(lease.name)
        else:
            await asyncio.get_running_loop().run_in_executor(executor, step, lease.name)
    except asyncio.CancelledError:
        report("cancelled", lease.name)
        raise
    await lease.stopping.wait()


async def hold(client: leasehold.AsyncClient) -> None:
    if WORK == "partitions":
        return await client.run_partitions(NAME, 2, work, ttl=TTL)
    on_loss = leasehold.exit_process if WORK == "exiting" else None
    async with client.lease(NAME, ttl=TTL, wait=leasehold.FOREVER, on_loss=on_loss) as lease:
        await work(lease)


async def main() -> None:
    client, loop, is_done = leasehold.AsyncClient(), asyncio.get_running_loop(), asyncio.Event()
    task = asyncio.create_task(hold(client))

    async def close() -> None:
        await client.close()
        report("closed", NAME)
        await asyncio.gather(task, return_exceptions=True)
        is_done.set()

    loop.add_signal_handler(signal.SIGTERM, lambda: asyncio.create_task(close()))
    loop.add_signal_handler(signal.SIGHUP, task.cancel)
    loop.add_signal_handler(signal.SIGUSR1, is_done.set)
    loop.add_signal_handler(signal.SIGUSR2, sys.exit)
    await is_done.wait()


if __name__ == "__main__":
    executor = create_executor()
    if LOOP == "uvloop":
        import uvloop

        uvloop.run(main())
    else:
        asyncio.run(main())

"""The driver of `leasehold.AsyncClient`. Each command has a task."""

import asyncio
import collections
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


class Call:
    def __init__(self, command):
        self.command, self.orders, self.target = command, collections.deque(), None
        self.has_order = asyncio.Event()
        self.task = asyncio.create_task(self.run())
        calls[command["id"]] = self

    async def run(self):
        try:
            result = await self.perform(self.command)
        except (Exception, asyncio.CancelledError) as error:
            return write("done", id=self.command["id"], error=describe(error))
        if self.command["op"] != "block":
            write("done", id=self.command["id"], result=result)

    async def perform(self, command):
        match command["op"]:
            case "hold":
                async with hold_block(client, command) as held:
                    await self.work(held)
            case "lead":
                await client.lead(command["name"], self.work, value=command.get("value"), **ttl(command))
            case "partitions":
                await client.run_partitions(command["name"], command["count"], self.work, **ttl(command))
            case "register":
                async with client.register(command["name"], command.get("value", ""), **ttl(command)) as self.target:
                    write("started", id=command["id"], name=command["name"])
                    await self.has_order.wait()
                    if self.orders[0]["op"] == "fail":
                        raise WorkFailed
            case "watch":
                async with client.watch(command["prefix"], after=command.get("after")) as changes:
                    async for change in changes:
                        write_change(command, change)
            case "cancel":
                calls[command["target"]].task.cancel()
            case "finish" | "fail" | "block":
                calls[command["target"]].orders.append(command)
                calls[command["target"]].has_order.set()
            case "save":
                await calls[command["target"]].target.save(command["content"])
            case "update":
                await calls[command["target"]].target.update(command["value"])
            case "cycle":
                end, names = time.monotonic() + command["ms"] / 1000, range(command["workers"])
                return {"pairs": sum(await asyncio.gather(*(cycle(f"{command['prefix']}{number}", end) for number in names)))}
            case _:
                result, convert = simple_call(client, command)
                return convert(await result)

    async def work(self, held):
        work = Work(self, held)
        try:
            await self.take_steps(work)
        except (asyncio.CancelledError, leasehold.LeaseLostError) as error:
            work.report_interruption("signal" if isinstance(error, asyncio.CancelledError) else "check")
            await without_interruption(self.clean_up(work))
        finally:
            work.report("stopped")

    async def take_steps(self, work):
        while work.obey():
            if work.has_steps:
                work.check()
                if "command" in self.command and await without_interruption(run_program(work), then_raise=True) == 0:
                    work.offset += 1
                    with contextlib.suppress(leasehold.LeaseholdError):
                        await work.lease.save(str(work.offset))
                await asyncio.sleep(STEP_SECONDS)
            elif not self.orders:
                self.has_order.clear()
                await self.has_order.wait()

    async def clean_up(self, work):
        await asyncio.sleep(work.cleanup_seconds)
        if "save_at_end" in self.command:
            with contextlib.suppress(leasehold.LeaseholdError):
                await work.lease.save(self.command["save_at_end"])


async def run_program(work):
    process = await asyncio.create_subprocess_exec(*work.program, stdin=subprocess.DEVNULL, stdout=2)
    return await process.wait()


async def without_interruption(coroutine, then_raise=False):
    """Awaits a coroutine to its end. A cancellation is raised afterwards, or dropped."""
    task, cancellation = asyncio.create_task(coroutine), None
    while not task.done():
        try:
            await asyncio.shield(task)
        except asyncio.CancelledError as error:
            cancellation = error
    if cancellation and then_raise:
        raise cancellation
    return task.result()


async def cycle(name, end):
    pairs = 0
    while time.monotonic() < end:
        async with client.lease(name):
            pairs += 1
    return pairs


def serve(loop):
    for command in read_commands():
        loop.call_soon_threadsafe(Call, command)


async def main():
    loop, is_terminated = asyncio.get_running_loop(), asyncio.Event()
    loop.add_signal_handler(signal.SIGTERM, is_terminated.set)
    async with client:
        write("ready")
        threading.Thread(target=serve, args=[loop], daemon=True).start()
        await is_terminated.wait()
        tasks = [call.task for call in calls.values()]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


calls = {}
client = create_client(leasehold.AsyncClient)
asyncio.run(main())

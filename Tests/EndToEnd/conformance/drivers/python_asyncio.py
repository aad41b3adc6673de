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
        finally:
            if self.command.get("forget"):
                del calls[self.command["id"]]
        if self.command["op"] != "block":
            write("done", id=self.command["id"], result=result)

    async def perform(self, command):
        match command["op"]:
            case "hold":
                async with hold_block(client, command) as held:
                    await self.work(held)
            case "register":
                async with client.register(command["name"], **options(command)) as self.target:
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
            case "finish" | "fail" | "block" | "stall":
                calls[command["target"]].orders.append(command)
                calls[command["target"]].has_order.set()
            case "recover":
                calls[command["target"]].command["fail_names"] = []
            case "inspect":
                return inspect(calls[command["target"]].target)
            case "observe":
                async for holders in client.observe(command["name"]):
                    write("holders", id=command["id"], holders=describe_holders(holders))
            case "cycle":
                end, names = time.monotonic() + command["ms"] / 1000, range(command["workers"])
                return {"pairs": sum(await asyncio.gather(*(cycle(command, number, end) for number in names)))}
            case _:
                result, convert = simple_call(client, self)
                return convert(await result)

    async def work(self, held):
        work = Work(self, held)
        try:
            if "sleep_ms" in self.command:
                await work.lease.stopping.wait(self.command["sleep_ms"] / 1000)
                return await self.clean_up(work)
            try:
                await self.take_steps(work)
            except asyncio.CancelledError as error:
                work.report_interruption("signal", *error.args)
            except leasehold.LeaseLostError:
                work.report_interruption("check")
            if work.was_stopped:
                await without_interruption(self.clean_up(work))
        finally:
            work.report("stopped")
        return work.result()

    async def take_steps(self, work):
        while work.goes_on():
            if work.has_steps:
                work.check()
                if "command" in self.command and await without_interruption(run_program(work), then_raise=True) == 0:
                    work.offset += 1
                    with contextlib.suppress(leasehold.LeaseholdError):
                        await work.lease.save(str(work.offset))
            if work.has_steps or work.stopping or self.orders:
                await asyncio.sleep(STEP_SECONDS)
            else:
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


async def cycle(command, number, end):
    pairs = 0
    while time.monotonic() < end:
        async with cycle_block(client, command, number):
            pairs += time.monotonic() < end
    return pairs


def serve(loop):
    for command in read_commands():
        loop.call_soon_threadsafe(Call, command)


async def main():
    loop, is_terminated = asyncio.get_running_loop(), asyncio.Event()
    loop.add_signal_handler(signal.SIGTERM, is_terminated.set)
    write("ready")
    threading.Thread(target=serve, args=[loop], daemon=True).start()
    await is_terminated.wait()
    await client.close()
    await asyncio.gather(*(call.task for call in calls.values()), return_exceptions=True)


client = create_client(leasehold.AsyncClient)
asyncio.run(main())

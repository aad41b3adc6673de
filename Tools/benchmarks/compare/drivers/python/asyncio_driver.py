"""Like `threads_driver`, with coroutines. The module's `connect()` returns the client, which `prepare` gets first."""

import asyncio
import importlib
import itertools
import sys
import time
from collections.abc import Awaitable, Callable

Operation = Callable[[int], Awaitable[object]]

numbers = itertools.count()


async def measure(operations: list[Operation], seconds: float) -> float:
    async def repeat(operate: Operation) -> None:
        await operate(next(numbers))
        while time.perf_counter() - began < seconds:
            await operate(next(numbers))

    first = next(numbers) + 1
    began = time.perf_counter()
    await asyncio.gather(*map(repeat, operations))
    return (time.perf_counter() - began) / (next(numbers) - first)


async def main() -> None:
    module = importlib.import_module(sys.argv[1])
    client = await module.connect()
    # The event loop must run between requests, because the clients keep their sessions alive on it.
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async for line in lines:
        match line.decode().split():
            case ["prepare", call, size, *names]:
                operations = [await module.prepare(client, call, name, int(size)) for name in names]
            case ["measure", seconds]:
                print(await measure(operations, float(seconds)), flush=True)
    await client.close()


if __name__ == "__main__":
    asyncio.run(main())

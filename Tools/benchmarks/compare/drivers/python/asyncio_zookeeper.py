"""aiozk."""

import os

import aiozk
from asyncio_driver import Operation


async def connect() -> aiozk.ZKClient:
    client = aiozk.ZKClient(os.environ["ENDPOINT"], session_timeout=15)
    await client.start()
    return client


async def prepare(client: aiozk.ZKClient, call: str, name: str, size: int) -> Operation:
    recipe, node, content = client.recipes.Lock(f"/{name}"), f"/node-{name}", b"x" * size

    async def lock(_: int) -> None:
        async with recipe:
            pass

    async def save(_: int) -> None:
        # It sends the version that it has seen last.
        await client.set_data(node, content)

    async def check(_: int) -> None:
        await client.send(aiozk.protocol.SyncRequest(path=node))
        assert await client.exists(node)

    async def job(number: int) -> None:
        async with recipe:
            await client.get_data(node)
            await client.set_data(node, b"%d" % number)

    if call in ("save", "check", "job"):
        await client.create(node, ephemeral=call == "check")
        await client.exists(node)
    return {"lock": lock, "queue": lock, "save": save, "check": check, "job": job}[call]

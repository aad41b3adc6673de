"""Leasehold's client for asyncio."""

import asyncio
import math

import leasehold
from asyncio_driver import Operation

held: list[leasehold.AsyncAcquiredLease] = []


class Client(leasehold.AsyncClient):
    async def close(self) -> None:
        await asyncio.gather(*(lease.release() for lease in held), return_exceptions=True)
        await super().close()


async def connect() -> leasehold.AsyncClient:
    return Client()


async def work(_: object) -> None:
    """The job does nothing, so that only the library's time counts."""


async def prepare(client: leasehold.AsyncClient, call: str, name: str, size: int) -> Operation:
    async def lock(_: int) -> None:
        async with client.lease(name, wait=math.inf):
            pass

    async def job(number: int) -> None:
        assert (await client.run_job(name, work, once_for=f"run-{number}")).ran

    async def list_leases(_: int) -> None:
        assert len(await client.list(name)) == size

    if call == "save":
        lease, content = await client.acquire(name), b"x" * size
        held.append(lease)
        return lambda _: lease.save(content)
    if call == "check":
        lease = await client.acquire(name)
        held.append(lease)
        return lambda _: client.check(name, lease.token)
    return {"lock": lock, "queue": lock, "job": job, "list": list_leases}[call]

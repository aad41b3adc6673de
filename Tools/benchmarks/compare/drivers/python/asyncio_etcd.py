"""aetcd, which is used in the same way as python-etcd3 in `threads_etcd`."""

import functools
import os

import aetcd
import grpc
from asyncio_driver import Operation


def read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


async def connect() -> aetcd.Client:
    if folder := os.environ.get("LEASEHOLD_TLS"):
        # aetcd has no option for TLS.
        identity = grpc.ssl_channel_credentials(*(read(f"{folder}/{name}") for name in ("ca.crt", "tls.key", "tls.crt")))
        aetcd.rpc.insecure_channel = functools.partial(grpc.aio.secure_channel, credentials=identity)
    host, port = os.environ["ENDPOINT"].split(":")
    client = aetcd.Client(host, int(port), options={"grpc.max_receive_message_length": -1})
    client.shared_lease = await client.lease(3600)
    return client


async def prepare(client: aetcd.Client, call: str, name: str, size: int) -> Operation:
    key, record, content, steps = name.encode(), f"record/{name}".encode(), b"x" * size, client.transactions

    async def acquire() -> None:
        assert (await client.transaction([steps.create(key) == 0], [steps.put(key, b"holder", client.shared_lease)], []))[0]

    async def lock(_: int) -> None:
        await acquire()
        await client.delete(key)

    async def queue(_: int) -> None:
        async with client.lock(key):
            pass

    async def save(_: int) -> None:
        assert (await client.transaction([steps.value(key) == b"holder"], [steps.put(record, content)], []))[0]

    async def check(_: int) -> None:
        assert await client.get(key)

    async def job(number: int) -> None:
        await acquire()
        await client.get(record)
        await client.put(record, b"%d" % number)
        await client.delete(key)

    async def list_keys(_: int) -> None:
        assert len(await client.get_prefix(key)) == size

    if call in ("save", "check"):
        await acquire()
    return {"lock": lock, "queue": queue, "save": save, "check": check, "job": job, "list": list_keys}[call]

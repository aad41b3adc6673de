"""kazoo."""

import os

from kazoo.client import KazooClient
from threads_driver import Operation

client = KazooClient(os.environ["ENDPOINT"], timeout=15)
client.start()
close = client.stop


def prepare(call: str, name: str, size: int) -> Operation:
    recipe, node, content, version = client.Lock(f"/{name}"), f"/node-{name}", b"x" * size, 0

    def lock(_: int) -> None:
        with recipe:
            pass

    def save(_: int) -> None:
        nonlocal version
        version = client.set(node, content, version).version

    def check(_: int) -> None:
        # The server answers in order, so the read need not wait for the response to the sync.
        client.sync_async(node)
        assert client.exists(node)

    def job(number: int) -> None:
        with recipe:
            client.set(node, b"%d" % number, client.get(node)[1].version)

    if call in ("save", "check", "job"):
        client.create(node, ephemeral=call == "check")
    return {"lock": lock, "queue": lock, "save": save, "check": check, "job": job}[call]

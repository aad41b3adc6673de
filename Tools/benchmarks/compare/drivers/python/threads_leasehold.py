"""Leasehold's blocking client."""

import math

import leasehold
from threads_driver import Operation

client = leasehold.Client()


def close() -> None:
    with client:
        pass  # Unlike `close`, the end of this block releases the leases from `acquire`.


def prepare(call: str, name: str, size: int) -> Operation:
    def lock(_: int) -> None:
        with client.lease(name, wait=math.inf):
            pass

    def job(number: int) -> None:
        assert client.run_job(name, lambda _: None, once_for=f"run-{number}").ran

    def list_leases(_: int) -> None:
        assert len(client.list(name)) == size

    if call == "save":
        lease, content = client.acquire(name), b"x" * size
        return lambda _: lease.save(content)
    if call == "check":
        lease = client.acquire(name)
        return lambda _: client.check(name, lease.token)
    return {"lock": lock, "queue": lock, "job": job, "list": list_leases}[call]

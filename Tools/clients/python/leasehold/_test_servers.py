"""Keeps tests away from the cluster of the environment.

A client that was created from the environment, for example at import, may name a real cluster. A test that used it by
mistake could complete a real job, so such a client sends nothing while a `leasehold.testing.Server` is running.
"""

from __future__ import annotations

from ._core.errors import LeaseholdError

#: The endpoints of each server in this process, as `leasehold dev` has reported them.
running: set[str] = set()


def refusal(implicit_endpoints: str | None) -> LeaseholdError | None:
    """Returns why a client must send nothing now.

    implicit_endpoints: `LEASEHOLD_ENDPOINTS` at the creation of the client, or empty if the variable was not set.
        None if the program has named the endpoints.
    """
    if implicit_endpoints is None or not running or implicit_endpoints in running:
        return None
    return LeaseholdError(
        "usage",
        "a test server is running, so this client does not use the endpoints that it has from the environment or by "
        "default; replace it with the server's client, such as leasehold_server.client",
    )

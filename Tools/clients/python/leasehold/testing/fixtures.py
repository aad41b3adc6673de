"""The plugin for pytest, which finds it through the entry point of the installed package."""

from __future__ import annotations

from typing import Iterator

import pytest

from ._server import Server

__all__ = ["leasehold_server"]


@pytest.fixture
def leasehold_server(monkeypatch: pytest.MonkeyPatch) -> Iterator[Server]:
    """A new `leasehold.testing.Server`. Clients that the test creates find it in the environment.

    A client that was created from the environment before the test, for example at import, fails with the code `usage`.
    """
    with Server() as server:
        monkeypatch.setenv("LEASEHOLD_ENDPOINTS", server.endpoints)
        for name in ("LEASEHOLD_TLS", "LEASEHOLD_CREDENTIAL_FILE"):
            monkeypatch.delenv(name, raising=False)
        yield server

"""Leases without a cluster. They share their signals with real leases, and send nothing."""

from __future__ import annotations

import asyncio
import math

from .. import _system
from .._arguments import check_bytes, check_claim, check_value
from .._blocks import cancel_when_signalled
from .._core.claim import Claim, JobOptions, Options, WorkOptions
from .._core.errors import LeaseholdError
from .._core.hold import Hold
from .._core.tenure import Tenure
from .._lease import AsyncPartition, BaseLease, Partition
from .._runtime import current_runtime, wake_listeners
from .._session import Session
from .._transport import IdentityFiles


class _Fake(BaseLease):
    def __init__(
        self,
        name: str = "test",
        *,
        token: int = 2**62 + 1,
        record: str | bytes | None = None,
        number: int = 0,
        occurrence: str | None = None,
        grace: float = 0.0,
    ) -> None:
        """Creates a held lease that never expires. As with real tokens, a float cannot hold the default one.

        grace: If positive, `stop` cancels no task. The grace never ends.
        """
        job = None if occurrence is None else JobOptions(occurrence)
        options = Options(name, "test", 15.0, 0.0, 0.0, work=WorkOptions(grace), job=job)
        hold, tenure = Hold([name], options), Tenure(name, "c1", token, options.ttl, math.inf)
        hold.claims, hold.tenures = [Claim(options)], [tenure]
        tenure.record = None if record is None else check_bytes(record, "record")
        BaseLease.__init__(self, Session(current_runtime(), [], IdentityFiles(None, None)), hold)
        self._number = number
        #: The last value from `update`.
        self.value: bytes | None = None

    @property
    def valid_for(self) -> float:
        """The TTL while the lease is held, and otherwise 0."""
        return self.ttl if self.is_held else 0.0

    def stop(self) -> None:
        """Asks the work to finish, as a move or `close` does. `check` and `save` still succeed."""
        self._hold.interruption = LeaseholdError("stopped", "the test has stopped the work")
        wake_listeners(self._hold)

    def lose(self, reason: str = "revoked") -> None:
        """Ends the lease: `stopping` and `lost` are set, and `check` and `save` raise `LeaseLostError`."""
        self._tenure.lose(reason, _system.now())
        wake_listeners(self._hold)

    def _set_value(self, value: str | bytes) -> None:
        self.check()
        self.value = check_value(value)

    def _set_record(self, content: str | bytes) -> None:
        self.check()
        self._tenure.record = check_bytes(content, "the record")

    def _get_record(self) -> bytes | None:
        self.check()
        return self.record

    def _end_by_transfer(self) -> None:
        self.check()
        self._tenure.finish(_system.now(), "transferred")
        wake_listeners(self._hold)


class FakeLease(_Fake, Partition):
    """A `Lease` or `Partition` that the test controls. Pass it to the work, and read its `record` afterwards."""

    __module__ = "leasehold.testing"

    def update(self, value: str | bytes) -> None:
        self._set_value(value)

    def save(self, content: str | bytes) -> None:
        self._set_record(content)

    def reload(self) -> bytes | None:
        return self._get_record()

    def transfer(self, claim_id: str) -> None:
        check_claim(claim_id)
        self._end_by_transfer()


class FakeAsyncLease(_Fake, AsyncPartition):
    """Like `FakeLease`, for asyncio. Inside `async with`, `stop` and `lose` cancel the task as a real lease does."""

    __module__ = "leasehold.testing"

    async def __aenter__(self) -> FakeAsyncLease:
        self._canceller = cancel_when_signalled(self._session, self._hold)
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        has_cancelled, was_cancelled = self._canceller.finish()
        is_own_cancellation = has_cancelled and not was_cancelled and isinstance(error, asyncio.CancelledError)
        ending = self._tenure.finish(_system.now())
        wake_listeners(self._hold)
        if ending.is_loss and (error is None or is_own_cancellation or isinstance(error, Exception)):
            raise ending.error(self.name) from error
        if is_own_cancellation:
            raise LeaseholdError("stopped", "the work was stopped") from error

    # Each request of a real lease lets other tasks run.

    async def update(self, value: str | bytes) -> None:
        self._set_value(value)
        await asyncio.sleep(0)

    async def save(self, content: str | bytes) -> None:
        self._set_record(content)
        await asyncio.sleep(0)

    async def reload(self) -> bytes | None:
        await asyncio.sleep(0)
        return self._get_record()

    async def transfer(self, claim_id: str) -> None:
        check_claim(claim_id)
        self._hold.transferring_task = asyncio.current_task()
        self._end_by_transfer()
        await asyncio.sleep(0)

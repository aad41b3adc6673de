"""The iterator over the events of leases, or over their holders."""

from __future__ import annotations

import asyncio
from typing import Generic, TypeVar, cast

from ._core.core import Core
from ._core.messages import Completed
from ._core.subscription import Subscription
from ._scope import Scope

Element = TypeVar("Element")


class Watch(Scope[Subscription], Generic[Element]):
    """What `watch` and `observe` return, for one consumer. It is an iterator and an async iterator.

    `with` or `async with` fixes the starting position: every change after the beginning of the block is reported.
    Without a block, the first step does that. The iteration ends after `close`, and when the client is closed.
    """

    __module__ = "leasehold"

    _is_closed = False

    def close(self) -> None:
        """Ends the watch. Any thread can call it, and it does not wait."""
        self._is_closed = True
        if hasattr(self, "_activity"):
            self._session.notify(self._end_command(0.0))

    def __enter__(self) -> Watch[Element]:
        self._start()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Watch[Element]:
        return self

    def __next__(self) -> Element:
        if self._unused and not self._is_closed:
            self._start()
        if not self._allows_blocking:
            raise TypeError("AsyncClient never blocks the event loop: use `async for`")
        while not self._has_ended():
            if self._activity.events:
                return cast(Element, self._activity.events.popleft())
            if self._activity.is_paused:
                self._session.perform(self._resume)
            self._session.wait_until(self._activity, self._has_news)
        raise StopIteration

    async def __aenter__(self) -> Watch[Element]:
        await self._start_async()
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def __aiter__(self) -> Watch[Element]:
        return self

    async def __anext__(self) -> Element:
        # An event is taken only after the last await, so a cancellation loses none.
        if self._unused and not self._is_closed:
            try:
                await self._start_async()
            except asyncio.CancelledError:
                # The next step starts again. Otherwise, a timeout of the first one would end the watch in silence.
                self._unused.append(True)
                raise
        while not self._has_ended():
            if self._activity.events:
                return cast(Element, self._activity.events.popleft())
            if self._activity.is_paused:
                await self._session.perform_async(self._resume)
            await self._session.wait_until_async(self._activity, self._has_news)
        raise StopAsyncIteration

    def _has_ended(self) -> bool:
        """Raises the failure of the watch, after the events before it."""
        if self._is_closed:
            return True
        error = self._activity.interruption
        if error is None or error.code == "stopped":
            return error is not None or self._activity.has_ended
        if self._activity.events:
            return False
        self.close()
        raise error

    def _has_news(self) -> bool:
        activity = self._activity
        return bool(
            activity.events or activity.is_paused or activity.interruption or activity.has_ended or self._is_closed
        )

    def _resume(self, core: Core, ticket: object, now: float) -> None:
        self._activity.resume(now)
        core.effects.append(Completed(ticket))

"""The client."""
from __future__ import annotations

import logging
import math
import os
import pathlib
import socket
from typing import Any, Callable, Sequence, TypeVar

from ._arguments import check_callback, check_seconds, check_text, refuse_unfinished_result
from ._core.claim import Options
from ._core.errors import LeaseholdError, LeaseLostError
from ._core.http import Endpoint, quote_path
from ._core.messages import encode_json
from ._core.records import path_with_name
from ._exit import exit_process
from ._lease import Lease, LeaseBlock
from ._runtime import Runtime, Session, current_runtime
from ._transport import Credentials

Result = TypeVar("Result")
#: The capacity of a reader.
_SHARED = 2**32 - 2


class Client:
    """Connects to a cluster. Threads, signal handlers and forked processes can all use the same client."""

    __module__ = "leasehold"

    def __init__(
        self, endpoints: str | Sequence[str], *, tls: str | os.PathLike[str] | None = None,
        bearer_token_file: str | os.PathLike[str] | None = None, holder: str | None = None, timeout: float = 10.0
    ) -> None:
        """Creates a client. It connects at the first request.

        endpoints: HTTP addresses such as `https://10.0.0.1:7601` or `https://example.com/locks`, as a list or
            separated by commas.
        tls: A folder with `ca.crt`, and `tls.crt` and `tls.key` if this client has a certificate.
        bearer_token_file: A file with the secret from `leasehold token create`.
        holder: The label that others see as the holder. The default is the name of the machine and the process ID.
        timeout: Seconds for each request with all its retries, without the time in the queue.
        """
        words = endpoints.split(",") if isinstance(endpoints, str) else list(endpoints)
        # An endpoint that is listed twice must not count twice when the client judges another cluster.
        texts = dict.fromkeys(check_text(word, "an endpoint").strip().rstrip("/") for word in words)
        self._endpoints = [Endpoint(text) for text in texts if text]
        if not self._endpoints:
            raise ValueError("no endpoint: give an address such as http://127.0.0.1:7601")
        self.timeout = check_seconds(timeout, "timeout")
        self._holder = holder and check_text(holder, "holder")
        # The files are read again later, possibly after a change of the working directory.
        self._credentials = Credentials(
            *(None if path is None else str(pathlib.Path(path).absolute()) for path in (tls, bearer_token_file)))
        self._sessions: dict[Runtime, Session] = {}

    def __getstate__(self) -> dict[str, Any]:
        return {**self.__dict__, "_sessions": {}}

    @property
    def holder(self) -> str:
        """The label that others see as the holder."""
        return self._holder or f"{socket.gethostname()}:{os.getpid()}"

    @holder.setter
    def holder(self, label: str) -> None:
        self._holder = check_text(label, "holder")

    def lease(
        self, name: str, *, ttl: float = 15.0, wait: float | None = 0.0, value: str | None = None, capacity: int = 1,
        shared: bool = False, lock_delay: float = 0.0, on_lost: Callable[[LeaseLostError], object] | None = None
    ) -> LeaseBlock:
        """Holds a lease during a `with` block, or during each call of a decorated function.

        ttl: How long others wait if this process dies, in seconds.
        wait: How long to wait in the queue, in seconds. None waits as long as it takes.
        value: Text that others can read, such as an address.
        capacity: How many holders this one allows at once, including itself: the size of a semaphore.
        shared: Holds the lease as a reader: beside other readers, but never beside a holder with capacity 1.
        lock_delay: How long the lease stays unavailable after a loss, in seconds.
        on_lost: Called on another thread when the lease is lost, for example `exit_process`.

        Raises `HeldError` if another client holds the lease, and `LeaseLostError` at the end of the block if the lease
        was lost before. Raises an error with the code `deadlock` if the thread would wait for a lease that it holds.
        """
        if not isinstance(shared, bool):
            raise TypeError(f"shared must be bool, not {type(shared).__name__}")
        if shared and capacity != 1:
            raise ValueError("shared cannot be combined with a capacity")
        return self._block(name, ttl, wait, value, _SHARED if shared else capacity, lock_delay, on_lost, is_standby=False)

    def lead(
        self, name: str, body: Callable[[Lease], Result], *, ttl: float = 15.0, value: str | None = None,
        on_lost: Callable[[LeaseLostError], object] | None = None
    ) -> Result:
        """Calls a function whenever this process gets the lease, one process at a time.

        Returns what the function returns while it holds the lease, and raises what it raises then. After a loss, its
        result does not count, and this process waits for the lease again. The function must return soon after
        `lease.lost` is set.
        """
        what = "the function for lead()"
        check_callback(body, what, "the lease")
        while True:
            block = self._block(name, ttl, None, value, 1, 0.0, on_lost, is_standby=True)
            has_begun = False
            try:
                with block as lease:
                    has_begun = True
                    return refuse_unfinished_result(body(lease), what)
            except Exception as error:
                loss = block.loss if has_begun else error
                # Only the parent process waits for the lease again.
                if not isinstance(loss, LeaseLostError) or loss.reason == "forked":
                    raise
                if not isinstance(error, LeaseLostError):
                    current_runtime().log.add(logging.WARNING, f"the leader of {name} failed after the loss: {error!r}")
            finally:
                # A traceback keeps this frame, and must not keep a block whose end was interrupted.
                del block

    def once_per(
        self, name: str, period: float, body: Callable[[Lease], Result], *, force: bool = False, ttl: float = 15.0,
        wait: float | None = None, on_lost: Callable[[LeaseLostError], object] | None = None
    ) -> Result | None:
        """Calls a function under a lease, unless any process has done so with success in this period.

        Returns what the function returns, or None if the run was skipped. If the function raises an exception or the
        lease is lost, the next process runs it. So does a success that cannot be recorded.

        period: The time between two runs in seconds, from one minute to 31 days.
        force: Runs the function even after a success, and makes no other process skip its run.
        wait: How long to wait while another process runs the function, in seconds. The default is one period.
        """
        what = "the function for once_per()"
        check_callback(body, what, "the lease")
        period = check_seconds(period, "period")
        has_begun = False
        try:
            # No variable keeps the block: a traceback keeps this frame, and must not keep an interrupted block.
            with self._block(
                name, ttl, period if wait is None else wait, None, 1, 0.0, on_lost, is_standby=False, once_per=period,
                is_forced=bool(force)
            ) as lease:
                has_begun = True
                result = refuse_unfinished_result(body(lease), what)
                lease._claim.has_succeeded = lease.is_valid
                return result
        except LeaseholdError as error:
            if has_begun or error.code != "already_done":
                raise
            return None

    def get(self, name: str) -> dict[str, Any]:
        """Reads who holds a lease: `holders`, `waiter_count` and more."""
        return self.call("GET", path_with_name("leases", check_text(name, "name")))

    def call(
        self, method: str, path: str, body: dict[str, Any] | None = None, *, timeout: float | None = None
    ) -> dict[str, Any]:
        """Sends a request of the JSON API, such as `call("GET", "status")`, and returns the response.

        A change takes effect at most once, however often the client has to send it. Nothing renews a lease that was
        acquired this way.
        """
        method = check_text(method, "method").upper()
        if method not in ("GET", "POST", "PUT", "DELETE"):
            raise ValueError(f"method must be GET, POST, PUT or DELETE, not {method!r}")
        if body is not None and not isinstance(body, dict):
            raise TypeError(f"body must be a dict, not {type(body).__name__}")
        target, data = quote_path(check_text(path, "path")), None if body is None else encode_json(body)
        seconds = check_seconds(timeout or self.timeout, "timeout")
        answer: dict[str, Any] = self._session().call(method, target, data, seconds)
        return answer

    def _session(self) -> Session:
        runtime = current_runtime()
        return self._sessions.get(runtime) or self._sessions.setdefault(
            runtime, Session(runtime, self._endpoints, self._credentials))

    def _block(
        self, name: str, ttl: float, wait: float | None, value: str | None, capacity: int, lock_delay: float,
        on_lost: Callable[[LeaseLostError], object] | None, is_standby: bool, once_per: float = 0.0,
        is_forced: bool = False
    ) -> LeaseBlock:
        if on_lost is not None:
            check_callback(on_lost, "on_lost", "the error")
        if isinstance(capacity, bool) or not isinstance(capacity, int):
            raise TypeError(f"capacity must be int, not {type(capacity).__name__}")
        options = Options(
            name=check_text(name, "name"), holder="", ttl=check_seconds(ttl, "ttl"), timeout=0.0,
            wait=math.inf if wait is None or wait == math.inf else check_seconds(wait, "wait", may_be_zero=True),
            value=None if value is None else check_text(value, "value"), capacity=capacity,
            lock_delay=check_seconds(lock_delay, "lock_delay", may_be_zero=True), is_standby=is_standby,
            exits_process=on_lost is exit_process, once_per=once_per, is_forced=is_forced)

        def prepare() -> tuple[Session, Options]:
            # A decorated function may be called in a forked process.
            return self._session(), options._replace(holder=self.holder, timeout=check_seconds(self.timeout, "timeout"))

        return LeaseBlock(prepare, on_lost)

"""What `Client` and `AsyncClient` share: their settings, and the calls that do not wait."""

from __future__ import annotations

import asyncio
import logging
import os
import socket
from typing import Any, Callable, Mapping, Sequence

from ._arguments import check_bytes, check_integer, check_seconds, check_text
from ._blocks import DetachedBlock, LeaseBlock, LeasesBlock, RegistrationBlock
from ._callers import entered_blocks, identify
from ._core import calls
from ._core.claim import JobOptions, Options, WorkOptions
from ._core.errors import LeaseholdError
from ._core.group import Group
from ._core.hold import DetachedHold, Hold
from ._core.http import quote_path
from ._core.instances import random_id
from ._core.membership import Membership
from ._core.messages import encode_json
from ._core.observation import Observation
from ._core.occurrence import DAY
from ._core.results import Change, Holder
from ._core.subscription import Subscription
from ._options import FOREVER, LossHandler, capacity_of, lease_options, work_options
from ._partitions import GroupRun
from ._runtime import Runtime, current_runtime
from ._session import Command, Session
from ._settings import find_endpoints, find_identity_files
from ._watch import Watch
from ._work import Campaign, JobCall

_MAX_NAMES = 100
_MAX_PARTITIONS = 4096


class BaseClient:
    """Threads, tasks, signal handlers and forked processes can all use the same client."""

    #: Seconds for each request with all its retries.
    request_timeout = 10.0
    _allows_blocking: bool

    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        tls: str | os.PathLike[str] | None = None,
        credential_file: str | os.PathLike[str] | None = None,
        holder: str | None = None,
        request_timeout: float = 10.0,
    ) -> None:
        """Creates a client. It connects at the first request.

        endpoints: Nodes as `HOST[:PORT[:HTTP_PORT]]`, or URLs of gateways and proxies, which take precedence. A list,
            or separated by commas. The default is `LEASEHOLD_ENDPOINTS`, or else the cluster of `leasehold dev`.
        tls: A folder with `ca.crt`, and `tls.crt` and `tls.key` if this client has a certificate. The default is
            `LEASEHOLD_TLS`.
        credential_file: A file with the secret from `leasehold credential create`. The default is
            `LEASEHOLD_CREDENTIAL_FILE`.
        holder: The label that others see as the holder. The default is the name of the machine and the process ID.
        request_timeout: Seconds for each request with all its retries, without the time in the queue.
        """
        self._credentials = find_identity_files(tls, credential_file, self._variables())
        self._endpoints = find_endpoints(endpoints, self._credentials.tls_folder is not None, self._variables())
        self._implicit_endpoints = self._variables().get("LEASEHOLD_ENDPOINTS", "") if endpoints is None else None
        self.request_timeout = check_seconds(request_timeout, "request_timeout")
        self._holder = holder and check_text(holder, "holder")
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
        self,
        name: str,
        *,
        ttl: float = 15.0,
        wait: float = 0.0,
        value: str | bytes | None = None,
        capacity: int = 1,
        shared: bool = False,
        lock_delay: float = 0.0,
        grace: float = 0.0,
        progress_timeout: float | None = None,
        on_loss: LossHandler = None,
        on_loss_after: float = 0.0,
    ) -> LeaseBlock:
        """Holds a lease during a `with` or `async with` block, or during each call of a decorated function.

        ttl: How long others wait if this process dies, in seconds.
        wait: How long to wait in the queue and through outages, in seconds, or `FOREVER`.
        value: Data that others can read, such as an address. At most 4 KiB.
        capacity: How many holders this one allows at once, including itself: the size of a semaphore.
        shared: Holds the lease as a reader: beside other readers, but never beside a holder with capacity 1.
        lock_delay: How long the lease stays unavailable after a loss, in seconds.
        grace: How long the work may take to finish once `stopping` is set, in seconds. Then it is interrupted as at a
            loss, and is overdue unless it returns within 1 s. Without a grace, a task is cancelled at once, and the
            work is overdue after 10 s. Overdue work sees a loss, but its lease is renewed until it returns.
        progress_timeout: Lets the lease expire if the work calls neither `check` nor `save` for this many seconds, even
            though it still runs. It also applies to overdue work, whose calls fail and do not count.
        on_loss: Called once at a loss, on another thread, for example `exit_process`. The default logs a warning if
            the work has not returned after 10 s.
        on_loss_after: Delays `on_loss` by this many seconds. It is then called only if the work has not returned.

        Raises `HeldError` if another client holds the lease, and `LeaseLostError` at the end of the block if the lease
        was lost before. In `async with`, a loss also cancels the task. Raises an error with the code `deadlock` if the
        thread or task would wait for a lease that it holds.
        """
        work = work_options(grace, progress_timeout, on_loss, on_loss_after)
        options = lease_options(name, ttl, wait, work, value, capacity_of(capacity, shared), lock_delay)
        return LeaseBlock(self._hold([name], options), self._allows_blocking)

    def leases(
        self,
        names: Sequence[str],
        *,
        ttl: float = 15.0,
        wait: float = 0.0,
        value: str | bytes | None = None,
        capacity: int = 1,
        shared: bool = False,
        lock_delay: float = 0.0,
        grace: float = 0.0,
        progress_timeout: float | None = None,
        on_loss: LossHandler = None,
        on_loss_after: float = 0.0,
    ) -> LeasesBlock:
        """Holds up to 100 leases during a block, which gets them as a tuple in the order of `names`.

        They are acquired in the byte order of their names, so that such calls cannot deadlock each other. `wait`
        covers all of them, and the loss of one ends the work. Otherwise it is like `lease`.
        """
        if isinstance(names, (str, bytes)):
            raise TypeError("names must be a list of names, not one name")
        listed = [check_text(name, "name") for name in names]
        if not listed:
            raise ValueError("names must not be empty")
        if len(set(listed)) > _MAX_NAMES:
            raise LeaseholdError("usage", f"one call holds at most {_MAX_NAMES} leases")
        work = work_options(grace, progress_timeout, on_loss, on_loss_after)
        options = lease_options(listed[0], ttl, wait, work, value, capacity_of(capacity, shared), lock_delay)
        return LeasesBlock(self._hold(listed, options), self._allows_blocking, listed)

    def register(
        self, service: str, value: str | bytes = b"", *, ttl: float = 15.0, replacement_timeout: float = 600.0
    ) -> RegistrationBlock:
        """Registers a member of a service during a `with` or `async with` block. Others find it with `members`.

        The block starts at once. The client registers in the background, and again after each loss. If the cluster
        refuses the first registration for good, the work is asked to end, and the block raises the refusal.

        value: Data that others can read, such as an address. At most 4 KiB.
        ttl: How long a member that has died can still be found, in seconds.
        replacement_timeout: For how many seconds a disruption budget counts a lost member as unavailable.
        """
        delay = check_seconds(replacement_timeout, "replacement_timeout", may_be_zero=True)
        options = lease_options(service, ttl, 0.0, value=value, capacity="unlimited", lock_delay=delay)
        return RegistrationBlock(lambda: (self._session(), Membership(self._complete(options))), self._allows_blocking)

    def watch(self, prefix: str = "", *, name: str | None = None, after: str | None = None) -> Watch[Change]:
        """Follows the events of the leases with a prefix, or of one `name`, with `for` or `async for`.

        after: The `position` of a `Change` or a `LeaseStatus`. The default is the present.

        The start takes at most the timeout. Afterwards, the watch continues through every outage. It raises only if
        the cluster refuses the client.
        """
        if check_text(prefix, "prefix") and name is not None:
            raise ValueError("prefix cannot be combined with a name")
        start = prefix if name is None else None
        name = None if name is None else check_text(name, "name")
        position = None if after is None else check_text(after, "after")
        return Watch(
            lambda: (self._session(), Subscription(start, name, position, self._timeout())), self._allows_blocking
        )

    def observe(self, name: str) -> Watch[tuple[Holder, ...]]:
        """Follows the holders of a lease or the members of a service, with `for` or `async for`.

        The first element has the present holders, in the order of their tokens. Another follows when they or their
        values have changed. Quick changes can be merged. It starts and continues as `watch` does.
        """
        check_text(name, "name")
        return Watch(lambda: (self._session(), Observation(name, self._timeout())), self._allows_blocking)

    # The parts of the calls that wait

    def _session(self) -> Session:
        runtime = current_runtime()
        return self._sessions.get(runtime) or self._sessions.setdefault(
            runtime, Session(runtime, self._endpoints, self._credentials, self._implicit_endpoints)
        )

    def _timeout(self, seconds: float | None = None) -> float:
        return check_seconds(seconds or self.request_timeout, "timeout")

    def _complete(self, options: Options) -> Options:
        return options._replace(holder=self.holder, timeout=self._timeout())

    def _variables(self) -> Mapping[str, str]:
        return os.environ

    def _hold(self, names: list[str], options: Options, kind: type[Hold] = Hold) -> Callable[[], tuple[Session, Hold]]:
        return lambda: (self._session(), kind(names, self._complete(options)))

    def _detached_block(self, options: Options) -> DetachedBlock:
        return DetachedBlock(self._hold([options.name], options, DetachedHold), self._allows_blocking)

    def _campaign(
        self, name: str, ttl: float, value: str | bytes | None, lock_delay: float, work: WorkOptions
    ) -> Campaign:
        return Campaign(self._session(), self._complete(lease_options(name, ttl, FOREVER, work, value, 1, lock_delay)))

    def _job_call(self, name: str, ttl: float, wait: float | None, job: JobOptions, work: WorkOptions) -> JobCall:
        options = lease_options(name, ttl, (job.default_wait or DAY) if wait is None else wait, work)
        session = self._session()
        if job.next_run_warning:
            advice = "check the unit and the time zone of next_run"
            session.runtime.log.add(logging.WARNING, f"the next run of {name}, {job.next_run_warning}; {advice}")
        return JobCall(session, self._complete(options._replace(job=job)), job.occurrence)

    def _group_run(self, name: str, count: int, ttl: float, work: WorkOptions) -> GroupRun:
        options = self._complete(lease_options(name, ttl, FOREVER, work))
        group = Group(options, check_integer(count, "count", _MAX_PARTITIONS), random_id())
        return GroupRun(lambda: (self._session(), group), self._allows_blocking)

    def _begin_close(self, task: asyncio.Task[Any] | None, releases_acquired: bool) -> tuple[Session, Command]:
        session = self._session()
        session.is_closed = True
        # Work can await `to_thread(client.close)`. A task that has only inherited the context of the work must wait.
        enclosing = frozenset(entered_blocks() if task is None else ())
        caller = identify(session.runtime.owner(), task)._replace(enclosing=enclosing)
        return session, lambda core, ticket, now: core.close(caller, ticket, now, releases_acquired)


def put_record_call(name: str, content: str | bytes, version: int | None, ttl: float | None) -> calls.Call[int]:
    """Checks the arguments of `put_record`."""
    if version == 0:
        raise ValueError("version must be at least 1; to create a record, pass version=None")
    return calls.put_record(
        check_text(name, "name"),
        check_bytes(content, "content"),
        None if version is None else check_integer(version, "version"),
        None if ttl is None else check_seconds(ttl, "ttl", may_be_zero=True),
    )


def any_call(method: str, path: str, body: dict[str, Any] | None) -> calls.Call[dict[str, Any]]:
    """Checks the arguments of `call`."""
    method = check_text(method, "method").upper()
    if method not in ("GET", "POST", "PUT", "DELETE"):
        raise ValueError(f"method must be GET, POST, PUT or DELETE, not {method!r}")
    if body is not None and not isinstance(body, dict):
        raise TypeError(f"body must be a dict, not {type(body).__name__}")
    return calls.any_request(method, quote_path(check_text(path, "path")), None if body is None else encode_json(body))

"""Leases with fencing tokens from a Leasehold cluster.

    client = leasehold.Client("http://10.0.0.1:7601,http://10.0.0.2:7601")
    with client.lease("jobs/nightly") as lease:
        lease.check()                       # raises LeaseLostError if the lease is lost
        write(report, fenced_by=lease.token)
"""
from __future__ import annotations

import base64
import contextlib
import http.client
import ipaddress
import json
import logging
import os
import random
import socket
import ssl
import sys
import threading
import time
import urllib.parse
import uuid
import weakref
from typing import Any, Callable, Iterator, Sequence, TypeVar

__all__ = ["Client", "HeldError", "Lease", "LeaseLostError", "LeaseholdError", "exit_process"]

Result = TypeVar("Result")
_log = logging.getLogger("leasehold")

#: The most claims in one renewal.
_RENEWAL_CLAIMS = 1000
#: How often the only holder of a lease writes its record if the version has changed.
_SAVE_ATTEMPTS = 3
#: The longest sleep of the background threads, in seconds. A suspended machine does not count it.
_LONGEST_SLEEP = 1.0
#: How much faster than another clock a clock can run.
_DRIFT = 0.001
#: Errors of one node. Another one may succeed, or the same one a moment later.
_TRANSIENT_CODES = {"unreachable", "not_ready", "overloaded", "too_many_connections", "outcome_unknown"}
#: Errors of one node that do not pass with time, apart from those with a status of 500 or more.
_NODE_CODES = {"host_unknown", "tls_required", "untrusted_node"}
#: Errors with a status of 500 or more that every node reports.
_CLUSTER_CODES = {"disk_low", "quarantined"}


class LeaseholdError(Exception):
    """A request failed."""

    def __init__(self, code: str, message: str, details: dict[str, Any] | None = None) -> None:
        super().__init__(message)
        #: The stable code, such as `unreachable` or `denied`.
        self.code = code
        #: What happened and what to do, for people.
        self.message = message
        #: Further keys of the response, such as `remaining_ms`.
        self.details = details or {}

    def __str__(self) -> str:
        return f"{self.message} ({self.code})"


class HeldError(LeaseholdError):
    """Another client holds the lease, and did not release it in time. `details` has its `holder`."""


class LeaseLostError(LeaseholdError):
    """The lease was lost while it was in use."""

    def __init__(self, name: str, reason: str) -> None:
        super().__init__("lost", f"the lease {name} was lost: {_REASONS.get(reason, reason)}")
        #: The lease.
        self.name = name
        #: Why it was lost, such as `expired_locally`, `revoked` or `broken`.
        self.reason = reason

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.name, self.reason)


_REASONS = {
    "expired_locally": "no renewal was confirmed before the TTL had passed",
    "released": "its block has ended",
    "expired": "the cluster received no renewal before the TTL had passed",
    "revoked": "an administrator has revoked it",
    "broken": "an administrator has ended it",
    "transferred": "it was transferred to another client",
    "restored": "the cluster was restored from a backup",
    "claim_unknown": "the cluster does not know the claim",
    "unauthorized": "this client may no longer hold it",
    "forked": "it belongs to the parent process, and a forked process cannot use it",
}


def exit_process(error: LeaseLostError) -> None:
    """Ends the process at once, with exit status 79. For work that cannot stop by itself: `on_lost=exit_process`."""
    sys.stderr.write(f"leasehold: {error}; this process ends now\n")
    sys.stderr.flush()
    os._exit(79)


class _Clock:
    """A clock that also counts the time in which the machine is suspended."""

    # On Linux, CLOCK_MONOTONIC stops during suspension. On macOS it does not, but there time.monotonic() stops.
    _id = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))

    def now(self) -> float:
        """The time in seconds since an unspecified start."""
        return time.monotonic() if self._id is None else time.clock_gettime(self._id)

    def sleep(self, seconds: float) -> None:
        """Blocks the calling thread."""
        time.sleep(seconds)


class Lease:
    """A lease that this process holds. `Client.lease` and `Client.lead` create it."""

    def __init__(
        self, client: Client, answer: dict[str, Any], ttl: float, valid_until: float,
        on_lost: Callable[[LeaseLostError], object] | None, is_shared: bool = False
    ) -> None:
        #: The name of the lease.
        self.name: str = answer["name"]
        #: The fencing token. Send it with every write, and let the resource refuse lower ones.
        self.token = int(answer["token"])
        #: Identifies this claim among those that hold the lease or wait for it.
        self.claim: str = answer["claim"]
        #: How long the lease lives without renewal, in seconds.
        self.ttl = ttl
        #: Set when the lease is lost, and when its block ends. `lost.wait(5)` is a sleep that ends early in this case.
        self.lost = threading.Event()
        #: Why the lease ended, such as `expired_locally`, `revoked` or `released`. None as long as it is held.
        self.reason: str | None = None
        record = answer.get("record")
        #: What an earlier holder has saved, or what this one has saved last. None if there is no record.
        self.record = None if record is None else _content(record)
        self._record_version: str | None = None if record is None else record["version"]
        self._is_shared = is_shared
        self._client = client
        self._on_lost = on_lost
        self._lock = threading.Lock()
        self._save_lock = threading.RLock()
        self._valid_until = valid_until
        self._renew_at = valid_until - ttl * 2 / 3

    @property
    def is_valid(self) -> bool:
        """Whether this process holds the lease now. Once false, it stays false."""
        with self._lock:
            # Work that has seen the lease as lost may have stopped halfway. A late renewal does not bring it back.
            if self.reason is None and self._client._clock.now() < self._valid_until:
                return True
        self._lose("expired_locally")
        return False

    @property
    def time_left(self) -> float:
        """For how many seconds no other client gets the lease. Can be positive after `leasehold break`."""
        return max(0.0, self._valid_until - self._client._clock.now())

    def check(self) -> None:
        """Raises `LeaseLostError` if the lease is lost. Costs no request."""
        if not self.is_valid:
            raise self._error

    def update(self, value: str) -> None:
        """Changes the text that others can read, at most 4 KiB."""
        self._client.call("POST", "update", {"name": self.name, "claim": self.claim, "value": value})

    def save(self, content: str | bytes) -> None:
        """Saves the record for the next holder, at most 16 KiB. The cluster refuses it if the lease is no longer held.

        Raises `LeaseLostError` if the lease is lost. If another holder of a shared lease has saved meanwhile, the error
        has the code `version_mismatch`: call `reload`, and save again.
        """
        if not isinstance(content, (str, bytes)):
            raise TypeError(f"a record is str or bytes, not {type(content).__name__}")
        self.check()
        # Threads take turns, because each write names the version of the one before.
        with self._save_lock:
            self._save(content.encode() if isinstance(content, str) else content)

    def _save(self, data: bytes) -> None:
        for attempts_left in reversed(range(_SAVE_ATTEMPTS)):
            try:
                return self._write_record(data)
            except LeaseholdError as error:
                if error.code in ("ended", "claim_unknown"):
                    self._lose(error.details.get("reason", error.code))
                    raise self._error from error
                if error.code != "version_mismatch" or self._is_shared or not attempts_left:
                    raise
            # The only holder conflicts with its own write whose response was lost.
            self.reload()

    def reload(self) -> bytes | None:
        """Reads the record again and returns it. Needed only if other holders of a shared lease save, too."""
        query = urllib.parse.urlencode({"prefix": self.name, "limit": 1, "content": "true"})
        found = [record for record in self._client.call("GET", "records?" + query)["records"] if record["name"] == self.name]
        self.record, self._record_version = (_content(found[0]), found[0]["version"]) if found else (None, None)
        return self.record

    def _write_record(self, data: bytes) -> None:
        # The version keeps a delayed attempt from overwriting a later write.
        headers = {"If-Match": f'"{self._record_version}"'} if self._record_version else {"If-None-Match": "*"}
        headers.update({"Leasehold-Claim": self.claim, "Content-Type": "application/octet-stream"})
        # The cluster remembers a limited number of keys. Only a holder of a shared lease needs one, to tell its own
        # repeated write from that of another holder.
        key = uuid.uuid4().hex if self._is_shared else None
        answer, _ = self._client._request(
            "PUT", "records/" + urllib.parse.quote(self.name), data, self._client.timeout, key=key, fields=headers)
        self.record, self._record_version = data, answer["version"]

    @property
    def _error(self) -> LeaseLostError:
        return LeaseLostError(self.name, self.reason or "expired_locally")

    def _extend(self, valid_until: float) -> None:
        with self._lock:
            if self.reason is None:
                self._valid_until = max(self._valid_until, valid_until)
                # Never renew again at once, whatever validity the node reports.
                self._renew_at = max(valid_until - self.ttl * 2 / 3, self._client._clock.now() + self.ttl / 20)

    def _lose(self, reason: str, valid_until: float | None = None) -> None:
        """Records the first reason of the loss. `valid_until` is the end of the grace period, if there is one."""
        with self._lock:
            if self.reason is not None:
                return
            self.reason = reason
            self._valid_until = valid_until or self._client._clock.now()
        _log.error("%s", self._error)
        self.lost.set()
        self._client._renewals.wake()

    def _abandon(self) -> None:
        """Marks the copy of a lease in a forked process as lost. The parent process keeps the lease."""
        # A thread that exists only in the parent process may have locked the old lock and the old event.
        self._lock = threading.Lock()
        self.lost = threading.Event()
        self.lost.set()
        self.reason = "forked"
        self._valid_until = 0.0

    def _finish(self) -> bool:
        """Ends the use of the lease by its block. Returns whether it was valid until now."""
        if not self.is_valid:
            return False
        with self._lock:
            was_valid = self.reason is None
            if was_valid:
                # From now on, nothing counts as a loss.
                self.reason = "released"
        self.lost.set()
        return was_valid


class Client:
    """Connects to a cluster. Can be used by many threads."""

    def __init__(
        self, endpoints: str | Sequence[str], *, tls: str | os.PathLike[str] | None = None,
        bearer_token_file: str | os.PathLike[str] | None = None, holder: str | None = None, timeout: float = 10.0
    ) -> None:
        """Creates a client. It connects at the first request.

        endpoints: HTTP addresses of nodes, such as `https://10.0.0.1:7601`, as a list or separated by commas.
        tls: A folder with `ca.crt`, and `tls.crt` and `tls.key` if this client has a certificate.
        bearer_token_file: A file with the secret from `leasehold token create`.
        holder: The label that others see as the holder. The default is the name of the machine and the process ID.
        timeout: Seconds for each request with all its retries, without the time in the queue.
        """
        words = endpoints.split(",") if isinstance(endpoints, str) else list(endpoints)
        self._endpoints = [_Endpoint(word.strip()) for word in words if word.strip()]
        if not self._endpoints:
            raise ValueError("no endpoint: give an address such as http://127.0.0.1:7601")
        self.timeout = timeout
        self._has_default_holder = not holder
        self.holder = holder or _default_holder()
        self._token_file = bearer_token_file
        self._clock = _Clock()
        self._transport = _Transport(tls)
        self._current = 0
        self._has_idempotency_keys = True
        self._renewals = _Renewals(self)
        _clients.add(self)

    @contextlib.contextmanager
    def lease(
        self, name: str, *, ttl: float = 15.0, wait: float | None = 0.0, value: str | None = None, capacity: int = 1,
        lock_delay: float = 0.0, on_lost: Callable[[LeaseLostError], object] | None = None
    ) -> Iterator[Lease]:
        """Holds a lease during a `with` block.

        ttl: How long others wait if this process dies, in seconds.
        wait: How long to wait in the queue, in seconds. None waits as long as it takes.
        value: Text that others can read, such as an address.
        capacity: How many clients can hold the lease at once.
        lock_delay: How long the lease stays unavailable after a loss, in seconds.
        on_lost: Called on another thread when the lease is lost, for example `exit_process`.

        Raises `HeldError` if another client holds the lease, and `LeaseLostError` at the end of the block if the lease
        was lost before.
        """
        lease = self._acquire(name, ttl, wait, value, capacity, lock_delay, on_lost)
        try:
            yield lease
        except BaseException as error:
            was_valid = lease._finish()
            self._release(lease)
            if not was_valid and not isinstance(error, LeaseLostError) and hasattr(error, "add_note"):
                error.add_note(str(lease._error))
            raise
        was_valid = lease._finish()
        ended = self._release(lease)
        if not was_valid:
            raise lease._error
        if ended:
            # The cluster ended the lease before it was released, although its time had not passed.
            raise LeaseLostError(name, ended)

    def lead(
        self, name: str, body: Callable[[Lease], Result], *, ttl: float = 15.0, value: str | None = None,
        on_lost: Callable[[LeaseLostError], object] | None = None
    ) -> Result:
        """Calls a function whenever this process gets the lease, one process at a time.

        Returns what the function returns while it holds the lease, and raises what it raises then. After a loss, its
        result does not count, and this process waits for the lease again. The function must return soon after
        `lease.lost` is set.
        """
        failures = 0
        while True:
            try:
                lease = self._acquire(name, ttl, None, value, 1, 0.0, on_lost)
            except LeaseholdError as error:
                if error.code not in _TRANSIENT_CODES | {"held", "ended", "quarantined", "disk_low"}:
                    raise
                _log.warning("waiting for %s: %s", name, error)
                failures = min(failures + 1, 10)
                self._clock.sleep(random.uniform(0.25, 0.5) * failures)
                continue
            failures = 0
            try:
                result = body(lease)
            except BaseException as error:
                was_valid = lease._finish()
                self._release(lease)
                if was_valid or not isinstance(error, Exception):
                    raise
                if not isinstance(error, LeaseLostError):
                    _log.warning("the work of the leader of %s failed after the loss: %r", name, error)
            else:
                was_valid = lease._finish()
                if self._release(lease) is None and was_valid:
                    return result
            if lease.reason == "forked":
                # Only the parent process waits for the lease again.
                raise lease._error
            _log.info("waiting for %s again", name)
            self._clock.sleep(random.uniform(0.05, 0.1))

    def get(self, name: str) -> dict[str, Any]:
        """Reads who holds a lease: `holders`, `waiter_count` and more."""
        return self.call("GET", "leases/" + urllib.parse.quote(name))

    def call(
        self, method: str, path: str, body: dict[str, Any] | None = None, *, timeout: float | None = None
    ) -> dict[str, Any]:
        """Sends a request of the JSON API, such as `call("GET", "status")`, and returns the response.

        A request whose response is lost is sent again, to the next endpoint. So do not send `acquire` here.
        """
        return self._request(method, path, body, timeout or self.timeout)[0]

    # Requests

    def _request(
        self, method: str, path: str, body: dict[str, Any] | bytes | None, timeout: float, wait: float = 0.0,
        key: str | None = None, is_renewal: bool = False, fields: dict[str, str] | None = None
    ) -> tuple[dict[str, Any], float]:
        """Returns a response, and when its request was sent. After a failure, tries the other endpoints.

        timeout: Seconds until it gives up. Time in the queue does not count.
        wait: How long the request may stay in the queue, in seconds.
        key: Lets the cluster recognize a repeated request.
        fields: Further header fields.
        """
        started_at = self._clock.now()
        give_up_at = started_at + timeout
        failures = 0
        transient_error: LeaseholdError | None = None
        unusable: set[_Endpoint] = set()
        while True:
            endpoint = self._endpoints[self._current]
            headers = {"Content-Type": "application/json", **self._credentials(endpoint), **(fields or {})}
            sent_at = self._clock.now()
            queue_time = wait
            if key and self._has_idempotency_keys:
                headers["Idempotency-Key"] = key
            elif isinstance(body, dict) and 0 < wait < float("inf"):
                # A repeated request with a key must be the same. Without a key, shorten the wait.
                queue_time = max(0.0, started_at + wait - sent_at)
                body = {**body, "wait": _duration(queue_time)}
            # Limit the time for one node, so that some remains for the others.
            share = max(0.05, give_up_at - sent_at) / (1 if len(self._endpoints) == 1 else 3)
            limit = None if queue_time == float("inf") else queue_time + share
            data = json.dumps(body).encode() if isinstance(body, dict) else body
            status = 0
            try:
                status, text = self._transport(
                    endpoint, method, f"/leasehold/v1/{path}", headers, data, limit, is_renewal)
                answer = json.loads(text)
                if status == 200:
                    return answer, sent_at
                error = _error(answer)
            except ssl.SSLCertVerificationError as failure:
                error = LeaseholdError(
                    "untrusted_node", f"the certificate of {endpoint} is not trusted: {failure.verify_message}")
            except (OSError, http.client.HTTPException, ValueError) as failure:
                error = LeaseholdError("unreachable", f"no answer from {endpoint}: {failure or type(failure).__name__}")
            if error.code == "not_supported" and "Idempotency-Key" in headers:
                self._has_idempotency_keys = False
                continue
            if error.code in _TRANSIENT_CODES:
                transient_error = error
                unusable.discard(endpoint)
            elif error.code in _NODE_CODES or (status >= 500 and error.code not in _CLUSTER_CODES):
                unusable.add(endpoint)
            else:
                raise error
            failures += 1
            self._current = (self._endpoints.index(endpoint) + 1) % len(self._endpoints)
            if len(unusable) == len(self._endpoints):
                raise error
            if endpoint in unusable:
                _log.warning("%s cannot be used: %s", endpoint, error)
            now = self._clock.now()
            if now - sent_at > timeout:
                # The request had been waiting in the queue until now.
                give_up_at = now + timeout
            # The first round tries all endpoints at once. Later rounds give a new leader time.
            pause = 0.0 if failures < len(self._endpoints) else random.uniform(0.05, 0.1) * min(failures, 10)
            if now + pause >= give_up_at:
                # If any node may recover, the caller can try again.
                raise transient_error or error
            self._clock.sleep(pause)

    def _credentials(self, endpoint: _Endpoint) -> dict[str, str]:
        if self._token_file is None:
            return {}
        if not endpoint.is_private:
            raise LeaseholdError(
                "tls_required", f"the bearer token was not sent to {endpoint}, because others could read it: use https")
        with open(self._token_file, encoding="ascii") as file:
            return {"Authorization": f"Bearer {file.read().strip()}"}

    # Leases

    def _acquire(
        self, name: str, ttl: float, wait: float | None, value: str | None, capacity: int, lock_delay: float,
        on_lost: Callable[[LeaseLostError], object] | None
    ) -> Lease:
        body: dict[str, Any] = {"name": name, "ttl": _duration(ttl), "holder": self.holder, "capacity": capacity}
        body["wait"] = "forever" if wait is None else _duration(wait)
        if value is not None:
            body["value"] = value
        if lock_delay:
            body["lock_delay"] = _duration(lock_delay)
        seconds = float("inf") if wait is None else wait
        started_at = self._clock.now()
        while True:
            answer, sent_at = self._request("POST", "acquire", body, self.timeout, wait=seconds, key=uuid.uuid4().hex)
            # While this process waited, its clock and that of the node have drifted apart.
            elapsed = self._clock.now() - sent_at
            valid_until = sent_at + answer["valid_ms_from_request"] / 1000 - elapsed * _DRIFT
            lease = Lease(self, answer, ttl, valid_until, on_lost, is_shared=capacity != 1)
            if elapsed <= ttl or self._confirm(lease):
                self._renewals.add(lease)
                return lease
            if wait is not None:
                seconds = max(0.0, started_at + wait - self._clock.now())
                body["wait"] = _duration(seconds)

    def _confirm(self, lease: Lease) -> bool:
        """Renews a lease that was granted after a long wait. Returns false if it has ended.

        After hours, the possible drift of the clocks exceeds the TTL. The renewal starts a new measurement.
        """
        try:
            answer, sent_at = self._request("POST", "renew", {"name": lease.name, "claim": lease.claim}, self.timeout)
        except BaseException as error:
            if isinstance(error, LeaseholdError) and error.code in ("ended", "claim_unknown"):
                return False
            self._release(lease)
            raise
        lease._valid_until = sent_at + answer["valid_ms_from_request"] / 1000
        lease._renew_at = lease._valid_until - lease.ttl * 2 / 3
        return True

    def _reset_after_fork(self) -> None:
        """Gives a forked process its own connections and threads. The leases stay with the parent process."""
        for lease in self._renewals._leases:
            lease._abandon()
        self._renewals = _Renewals(self)
        self._transport.close()
        if self._has_default_holder:
            self.holder = _default_holder()

    def _release(self, lease: Lease) -> str | None:
        """Releases a lease. Returns why it had ended before, if it had."""
        if lease.reason == "forked":
            return None
        self._renewals.remove(lease)
        # After its time, there is nothing to release.
        timeout = max(0.5, min(self.timeout, lease.time_left))
        try:
            answer = self.call("POST", "release", {"name": lease.name, "claim": lease.claim}, timeout=timeout)
            return None if answer["released"] else str(answer["reason"])
        except LeaseholdError as error:
            if lease.reason == "released":
                _log.warning("%s was not released, and stays held until its TTL has passed: %s", lease.name, error)
            return None


#: All clients of this process.
_clients: weakref.WeakSet[Client] = weakref.WeakSet()


def _reset_clients_after_fork() -> None:
    for client in list(_clients):
        client._reset_after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_reset_clients_after_fork)


class _Renewals:
    """Renews the leases of a client on one thread, and watches their deadlines on another.

    The second thread sends nothing, so a slow network does not delay it. Both run only while there are leases.
    """

    def __init__(self, client: Client) -> None:
        self._client = client
        self._changed = threading.Condition()  # reentrant
        self._leases: list[Lease] = []
        self._running: set[str] = set()
        #: Counts the changes, so that a thread that is not waiting yet misses none.
        self._version = 0

    def add(self, lease: Lease) -> None:
        """Begins to renew a lease."""
        with self._changed:
            self._leases.append(lease)
            self.wake()
            for step in (self.renew_due, self.report_losses):
                if step.__name__ not in self._running:
                    self._running.add(step.__name__)
                    self._start(step)

    def remove(self, lease: Lease) -> None:
        """Ends the renewal of a lease."""
        with self._changed:
            if lease in self._leases:
                self._leases.remove(lease)
            self.wake()

    def wake(self) -> None:
        """Lets the threads look at the leases now."""
        with self._changed:
            self._version += 1
            self._changed.notify_all()

    def _start(self, step: Callable[[], float]) -> None:
        threading.Thread(target=self._run, args=[step], name=f"leasehold {step.__name__}", daemon=True).start()

    def _run(self, step: Callable[[], float]) -> None:
        while True:
            version = self._version
            try:
                next_at = step()
            except Exception:
                # Without this thread, all leases would be lost.
                _log.exception("an error in %s", step.__name__)
                next_at = self._client._clock.now() + _LONGEST_SLEEP / 2
            with self._changed:
                if not self._leases:
                    self._running.discard(step.__name__)
                    break
                seconds = next_at - self._client._clock.now()
                if seconds > 0 and self._version == version:
                    self._changed.wait(min(seconds, _LONGEST_SLEEP))
        self._client._transport.close()

    def report_losses(self) -> float:
        """Notices the leases whose time has passed, and calls their handlers. Returns when the next one is due."""
        with self._changed:
            leases = list(self._leases)
        for lease in leases:
            handler = lease._on_lost
            if not lease.is_valid and lease.reason != "released" and handler is not None:
                lease._on_lost = None
                # A slow handler must not delay the others.
                thread = threading.Thread(
                    target=self._call_handler, args=[handler, lease._error], name="leasehold on_lost", daemon=True)
                try:
                    thread.start()
                except RuntimeError:
                    # The process has too many threads, or is ending.
                    self._call_handler(handler, lease._error)
        return min((lease._valid_until for lease in leases if lease.reason is None), default=float("inf"))

    @staticmethod
    def _call_handler(handler: Callable[[LeaseLostError], object], error: LeaseLostError) -> None:
        try:
            handler(error)
        except Exception:
            _log.exception("on_lost of %s failed", error.name)

    def renew_due(self) -> float:
        """Renews all leases that are due, with one request. Returns when the next one is due."""
        now = self._client._clock.now()
        with self._changed:
            leases = [lease for lease in self._leases if lease.reason is None]
        due = [lease for lease in leases if lease._renew_at <= now][:_RENEWAL_CLAIMS]
        if due:
            self._renew(due, now)
        return min((lease._renew_at for lease in leases if lease.reason is None), default=float("inf"))

    def _renew(self, leases: list[Lease], now: float) -> None:
        claims = [{"name": lease.name, "claim": lease.claim} for lease in leases]
        # Gives up early enough for another attempt.
        timeout = max(0.05, (min(lease._valid_until for lease in leases) - now) / 2)
        try:
            answer, sent_at = self._client._request("POST", "renew", {"claims": claims}, timeout, is_renewal=True)
        except (LeaseholdError, OSError) as error:
            _log.warning("%d leases could not be renewed: %s", len(leases), error)
            retry_at = self._client._clock.now() + min(lease.ttl for lease in leases) / 20
            for lease in leases:
                lease._renew_at = retry_at
            return
        for lease, result in zip(leases, answer["claims"]):
            if "error" not in result:
                lease._extend(sent_at + result["valid_ms_from_request"] / 1000)
            elif result["error"] == "ended":
                remaining = result.get("remaining_ms")
                lease._lose(result["reason"], None if remaining is None else sent_at + remaining / 1000)
            elif result["error"] == "claim_unknown":
                lease._lose("claim_unknown")
            elif result["error"] in ("denied", "unauthenticated"):
                # The lease stays held until its time has passed, but cannot be renewed.
                lease._lose("unauthorized", lease._valid_until)
            else:
                lease._renew_at = self._client._clock.now() + lease.ttl / 20


class _Endpoint:
    """The HTTP address of a node."""

    def __init__(self, text: str) -> None:
        url = urllib.parse.urlsplit(text)
        if url.scheme not in ("http", "https") or not url.hostname or url.path not in ("", "/") or url.query:
            raise ValueError(f"not an endpoint: {text}; an example is https://10.0.0.1:7601")
        self.is_encrypted = url.scheme == "https"
        self.host = url.hostname
        self.port = url.port
        self._text = text.rstrip("/")

    @property
    def is_private(self) -> bool:
        """Whether the connection is encrypted or local."""
        if self.is_encrypted or self.host == "localhost":
            return True
        try:
            return ipaddress.ip_address(self.host).is_loopback
        except ValueError:
            # A name, which can lead anywhere.
            return False

    def __str__(self) -> str:
        return self._text


class _Transport:
    """Sends one HTTP request. Renewals share a connection, all others have their own."""

    def __init__(self, tls: str | os.PathLike[str] | None) -> None:
        self._context: ssl.SSLContext | None = None
        self._folder = tls
        self._kept: tuple[_Endpoint, http.client.HTTPConnection] | None = None

    def __call__(
        self, endpoint: _Endpoint, method: str, path: str, headers: dict[str, str], body: bytes | None,
        timeout: float | None, is_renewal: bool
    ) -> tuple[int, bytes]:
        if not is_renewal:
            connection = self._connect(endpoint, timeout)
            try:
                return self._exchange(connection, method, path, {**headers, "Connection": "close"}, body)
            finally:
                connection.close()
        kept, self._kept = self._kept, None
        if kept and kept[0] is endpoint and kept[1].sock:
            connection = kept[1]
            connection.sock.settimeout(timeout)
        else:
            if kept:
                kept[1].close()
            connection = self._connect(endpoint, timeout)
        try:
            answer = self._exchange(connection, method, path, headers, body)
        except BaseException:
            connection.close()
            raise
        self._kept = (endpoint, connection)
        return answer

    def close(self) -> None:
        """Closes the connection for renewals."""
        kept, self._kept = self._kept, None
        if kept:
            kept[1].close()

    @staticmethod
    def _exchange(
        connection: http.client.HTTPConnection, method: str, path: str, headers: dict[str, str], body: bytes | None
    ) -> tuple[int, bytes]:
        connection.request(method, path, body, headers)
        response = connection.getresponse()
        return response.status, response.read()

    def _connect(self, endpoint: _Endpoint, timeout: float | None) -> http.client.HTTPConnection:
        connection: http.client.HTTPConnection
        # Reaching a node takes at most seconds, however long its answer may take.
        first = min(timeout or 5.0, 5.0)
        if endpoint.is_encrypted:
            connection = http.client.HTTPSConnection(
                endpoint.host, endpoint.port, timeout=first, context=self._load_context())
        else:
            connection = http.client.HTTPConnection(endpoint.host, endpoint.port, timeout=first)
        connection.connect()
        connection.sock.settimeout(timeout)
        # Notices a machine that disappears while a request waits in the queue.
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option, number in (("TCP_KEEPIDLE", 10), ("TCP_KEEPINTVL", 5), ("TCP_KEEPCNT", 3)):
            if hasattr(socket, option):
                connection.sock.setsockopt(socket.IPPROTO_TCP, getattr(socket, option), number)
        return connection

    def _load_context(self) -> ssl.SSLContext:
        # Read again for each connection, because certificates are renewed.
        if self._folder is None:
            self._context = self._context or ssl.create_default_context()
            return self._context
        folder = os.fspath(self._folder)
        context = ssl.create_default_context(cafile=os.path.join(folder, "ca.crt"))
        certificate = os.path.join(folder, "tls.crt")
        if os.path.exists(certificate):
            context.load_cert_chain(certificate, os.path.join(folder, "tls.key"))
        return context


def _error(answer: dict[str, Any]) -> LeaseholdError:
    details = {key: value for key, value in answer.items() if key not in ("error", "message")}
    code = str(answer.get("error", "internal"))
    message = str(answer.get("message", "the node sent an unknown answer"))
    return (HeldError if code == "held" else LeaseholdError)(code, message, details)


def _content(record: dict[str, Any]) -> bytes:
    text: str | None = record["content"]
    return base64.b64decode(record["content_base64"]) if text is None else text.encode()


def _default_holder() -> str:
    return f"{socket.gethostname()}:{os.getpid()}"


def _duration(seconds: float) -> str:
    return f"{round(seconds * 1000)}ms"

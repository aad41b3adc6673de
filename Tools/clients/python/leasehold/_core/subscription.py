"""Follows the events of leases, from one node to the next."""

from __future__ import annotations

import collections
import json
import math
from typing import Any

from .activity import Activity
from .errors import LeaseholdError, error_from_json
from .messages import PARSE_ERRORS, Abort, Attempt, Changed, Completed, Response, path_with_query
from .requests import MAX_SILENCE, Request, Result
from .results import Change, parse_change
from .timers import backoff

#: With this many unread events, the stream pauses until the consumer has read them all.
MAX_UNREAD_EVENTS = 256
_MAX_LINE_BYTES = 1 << 20
#: For how many seconds a node can be silent before its stream begins, and afterwards. It sends something every 10 s.
_OPENING_SILENCE, _STREAM_SILENCE = 2.0, 25.0
#: How often a running watch tries again when its credentials stop working.
_CREDENTIAL_RETRIES = 5


class Subscription(Activity):
    """A watch. The ticket is completed when its starting position is fixed. An interruption says why it has ended.

    A stream neither takes nor reports a cluster ID. So each one follows a request for that ID, at the same endpoint.
    """

    def __init__(self, prefix: str | None, name: str | None, after: str | None, timeout: float) -> None:
        super().__init__()
        #: The consumer's thread removes them, and asks for `resume` when there is none.
        self.events: collections.deque[Any] = collections.deque()
        self._prefix, self._name, self._position, self._timeout = prefix, name, after, timeout
        self._ticket: Any = None
        self._start_deadline = math.inf
        self._cluster: str | None = None
        self._needs_resync = False
        self._probe: Request | None = None
        self._stream: Attempt | None = None
        self._failed_endpoint: int | None = None
        self._line = b""
        self._failures = self._refusals = 0

    @property
    def is_paused(self) -> bool:
        """Whether the stream waits for `resume`. Any thread can read it."""
        stream = self._stream
        return stream is not None and stream.is_paused

    def start(self, ticket: Any, now: float) -> None:
        self._ticket, self._start_deadline = ticket, now + self._timeout
        self._find_node(now)

    def end(self, now: float) -> None:
        self._disconnect()
        self._complete_start(self.interruption or LeaseholdError("stopped", "the watch was closed"))

    def interrupt(self, error: LeaseholdError, now: float) -> None:
        super().interrupt(error, now)
        self.end(now)

    def resume(self, now: float) -> None:
        """Reads on, because the consumer has caught up."""
        if self._stream is not None and self._stream.is_paused:
            self._stream.is_paused = False
            self.core.timers.set(self._handle_silence, now + _STREAM_SILENCE)

    def _complete_start(self, error: LeaseholdError | None) -> None:
        if self._ticket is not None:
            self.core.effects.append(Completed(self._ticket, error=error))
        self._ticket, self._start_deadline = None, math.inf

    # Connecting

    def _find_node(self, now: float) -> None:
        if self._failed_endpoint is not None:
            # A node that is cut off still answers some requests, which may have made it the preferred one again.
            self.core.requests.avoid(self._failed_endpoint)
        deadline = min(now + self._timeout, self._start_deadline)
        self._probe = self.core.requests.submit(
            Request("GET", "cluster", None, deadline, self._open_stream, silence=min(MAX_SILENCE, self._timeout / 4))
        )

    def _open_stream(self, result: Result, now: float) -> None:
        if result.error is not None:
            return self._handle_failure(result.error, now)
        requests = self.core.requests
        if self._cluster not in (None, requests.cluster.id):
            # A position has no meaning in another cluster.
            self._position, self._needs_resync = None, True
        self._cluster, self._line = requests.cluster.id, b""
        path = path_with_query("watch", prefix=self._prefix, name=self._name, after=self._position)
        self._stream = Attempt(
            requests.preferred_endpoint, "GET", path, {"Accept": "text/event-stream"}, None, now, receiver=self._receive
        )
        self.core.effects.append(self._stream)
        # A slow cluster gets more time with each failure.
        silence = min(_STREAM_SILENCE, _OPENING_SILENCE * (1 + self._failures))
        self.core.timers.set(self._handle_silence, min(now + silence, self._start_deadline))

    def _disconnect(self) -> None:
        self.core.timers.discard(self._find_node)
        self.core.timers.discard(self._handle_silence)
        if self._probe is not None:
            self.core.requests.withdraw(self._probe)
        if self._stream is not None:
            self._stream.is_aborted = True
            self.core.effects.append(Abort(self._stream))
        self._probe = self._stream = None

    def _handle_silence(self, now: float) -> None:
        self._handle_failure(LeaseholdError("unreachable", "the node of the watch is silent"), now)

    def _handle_failure(self, error: LeaseholdError, now: float) -> None:
        if self._stream is not None:
            self._failed_endpoint = self._stream.endpoint
            self.core.requests.avoid(self._stream.endpoint)
        self._disconnect()
        self._failures += 1
        self._refusals += error.error_class == "access"
        retry_at = now + backoff(self.core.requests.random, self._failures, 0.05, 2.0)
        # The credentials of a running watch were valid, and their files may have new ones in a moment.
        allowed_refusals = _CREDENTIAL_RETRIES if self._ticket is None and error.code != "denied" else 0
        is_refused = error.error_class == "access" and self._refusals > allowed_refusals
        if is_refused or error.error_class == "final" or retry_at >= self._start_deadline:
            return self.interrupt(error, now)
        if self._failures > 1:
            self.log.warn(self.core.effects, "resuming a watch", error, now)
        self.core.timers.set(self._find_node, retry_at)

    # Reading

    def _receive(self, stream: Attempt, outcome: Response | LeaseholdError, now: float) -> None:
        if stream is not self._stream:
            return
        try:
            error = outcome if isinstance(outcome, LeaseholdError) else self._read(outcome)
        except PARSE_ERRORS:
            error = LeaseholdError("unreachable", "the stream of the watch is damaged, or comes from a proxy")
        self.core.effects.append(Changed(self))
        if error is not None:
            return self._handle_failure(error, now)
        if now - stream.started_at > _OPENING_SILENCE:
            # A stream that ends at once, again and again, keeps its growing pause.
            self._failures = self._refusals = 0
            self.log.record_success()
        stream.is_paused = len(self.events) >= MAX_UNREAD_EVENTS
        if self._ticket is None:
            self.core.timers.set(self._handle_silence, math.inf if stream.is_paused else now + _STREAM_SILENCE)

    def _read(self, response: Response) -> LeaseholdError | None:
        """Takes the events of a part. Returns why no other part follows."""
        if response.fields["leasehold-api"] != "1" or response.fields.get("content-encoding", "identity") != "identity":
            raise ValueError("not from a node")
        if response.status != 200:
            return error_from_json(response.json(), response.status)
        *lines, self._line = (self._line + response.body).split(b"\n")
        if len(self._line) > _MAX_LINE_BYTES:
            raise ValueError("too long")
        for line in lines:
            if line.startswith(b"data:"):
                answer = json.loads(line[5:])
                if "error" in answer:
                    return error_from_json(answer)
                self._deliver(parse_change(answer))
            elif line.startswith(b"id:"):
                self._handle_position(line[3:].strip().decode())
        return None if response.is_partial else LeaseholdError("unreachable", "the node has ended the watch")

    def _handle_position(self, position: str) -> None:
        # Only the starting position counts. A later one stands before its event, which may never arrive.
        self._position = self._position or position
        if self._needs_resync:
            self._needs_resync = False
            self._deliver(Change("resync_required", position))
        self._complete_start(None)

    def _deliver(self, change: Change) -> None:
        self._position = change.position
        self.events.append(change)

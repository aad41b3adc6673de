"""Requests: their IDs, their attempts at several nodes, and what is known about their outcome."""

from __future__ import annotations

import collections
import math
import random
import re
from dataclasses import dataclass, field
from typing import Any, Callable, NamedTuple, Sequence

from .addresses import LONE_ENDPOINT_POOLS
from .causes import FailureLog, cause_of, explain, is_transient
from .cluster import CHANGE_DELAY, ClusterReport, ClusterView, parse_report
from .early_attempts import EARLY_ANSWER_DELAY, EarlyAttempts
from .errors import LeaseholdError, error_from_json, pause_error, silence_error, tls_advice, wrong_port_error
from .instances import Instance, Instances
from .leader_search import LeaderSearch
from .messages import PARSE_ERRORS, Abort, Attempt, Effect, Notice, Response, format_duration
from .survey import Survey
from .timers import Timers

#: The most attempts of one request that are in flight together.
MAX_ATTEMPTS_IN_FLIGHT = 3
#: The most requests of one lane that have attempts. This limits the connections.
LANE_WIDTH = 64
#: The range of seconds for which a node can be silent before the next attempt starts.
MIN_SILENCE, MAX_SILENCE = 0.05, 1.0
#: The most seconds to which that time grows while all nodes are silent.
MAX_SILENCE_BACKOFF = 4.0
#: The most seconds of silence that a renewal accepts. A node that runs answers within this time.
MAX_PATIENCE = 10.0
#: The most seconds that `Retry-After` can ask for.
_MAX_RETRY_AFTER = 8
#: A process that notices a deadline this many seconds late was paused (rule 24).
_PAUSE_THRESHOLD = 0.1
#: The codes of a node that knows why it cannot serve. It can take half a second to send them.
_OUTAGES = ("not_ready", "no_quorum")
#: The least seconds between two logged `Leasehold-Warning` fields, and the most characters of one.
_WARNING_INTERVAL, _MAX_WARNING_LENGTH = 3600.0, 300


def _is_conclusive(error: LeaseholdError, status: int) -> bool:
    """Whether an error holds for all attempts: the cluster stores it under the ID, or the content is invalid."""
    return error.code == "held" or error.error_class == "ended" or (error.error_class == "final" and status < 500)


def _is_from_every_node(error: LeaseholdError, status: int) -> bool:
    """Whether another endpoint would refuse the request too."""
    return error.error_class == "busy" or (error.error_class == "access" and status in (401, 403))


def _retry_after(error: LeaseholdError, response: Response) -> int:
    """Returns the seconds for which an overloaded node asks the client to pause, or 0."""
    text = response.fields.get("retry-after", "")
    is_overloaded = response.status == 429 and error.code == "overloaded"
    return min(int(text), _MAX_RETRY_AFTER) if is_overloaded and re.fullmatch("[0-9]{1,9}", text) else 0


def _foreign_error(endpoint: str, response: Response) -> LeaseholdError | None:
    """Returns an error unless the response comes unchanged from a node of this API version."""
    version = response.fields.get("leasehold-api", "")
    if re.fullmatch("[0-9]{1,9}", version) and version != "1":
        message = f"{endpoint} has version {version} of the API, and this library has version 1; upgrade the older one"
        return LeaseholdError("not_supported", message, {"cause": "other_version"})
    if version != "1":
        message = f"a proxy or another program answers at {endpoint} (status {response.status}), not a node"
        message += "; the HTTP port of a node is 7601 by default"
    elif response.fields.get("content-encoding", "identity").lower() != "identity":
        message = f"a proxy at {endpoint} compresses responses, although the client does not accept that"
    else:
        return None
    return LeaseholdError("unreachable", message, {"cause": "proxy"})


def _read_report(attempt: Attempt, response: Response, error: LeaseholdError | None) -> ClusterReport | None:
    cluster, log_time = response.fields.get("leasehold-cluster"), response.fields.get("leasehold-log-time")
    if not cluster:
        return None
    code, details = (error.code, error.details) if error else (None, {})
    has_leader = code not in ("unreachable", "outcome_unknown", *_OUTAGES) and details.get("has_leader") is not False
    time = int(log_time) if log_time else None
    return ClusterReport(attempt.endpoint, cluster, time, has_leader, details.get("predecessor"), attempt.origin)


class Result(NamedTuple):
    """How a request has ended."""

    value: Any
    error: LeaseholdError | None
    #: When the answered attempt was started.
    started_at: float


@dataclass(eq=False)
class Request:
    """A request with all its attempts."""

    method: str
    path: str
    body: bytes | None
    deadline: float
    on_result: Callable[[Result, float], None]
    #: Converts a successful response. If it raises, the attempt counts as failed.
    parse: Callable[[Response], Any] = Response.json
    fields: dict[str, str] = field(default_factory=dict)
    #: When the next run of a job is due. Each attempt states the time that is left (rule 31).
    next_run_at: float | None = None
    #: Whether the request must take effect at most once. It then gets a request ID.
    is_change: bool = False
    #: Whether a second execution does no harm, so that the request can always get a new ID.
    is_repeatable: bool = False
    #: Whether the ID stays unanswered after an unknown outcome, until `release_number` is called.
    is_cancellable: bool = False
    #: The only cluster for which the request has a meaning.
    cluster: str | None = None
    #: After how many seconds without a response the next attempt starts.
    silence: float = MAX_SILENCE
    #: The least seconds for which a renewal waits for a node. 0 for other requests (rule 5).
    patience: float = 0.0
    #: Whether a caller waits for the request, and a node answers it at once (rule 5).
    allows_early_attempt: bool = False
    #: The shortest TTL of the claims that an attempt renews. Backoff stays within a tenth of it.
    ttl: float = math.inf
    #: For how many seconds the node may hold the first attempt.
    hold: float = 0.0
    #: The body of later attempts, if it differs.
    retry_body: bytes | None = None
    #: The path of later attempts, if it differs.
    retry_path: str | None = None
    #: Requests of one lane take turns. Renewals and held requests have none, so that nothing delays them.
    lane: str | None = "calls"
    #: Gets the index of the endpoint and the error of each attempt that fails or stays silent.
    on_failure: Callable[[int, LeaseholdError, float], None] | None = None
    #: Gets the seconds of `Retry-After` and the time. Returns whether the caller pauses an acquire (rule 6).
    #: The request then ends, unless an attempt may take effect.
    on_overload: Callable[[int, float], bool] | None = None
    #: The instance of the request ID. The default is the current one at the first attempt.
    instance: Instance | None = None

    sequence: int | None = None
    log_time: int = 0
    attempts: list[Attempt] = field(default_factory=list)
    #: Whether an attempt that has ended may have taken effect, or may still do so.
    has_unresolved_attempt: bool = False
    is_renumbered: bool = False
    first_attempt_at: float = math.inf
    next_attempt_at: float = -math.inf
    #: While the next attempt would be an early one: when the usual silence ends.
    early_until: float = -math.inf
    is_newest_attempt_early: bool = False
    #: The response to the early attempt, during its delay.
    early_response: Response | None = None
    last_endpoint: int | None = None
    newest_attempt: Attempt | None = None
    failures: int = 0
    silent_attempts: int = 0
    #: The endpoints at which the next attempt needs a new connection.
    suspect_endpoints: set[int] = field(default_factory=set)
    #: The newest failure of each endpoint, unless it has answered since.
    errors: dict[int, LeaseholdError] = field(default_factory=dict)

    def report(self, result: Result, now: float) -> None:
        """Calls `on_result` and drops it. It often refers to the request, and such a cycle is costly to collect."""
        on_result, self.on_result = self.on_result, lambda *_: None
        on_result(result, now)

    def open_until(self, attempt: Attempt) -> float:
        """Returns until when an attempt may stay open. With a TTL of 15 s, both kinds of request allow 7.5 s."""
        if self.patience:
            return attempt.started_at + 2.5 * self.patience
        # The connection may be dead, so a new one needs a part of the timeout.
        return attempt.started_at + min(7.5 * self.silence, 0.75 * (self.deadline - attempt.started_at))

    @property
    def id(self) -> str:
        """The ID of a request that has a sequence number."""
        assert self.instance is not None
        return f"{self.instance.id:016x}-{self.sequence}"

    @property
    def is_probing(self) -> bool:
        """Whether the attempts only read the cluster ID and the log time, which the request ID needs."""
        return self.is_change and self.sequence is None

    @property
    def may_take_effect(self) -> bool:
        """Whether an attempt may have changed something without the client's knowledge."""
        return self.sequence is not None and (
            self.has_unresolved_attempt or any(attempt.is_sent for attempt in self.attempts)
        )


def _reports_outage(request: Request, endpoint: int) -> bool:
    return endpoint in request.errors and request.errors[endpoint].code in _OUTAGES


class _Lane:
    def __init__(self) -> None:
        self.active: set[Request] = set()
        #: Each has a caller or a claim, and a deadline, which limits the queue.
        self.queue: collections.OrderedDict[Request, None] = collections.OrderedDict()


class RequestTable:
    """Sends each request until it is answered or its deadline has passed.

    A silent node does not end an attempt: the next one starts beside it at another node, and the first answer counts.
    """

    def __init__(self, endpoints: Sequence[str], instances: Instances, effects: list[Effect], are_urls: bool) -> None:
        self._has_lone_endpoint = len(endpoints) == 1
        #: A lone endpoint is listed once for each of its connection pools.
        self.endpoints = list(endpoints) * (LONE_ENDPOINT_POOLS if self._has_lone_endpoint else 1)
        self.cluster = ClusterView(len(self.endpoints))
        self.survey = Survey(endpoints, self.cluster, effects, self._handle_survey_end)
        self.random = random.Random(instances.current.id + instances.current.last_sequence)
        #: The index of the endpoint that gets the next first attempt.
        self.preferred_endpoint = 0
        self.leader_search = LeaderSearch(len(self.endpoints), self.random, effects, self._move_to_leader)
        self._moved_to_leader_at = -math.inf
        self._instances = instances
        self._effects = effects
        self._requests: dict[Request, None] = {}
        self._request_by_attempt: dict[Attempt, Request] = {}
        self._timers: Timers[Request] = Timers()
        #: The attempts that stay open although another node has answered their request.
        self._finishing: Timers[Attempt] = Timers()
        self._lanes: dict[str, _Lane] = collections.defaultdict(_Lane)
        self._early = EarlyAttempts()
        self._search: Request | None = None
        #: Each has the time since which it waits.
        self._waiting_for_survey: list[tuple[Request, float]] = []
        self._are_urls = are_urls
        self._has_node_answered = False
        self._endpoint_logs = {endpoint: FailureLog() for endpoint in endpoints}
        self._next_warning_at = -math.inf

    @property
    def next_timer(self) -> float:
        """When `handle_timers` is due."""
        return min(self._timers.earliest, self._finishing.earliest, self.survey.ends_at, self.leader_search.gives_up_at)

    def submit(self, request: Request) -> Request:
        """Adds a request. The next `handle_timers` starts its first attempt, unless its lane is full."""
        self._requests[request] = None
        if request.lane is not None:
            lane = self._lanes[request.lane]
            if len(lane.active) < LANE_WIDTH:
                lane.active.add(request)
            else:
                lane.queue[request], request.next_attempt_at = None, math.inf
        self._schedule(request, request.next_attempt_at)
        return request

    def _schedule(self, request: Request, next_attempt_at: float) -> None:
        request.next_attempt_at = next_attempt_at
        self._timers.set(request, min(request.deadline, next_attempt_at))

    def _leave_lane(self, request: Request, lane: _Lane) -> None:
        lane.queue.pop(request, None)
        lane.active.discard(request)
        if lane.queue and len(lane.active) < LANE_WIDTH:
            successor, _ = lane.queue.popitem(last=False)
            lane.active.add(successor)
            self._schedule(successor, -math.inf)

    def withdraw(self, request: Request) -> None:
        """Ends a request without a result. Afterwards, `may_take_effect` is final."""
        self._abort_attempts(request)
        self._requests.pop(request, None)
        self._timers.discard(request)
        if request.lane is not None:
            self._leave_lane(request, self._lanes[request.lane])
        if not (request.is_cancellable and request.may_take_effect):
            self.release_number(request)

    def release_number(self, request: Request) -> None:
        """Lets the cluster forget a request. It then refuses delayed attempts."""
        if request.instance and request.sequence is not None:
            request.instance.unanswered.pop(request.sequence, None)

    def fail_all(self, error: LeaseholdError, now: float) -> None:
        """Ends all requests."""
        for request in list(self._requests):
            self.fail(request, error, now)

    def fail(self, request: Request, error: LeaseholdError, now: float) -> None:
        """Ends a request with a copy of the error, or with an unknown outcome."""
        if request in self._requests:
            self._give_up(request, LeaseholdError(error.code, error.message), now)

    # Attempts

    def handle_timers(self, now: float) -> None:
        """Starts the attempts that are due, and ends the requests whose time has passed."""
        if now >= self.survey.ends_at:
            self.survey.finish(now)
        if now >= self.leader_search.gives_up_at:
            self.leader_search.ask_next_endpoint(now)
        for attempt in self._finishing.take_due(now):
            self._close(attempt)
        # The end of one request can start the next in its lane.
        while due := self._timers.take_due(now):
            for request in due:
                if request in self._requests:
                    self._handle_timer(request, now)

    def _handle_timer(self, request: Request, now: float) -> None:
        if request.cluster not in (None, self.cluster.id):
            self._give_up(request, LeaseholdError("wrong_cluster", "the cluster of the lease was replaced"), now)
        elif request.early_response and request.newest_attempt in request.attempts:
            response, request.early_response = request.early_response, None
            self.handle_response(request.attempts[-1], response, now)
        elif now >= request.deadline:
            silent = self.preferred_endpoint if request.last_endpoint is None else request.last_endpoint
            timeout_error = pause_error if now - request.deadline >= _PAUSE_THRESHOLD else silence_error
            self._give_up(request, self.error_of(request) or timeout_error(self.endpoints[silent]), now)
        elif self._would_obscure_outcome(request, now):
            self._schedule(request, math.inf)
        elif now < request.early_until and not self._early.spend():
            self._schedule(request, request.early_until)
        else:
            self._start_attempt(request, now)

    def error_of(self, request: Request) -> LeaseholdError | None:
        """Returns the most telling failure of a request so far."""
        errors = request.errors.values()
        return explain(errors, len(self.endpoints), self._has_node_answered) if errors else None

    def _next_endpoint(self, request: Request) -> int:
        # An endpoint with a silent attempt gets its turn too: only that connection may be dead.
        last = request.last_endpoint
        return self.preferred_endpoint if last is None else (last + 1) % len(self.endpoints)

    def _would_obscure_outcome(self, request: Request, now: float) -> bool:
        """Whether the refusal of another attempt could miss the deadline, and so make a known outcome unknown."""
        if request.sequence is None or request.has_unresolved_attempt or request.deadline - now >= MAX_SILENCE:
            return False
        return _reports_outage(request, self._next_endpoint(request))

    def _start_attempt(self, request: Request, now: float) -> None:
        request.is_newest_attempt_early, request.early_response = now < request.early_until, None
        if request.is_newest_attempt_early:
            # So short a silence is no failure of the node.
            request.silent_attempts += 1
        elif request.attempts and request.attempts[-1] is request.newest_attempt:
            silent = request.attempts[-1].endpoint
            # After a shorter silence, the node may be about to repeat its refusal.
            may_refuse = request.silence < MAX_SILENCE and _reports_outage(request, silent)
            error = request.errors[silent] if may_refuse else silence_error(self.endpoints[silent])
            self._record_failure(request, silent, error, now)
            request.silent_attempts += 1
            request.suspect_endpoints.add(silent)
            if request.silent_attempts == MAX_ATTEMPTS_IN_FLIGHT:
                # A NAT gateway may have forgotten all connections. There is no time to try each one.
                request.suspect_endpoints.update(range(len(self.endpoints)))
        if self._is_next_endpoint_awaited(request, now):
            return self._skip_endpoint(request, now)
        if replaced := self._replaced_attempt(request):
            self._abort(request, replaced)
        if request.is_probing and self.cluster.has_fresh_log_time(now) and not self._needs_survey(request):
            self._assign_number(request)
        is_first = request.last_endpoint is None
        endpoint = request.last_endpoint = self._next_endpoint(request)
        fields = {"Leasehold-Cluster": self.cluster.id} if self.cluster.id else {}
        if request.is_probing:
            attempt = Attempt(endpoint, "GET", "cluster", fields, None, now)
        else:
            if request.body is not None:
                fields["Content-Type"] = "application/json"
            fields.update(request.fields)
            if request.next_run_at is not None:
                fields["Leasehold-Next-Run"] = format_duration(request.next_run_at - now)
            if request.instance:
                fields["Leasehold-Request"] = request.id
                fields["Leasehold-Lowest-Unanswered"] = str(next(iter(request.instance.unanswered)))
                fields["Leasehold-Log-Time"] = str(request.log_time)
            body = request.body if is_first else request.retry_body or request.body
            path = request.path if is_first else request.retry_path or request.path
            attempt = Attempt(endpoint, request.method, path, fields, body, now)
        attempt.needs_new_connection = endpoint in request.suspect_endpoints
        request.suspect_endpoints.discard(endpoint)
        request.attempts.append(attempt)
        request.newest_attempt = attempt
        request.first_attempt_at = min(request.first_attempt_at, now)
        silence, request.early_until = self._next_silence(request), -math.inf
        if is_first and self._allows_early_attempt(request):
            silence, request.early_until = self._early.first_silence(silence), now + silence
        patience = min(request.patience, (request.deadline - now) / 2)
        self._schedule(request, now + max(patience, silence + (request.hold if is_first else 0.0)))
        self._request_by_attempt[attempt] = request
        self._effects.append(attempt)

    def _is_next_endpoint_awaited(self, request: Request, now: float) -> bool:
        """Whether that node may still answer an attempt. Another one would only queue behind it."""
        endpoint = self._next_endpoint(request)
        return any(each.endpoint == endpoint and now < request.open_until(each) for each in request.attempts)

    def _replaced_attempt(self, request: Request) -> Attempt | None:
        """Returns the attempt that has to end before the next one starts."""
        if request.patience:
            for attempt in request.attempts:
                if attempt.endpoint == self._next_endpoint(request):
                    return attempt
        if len(request.attempts) < MAX_ATTEMPTS_IN_FLIGHT:
            return None
        # Other requests keep their oldest attempt, so that a slow cluster has the whole timeout to answer.
        return request.attempts[0 if request.patience else 1]

    def _skip_endpoint(self, request: Request, now: float) -> None:
        request.last_endpoint = self._next_endpoint(request)
        request.newest_attempt = None
        self._schedule(request, now + self._next_pause(request))

    def _allows_early_attempt(self, request: Request) -> bool:
        return request.allows_early_attempt and not self._has_lone_endpoint and not self._needs_survey(request)

    def _record_answer(self, request: Request, attempt: Attempt, response: Response, now: float) -> None:
        self._let_sent_attempts_finish(request, now)
        if self._allows_early_attempt(request):
            self._early.record_answer(now - attempt.started_at)
        # The answer to a request that began before a move to the leader must not undo the move.
        if request.first_attempt_at > self._moved_to_leader_at:
            self.preferred_endpoint = attempt.endpoint
        is_forwarded = response.fields.get("leasehold-role") == "follower"
        if is_forwarded and self.cluster.id and not request.path.startswith("renew"):
            self.leader_search.record_forwarded(attempt.endpoint, self.cluster.id, now)

    def _move_to_leader(self, endpoint: int, now: float) -> None:
        self.preferred_endpoint = endpoint
        self._moved_to_leader_at = now

    def _let_sent_attempts_finish(self, request: Request, now: float) -> None:
        """Closing the connection of such an attempt would cost a slow node another handshake."""
        for attempt in list(request.attempts):
            if attempt.is_sent and now < request.open_until(attempt):
                self._end_attempt(request, attempt, is_resolved=False)
                self._finishing.set(attempt, request.open_until(attempt))

    def _next_silence(self, request: Request) -> float:
        """Backs off once each further attempt would close another one. The nodes may be slow because of handshakes."""
        shortest = max(MIN_SILENCE, request.silence)
        doublings = min(max(0, request.silent_attempts + 2 - MAX_ATTEMPTS_IN_FLIGHT), 16)
        longest = max(shortest, min(shortest * 2**doublings, MAX_SILENCE_BACKOFF, request.ttl / 10))
        return self.random.uniform(max(shortest, longest / 2), longest)

    def _assign_number(self, request: Request) -> None:
        self._abort_attempts(request)
        request.silent_attempts = 0
        request.suspect_endpoints.clear()
        instance = request.instance = request.instance or self._instances.current
        instance.last_sequence += 1
        instance.unanswered[instance.last_sequence] = None
        request.sequence, request.last_endpoint = instance.last_sequence, None
        request.cluster, request.log_time = self.cluster.id, self.cluster.log_time

    def _needs_survey(self, request: Request) -> bool:
        return not self.survey.has_passed and request.is_probing and request.path.partition("?")[0] == "acquire"

    def _handle_survey_end(self, now: float) -> None:
        requests, self._waiting_for_survey = self._waiting_for_survey, []
        obstacle = self.survey.obstacle
        for request, since in requests:
            if request not in self._requests:
                continue
            if obstacle is None:
                # A round may take longer than a short wait allows, so its time does not count.
                request.deadline += now - since
                self._schedule(request, now)
            elif obstacle.code == "wrong_cluster" or self.survey.next_round_at >= request.deadline:
                self.fail(request, obstacle, now)
            else:
                # The other cluster has no leader. It may be the right one, so the request waits as in any outage.
                self._schedule(request, self.survey.next_round_at)

    def avoid(self, endpoint: int) -> None:
        """Sends later requests to another endpoint first."""
        self.cluster.record_failure(endpoint)
        if self.preferred_endpoint == endpoint:
            self.preferred_endpoint = (endpoint + 1) % len(self.endpoints)

    def _abort_attempts(self, request: Request) -> None:
        for attempt in list(request.attempts):
            self._abort(request, attempt)

    def _abort(self, request: Request, attempt: Attempt) -> None:
        self._end_attempt(request, attempt, is_resolved=not attempt.is_sent)
        self._close(attempt)

    def _close(self, attempt: Attempt) -> None:
        attempt.is_aborted = True
        self._effects.append(Abort(attempt))

    def _end_attempt(self, request: Request, attempt: Attempt, is_resolved: bool) -> None:
        request.attempts.remove(attempt)
        request.early_until = -math.inf
        del self._request_by_attempt[attempt]
        if not is_resolved and request.sequence is not None:
            request.has_unresolved_attempt = True

    # Responses

    def handle_failure(self, attempt: Attempt, error: LeaseholdError, now: float) -> None:
        """Handles an attempt that has ended without a response."""
        request = self._request_by_attempt.get(attempt)
        if request is None:
            return self._finishing.discard(attempt)
        self._end_attempt(request, attempt, is_resolved=not attempt.is_sent)
        self._retry(request, attempt, error, now)

    def handle_response(self, attempt: Attempt, response: Response, now: float) -> None:
        """Handles the response to an attempt."""
        request = self._request_by_attempt.get(attempt)
        if request is None:
            return self._finishing.discard(attempt)
        if request.is_newest_attempt_early and attempt is request.newest_attempt:
            request.is_newest_attempt_early, request.early_response = False, response
            return self._schedule(request, now + EARLY_ANSWER_DELAY)
        endpoint = self.endpoints[attempt.endpoint]
        if response.fields.get("leasehold-api") == "none":
            self._end_attempt(request, attempt, is_resolved=True)
            return self._retry(request, attempt, wrong_port_error(endpoint), now)
        if foreign := _foreign_error(endpoint, response):
            return self.handle_failure(attempt, foreign, now)
        self._has_node_answered = True
        self._log_warning(response.fields.get("leasehold-warning"), now)
        value: Any = None
        error = None
        try:
            if response.status not in (200, 202):
                error = error_from_json(response.json(), response.status)
            elif attempt.path == "cluster" and response.json().get("has_leader") is False:
                outage = response.json().get("outage")
                error = LeaseholdError("no_quorum" if outage else "unreachable", str(outage or "no leader"))
                response = response._replace(status=503)
            elif request.is_probing:
                value = parse_report(attempt, response)
            else:
                value = request.parse(response)
            report = value if request.is_probing and value else _read_report(attempt, response, error)
        except PARSE_ERRORS:
            message = f"the response of {endpoint} (status {response.status}) is damaged, or of an unknown version"
            return self.handle_failure(attempt, LeaseholdError("unreachable", message, {"cause": "proxy"}), now)
        # The survey decides which cluster an acquire adopts.
        is_undecided = self.cluster.id is None and self._needs_survey(request)
        is_own_cluster = report is None or is_undecided or self.cluster.record_report(report, now)
        is_resolved = error is not None and error.error_class != "unknown"
        if not is_own_cluster or (error and error.code == "wrong_cluster"):
            self._end_attempt(request, attempt, is_resolved)
            self.start_search(now)
            message = f"{endpoint} belongs to another cluster than {self.cluster.id}; check the endpoints"
            return self._retry(request, attempt, LeaseholdError("wrong_cluster", message), now)
        self._end_attempt(request, attempt, is_resolved or error is None)
        if error is not None:
            retry_after = 0 if request.is_probing else _retry_after(error, response)
            will_pause = retry_after > 0 and request.on_overload is not None and request.on_overload(retry_after, now)
            if will_pause and not request.may_take_effect:
                self._record_failure(request, attempt.endpoint, error, now)
                return self._give_up(request, error, now)
            return self._handle_error(request, attempt, error, response, now)
        request.errors.pop(attempt.endpoint, None)
        self._record_answer(request, attempt, response, now)
        if self._needs_survey(request):
            self._abort_attempts(request)
            request.last_endpoint = None
            self._timers.discard(request)
            self._waiting_for_survey.append((request, now))
            self.survey.start(value, now)
        elif request.is_probing:
            self._assign_number(request)
            self._schedule(request, now)
        else:
            self._complete(request, Result(value, None, attempt.started_at), now)

    def _log_warning(self, text: str | None, now: float) -> None:
        if text and now >= self._next_warning_at:
            self._next_warning_at = now + _WARNING_INTERVAL
            self._effects.append(Notice(re.sub("[^ -~]", "?", text[:_MAX_WARNING_LENGTH])))

    def _handle_error(
        self, request: Request, attempt: Attempt, error: LeaseholdError, response: Response, now: float
    ) -> None:
        status = response.status
        endpoint = self.endpoints[attempt.endpoint]
        # The advice of the node is for callers that write their requests by hand.
        if error.code in ("unreachable", "outcome_unknown"):
            message = f"{endpoint} has no answer from a leader; run leasehold status"
            error = LeaseholdError("unreachable", message, {"cause": "no_leader"})
        elif error.code == "tls_required" and endpoint.lower().startswith("http:"):
            error = LeaseholdError(error.code, f"{endpoint} requires TLS; {tls_advice(self._are_urls)}")
        if error.code in ("key_reused", "request_expired") and request.instance:
            self._instances.retire(request.instance)
            # An ID that belongs to other content has never executed this request, and never will.
            is_unused = error.code == "key_reused" or not request.may_take_effect
            if not request.is_renumbered and (is_unused or request.is_repeatable):
                return self._renumber(request, is_unused, now)
        if _is_conclusive(error, status):
            self._record_answer(request, attempt, response, now)
            self._complete(request, Result(None, error, attempt.started_at), now)
        elif not _is_from_every_node(error, status):
            # A load balancer may have led all pools to one node. One new connection in each round finds another.
            is_last_pool = self._has_lone_endpoint and attempt.endpoint == LONE_ENDPOINT_POOLS - 1
            outlasts_election = now - request.first_attempt_at >= 2 * request.silence
            if status >= 500 and is_last_pool and outlasts_election:
                request.suspect_endpoints.add(attempt.endpoint)
            self._retry(request, attempt, error, now)
        else:
            if error.code == "request_expired":
                error = LeaseholdError(error.code, "the cluster no longer remembers requests of that age")
            self._record_failure(request, attempt.endpoint, error, now)
            self._give_up(request, error, now)

    def _renumber(self, request: Request, is_unused: bool, now: float) -> None:
        self.release_number(request)
        request.instance, request.is_renumbered = None, True
        self._assign_number(request)
        request.has_unresolved_attempt &= not is_unused
        self._schedule(request, now)

    def _record_failure(self, request: Request, endpoint: int, error: LeaseholdError, now: float) -> None:
        request.errors[endpoint] = error
        self.avoid(endpoint)
        if request.on_failure:
            request.on_failure(endpoint, error, now)

    def _is_hopeless(self, request: Request) -> bool:
        """Whether the endpoints or the settings are wrong, so that no retry can help."""
        errors = request.errors.values()
        if len(errors) < len(self.endpoints):
            return False
        is_mistake = all(cause_of(error) in ("wrong_port", "not_listening") for error in errors)
        return (is_mistake and not self._has_node_answered) or not any(map(is_transient, errors))

    def _retry(self, request: Request, attempt: Attempt, error: LeaseholdError, now: float) -> None:
        self._record_failure(request, attempt.endpoint, error, now)
        if request is not self._search:
            if self._is_hopeless(request):
                return self._give_up(request, self.error_of(request) or error, now)
            if not is_transient(error):
                endpoint = self.endpoints[attempt.endpoint]
                self._endpoint_logs[endpoint].warn(self._effects, f"{endpoint} cannot be used", error, now)
        pause = self._next_pause(request)
        if attempt.endpoint == request.last_endpoint:
            self._schedule(request, min(request.next_attempt_at, now + pause))

    def _next_pause(self, request: Request) -> float:
        request.failures += 1
        # The first round tries all endpoints at once. Later rounds give a new leader time.
        rounds = request.failures // len(self.endpoints)
        return self.random.uniform(0.5, 1.0) * min(request.silence, 0.05 * rounds)

    def _give_up(self, request: Request, error: LeaseholdError, now: float) -> None:
        self.withdraw(request)
        if request.may_take_effect:
            operation = request.path.partition("?")[0]
            advice = "the client cancels it" if request.is_cancellable else "check before you repeat it"
            message = f"the request '{operation}' may have taken effect, or may still do so: {error.message}; {advice}"
            error = LeaseholdError("outcome_unknown", message, {"cause": error.code})
        request.report(Result(None, error, now), now)

    def _complete(self, request: Request, result: Result, now: float) -> None:
        self.withdraw(request)
        self.release_number(request)
        request.report(result, now)

    def start_search(self, now: float) -> None:
        """Asks all endpoints for their cluster until the client's own shows a leader, even without a caller."""
        if self._search not in self._requests:
            # The TTL limits the backoff, so that silent endpoints do not keep the search from the others.
            self._search = self.submit(
                Request("GET", "cluster", None, now + 2 * CHANGE_DELAY, lambda *_: None, ttl=CHANGE_DELAY, lane=None)
            )

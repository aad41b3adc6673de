"""A cluster in memory, and a network with virtual time for cores."""

import functools
import heapq
import itertools
import json
import math
import types
import unittest
import urllib.parse

from leasehold._core import calls
from leasehold._core.addresses import LONE_ENDPOINT_POOLS, Address
from leasehold._core.claim import Caller, Claim, Options, WorkOptions
from leasehold._core.core import Core
from leasehold._core.errors import LeaseholdError
from leasehold._core.instances import Instance, Instances
from leasehold._core.messages import Attempt, Completed, Lookup, Lost, Notice, Response

RETENTION = 600
EXITS = WorkOptions(exits_process=True, loss_delay=0)
CLASSES = {
    "access": ("unauthenticated", "denied", "host_unknown", "tls_required"),
    "busy": ("held", "request_expired", "quota_exceeded"),
    "unavailable": ("unreachable", "not_ready", "no_quorum", "overloaded", "wrong_cluster"),
    "ended": ("lost", "claim_unknown"),
}


def error(status, code, **details):
    error_class = next((name for name, codes in CLASSES.items() if code in codes), None)
    return status, {"error": code, "class": error_class, "message": f"the node says {code}", **details}


def seconds(text):
    return math.inf if text == "forever" else int(text.removesuffix("ms")) / 1000


def options_for(name, **options):
    return Options(name, "me", **{"ttl": 15.0, "wait": 0.0, "timeout": 10.0, **options})


class Cluster:
    """The rules of the JSON API that the client relies on."""

    def __init__(self, name="one", predecessor=None):
        self.id, self.predecessor, self.has_leader = name, predecessor, True
        self.now = 1000.0
        self.claims = {}
        self.records = {}
        #: The paths of the changes that were executed.
        self.executed = []
        self.includes_records = True
        self._numbers = itertools.count(1)
        self._answers = {}
        self._contents = {}
        self._lowest = {}

    def live(self, name=None):
        return [claim for claim in self.claims.values() if not claim.reason and name in (None, claim.name)]

    def advance(self, now):
        self.now = now
        for claim in self.live():
            if now >= claim.deadline:
                claim.reason = "revoked" if claim.is_revoked else "expired"
            elif not claim.token and now >= claim.wait_until:
                claim.reason = "cancelled"
        for claim in self.live():
            if not claim.token and self.has_slot(claim.name, claim.capacity, claim):
                claim.token = next(self._numbers)

    def has_slot(self, name, capacity, waiter=None):
        """Whether a waiter, or a new claim, is first in the queue, and it and all holders allow one more holder."""
        claims = self.live(name)
        capacities = [capacity] + [claim.capacity for claim in claims if claim.token]
        return next((claim for claim in claims if not claim.token), None) is waiter and len(capacities) <= min(
            capacities
        )

    def response(self, status, answer):
        fields = {"leasehold-api": "1", "leasehold-cluster": self.id, "leasehold-log-time": str(int(self.now))}
        if isinstance(answer, tuple):
            fields.update({"etag": f'W/"{answer[1]}"', "content-length": str(len(answer[0]))})
            return Response(status, fields, answer[0])
        return Response(status, {**fields, "content-type": "application/json"}, json.dumps(answer).encode())

    def handle(self, method, target, fields, body):
        """Returns a status and a body."""
        assert len(body or b"") <= 64 << 10
        if fields.get("Leasehold-Cluster", self.id) != self.id:
            return error(409, "wrong_cluster", has_leader=self.has_leader, predecessor=self.predecessor)
        if not self.has_leader and target != "cluster":
            return error(503, "unreachable")
        route, _, query = target.partition("?")
        arguments = json.loads(body) if method == "POST" else dict(urllib.parse.parse_qsl(query))
        if route == "record" and method == "GET":
            return self.read(**arguments)
        if method == "GET" or route.startswith("renew"):
            return getattr(self, route.replace("-", "_"))(**arguments)
        request = fields["Leasehold-Request"]
        instance, sequence = request.split("-")
        if int(fields["Leasehold-Log-Time"]) < self.now - RETENTION or int(sequence) < self._lowest.get(instance, 0):
            return error(410, "request_expired")
        self._lowest[instance] = max(self._lowest.get(instance, 0), int(fields["Leasehold-Lowest-Unanswered"]))
        if self._contents.setdefault(request, body) != body:
            return error(422, "key_reused")
        if request not in self._answers:
            self.executed.append(route)
            execute = functools.partial(self.write, fields, body) if method == "PUT" else getattr(self, route)
            self._answers[request] = execute(**arguments)
            self.advance(self.now)
        answer = self._answers[request]
        return answer if isinstance(answer, tuple) else self.status_of(answer, has_record=True)

    def status_of(self, claim, has_record):
        if claim.reason:
            return error(410, "lost", reason=claim.reason, **claim.details)
        answer = {"name": claim.name, "claim": claim.id}
        if not claim.token:
            return 202, {**answer, "position": 1}
        answer.update(token=str(claim.token), valid_ms_from_request=int((claim.deadline - self.now) * 980))
        if has_record and self.includes_records:
            record = self.records.get(claim.name)
            answer["record"] = record and {"content": record[0].decode(), "version": record[1]}
        return 200, answer

    def cluster(self):
        identity = {"cluster": self.id, "predecessor": self.predecessor}
        return 200, {**identity, "log_time": str(int(self.now)), "has_leader": self.has_leader}

    def lease(self, name):
        holders = [
            {"claim": claim.id, "token": claim.token, "holder": claim.holder, "value": claim.value, "remaining_ms": 1}
            for claim in self.live(name)
            if claim.token
        ]
        status = {"name": name, "holders": holders, "waiter_count": len(self.live(name)) - len(holders)}
        return 200, {**status, "record_version": None, "index": 1, "next": None}

    def assignments(self, name, worker, **_):
        """Deals the partitions to the members in turn. It holds no response."""
        members = self.live(f"{name}/workers")
        count = members[0].count if members else 0
        assigned = [number for number in range(count) if members[number % len(members)].worker == worker]
        version = "".join(member.id[1:] for member in members) or "0"
        return 200, {"assigned": assigned, "workers_version": version, "version": version, "index": 10**6}

    def acquire(self, name, ttl="15000ms", wait="0ms", capacity=1, holder="", value=None, **others):
        capacity = math.inf if capacity in ("shared", "unlimited") else capacity
        if not seconds(wait) and not self.has_slot(name, capacity):
            return error(409, "held", holder=self.live(name)[0].holder)
        waiting_ttl = min(seconds(ttl), others.get("waiting_ttl_ms", math.inf) / 1000)
        claim = types.SimpleNamespace(
            id=f"c{next(self._numbers)}",
            name=name,
            holder=holder,
            ttl=seconds(ttl),
            capacity=capacity,
            token=None,
            waiting_ttl=waiting_ttl,
            deadline=self.now + (seconds(ttl) if self.has_slot(name, capacity) else waiting_ttl),
            wait_until=self.now + (seconds(wait) or math.inf),
            reason=None,
            details={},
            is_revoked=False,
            value=value,
            worker=others.get("worker"),
            count=others.get("partition_count"),
        )
        self.claims[claim.id] = claim
        return claim

    def renew_batch(self, claims):
        assert len(claims) <= 1000
        return 200, {"claims": [self.renew(**one)[1] for one in claims]}

    def renew(self, name, claim, wait=None):
        if claim not in self.claims:
            return error(404, "claim_unknown")
        found = self.claims[claim]
        if found.is_revoked and not found.reason:
            remaining_ms = int((found.deadline - self.now) * 1000)
            return error(410, "lost", reason="revoked", remaining_ms=remaining_ms, by="root", note="new disks")
        found.deadline = self.now + (found.ttl if found.token else found.waiting_ttl)
        return self.status_of(found, has_record=wait is not None)

    def release(self, name, claim, succeeded=False):
        self.claims[claim].has_succeeded = succeeded
        reason = self.claims[claim].reason
        self.claims[claim].reason = reason or "released"
        return 200, {"released": reason is None, "reason": reason}

    def transfer(self, name, claim, to):
        if self.claims[claim].reason or to not in self.claims:
            return error(409, "transfer_refused")
        self.claims[claim].reason, self.claims[to].token = "transferred", next(self._numbers)
        return 200, {}

    def revoke(self, name, claim):
        self.claims[claim].reason = "revoked"
        return 200, {"claim": claim}

    def revoke_with_grace(self, name, grace):
        claim = self.live(name)[0]
        claim.is_revoked = True
        claim.deadline = max(claim.deadline, self.now + grace)

    def cancel(self, name, request, nonce=None):
        if nonce and request in self._contents and nonce.encode() not in self._contents[request]:
            return 200, {}
        answer = self._answers.setdefault(request, error(410, "lost", reason="cancelled"))
        if not isinstance(answer, tuple):
            answer.reason = answer.reason or "cancelled"
        return 200, {}

    def update(self, name, claim, value):
        found = self.claims[claim]
        found.value = value
        return self.status_of(found, has_record=False) if found.reason else (200, {})

    def write(self, fields, content, name):
        claim = self.claims[fields["Leasehold-Claim"]]
        if claim.reason:
            return self.status_of(claim, has_record=False)
        record = self.records.get(name)
        if fields.get("If-Match", fields.get("If-None-Match")) != (f'"{record[1]}"' if record else "*"):
            return error(412, "version_mismatch")
        self.records[name] = (content, str(next(self._numbers)))
        return 200, {"version": self.records[name][1]}

    def read(self, name):
        return (200, self.records[name]) if name in self.records else error(404, "not_found")


class Ticket:
    """The result of a call, and when it came."""

    value = error = time = None


class World:
    """Cores, endpoints and a cluster. An endpoint is a function that takes an attempt and a function for its end."""

    def __init__(self, endpoints=3):
        self.now = 1000.0
        self.cluster = Cluster()
        self.names = [f"http://node{index}" for index in range(endpoints)]
        #: For a lone endpoint, the node that each of its pools reaches.
        self.nodes = [self.healthy] * (endpoints if endpoints > 1 else LONE_ENDPOINT_POOLS)
        self.latency = 0.005
        self.attempts = []
        #: These are not in `attempts`.
        self.survey_attempts = []
        self.losses = []
        #: The time and the text of each warning.
        self.warnings = []
        self.cores = []
        self._by_owner = {}
        self._events = []
        self._order = itertools.count()
        self.core = self.add_core()

    def add_core(self, instance_id=None):
        self.cores.append(Core(self.names, Instances(Instance(instance_id or len(self.cores) + 1)), self._by_owner))
        return self.cores[-1]

    def later(self, delay, action):
        heapq.heappush(self._events, (self.now + delay, next(self._order), action))

    def run(self, duration, until=lambda: False):
        """Lets time pass. Returns the condition."""
        end = self.now + duration
        for _ in range(1_000_000):
            for core in self.cores:
                core.handle_timers(self.now)
                for effect in core.take_effects():
                    self._perform(core, effect)
            if until() or self.now >= end:
                return until()
            next_event = self._events[0][0] if self._events else math.inf
            self.now = max(self.now, min(end, next_event, *(core.next_timer for core in self.cores)))
            if next_event <= self.now:
                heapq.heappop(self._events)[2]()
        raise AssertionError("a core is busy without end")

    def _perform(self, core, effect):
        if isinstance(effect, Lookup):
            effect.addresses = [Address(0, ("10.0.0.1", effect.endpoint))]
            self.later(0, lambda: core.handle_outcome(effect, Response(200, {}, b""), self.now))
        elif isinstance(effect, Attempt) and not effect.is_aborted:

            def end(outcome):
                self.later(self.latency, lambda: core.handle_outcome(effect, outcome, self.now))

            (self.survey_attempts if effect.address else self.attempts).append(effect)
            node = self.nodes[effect.endpoint]
            effect.is_sent = node != self.refusing
            self.later(self.latency, lambda: node(effect, end))
        elif isinstance(effect, Completed):
            assert effect.ticket.time is None, "a ticket was completed twice"
            effect.ticket.value, effect.ticket.error, effect.ticket.time = effect.value, effect.error, self.now
        elif isinstance(effect, Notice):
            self.warnings.append((self.now, effect.text))
        elif isinstance(effect, Lost):
            self.losses.append((effect.error.name, effect.error.reason))

    # Kinds of endpoints

    def healthy(self, attempt, end, cluster=None):
        cluster = cluster or self.cluster
        cluster.advance(self.now)
        status, answer = cluster.handle(attempt.method, attempt.path, attempt.fields, attempt.body)
        if status != 202 or attempt.path != "renew":
            return end(cluster.response(status, answer))
        began, node, claim = self.now, self.nodes[attempt.endpoint], cluster.claims[answer["claim"]]
        wait = seconds(json.loads(attempt.body)["wait"])

        def check():
            if self.nodes[attempt.endpoint] != node:
                return None
            cluster.advance(self.now)
            if not claim.token and not claim.reason and self.now < began + wait:
                return self.later(min(0.05, wait), check)
            if claim.token:
                cluster.renew(claim.name, claim.id)
            status, answer = cluster.status_of(claim, has_record=True)
            if status == 200:
                answer["valid_ms_from_request"] += int((self.now - began) * 980)
            return end(cluster.response(status, answer))

        return check()

    def silent(self, attempt, end):
        """Takes requests, and does nothing."""

    def refusing(self, attempt, end):
        end(LeaseholdError("unreachable", "connection refused", {"cause": "refused"}))

    def deaf(self, attempt, end):
        """Executes requests, and loses the responses."""
        self.healthy(attempt, lambda _: None)

    def failing(self, status, code):
        return lambda attempt, end: end(self.cluster.response(*error(status, code)))

    def proxy(self, status, body):
        """Passes requests on, and replaces the responses with its own."""
        return lambda attempt, end: self.healthy(attempt, lambda _: end(Response(status, {}, body)))

    def of_cluster(self, cluster):
        return lambda attempt, end: self.healthy(attempt, end, cluster)

    def set_all(self, node):
        self.nodes = [node] * len(self.nodes)


class WorldTest(unittest.TestCase):
    """A test with a world of three endpoints."""

    def setUp(self):
        self.world = World()

    def start(self, name="a", core=None, owner=None, **options):
        """Begins an acquire. The ticket also has the claim."""
        ticket = Ticket()
        owners = frozenset([owner or object()])
        caller = Caller(owners, owners, mark=owner, enclosing=frozenset([owner]))
        ticket.claim, ticket.core = Claim(options_for(name, **options), caller), core or self.world.core
        ticket.core.claims.acquire(ticket.claim, ticket, self.world.now)
        return ticket

    def finish(self, ticket, within=60):
        self.assertTrue(self.world.run(within, lambda: ticket.time is not None), f"no result within {within} s")
        return ticket

    def hold(self, name="a", **options):
        ticket = self.finish(self.start(name, **options))
        self.assertIsNone(ticket.error)
        return ticket

    def close(self, held):
        ticket = Ticket()
        held.core.claims.close(held.claim, ticket, self.world.now)
        return self.finish(ticket, 61)

    def call(self, method, path, body=None, timeout=10.0):
        ticket = Ticket()
        call = calls.any_request(method, path, body and json.dumps(body).encode())
        self.world.core.calls.start(call, timeout, ticket, self.world.now)
        return self.finish(ticket)

    def connect(self):
        """Reads the log time and skips the survey, so that the next request is the first attempt of an acquire."""
        self.call("GET", "cluster")
        self.world.core.requests.survey.has_passed = True

    def begin(self, activity, core=None):
        """Starts an activity. Returns its ticket."""
        ticket = Ticket()
        (core or self.world.core).start(activity, ticket, self.world.now)
        return ticket

    def end(self, activity, seconds=1.0):
        ticket = Ticket()
        activity.core.end(activity, seconds, ticket, self.world.now)
        return self.finish(ticket)

    def sent(self, path):
        return [attempt for attempt in self.world.attempts if attempt.path.partition("?")[0] in (path, f"{path}-batch")]

    def assert_held(self, held):
        self.assertIsNone(held.value.ending(self.world.now))

    def assert_no_claims(self):
        self.world.cluster.advance(self.world.now)
        self.assertEqual(self.world.cluster.live(), [])

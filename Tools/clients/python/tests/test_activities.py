"""Several leases, registrations, partition groups, watches and closing, in virtual time."""

import json
import math

from leasehold import LeaseholdError
from leasehold._core import calls
from leasehold._core.claim import Caller, WorkOptions
from leasehold._core.group import Group
from leasehold._core.hold import Hold
from leasehold._core.membership import Membership
from leasehold._core.subscription import MAX_UNREAD_EVENTS, Subscription

from model import EXITS, Cluster, Response, Ticket, WorldTest, error, options_for


class HoldTests(WorldTest):
    def test_names_are_acquired_once_in_byte_order(self):
        self.finish(self.begin(Hold(["\U0001f600", "\uff21", "b", "B", "b"], options_for(""))))
        self.assertEqual([claim.name for claim in self.world.cluster.live()], ["B", "b", "\uff21", "\U0001f600"])

    def test_one_wait_covers_all_and_a_failure_releases_the_others(self):
        first, _ = self.hold("a"), self.hold("b")
        ticket, began = self.begin(Hold(["a", "b"], options_for("", wait=5))), self.world.now
        self.world.run(3)
        self.close(first)
        self.assertEqual((self.finish(ticket).error.code, ticket.error.details["holder"]), ("held", "me"))
        self.assertAlmostEqual(ticket.time, began + 5.01)
        self.world.run(1)
        self.assertEqual(len(self.world.cluster.live()), 1)

    def test_loss_during_the_wait_starts_again_and_neither_is_reported_nor_ends_the_process(self):
        other = self.hold("b")
        ticket = self.begin(Hold(["a", "b"], options_for("", wait=math.inf, work=EXITS)))
        self.world.run(1)
        self.world.cluster.live("a")[0].reason = "revoked"
        self.world.run(6)
        self.assertEqual(self.world.core.claims.exit_times, (math.inf, math.inf))
        self.close(other)
        self.assertEqual((self.finish(ticket).error, self.world.losses, len(self.world.cluster.live())), (None, [], 2))
        self.assertLess(self.world.core.claims.exit_times[0], math.inf)

    def test_steps_of_a_shutdown_in_an_outage_wait_one_second_together(self):
        hold, closed, exited = Hold(["a"], options_for("")), Ticket(), Ticket()
        self.finish(self.begin(hold))
        self.world.set_all(self.world.silent)
        began = self.world.now
        self.end(hold)
        self.world.core.close(Caller(), closed, self.world.now)
        self.finish(closed)
        self.world.core.handle_exit(Caller(), exited, self.world.now)
        self.assertEqual(self.finish(exited).time, began + 1)


class MembershipTests(WorldTest):
    def register(self):
        member = Membership(options_for("s", capacity="unlimited", value=b"first"))
        self.finish(self.begin(member), 0)
        return member

    def update(self, member, value):
        ticket = Ticket()
        member.update(value, ticket, self.world.now)
        return ticket

    def values(self):
        return [claim.value for claim in self.world.cluster.live()]

    def test_latest_value_is_registered_after_short_and_long_outages(self):
        member = self.register()
        for seconds in (11, 100):
            self.world.run(0.1)
            self.world.set_all(self.world.refusing)
            tickets = [self.update(member, value) for value in (b"old", b"%d" % seconds)]
            self.world.run(seconds)
            self.world.set_all(self.world.healthy)
            self.world.run(3)
            self.assertEqual(self.values(), [str(seconds)])
            self.assertEqual([(bool(ticket.time), ticket.error) for ticket in tickets], [(True, None)] * 2)
        self.end(member)
        self.assertEqual((self.values(), self.world.losses, self.world.core.is_idle), ([], [], True))

    def test_refusal_ends_only_a_member_that_was_never_registered(self):
        old = self.register()
        self.world.run(1)
        self.world.set_all(self.world.failing(403, "denied"))
        new = self.register()
        self.world.run(60)
        self.world.set_all(self.world.healthy)
        self.world.run(3)
        self.assertEqual((old.interruption, new.interruption.code, self.values()), (None, "denied", ["first"]))


class GroupTests(WorldTest):
    def join(self, worker):
        group = Group(options_for("g", wait=math.inf, work=WorkOptions(grace=60)), 4, worker)
        self.begin(group, self.world.add_core())
        return group

    def owners(self):
        return [claim.worker for number in range(4) for claim in self.world.cluster.live(f"g/{number}") if claim.token]

    def test_partition_moves_after_the_quiet_period_and_only_when_its_work_has_ended(self):
        first = self.join(1)
        self.world.run(2)
        for hold in first.grants:
            hold.reference = "adopted"
        self.join(2)
        self.world.run(0.9)
        self.assertFalse(any(hold.interruption for hold in first.grants))
        self.world.run(30)
        moving = [hold for hold in first.grants if hold.interruption]
        self.assertEqual(([hold.number for hold in moving], self.owners()), ([1, 3], list("1111")))
        for hold in moving:
            self.end(hold)
        self.world.run(0.1)
        self.assertEqual(self.owners(), list("1212"))

    def test_worker_leaves_the_group_first_and_nothing_stays(self):
        group = self.join(1)
        self.world.run(1)
        self.end(group)
        self.world.run(1)
        self.assertEqual(json.loads(self.sent("release")[0].body)["name"], "g/workers")
        self.assertEqual((self.world.cluster.live(), group.core.is_idle), ([], True))

    def test_stray_service_is_retried_but_another_count_ends_the_worker(self):
        def refuse(code, name):
            def node(attempt, end):
                is_refused = attempt.path == "acquire" and json.loads(attempt.body)["name"] == name
                (self.world.failing(409, code) if is_refused else self.world.healthy)(attempt, end)

            self.world.set_all(node)

        refuse("capacity_mismatch", "g/0")
        group = self.join(1)
        self.world.run(60)
        self.assertEqual((group.interruption, len(self.owners())), (None, 3))
        self.assertLess(len(self.sent("acquire")), 40)
        refuse("partition_count_mismatch", "g/0")
        self.world.run(6)
        self.assertEqual(group.interruption.code, "partition_count_mismatch")


class SubscriptionTests(WorldTest):
    def setUp(self):
        super().setUp()
        self.streams = []
        self.world.set_all(self.node)
        self.watch = Subscription("", None, None, 10.0)
        self.started = self.begin(self.watch)
        self.world.run(0.1)

    def node(self, attempt, end):
        if attempt.path.startswith("watch"):
            return self.streams.append((attempt, end))
        self.world.healthy(attempt, end)

    def send(self, data):
        self.streams[-1][1](Response(200, {"leasehold-api": "1"}, data, True))
        self.world.run(0.1)

    def event(self, position):
        return b'id: %d\ndata: {"position": "%d", "event": "granted", "token": "%d"}\n\n' % (
            position,
            position,
            2**63 + 1,
        )

    def test_watch_resumes_at_another_node_after_the_last_complete_event(self):
        self.assertIsNone(self.started.time)
        self.send(b"id: 5\n\n")
        self.assertIsNotNone(self.started.time)
        self.world.run(26)
        self.send(b"id: 5\n\n" + self.event(6) + self.event(7)[:20])
        self.streams[-1][1](LeaseholdError("unreachable", "reset"))
        self.world.run(1)
        opened = [(attempt.endpoint, attempt.path.partition("after=")[2]) for attempt, _ in self.streams]
        self.assertEqual(opened, [(0, ""), (1, "5"), (2, "6")])
        self.assertEqual([(change.position, change.token) for change in self.watch.events], [("6", 2**63 + 1)])

    def test_watch_leaves_a_node_that_is_cut_off_even_if_that_node_answers_other_requests(self):
        self.send(b"id: 5\n\n")
        last = b"event: error\ndata: %b\n\n" % json.dumps(error(503, "not_ready")[1]).encode()
        self.streams[-1][1](Response(200, {"leasehold-api": "1"}, self.event(6) + last, True))
        self.world.run(0.02)
        self.assertTrue(self.streams[0][0].is_aborted)
        self.world.core.requests.preferred_endpoint = 0
        self.world.run(1)
        opened = [(attempt.endpoint, attempt.path.partition("after=")[2]) for attempt, _ in self.streams]
        self.assertEqual((opened, self.watch.interruption), ([(0, ""), (1, "6")], None))

    def test_stream_pauses_for_a_slow_consumer_without_counting_as_silent(self):
        self.send(b"".join(map(self.event, range(1, MAX_UNREAD_EVENTS + 1))))
        self.world.run(100)
        self.assertEqual((self.watch.is_paused, len(self.streams)), (True, 1))
        self.watch.resume(self.world.now)
        self.assertFalse(self.watch.is_paused)

    def test_replaced_cluster_requires_a_resync(self):
        self.send(b"id: 5\n\n")
        self.world.cluster = Cluster("two")
        self.world.run(60, lambda: len(self.streams) == 2)
        self.send(b"id: 2\n\n")
        self.assertNotIn("after", self.streams[1][0].path)
        self.assertEqual([(change.kind, change.position) for change in self.watch.events], [("resync_required", "2")])

    def test_damage_is_retried_and_a_denial_ends_the_watch(self):
        for data in (b"id: 5\n\ndata: [\n", b"data: 7\n", b'data: {"position": "6"}\n', b"x" * (2 << 20)):
            count = len(self.streams)
            self.send(data)
            self.assertTrue(self.world.run(1.5, lambda: len(self.streams) > count))
        self.send(b"data: %b\n" % json.dumps(error(403, "denied")[1]).encode())
        self.assertEqual((self.watch.interruption.code, list(self.watch.events)), ("denied", []))

    def test_start_takes_at_most_the_timeout(self):
        self.assertEqual(self.finish(self.started, 10).error.code, "unreachable")


class PageTests(WorldTest):
    def test_all_pages_are_read(self):
        def page(name, after="0"):
            member = {
                "claim": after,
                "token": "1",
                "holder": "h",
                "value": None,
                "value_base64": "/w==",
                "remaining_ms": 1,
            }
            return 200, {"members": [member], "next": {"0": "a&b", "a&b": None}[after]}

        self.world.cluster.members, ticket, call = page, Ticket(), calls.members("s")
        self.world.core.calls.start(call, 10, ticket, self.world.now)
        members = call.combine(self.finish(ticket).value)
        self.assertEqual([(member.claim_id, member.value) for member in members], [("0", b"\xff"), ("a&b", b"\xff")])

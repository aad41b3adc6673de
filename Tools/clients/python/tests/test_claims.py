"""Holding, waiting and records, in virtual time."""

import itertools
import json
import math
import random
from unittest import mock

from model import EXITS, Ticket, World, WorldTest, error


class HolderTests(WorldTest):
    def test_validity_counts_from_the_start_of_the_answered_attempt(self):
        self.connect()
        self.world.latency, began = 2, self.world.now
        held = self.hold()
        self.assertAlmostEqual(held.value.valid_until, began + 14.7, delta=0.01)
        self.assertTrue(self.world.run(10, lambda: held.value.valid_until > began + 15))
        self.assertAlmostEqual(held.value.valid_until, self.sent("renew")[0].started_at + 14.7, delta=0.01)

    def test_lease_of_five_seconds_survives_any_silent_node_and_an_election(self):
        for node in range(3):
            for tenths in range(17):
                with self.subTest(node=node, tenths=tenths):
                    self.setUp()
                    world, held = self.world, self.hold(ttl=5)
                    world.run(tenths / 10)
                    world.set_all(world.silent)
                    world.run(2)
                    world.set_all(world.healthy)
                    world.nodes[node] = world.silent
                    world.run(20)
                    self.assert_held(held)

    def test_validity_is_at_most_the_ttl_whatever_a_node_reports(self):
        acquire = self.world.cluster.acquire
        self.world.cluster.acquire = lambda **keys: acquire(**{**keys, "ttl": "3600000ms"})
        held = self.hold(ttl=5)
        self.assertFalse(self.world.run(20, lambda: not 0 < held.value.valid_for(self.world.now) <= 5))

    def test_loss_is_reported_once_at_the_deadline(self):
        held = self.hold()
        self.world.set_all(self.world.silent)
        deadline = held.value.valid_until
        self.world.run(60, lambda: self.world.losses)
        self.assertEqual(self.world.now, deadline)
        self.world.set_all(self.world.healthy)
        self.close(held)
        self.assertEqual(self.world.losses, [("a", "expired_locally")])

    def test_late_renewal_does_not_bring_a_lease_back(self):
        tenure = self.hold().value
        tenure.extend(math.inf, tenure.valid_until)
        self.assertEqual(tenure.ending(0).reason, "process_paused")

    def test_loss_is_reported_even_if_the_block_ends_first(self):
        held = self.hold()
        self.world.now += 20
        self.close(held)
        self.assertEqual(self.world.losses, [("a", "process_paused")])

    def test_administrator_ends_the_lease_with_a_grace_period(self):
        held = self.hold()
        claim = self.world.cluster.live()[0]
        claim.reason, claim.details = "revoked", {"remaining_ms": 8000}
        self.world.run(6, lambda: self.world.losses)
        self.assertEqual(self.world.losses, [("a", "revoked")])
        self.assertAlmostEqual(held.value.valid_for(self.world.now), 7.99)

    def test_no_acquire_follows_a_token_that_is_not_above_an_earlier_one(self):
        held = self.hold()
        self.close(held)
        self.world.cluster._numbers = itertools.count(held.value.token - 1)
        for _ in range(2):
            ticket = self.start()
            self.world.run(1)
            self.assertEqual(ticket.error.code, "cluster_rolled_back")
        self.assertEqual(self.world.cluster.executed, ["acquire", "release"] * 2)

    def test_release_reveals_a_loss(self):
        held = self.hold()
        self.world.cluster.live()[0].reason = "revoked"
        self.assertEqual(self.close(held).value, "revoked")

    def test_expiry_during_a_slow_release_is_no_loss(self):
        held = self.hold(ttl=5)
        self.world.set_all(self.world.refusing)
        self.world.later(6, lambda: self.world.set_all(self.world.healthy))
        self.assertIsNone(self.close(held).value)
        self.assertEqual((self.world.losses, self.world.cluster.executed), ([], ["acquire", "release"]))

    def test_finished_block_is_released_even_if_nobody_closes_it(self):
        self.hold(work=EXITS).value.finish(self.world.now)
        self.world.run(6)
        self.assert_no_claims()
        self.assertEqual(self.world.core.claims.exit_times, (math.inf, math.inf))

    def test_many_leases_share_renewals_within_the_size_of_a_request(self):
        leases = [self.start(f"{number:0255}") for number in range(250)]
        self.world.run(6)
        self.assertEqual(len(self.sent("renew")), 2)
        self.assertGreater(min(held.value.valid_for(self.world.now) for held in leases), 13)

    def test_denied_lease_does_not_take_others_with_it(self):
        def deny(attempt, end):
            is_denied = b'"secret"' in attempt.body
            (self.world.failing(403, "denied") if is_denied else self.world.healthy)(attempt, end)

        self.hold("secret")
        held = self.hold()
        self.world.set_all(deny)
        self.world.run(60)
        self.assert_held(held)
        self.assertEqual(self.world.losses, [("secret", "unauthorized")])

    def test_exit_times_lie_between_the_report_of_the_loss_and_the_end_of_the_validity(self):
        claims = self.world.core.claims
        self.hold("plain", ttl=3)
        self.assertEqual(claims.exit_times, (math.inf, math.inf))
        held = self.hold(work=EXITS)
        for _ in range(3):
            exit_at, kill_at = claims.exit_times
            self.assertTrue(self.world.now + 9 < held.value.valid_until < exit_at < kill_at)
            self.assertLess(kill_at, self.world.cluster.live("a")[0].deadline)
            self.world.run(7)
        self.close(held)
        self.assertEqual(claims.exit_times, (math.inf, math.inf))

    def test_delayed_grant_is_renewed_before_its_use(self):
        self.call("GET", "cluster")
        self.world.set_all(self.world.deaf)
        self.world.later(4, lambda: self.world.set_all(self.world.healthy))
        self.assertGreater(self.hold(ttl=5).value.valid_for(self.world.now), 4.8)
        self.assertEqual(self.world.cluster.executed, ["acquire"])

    def test_cluster_that_is_too_slow_for_the_ttl_grants_nothing(self):
        self.world.latency = 0.4
        self.assertEqual(self.finish(self.start(ttl=1), 11).error.code, "unreachable")


class WaiterTests(WorldTest):
    def setUp(self):
        super().setUp()
        self.holder = self.hold(core=self.world.add_core(), ttl=3600)

    def test_waiter_keeps_its_place_with_few_requests_and_gets_most_of_a_ttl(self):
        waiter = self.start(wait=math.inf)
        self.world.run(600)
        self.assertLessEqual(len(self.sent("renew")), 201)
        self.close(self.holder)
        self.assertGreater(self.finish(waiter, 0.1).value.valid_for(self.world.now), 11.5)
        self.assertEqual(self.world.cluster.executed, ["acquire", "acquire", "release"])

    @mock.patch("leasehold._core.claims.MAX_POLLING_WAITERS", 4)
    def test_crowd_of_waiters_shares_requests_and_is_served_in_order_without_delay(self):
        self.world.latency = 0.0005
        waiters = [self.start(wait=math.inf) for _ in range(12)]
        self.world.run(20)
        polled = {json.loads(attempt.body).get("claim") for attempt in self.sent("renew")}
        self.assertEqual((len(polled - {None}), len(self.world.cluster.live())), (4, 13))
        self.close(self.holder)
        for waiter in waiters:
            self.close(self.finish(waiter, 0.1))
        self.assertTrue(self.world.core.is_idle)

    @mock.patch("leasehold._core.claims.MAX_POLLING_WAITERS", 4)
    def test_waiter_beyond_the_crowd_gets_a_free_lease_within_a_second(self):
        other = self.hold("b")
        for _ in range(4):
            self.start(wait=math.inf)
        waiter = self.start("b", wait=math.inf)
        self.world.run(4)
        self.close(other)
        self.assertIsNone(self.finish(waiter, 1.1).error)

    def test_waiter_at_a_silent_node_takes_over_within_four_seconds(self):
        for ttl in (5, 15, 600):
            with self.subTest(ttl):
                self.setUp()
                waiter = self.start(wait=math.inf, ttl=ttl)
                self.world.run(0.1)
                self.world.nodes[0] = self.world.silent
                self.world.cluster.release("a", self.holder.value.claim_id)
                self.assertIsNone(self.finish(waiter, 4).error)
                self.assertEqual(self.world.cluster.executed, ["acquire", "acquire"])

    def test_node_that_holds_no_response_causes_no_busy_loop(self):
        self.world.set_all(
            lambda attempt, end: end(
                self.world.cluster.response(
                    *self.world.cluster.handle(attempt.method, attempt.path, attempt.fields, attempt.body)
                )
            )
        )
        self.start(wait=math.inf)
        self.world.run(9)
        self.assertLessEqual(len(self.sent("renew")), 31)

    def test_waiter_queues_again_with_the_rest_of_its_wait_after_an_outage(self):
        waiter = self.start(wait=100)
        self.world.run(1)
        self.world.set_all(self.world.refusing)
        self.world.run(40)
        self.world.set_all(self.world.healthy)
        self.world.run(5)
        self.assertAlmostEqual(int(json.loads(self.sent("acquire")[-1].body)["wait"][:-2]), 57_000, delta=2000)
        self.close(self.holder)
        self.assertIsNone(self.finish(waiter, 1).error)

    def test_wait_ends_on_time_and_tells_why(self):
        for node, code in ((self.world.healthy, "held"), (self.world.silent, "unreachable")):
            waiter, began = self.start(wait=7), self.world.now
            self.world.run(1)
            self.world.set_all(node)
            self.assertEqual((self.finish(waiter).error.code, waiter.time), (code, began + 7))

    def test_wait_covers_an_outage_at_its_start(self):
        self.world.set_all(self.world.refusing)
        standby = self.start("b", wait=math.inf)
        self.assertEqual(self.finish(self.start("c", wait=30), 31).error.code, "unreachable")
        self.assertGreater(self.world.now, 1030)
        self.world.run(1000)
        self.world.set_all(self.world.healthy)
        self.assertIsNone(self.finish(standby, 3).error)

    def test_refused_identity_ends_only_a_waiter_that_was_never_accepted(self):
        waiter = self.start(wait=math.inf)
        self.world.run(1)
        self.world.set_all(self.world.failing(401, "unauthenticated"))
        self.assertEqual(self.finish(self.start(wait=math.inf), 1).error.error_class, "access")
        self.world.run(100)
        self.world.set_all(self.world.healthy)
        self.close(self.holder)
        self.assertIsNone(self.finish(waiter, 5).error)

    def test_busy_cluster_ends_only_a_call_without_a_wait(self):
        self.world.set_all(self.world.failing(429, "quota_exceeded"))
        waiter = self.start("b", wait=100)
        self.assertEqual(self.finish(self.start("b"), 1).error.error_class, "busy")
        self.world.run(90)
        self.world.set_all(self.world.healthy)
        self.assertIsNone(self.finish(waiter, 3).error)

    def test_interrupted_caller_leaves_no_claim_whenever_it_gives_up(self):
        for name in ("a", "free"):
            for milliseconds in range(0, 40, 2):
                with self.subTest(name=name, milliseconds=milliseconds):
                    self.setUp()
                    self.world.cluster.includes_records = False
                    waiter = self.start(name, wait=math.inf)
                    self.world.run(milliseconds / 1000)
                    self.close(waiter)
                    self.world.run(1)
                    self.assertEqual(len(self.world.cluster.live()), 1)
                    self.assertTrue(self.world.core.is_idle and waiter.time)

    def test_cancel_prevents_an_acquire_that_arrives_later(self):
        self.call("GET", "cluster")
        self.world.nodes[0] = lambda attempt, end: self.world.later(5, lambda: self.world.healthy(attempt, end))
        waiter = self.start("b")
        self.world.run(0.1)
        self.close(waiter)
        self.world.run(6)
        self.assertEqual(self.world.cluster.live("b"), [])

    def test_owner_cannot_wait_for_its_own_lease_even_through_another_client(self):
        self.hold("b", owner="thread")
        for core in self.world.cores:
            self.assertEqual(self.finish(self.start("b", core, "thread", wait=math.inf), 1).error.code, "deadlock")
        self.assertEqual(self.finish(self.start("b", owner="thread")).error.code, "held")
        self.assertEqual(self.finish(self.start("b", owner="other", wait=1)).error.code, "held")
        self.world.run(1)
        self.assertEqual(len(self.world.cluster.live("b")), 1)

    def test_reader_cannot_wait_for_its_own_lease(self):
        reader = self.hold("b", owner="thread", capacity="shared")
        self.assertEqual(self.finish(self.start("b", owner="thread", wait=math.inf), 1).error.code, "deadlock")
        writer = self.start("b", owner="other", wait=math.inf)
        self.world.run(1)
        second = self.start("b", owner="thread", capacity="shared", wait=math.inf)
        self.assertEqual(self.finish(second, 1).error.code, "deadlock")
        self.close(reader)
        self.assertIsNone(self.finish(writer).error)


class RecordTests(WorldTest):
    def save(self, held, content):
        ticket = Ticket()
        held.core.holder.save(held.claim, held.value, content, ticket, self.world.now)
        return ticket

    def test_record_that_the_grant_omits_is_read_before_the_lease_is_used(self):
        self.world.cluster.includes_records = False
        self.world.cluster.records["a//b +é"] = (b"17", "5")
        held = self.hold("a//b +é")
        self.assertEqual((held.value.record, self.hold("none").value.record), (b"17", None))
        self.assertIsNone(self.finish(self.save(held, b"18")).error)

    def test_record_that_a_proxy_has_compressed_or_may_have_cut_off_is_not_used(self):
        def proxy(change):
            def node(attempt, end):
                def pass_on(response):
                    if attempt.path.startswith("record"):
                        change(response.fields)
                    end(response)

                self.world.healthy(attempt, pass_on)

            return node

        self.world.cluster.includes_records = False
        self.world.cluster.records["a"] = (b"12345", "1")
        for change in (
            lambda fields: fields.update({"content-encoding": "gzip"}),
            lambda fields: fields.pop("content-length"),
        ):
            self.world.set_all(proxy(change))
            self.assertEqual(getattr(self.finish(self.start()).error, "code", None), "unreachable")
            self.world.run(1)

    def test_lease_is_released_if_its_record_cannot_be_read(self):
        self.world.cluster.includes_records = False
        self.world.cluster.read = lambda name: error(403, "denied")
        self.assertEqual(self.finish(self.start()).error.code, "denied")
        self.world.run(1)
        self.assert_no_claims()

    def test_saves_take_turns(self):
        held = self.hold()
        tickets = [self.save(held, b"%d" % number) for number in range(5)]
        self.assertEqual([self.finish(ticket).error for ticket in tickets], [None] * 5)
        self.assertEqual((self.world.cluster.records["a"][0], len(self.sent("record"))), (b"4", 5))

    def test_save_with_an_unknown_outcome_neither_blocks_nor_undoes_the_next(self):
        for delay in (0, 30):
            with self.subTest(delay):
                self.setUp()
                world, held = self.world, self.hold(ttl=20)

                def lose_saves(attempt, end):
                    if attempt.method != "PUT":
                        return world.healthy(attempt, end)
                    world.later(delay, lambda: world.deaf(attempt, end))

                world.set_all(lose_saves)
                self.assertEqual(self.finish(self.save(held, b"old"), 20.1).error.code, "outcome_unknown")
                world.set_all(world.healthy)
                self.assertIsNone(self.finish(self.save(held, b"new")).error)
                world.run(60)
                self.assertEqual(world.cluster.records["a"][0], b"new")

    def test_save_retries_while_the_lease_is_valid(self):
        held = self.hold()
        self.world.set_all(self.world.refusing)
        self.world.later(12, lambda: self.world.set_all(self.world.healthy))
        self.assertIsNone(self.finish(self.save(held, b"kept")).error)
        self.world.set_all(self.world.silent)
        self.world.run(1)
        ticket = self.finish(self.save(held, b"lost"))
        self.assertEqual((ticket.error.code, ticket.time), ("lost", held.value.valid_until))

    def test_update_is_not_sent_before_the_earlier_one_has_ended(self):
        held, tickets = self.hold(ttl=600), [Ticket(), Ticket()]
        self.world.set_all(self.world.silent)
        for value, ticket in zip((b"old", b"new"), tickets):
            held.core.holder.update(held.claim, held.value, value, ticket, self.world.now)
        self.finish(tickets[1])
        values = [json.loads(attempt.body)["value"] for attempt in self.sent("update")]
        self.assertEqual([value for value, _ in itertools.groupby(values)], ["old", "new"])

    def test_holder_of_a_shared_lease_does_not_overwrite_another(self):
        one, two = self.hold(capacity=2), self.hold(capacity=2)
        self.finish(self.save(one, b"first"))
        self.assertEqual(self.finish(self.save(two, b"stale")).error.code, "version_mismatch")

    def test_save_reveals_a_loss_and_later_saves_are_not_sent(self):
        held = self.hold()
        self.world.cluster.live()[0].reason = "revoked"
        tickets = [self.save(held, b"1"), self.save(held, b"2")]
        self.assertEqual([self.finish(ticket).error.reason for ticket in tickets], ["revoked"] * 2)
        self.assertEqual((self.world.losses, len(self.sent("record"))), ([("a", "revoked")], 1))


class RandomFaultTests(WorldTest):
    def test_exclusion_cleanup_and_progress(self):
        for seed in range(30):
            with self.subTest(seed):
                self.run_seed(random.Random(seed))

    def run_seed(self, choices):
        self.world = world = World()
        cores, uses = [world.core, world.add_core(), world.add_core()], {}

        def delayed(attempt, end):
            world.later(choices.uniform(0, 8), lambda: world.healthy(attempt, end))

        def delayed_response(attempt, end):
            world.healthy(attempt, lambda response: world.later(choices.uniform(0, 8), lambda: end(response)))

        def check_exclusion():
            for use in uses.values():
                if use.value and use.value.ending(world.now) is None:
                    world.cluster.advance(world.now)
                    self.assertIsNone(world.cluster.claims[use.value.claim_id].reason)

        kinds = [
            world.healthy,
            world.healthy,
            world.silent,
            world.deaf,
            world.refusing,
            delayed,
            delayed_response,
            world.proxy(502, b""),
            world.failing(503, "unreachable"),
            world.failing(504, "outcome_unknown"),
        ]
        closes = []
        for _ in range(120):
            world.nodes[choices.randrange(3)] = choices.choice(kinds)
            world.cluster.includes_records = choices.random() < 0.7
            core = choices.choice(cores)
            if core not in uses:
                wait = choices.choice([0, 3, math.inf])
                uses[core] = self.start(core=core, ttl=3, wait=wait)
            elif choices.random() < 0.4:
                closes.append(Ticket())
                core.claims.close(uses.pop(core).claim, closes[-1], world.now)
            world.run(choices.choice([0.003, 0.1, 2]), check_exclusion)
        world.set_all(world.healthy)
        for use in uses.values():
            self.close(use)
        self.close(self.finish(self.start(wait=math.inf, ttl=3), 12))
        self.assertTrue(world.run(21, lambda: all(core.is_idle for core in cores)))
        self.assertNotIn(None, [ticket.time for ticket in closes])
        self.assert_no_claims()


class ShortWaitTests(WorldTest):
    def test_short_wait_ends_after_one_second_in_an_outage(self):
        self.connect()
        self.world.set_all(self.world.silent)
        began = self.world.now
        self.assertAlmostEqual(self.finish(self.start(wait=0.2)).time, began + 1)

    def test_short_wait_passes_two_silent_nodes(self):
        self.connect()
        self.world.nodes[:2] = [self.world.silent] * 2
        self.hold(wait=0.2)


class WaitingTtlTests(WorldTest):
    def test_only_a_wait_with_a_long_ttl_asks_for_it(self):
        for name, ttl, wait in ("a", 15, 5), ("b", 60, 0), ("c", 60, 5):
            self.hold(name, ttl=ttl, wait=wait)
        self.assertEqual(
            [json.loads(one.body).get("waiting_ttl_ms") for one in self.sent("acquire")], [None, None, 15000]
        )
        self.assertEqual(self.sent("renew"), [])

    def test_grant_with_the_deadline_of_a_waiter_is_renewed_once(self):
        for ttl in 15.1, 20, 36, 600:
            with self.subTest(ttl=ttl):
                self.setUp()
                world, first = self.world, self.hold()
                world.set_all(world.deaf)
                waiter = self.start(ttl=ttl, wait=60)
                world.run(0.1)
                world.cluster.release("a", first.claim.id)
                world.set_all(world.healthy)
                tenure = self.finish(waiter).value
                self.assertEqual(len(self.sent("renew")), 1)
                self.assertTrue(world.now + 0.95 * ttl < tenure.valid_until < world.cluster.live()[0].deadline)

    @mock.patch("leasehold._core.claims.MAX_POLLING_WAITERS", 1)
    def test_waiters_keep_their_places_through_a_short_outage(self):
        self.hold(ttl=600)
        waiters = [self.start(ttl=3600, wait=math.inf) for _ in range(2)]
        self.world.run(20)
        self.world.set_all(self.world.silent)
        self.world.run(8)
        self.world.set_all(self.world.healthy)
        self.world.run(20)
        self.assertEqual(self.world.cluster.executed, ["acquire"] * (1 + len(waiters)))

"""Request IDs, retries, unknown outcomes and other clusters, in virtual time."""

import json
import math

from model import Cluster, Response, Ticket, World, WorldTest

ID_FIELDS = ("Leasehold-Request", "Leasehold-Cluster", "Leasehold-Log-Time")


class RequestIDTests(WorldTest):
    def test_all_attempts_have_the_same_id_and_take_effect_once(self):
        self.connect()
        self.world.nodes[:2] = [self.world.deaf] * 2
        self.hold(wait=30)
        attempts = self.sent("acquire")
        self.assertEqual([attempt.endpoint for attempt in attempts], [0, 1, 2])
        self.assertEqual(len({(attempt.body, *map(attempt.fields.get, ID_FIELDS)) for attempt in attempts}), 1)
        self.assertEqual(self.world.cluster.executed, ["acquire"])

    def test_answered_requests_can_be_forgotten(self):
        for _ in range(3):
            self.close(self.hold())
        fields = self.world.attempts[-1].fields
        self.assertEqual(fields["Leasehold-Request"], "0000000000000001-6")
        self.assertEqual(fields["Leasehold-Lowest-Unanswered"], "6")
        self.assertEqual(len(self.sent("cluster")), 1)

    def test_log_time_is_read_again_after_a_pause(self):
        self.close(self.hold())
        self.world.run(3600)
        self.hold()
        self.assertEqual((len(self.sent("cluster")), len(self.sent("acquire"))), (2, 2))

    def cut_off_first_node(self, then):
        """The first node reports a log time that the cluster no longer accepts."""
        old = self.world.cluster.response(*self.world.cluster.cluster())
        self.world.run(3600)
        self.world.nodes[0] = lambda attempt, end: end(old) if attempt.path == "cluster" else then(attempt, end)

    def test_expired_request_gets_a_new_id_if_nothing_is_unresolved(self):
        self.cut_off_first_node(self.world.failing(503, "unreachable"))
        self.assertIsNone(self.call("POST", "acquire", {"name": "a"}).error)
        first, second, third = (attempt.fields["Leasehold-Request"][:16] for attempt in self.sent("acquire"))
        self.assertTrue(first == second != third)

    def test_expired_request_is_unknown_after_an_unresolved_attempt(self):
        self.cut_off_first_node(self.world.silent)
        self.assertEqual(self.call("POST", "revoke", {"name": "a", "claim": "c1"}).error.code, "outcome_unknown")

    def test_node_that_was_cut_off_long_ago_does_not_fail_an_acquire(self):
        self.cut_off_first_node(self.world.silent)
        self.hold()
        self.assertEqual(sorted(self.world.cluster.executed), ["acquire", "cancel"])

    def test_revoke_names_the_claim_so_that_a_retry_spares_the_next_holder(self):
        held = self.hold()
        self.assertIsNone(self.call("POST", "revoke", {"name": "a"}).error)
        self.assertEqual(json.loads(self.sent("revoke")[0].body)["claim"], held.value.claim_id)
        self.assertEqual(self.call("POST", "revoke", {"name": "a"}).error.code, "not_found")


class OutcomeTests(WorldTest):
    def acquire_at(self, *nodes):
        """Returns the error of an acquire at these endpoints."""
        self.connect()
        self.world.nodes = list(nodes)
        return self.finish(self.start(), 10.1).error

    def test_requests_that_no_node_has_taken_are_known_to_have_failed(self):
        error = self.acquire_at(self.world.refusing, self.world.failing(503, "unreachable"), self.world.refusing)
        self.assertEqual(error.code, "unreachable")
        self.world.run(1)
        self.assertEqual(self.sent("cancel"), [])

    def test_later_refusal_does_not_resolve_an_earlier_attempt(self):
        for status, code in ((503, "unreachable"), (429, "overloaded"), (403, "denied"), (410, "request_expired")):
            for first in ("deaf", "proxy", "timeout", "internal"):
                with self.subTest(code=code, first=first):
                    self.setUp()
                    world, refusal = self.world, self.world.failing(status, code)
                    node = {
                        "deaf": world.deaf,
                        "proxy": world.proxy(503, b'{"error": "unreachable", "message": ""}'),
                        "timeout": world.failing(504, "outcome_unknown"),
                        "internal": world.failing(500, "internal"),
                    }
                    self.connect()
                    world.nodes = [node[first], refusal, refusal]
                    self.assertEqual(self.call("POST", "acquire", {"name": "a"}).error.code, "outcome_unknown")

    def test_stored_refusal_resolves_all_attempts(self):
        self.hold(core=self.world.add_core())
        error = self.acquire_at(self.world.deaf, self.world.healthy, self.world.healthy)
        self.assertEqual((type(error).__name__, error.details), ("HeldError", {"holder": "me"}))

    def test_unknown_acquire_is_cancelled_and_stays_unanswered_until_then(self):
        def lose_acquires(attempt, end):
            (self.world.deaf if attempt.path == "acquire" else self.world.healthy)(attempt, end)

        self.assertEqual(self.acquire_at(*[lose_acquires] * 3).code, "outcome_unknown")
        self.world.run(0.1)
        self.assert_no_claims()
        self.assertEqual(self.sent("cancel")[0].fields["Leasehold-Lowest-Unanswered"], "1")
        self.world.set_all(self.world.healthy)
        self.hold()
        self.assertEqual(self.sent("acquire")[-1].fields["Leasehold-Lowest-Unanswered"], "3")

    def test_responses_of_a_proxy_are_never_believed(self):
        grant = b'{"name": "a", "claim": "c9", "token": "9", "valid_ms_from_request": 99000, "record": null}'
        for status, body in (
            (200, grant),
            (200, b"<html>"),
            (404, b'{"error": "claim_unknown", "message": ""}'),
            (401, b"[]"),
            (301, b""),
            (502, b"Bad Gateway"),
        ):
            with self.subTest(status=status, body=body):
                self.setUp()
                proxy = self.world.proxy(status, body)
                self.assertIsNone(self.acquire_at(proxy, self.world.healthy, proxy))
                self.world.set_all(proxy)
                self.assertRegex(self.call("GET", "cluster", timeout=1).error.message, "proxy.*7601")
                self.world.run(13)
                self.assertEqual(self.world.losses, [])
                self.world.run(2)
                self.assertEqual(self.world.losses, [("a", "expired_locally")])

    def test_damaged_responses_count_as_failures(self):
        for body in (
            b"",
            b"[]",
            b"{}",
            b'{"name": "b", "claim": "c1", "position": 1}',
            b'{"name": "a", "claim": "c1"}',
        ):
            with self.subTest(body):
                self.setUp()
                self.assertIsNone(
                    self.acquire_at(
                        lambda attempt, end: end(Response(200, {"leasehold-api": "1"}, body)), *[self.world.healthy] * 2
                    )
                )
                self.assertEqual(len(self.sent("acquire")), 2)

    def test_errors_do_not_repeat_the_advice_for_scripts(self):
        self.assertNotIn("the node says", self.acquire_at(*[self.world.failing(504, "outcome_unknown")] * 3).message)


class RetryTests(WorldTest):
    def test_slow_cluster_has_the_whole_timeout_and_gets_few_attempts_at_once(self):
        self.world.latency = 4
        self.assertIsNone(self.call("GET", "cluster").error)
        self.assertLessEqual(len(self.world.attempts), 4)

    def test_attempt_at_a_silent_node_is_closed_only_after_its_time(self):
        self.world.nodes[0] = self.world.silent
        self.assertIsNone(self.call("GET", "cluster").error)
        self.world.run(6)
        self.assertFalse(self.world.attempts[0].is_aborted)
        self.world.run(1)
        self.assertTrue(self.world.attempts[0].is_aborted)

    def test_renewal_does_not_try_each_of_five_dead_connections(self):
        self.world = World(5)
        self.hold(ttl=15)
        earlier = len(self.world.attempts)
        self.world.set_all(self.world.silent)
        self.world.run(13.5)
        attempts = self.world.attempts[earlier:]
        self.assertEqual([attempt.needs_new_connection for attempt in attempts], [False, False, False, True])

    def test_next_request_avoids_the_silent_node(self):
        self.world.nodes[0] = self.world.silent
        self.close(self.hold())
        self.assertEqual([attempt.endpoint for attempt in self.world.attempts], [0, 1, 1, 1])

    def test_single_endpoint_gets_another_attempt_after_silence(self):
        self.world = World(endpoints=1)
        self.world.set_all(self.world.silent)
        self.world.later(0.5, lambda: self.world.set_all(self.world.healthy))
        self.assertLess(self.call("GET", "cluster").time, 1001.1)
        self.assertEqual([attempt.endpoint for attempt in self.world.attempts], [0, 1])

    def test_only_a_return_to_a_silent_endpoint_needs_a_new_connection(self):
        self.world.nodes = [self.world.silent, self.world.failing(503, "unreachable"), self.world.silent]
        self.call("GET", "cluster")
        for endpoint, expected in [(0, [False, True]), (1, [False, False])]:
            attempts = [one for one in self.world.attempts if one.endpoint == endpoint]
            self.assertEqual([one.needs_new_connection for one in attempts[:2]], expected)

    def test_node_without_a_leader_keeps_its_connection(self):
        self.world.set_all(self.world.failing(503, "unreachable"))
        self.call("GET", "cluster")
        self.assertEqual({one.needs_new_connection for one in self.world.attempts}, {False})

    def gaps(self, path):
        times = [attempt.started_at for attempt in self.sent(path)]
        return [round(later - earlier, 6) for earlier, later in zip(times, times[1:])]

    def test_attempts_at_silent_nodes_back_off_with_jitter(self):
        self.world.set_all(self.world.silent)
        self.finish(self.start(ttl=60, timeout=30), 31)
        first, second, third, *later = self.gaps("cluster")
        self.assertEqual((first, second), (1, 1))
        self.assertTrue(third >= 5.5 and all(gap > 2 for gap in later) and len(set(later)) > 1, (third, later))
        self.assertGreater(len(set(later)), 3)

    def test_renewal_waits_a_fifth_of_the_ttl_after_silence_and_a_tenth_after_failures(self):
        for node, longest in (("silent", 3), ("refusing", 1.5)):
            self.setUp()
            self.hold(ttl=15)
            self.world.set_all(getattr(self.world, node))
            self.world.run(15)
            self.assertLessEqual(max(self.gaps("renew")), longest)

    def test_flood_of_requests_takes_turns_and_delays_neither_a_renewal_nor_a_release(self):
        kept, released = self.hold("kept", ttl=3), self.hold("released")
        self.world.set_all(lambda attempt, end: attempt.path == "acquire" or self.world.healthy(attempt, end))
        tickets = [self.start(f"flood/{number}") for number in range(200)]
        self.close(released)
        self.assertEqual(len(self.sent("acquire")), 2 + 64)
        self.world.run(10)
        self.assert_held(kept)
        self.assertEqual([ticket.error.code for ticket in tickets], ["outcome_unknown"] * 64 + ["unreachable"] * 136)

    def test_retries_are_paced(self):
        self.world.set_all(self.world.failing(429, "overloaded"))
        self.assertEqual(self.call("GET", "cluster").error.code, "overloaded")
        self.assertLess(len(self.world.attempts), 50)

    def test_lasting_error_of_all_endpoints_ends_even_a_standby_at_once(self):
        self.world.set_all(self.world.failing(421, "host_unknown"))
        error = self.finish(self.start(wait=math.inf), 0.1).error
        self.assertEqual((error.code, len(self.world.attempts)), ("host_unknown", 3))

    def test_standby_waits_through_lasting_errors_of_the_servers(self):
        for code in ("internal", "tls_unavailable", "of_a_later_version"):
            self.setUp()
            self.world.set_all(self.world.failing(500, code))
            standby = self.start(wait=math.inf)
            self.world.run(60)
            self.world.set_all(self.world.healthy)
            self.assertIsNone(self.finish(standby, 5).error)

    def test_misconfigured_endpoint_does_not_hide_that_others_may_recover(self):
        for first in range(3):
            self.world.set_all(self.world.failing(503, "not_ready"))
            self.world.nodes[first] = self.world.failing(421, "host_unknown")
            self.assertEqual(self.call("GET", "cluster").error.code, "unreachable")


class CopiedMemoryTests(WorldTest):
    def setUp(self):
        super().setUp()
        self.copy = self.world.add_core(instance_id=1)

    def test_copies_never_share_a_grant(self):
        held = self.hold()
        self.assertEqual(self.finish(self.start(core=self.copy)).error.code, "held")
        self.hold("b", core=self.copy)
        self.world.run(30)
        self.assert_held(held)

    def test_copy_that_is_behind_cancels_no_claim_of_the_other(self):
        held = self.hold()
        self.hold("b")
        self.world.nodes[0] = lambda attempt, end: attempt.path == "acquire" or self.world.healthy(attempt, end)
        self.assertEqual(self.finish(self.start(core=self.copy)).error.code, "held")
        self.world.run(30)
        self.assert_held(held)

    def test_updates_of_a_claim_keep_their_instance(self):
        def update(value):
            ticket = Ticket()
            self.world.core.holder.update(held.claim, held.value, value, ticket, self.world.now)
            self.assertIsNone(self.finish(ticket).error)

        held = self.hold()
        update(b"first")
        self.world.set_all(self.world.failing(422, "key_reused"))
        self.assertEqual(self.finish(self.start("b")).error.code, "key_reused")
        self.world.set_all(self.world.healthy)
        update(b"second")
        self.assertEqual(len({attempt.fields["Leasehold-Request"][:16] for attempt in self.sent("update")}), 1)


class SurveyTests(WorldTest):
    def setUp(self):
        super().setUp()
        self.other = Cluster("two")

    def test_acquires_share_one_survey_that_ends_when_most_endpoints_agree(self):
        self.world.nodes[2] = self.world.silent
        for ticket in [self.start(name) for name in "abc"]:
            self.assertAlmostEqual(self.finish(ticket).time, 1000.03)
        self.hold("d")
        self.assertEqual([attempt.is_aborted for attempt in self.world.survey_attempts], [False, False, True])

    def test_single_address_has_no_survey(self):
        self.world = World(endpoints=1)
        self.hold()
        self.assertEqual(self.world.survey_attempts, [])

    def test_silent_majority_costs_two_seconds_even_with_a_short_wait(self):
        self.world.nodes[1:] = [self.world.silent] * 2
        result = self.finish(self.start(wait=0.1))
        self.assertIsNone(result.error)
        self.assertAlmostEqual(result.time, 1002, delta=0.1)

    def test_different_clusters_stop_acquires_until_most_endpoints_name_the_only_leader(self):
        self.world.nodes[0] = self.world.of_cluster(self.other)
        error = self.finish(self.start()).error
        self.assertEqual(error.code, "wrong_cluster")
        self.assertRegex(error.message, "different clusters.*one at http://node1, http://node2; two at http://node0")
        self.assertEqual(self.call("POST", "acquire", {"name": "a"}).error.code, "wrong_cluster")
        standbys = [self.start(str(number), wait=math.inf) for number in range(20)]
        self.world.run(30)
        self.assertEqual(self.sent("acquire"), [])
        self.assertLessEqual(len(self.world.survey_attempts), 3 * 31)
        self.other.has_leader = False
        self.assertIsNone(self.finish(standbys[0], 3).error)
        self.assertEqual(self.other.executed, [])

    def test_stranger_grants_nothing_while_production_has_no_leader_or_restarts(self):
        self.world.nodes[0] = self.world.of_cluster(self.other)
        self.world.cluster.has_leader = False
        error = self.finish(self.start()).error
        self.assertEqual(error.code, "unreachable")
        self.assertIn("different clusters", error.message)
        self.start(wait=math.inf)
        self.world.run(60)
        self.world.nodes[1:] = [self.world.refusing] * 2
        self.world.run(5)
        self.assertEqual(self.sent("acquire"), [])

    def test_predecessor_stops_counting_after_ten_seconds_without_a_leader(self):
        self.world.nodes[0] = self.world.of_cluster(Cluster("restored", predecessor="one"))
        self.world.cluster.has_leader = False
        standby = self.start(wait=math.inf)
        self.world.run(10)
        self.assertEqual(self.sent("acquire"), [])
        self.assertIsNone(self.finish(standby, 3).error)

    def test_survey_does_not_pass_if_a_read_has_adopted_another_cluster_meanwhile(self):
        self.world.nodes[1:] = [self.world.silent] * 2
        ticket = self.start()
        self.world.run(1)
        self.world.nodes[0] = self.world.of_cluster(self.other)
        self.call("GET", "cluster", None)
        self.assertEqual(self.finish(ticket).error.code, "wrong_cluster")
        self.assertEqual(self.sent("acquire"), [])

    def test_survey_follows_an_outage(self):
        self.world.nodes[1] = self.world.of_cluster(self.other)
        self.world.cluster.has_leader = self.other.has_leader = False
        self.assertEqual(self.finish(self.start()).error.code, "unreachable")
        self.world.cluster.has_leader = self.other.has_leader = True
        self.assertEqual(self.finish(self.start()).error.code, "wrong_cluster")


class OtherClusterTests(WorldTest):
    def setUp(self):
        super().setUp()
        self.other = Cluster("two")
        self.connect()

    def test_single_node_of_another_cluster_never_attracts_the_client(self):
        for own in (self.world.refusing, self.world.silent):
            self.world.nodes = [own, self.world.of_cluster(self.other), own]
            standby = self.start(wait=math.inf)
            self.world.run(300)
            self.assertEqual(self.other.executed, [])
            self.world.nodes[0] = self.world.healthy
            self.close(self.finish(standby, 5))

    def test_own_cluster_keeps_the_client_only_while_it_has_a_leader(self):
        def fail_changes(attempt, end):
            (self.world.healthy if attempt.path == "cluster" else self.world.failing(503, "unreachable"))(attempt, end)

        self.world.nodes = [self.world.of_cluster(self.other)] * 2 + [fail_changes]
        standby = self.start(wait=math.inf)
        self.world.run(300)
        self.assertEqual(self.other.executed, [])
        self.world.cluster.has_leader = False
        self.assertIsNone(self.finish(standby, 25).error)

    def test_one_endpoint_of_a_restored_cluster_is_enough_once_it_alone_has_a_leader(self):
        restored, sibling = Cluster("two", predecessor="one"), Cluster("three", predecessor="one")
        self.world.nodes = [self.world.silent, self.world.of_cluster(restored), self.world.of_cluster(sibling)]
        standby = self.start(wait=math.inf)
        for has_leader in (True, False):
            restored.has_leader = sibling.has_leader = has_leader
            self.world.run(300)
            self.assertIsNone(standby.time)
        restored.has_leader = True
        self.world.run(9.9)
        self.assertIsNone(standby.time)
        self.assertIsNone(self.finish(standby, 15).error)
        self.assertEqual((restored.executed, sibling.executed), (["acquire"], []))

    def test_waiter_moves_to_a_replacement_after_the_delay(self):
        self.hold(core=self.world.add_core())
        waiter = self.start(wait=math.inf)
        self.world.run(1)
        self.world.nodes = [self.world.of_cluster(self.other)] * 2 + [self.world.refusing]
        self.world.run(10)
        self.assertEqual(self.other.executed, [])
        self.assertIsNone(self.finish(waiter, 10).error)
        self.assertEqual(self.other.executed, ["acquire"])

    def test_rare_caller_moves_too(self):
        self.world.set_all(self.world.of_cluster(self.other))
        self.assertEqual(self.finish(self.start()).error.code, "wrong_cluster")
        self.world.run(3600)
        self.hold()

    def test_holder_stays_and_its_claim_id_never_reaches_the_replacement(self):
        held = self.hold(ttl=60)
        self.world.set_all(self.world.of_cluster(self.other))
        self.world.run(50)
        self.assertEqual(self.finish(self.start("b")).error.code, "wrong_cluster")
        self.world.run(25)
        self.assertEqual(self.world.losses, [("a", "expired_locally")])
        self.assertEqual(self.hold("b").value.claim_id, held.value.claim_id)
        self.close(held)
        self.assertEqual(self.other.executed, ["acquire"])

"""Which failure explains an error, and how often it is logged, in virtual time."""

import itertools
import math

from leasehold._core.claim import Options
from leasehold._core.errors import LeaseholdError
from leasehold._core.membership import Membership

from model import Cluster, Response, World, WorldTest


def unconnected(code, message, **details):
    return lambda attempt, end: end(LeaseholdError(code, message, details))


def of_version(version):
    return lambda attempt, end: end(Response(404, {"leasehold-api": version}, b""))


NOT_LISTENING = unconnected("unreachable", "connection refused", cause="not_listening")


class ChoiceTests(WorldTest):
    def kinds(self):
        """Endpoints in ascending order, each with its code among other endpoints, and its words."""
        world = self.world
        return [
            (unconnected("unreachable", "closed"), "unreachable", "closed"),
            (world.silent, "unreachable", "leasehold status, and check that no firewall"),
            (unconnected("unreachable", "resolve", cause="unresolved"), "unreachable", "resolve"),
            (world.refusing, "unreachable", "refused"),
            (world.proxy(502, b""), "unreachable", "proxy"),
            (of_version("none"), "unreachable", "wrong port"),
            (world.failing(503, "not_ready"), "not_ready", "says not_ready"),
            (world.failing(429, "overloaded"), "overloaded", "overloaded"),
            (world.of_cluster(Cluster("two")), "wrong_cluster", "another cluster"),
            (of_version("2"), "unreachable", "upgrade"),
            (unconnected("untrusted_node", "ca.crt"), "unreachable", "ca.crt"),
            (world.failing(503, "no_quorum"), "no_quorum", "says no_quorum"),
        ]

    def test_most_telling_failure_wins_in_any_order(self):
        for pair in itertools.permutations(range(len(self.kinds())), 2):
            with self.subTest(pair):
                self.world = World(endpoints=2)
                self.connect()
                kinds = self.kinds()
                self.world.nodes = [kinds[index][0] for index in pair]
                error, (_, code, words) = self.call("GET", "cluster", timeout=5).error, kinds[max(pair)]
                self.assertEqual(error.code, code)
                self.assertIn(words, error.message)

    def test_mistake_of_all_endpoints_has_its_own_code_at_once(self):
        for node, code in ((of_version("none"), "usage"), (of_version("2"), "not_supported")):
            self.world.set_all(node)
            self.assertEqual(self.finish(self.start(wait=math.inf), 0.1).error.code, code)

    def test_newer_failure_of_an_endpoint_replaces_its_older_one(self):
        self.world.set_all(self.world.failing(503, "no_quorum"))
        self.world.later(2, lambda: self.world.set_all(self.world.silent))
        self.assertIn("no answer", self.call("GET", "cluster", timeout=30).error.message)

    def test_advice_about_tls_fits_the_endpoints(self):
        self.world.set_all(self.world.failing(400, "tls_required"))
        error = self.finish(self.start(), 0.1).error
        self.assertEqual(error.code, "tls_required")
        self.assertIn("LEASEHOLD_TLS", error.message)
        self.assertNotIn("https", error.message)

    def test_development_cluster_is_suggested_only_until_a_node_has_answered(self):
        self.world.set_all(NOT_LISTENING)
        self.assertIn("leasehold dev", self.finish(self.start(), 0.1).error.message)
        self.world.nodes[1] = self.world.failing(503, "unreachable")
        self.assertNotIn("leasehold dev", self.finish(self.start()).error.message)
        self.world.set_all(NOT_LISTENING)
        self.assertNotIn("leasehold dev", self.finish(self.start()).error.message)


class MajorityTests(WorldTest):
    def lose_majority(self):
        """Leaves one node, which takes half a second for each refusal."""
        refuse = self.world.failing(503, "no_quorum")
        self.world.set_all(self.world.refusing)
        self.world.nodes[1] = lambda attempt, end: self.world.later(0.5, lambda: refuse(attempt, end))

    def test_outage_in_the_state_of_the_cluster_is_no_quorum(self):
        state = {**self.world.cluster.cluster()[1], "has_leader": False, "outage": "no majority"}
        self.world.set_all(lambda attempt, end: end(self.world.cluster.response(200, state)))
        error = self.finish(self.start()).error
        self.assertEqual((error.code, error.error_class, error.message), ("no_quorum", "unavailable", "no majority"))

    def test_node_without_a_majority_does_not_attract_the_client(self):
        self.lose_majority()
        self.call("GET", "cluster")
        self.assertIsNone(self.world.core.requests.cluster.id)

    def test_refused_attempts_leave_the_outcome_known(self):
        for tenths in range(10, 100, 3):
            with self.subTest(tenths):
                self.setUp()
                self.connect()
                self.lose_majority()
                self.assertEqual(self.finish(self.start(timeout=tenths / 10)).error.code, "no_quorum")

    def test_unknown_outcome_names_the_cause(self):
        self.connect()
        self.lose_majority()
        self.world.nodes[0] = self.world.silent
        self.assertRegex(str(self.finish(self.start()).error), "no_quorum.*outcome_unknown")

    def test_loss_names_the_node_without_a_majority(self):
        for ttl in (3, 15, 60):
            self.setUp()
            held = self.hold(ttl=ttl)
            self.lose_majority()
            self.world.run(ttl)
            attempt = held.value.ending(self.world.now).last_attempt
            self.assertEqual(attempt, ("no_leader", "http://node1", "the node says no_quorum"))


class WarningTests(WorldTest):
    def warning_times(self):
        return [time - 1000 for time, _ in self.world.warnings]

    def test_standby_and_member_warn_at_once_and_then_every_minute(self):
        member = Membership(Options("a", "me", 15, 0, 10))
        for start in (lambda: self.start(wait=math.inf), lambda: self.begin(member)):
            self.setUp()
            self.world.set_all(NOT_LISTENING)
            start()
            self.world.run(150)
            self.assertEqual([time // 10 for time in self.warning_times()], [0, 6, 12])

    def test_other_code_is_logged_after_ten_seconds(self):
        self.world.set_all(NOT_LISTENING)
        standby = self.start(wait=math.inf, timeout=1)
        self.world.run(1)
        self.world.nodes[0] = self.world.failing(503, "not_ready")
        self.world.run(30)
        self.assertEqual([time // 5 for time in self.warning_times()], [0, 2])
        self.assertIn("not_ready", self.world.warnings[1][1])
        self.world.set_all(self.world.healthy)
        self.assertIsNone(self.finish(standby, 5).error)

    def test_warning_of_a_node_is_logged_once_an_hour_as_printable_text(self):
        def warn(attempt, end):
            field = {"leasehold-warning": "expires\x1b\x85" + "x" * 1000}
            self.world.healthy(attempt, lambda response: end(response._replace(fields=response.fields | field)))

        self.world.set_all(warn)
        self.hold(ttl=60)
        self.world.run(4000)
        self.assertEqual([time // 100 for time in self.warning_times()], [0, 36])
        self.assertEqual(self.world.warnings[0][1], "expires??".ljust(300, "x"))

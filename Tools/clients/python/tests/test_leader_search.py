"""A busy client moves to the leader (rule 22), in virtual time."""

import math

from leasehold._core import calls
from leasehold._core.claim import Caller

from model import Cluster, Ticket, World, WorldTest


class LeaderSearchTests(WorldTest):
    def setUp(self):
        super().setUp()
        self.world.nodes = [self.node("follower"), self.node("follower"), self.node("leader")]
        self.connect()

    def node(self, role, delay=0.0, cluster=None):
        def handle(attempt, end):
            def respond(response):
                response.fields["leasehold-role"] = role
                self.world.later(delay, lambda: end(response))

            self.world.healthy(attempt, respond, cluster)

        return handle

    def read_for(self, duration, pause=0.02, until=lambda: False):
        """Starts reads at a steady rate, without waiting for their answers. Returns their tickets."""
        tickets = []
        while len(tickets) < round(duration / pause) and not until():
            tickets.append(Ticket())
            call = calls.any_request("GET", "lease?name=a", None)
            self.world.core.calls.start(call, 10.0, tickets[-1], self.world.now)
            self.world.run(pause)
        return tickets

    def searched(self):
        return [attempt for attempt in self.sent("cluster") if attempt.endpoint != 0]

    def test_busy_client_moves_to_the_leader_in_spite_of_requests_in_flight(self):
        self.world.nodes[0] = self.node("follower", delay=0.1)
        began = self.world.now
        self.read_for(5)
        endpoints = [attempt.endpoint for attempt in self.sent("lease")]
        move = endpoints.index(2)
        self.assertTrue(1 <= self.sent("lease")[move].started_at - began <= 3.2)
        self.assertEqual((set(endpoints[:move]), set(endpoints[move:])), ({0}, {2}))
        self.assertEqual([attempt.fields for attempt in self.searched()], [{"Leasehold-Cluster": "one"}] * 2)

    def test_client_leaves_a_leader_that_fails(self):
        self.read_for(4)
        self.world.nodes[2] = self.world.refusing
        self.read_for(1)
        self.assertEqual([attempt.endpoint for attempt in self.sent("lease")[-10:]], [0] * 10)

    def test_conclusive_errors_count(self):
        self.hold()
        for _ in range(400):
            self.assertEqual(self.finish(self.start()).error.code, "held")
        self.assertEqual(self.sent("acquire")[-1].endpoint, 2)

    def test_quiet_client_does_not_search(self):
        self.read_for(20, pause=0.06)
        self.assertEqual(self.searched(), [])

    def test_bursts_cause_no_search(self):
        for _ in range(10):
            self.read_for(0.3, pause=0.002)
            self.world.run(1)
        self.assertEqual(self.searched(), [])

    def test_renewals_cause_no_search(self):
        for _ in range(500):
            self.assertIsNone(self.call("POST", "renew-batch", {"claims": []}).error)
        self.assertEqual(self.searched(), [])

    def test_client_of_gateways_does_not_search(self):
        self.world.set_all(self.world.healthy)
        self.read_for(5)
        self.assertEqual(self.searched(), [])

    def test_client_of_a_lone_endpoint_searches_its_other_pools(self):
        nodes, self.world = self.world.nodes, World(1)
        self.world.nodes = nodes
        self.read_for(4)
        self.assertEqual(self.sent("lease")[-1].endpoint, 2)

    def test_fruitless_search_is_repeated_once_a_minute_and_delays_no_call(self):
        self.world.nodes[1:] = self.world.silent, self.node("leader", cluster=Cluster("other"))
        tickets = self.read_for(72, pause=0.04)
        self.assertEqual([attempt.endpoint for attempt in self.searched()], [1, 2, 1, 2])
        silent, foreign, repeated, _ = self.searched()
        self.assertTrue(silent.is_aborted)
        self.assertAlmostEqual(foreign.started_at - silent.started_at, 1)
        self.assertAlmostEqual(repeated.started_at - silent.started_at, 60, delta=0.05)
        for ticket, attempt in zip(tickets, self.sent("lease")):
            self.assertEqual((ticket.error, attempt.endpoint), (None, 0))
            self.assertAlmostEqual(ticket.time - attempt.started_at, 2 * self.world.latency)
        self.assertEqual(self.world.warnings, [])

    def test_close_ends_a_search_at_once(self):
        self.world.nodes[1] = self.world.silent
        self.read_for(4, until=self.searched)
        ticket, began = Ticket(), self.world.now
        self.world.core.close(Caller(), ticket, began)
        self.assertEqual(self.finish(ticket).time, began)
        self.assertEqual(self.world.core.next_timer, math.inf)
        self.assertEqual([attempt.is_aborted for attempt in self.searched()], [True])

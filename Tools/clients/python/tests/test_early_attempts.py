"""Early attempts (rule 5), in virtual time."""

import unittest

from leasehold._core.early_attempts import EarlyAttempts

from model import World, WorldTest


class EarlyAttemptsTests(unittest.TestCase):
    def test_first_silence_follows_the_slowest_recent_round_trip(self):
        early = EarlyAttempts()
        self.assertEqual(early.first_silence(1.0), 1.0)
        for round_trip, silence in [(0.001, 0.25), (0.16, 0.48), (0.001, 0.42), (0.4, 1.0)]:
            early.record_answer(round_trip)
            self.assertAlmostEqual(early.first_silence(1.0), silence)
        self.assertEqual(early.first_silence(0.05), 0.05)

    def test_ten_answers_earn_one_early_attempt(self):
        early = EarlyAttempts()
        for answers, attempts in [(0, 10), (9, 0), (1, 1), (500, 10)]:
            for _ in range(answers):
                early.record_answer(0.0)
            self.assertEqual(sum(early.spend() for _ in range(20)), attempts)


class RequestTests(WorldTest):
    def test_early_attempt_passes_a_silent_node_without_a_warning(self):
        self.close(self.hold())
        self.world.nodes[0], began = self.world.silent, self.world.now
        self.close(self.hold())
        self.assertAlmostEqual(self.world.now - began, 0.32)
        self.assertEqual(self.world.warnings, [])

    def test_client_stays_at_its_node_after_a_stall_of_the_cluster(self):
        def answering_at(time):
            return lambda attempt, end: world.later(max(0, time - world.now), lambda: world.healthy(attempt, end))

        world = self.world
        self.close(self.hold())
        world.nodes[:2] = answering_at(world.now + 0.41), answering_at(world.now + 0.4)
        self.close(self.hold())
        self.assertEqual([attempt.endpoint for attempt in world.attempts[-3:]], [0, 1, 0])

    def test_only_the_first_silence_is_short_and_only_with_several_endpoints(self):
        for endpoints, silence in [(3, 0.25), (1, 1.0)]:
            self.world = World(endpoints)
            self.close(self.hold())
            self.world.set_all(self.world.silent)
            self.assertEqual(self.finish(self.start()).error.code, "outcome_unknown")
            first, second, third = (attempt.started_at for attempt in self.sent("acquire")[1:4])
            self.assertAlmostEqual(second - first, silence)
            self.assertAlmostEqual(third - second, 1.0)

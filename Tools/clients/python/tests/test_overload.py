"""The pause of an acquire after `overloaded` with `Retry-After`, in virtual time."""

import math

from model import WorldTest, error


class OverloadTests(WorldTest):
    def refuse(self, path="acquire", retry_after="4"):
        def node(attempt, end):
            if attempt.path != path:
                return self.world.healthy(attempt, end)
            response = self.world.cluster.response(*error(429, "overloaded"))
            end(response._replace(fields={**response.fields, "retry-after": retry_after}))

        self.connect()
        self.world.set_all(node)

    def pauses(self, path="acquire"):
        times = [attempt.started_at for attempt in self.sent(path)]
        return [later - earlier for earlier, later in zip(times, times[1:])]

    def test_waiter_pauses_for_a_valid_and_bounded_time(self):
        for text, least, most in (("4", 4, 5.1), ("3600", 8, 10.1), ("-4", 0, 2), ("4.5", 0, 2), ("soon", 0, 2)):
            with self.subTest(text):
                self.setUp()
                self.refuse(retry_after=text)
                self.start(wait=math.inf)
                self.world.run(30)
                self.assertGreaterEqual(min(self.pauses()), least)
                self.assertLessEqual(max(self.pauses()), most)

    def test_call_without_a_wait_retries_until_its_timeout(self):
        self.refuse(retry_after="3")
        self.assertEqual(self.finish(self.start(), 10.1).error.code, "overloaded")
        self.assertIn(len(self.sent("acquire")), (3, 4))

    def test_short_call_tries_each_node_once(self):
        self.refuse()
        self.assertEqual(self.finish(self.start(wait=2), 2.1).error.code, "overloaded")
        self.assertEqual([attempt.endpoint for attempt in self.sent("acquire")], [0, 1, 2])

    def test_unknown_outcome_keeps_the_usual_backoff(self):
        self.refuse()
        self.world.nodes[0] = self.world.deaf
        self.assertEqual(self.finish(self.start(ttl=15)).error.code, "outcome_unknown")
        self.assertGreater(len(self.pauses()), 5)
        self.assertLessEqual(max(self.pauses()), 1.5)

    def test_paused_acquires_delay_no_other_request(self):
        self.refuse()
        for number in range(100):
            self.start(str(number), wait=math.inf)
        self.assertIsNone(self.call("GET", "cluster", timeout=1).error)

    def test_release_does_not_pause(self):
        self.refuse("release")
        self.close(self.hold())
        self.assertLess(max(self.pauses("release")), 2)

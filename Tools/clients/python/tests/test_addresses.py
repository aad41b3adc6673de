"""The addresses of a name, and the pools of a lone endpoint."""

import random
import unittest

from leasehold._core.addresses import Address, AddressBook, Origin

from model import Cluster, World, WorldTest


def addresses(text):
    """Small letters are IPv4 addresses, and capitals are IPv6 addresses."""
    return [Address(6 if letter.isupper() else 4, letter) for letter in text]


def book_of(text, seed=1):
    book = AddressBook(random.Random(seed))
    book.update(addresses(text))
    return book


def choose(book, pool):
    return "".join(address.target for address in book.choose(pool))


class AddressBookTests(unittest.TestCase):
    def test_pools_keep_different_addresses_although_answers_are_shuffled(self):
        book = book_of("abc")
        first = [choose(book, pool) for pool in range(3)]
        self.assertEqual(sorted(first), list("abc"))
        for answer in ("cab", "bca", "cba"):
            book.update(addresses(answer))
            book.move_on(1)
            self.assertEqual([choose(book, pool) for pool in (2, 1, 0)], first[::-1])

    def test_clients_begin_at_different_addresses(self):
        self.assertEqual({choose(book_of("abc", seed), 0) for seed in range(30)}, set("abc"))

    def test_pool_stays_until_it_fails_and_then_tries_every_address(self):
        book, tried = book_of("abcde"), []
        for _ in range(5):
            tried.append(choose(book, 0))
            self.assertEqual(choose(book, 0), tried[-1])
            book.move_on(0)
        self.assertEqual(sorted(tried), list("abcde"))

    def test_each_choice_has_both_families_and_the_other_comes_first_after_a_failure(self):
        book = book_of("Aa")
        self.assertEqual(choose(book, 0), "Aa")
        book.move_on(0)
        self.assertEqual(choose(book, 0), "aA")
        book = book_of("ABCabc")
        self.assertEqual(sorted("".join(choose(book, pool) for pool in range(3))), list("ABCabc"))

    def test_pool_leaves_an_address_that_is_gone_or_shared(self):
        book = book_of("a")
        self.assertEqual([choose(book, pool) for pool in range(3)], list("aaa"))
        for answer in ("abc", "def"):
            book.update(addresses(answer))
            self.assertEqual(sorted(choose(book, pool) for pool in range(3)), list(answer))

    def test_name_needs_most_addresses_of_one_family(self):
        for name, reporters, expected in [
            ("a", "a", True),
            ("Aa", "a", True),
            ("ab", "a", False),
            ("abc", "aa", False),
            ("abc", "ab", True),
            ("abc", "xa", False),
            ("ABCabc", "Aa", False),
            ("ABCabc", "AB", True),
            ("Aabc", "A", False),
        ]:
            with self.subTest(name=name, reporters=reporters):
                origin = Origin(addresses(reporters)[-1], addresses(name))
                self.assertEqual(origin.has_majority(addresses(reporters)), expected)


class LoneEndpointTests(WorldTest):
    def setUp(self):
        self.world = World(endpoints=1)

    def test_slow_nodes_get_the_same_attempts_as_with_a_list(self):
        def attempts(endpoints, delay):
            world = self.world = World(endpoints)
            self.connect()
            self.hold(ttl=15)
            world.set_all(lambda attempt, end: world.later(delay, lambda: world.healthy(attempt, end)))
            world.run(40)
            return [(one.endpoint, one.started_at, one.needs_new_connection) for one in self.sent("renew")]

        for delay in (4, 7, 20):
            self.assertEqual(attempts(1, delay), attempts(3, delay))

    def test_lasting_errors_cost_one_new_connection_in_each_round(self):
        self.world.set_all(self.world.failing(503, "unreachable"))
        self.call("GET", "cluster")
        replaced = [one for one in self.world.attempts if one.needs_new_connection]
        self.assertEqual({one.endpoint for one in replaced}, {2})
        self.assertTrue(1002 < replaced[0].started_at < 1004, replaced[0].started_at)

    def test_loss_names_the_most_telling_failure_of_all_pools(self):
        held = self.hold(ttl=15)
        self.world.nodes = [self.world.failing(503, "no_quorum"), self.world.refusing, self.world.refusing]
        self.world.run(16)
        self.assertIn("no_quorum", str(held.value.ending(self.world.now)))

    def test_client_moves_only_if_most_addresses_report_the_other_cluster(self):
        def reporting(letter):
            def node(attempt, end):
                attempt.origin = Origin(*addresses(letter), addresses("abc"))
                self.world.healthy(attempt, end, other)

            return node

        other = Cluster("two")
        for letters, expected in [("aaa", "one"), ("aba", "two")]:
            self.setUp()
            self.connect()
            self.world.nodes = [reporting(letter) for letter in letters]
            self.call("GET", "cluster")
            self.world.run(30)
            self.assertEqual(self.world.core.requests.cluster.id, expected)

"""While a test server is running, a client from the environment does not reach another cluster."""

import asyncio
import os
from typing import Callable
from unittest import mock

from leasehold import AsyncClient, Client, LeaseholdError, _test_servers

from test_client import ClientTest

SERVER = "127.0.0.1:1:2"


class TestServerTests(ClientTest):
    def setUp(self) -> None:
        super().setUp()
        self.patch(_test_servers, "running", set())
        with mock.patch.dict(os.environ, {"LEASEHOLD_ENDPOINTS": self.endpoint}):
            self.implicit, self.implicit_async = Client(), AsyncClient()

    def assert_refused(self, call: Callable[[], object]) -> None:
        count = len(self.requests)
        with self.assertRaisesRegex(LeaseholdError, "a test server is running") as caught:
            call()
        self.assertEqual((caught.exception.code, len(self.requests)), ("usage", count))

    def test_calls_fail_at_once_until_the_server_has_ended(self) -> None:
        client = self.implicit
        client.get("a")
        _test_servers.running.add(SERVER)
        self.assert_refused(lambda: client.get("a"))
        self.assert_refused(lambda: client.run_job("a", print, once_for="x"))
        self.assert_refused(lambda: client.lead("a", print))
        self.assert_refused(lambda: client.run_partitions("g", 1, print))
        self.assert_refused(client.lease("a")(print))
        self.assert_refused(client.watch("a").__enter__)
        self.assert_refused(lambda: asyncio.run(self.implicit_async.acquire("a")))
        _test_servers.running.clear()
        self.assertTrue(client.run_job("a", lambda _: None, once_for="x").ran)

    def test_client_with_several_endpoints_is_refused(self) -> None:
        with mock.patch.dict(os.environ, {"LEASEHOLD_ENDPOINTS": f"{self.endpoint}/a,{self.endpoint}/b"}):
            client = Client()
        _test_servers.running.add(SERVER)
        self.assert_refused(lambda: client.run_job("a", print, once_for="x"))

    def test_earlier_lease_saves_nothing(self) -> None:
        with self.implicit.lease("a") as lease:
            _test_servers.running.add(SERVER)
            self.assert_refused(lambda: lease.save("from a test"))
            _test_servers.running.clear()

    def test_named_endpoints_and_those_of_a_server_are_reached(self) -> None:
        _test_servers.running.add(SERVER)
        self.assertEqual(self.client.get("a").holders, ())
        _test_servers.running.add(self.endpoint)
        self.assertEqual(self.implicit.get("a").holders, ())

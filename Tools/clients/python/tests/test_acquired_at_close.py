"""`close` leaves a lease from `acquire` to its work, and to its TTL."""

import signal

from leasehold import AsyncClient, LeaseLostError
from leasehold._core.claim import Caller
from leasehold._core.hold import DetachedHold

from model import Ticket, WorldTest, options_for
from test_asyncio import in_loop
from test_client import ClientTest


class CoreTests(WorldTest):
    def setUp(self) -> None:
        super().setUp()
        self.lease = DetachedHold(["a"], options_for(""))
        self.finish(self.begin(self.lease))

    def close_client(self, releases_acquired: bool = False) -> None:
        ticket = Ticket()
        self.world.core.close(Caller(), ticket, self.world.now, releases_acquired)
        self.finish(ticket, 0.1)

    def test_lease_expires_with_one_warning_and_leaves_the_core_idle(self) -> None:
        valid_until = self.lease.tenures[0].valid_until
        self.close_client()
        self.close_client()
        self.world.run(20, lambda: self.lease.loss)
        self.assertEqual((self.world.now, self.lease.loss.reason), (valid_until, "stopped"))
        self.assertEqual((self.sent("renew"), self.sent("release"), self.world.losses), ([], [], []))
        ((_, warning),) = self.world.warnings
        self.assertRegex(warning, '"a".*release')
        self.assertTrue(self.world.core.is_idle)

    def test_renewal_in_flight_fails_silently(self) -> None:
        self.world.set_all(self.world.silent)
        self.world.run(6)
        self.close_client()
        self.world.run(20)
        self.assertEqual((self.lease.loss.reason, len(self.world.warnings)), ("stopped", 1))

    def test_revoked_lease_is_not_released_under_its_work(self) -> None:
        self.world.cluster.revoke_with_grace("a", 0)
        self.world.run(6)
        self.close_client()
        self.assertEqual((self.lease.loss.reason, self.sent("release"), self.world.warnings), ("revoked", [], []))

    def test_exit_after_close_releases_nothing(self) -> None:
        self.close_client()
        exited = Ticket()
        self.world.core.handle_exit(Caller(), exited, self.world.now)
        self.finish(exited, 0.1)
        self.assertEqual(self.sent("release"), [])

    def test_end_of_the_block_of_the_client_releases_without_a_warning(self) -> None:
        self.close_client(releases_acquired=True)
        self.assert_no_claims()
        self.assertEqual(self.world.warnings, [])

    def test_waiter_leaves_the_queue(self) -> None:
        waiter = self.begin(DetachedHold(["a"], options_for("", wait=60)))
        self.world.run(1)
        self.close_client()
        self.assertEqual((waiter.error.code, len(self.world.cluster.live())), ("stopped", 1))


class ClientTests(ClientTest):
    def test_lease_is_usable_after_a_close_in_a_signal_handler(self) -> None:
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, lambda *_: self.client.close()))
        lease = self.client.acquire("a")
        signal.raise_signal(signal.SIGUSR1)
        self.assertEqual((lease.stopping.is_set(), lease.lost.is_set()), (True, False))
        lease.save("last")
        lease.release()
        self.assertEqual((self.cluster.records["a"][0], self.cluster.live()), (b"last", []))

    def test_lease_is_lost_at_the_end_of_its_validity(self) -> None:
        lease = self.client.acquire("a")
        self.client.close()
        self.advance(15)
        self.assertRaisesRegex(LeaseLostError, "client was closed", lease.save, "late")

    def test_block_of_the_client_releases_after_an_earlier_close(self) -> None:
        with self.client:
            lease = self.client.acquire("a")
            self.client.close()
            self.assertEqual(len(self.cluster.live()), 1)
        self.assertEqual((lease.reason, self.cluster.live()), ("released", []))

    @in_loop
    async def test_block_of_an_async_client_releases_after_an_earlier_close(self) -> None:
        async with AsyncClient(self.endpoint) as client:
            lease = await client.acquire("a")
            await client.close()
            self.assertTrue(lease.is_held)
        self.assertEqual((lease.reason, self.cluster.live()), ("released", []))

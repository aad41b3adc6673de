"""A revocation with a grace postpones the loss."""

from __future__ import annotations

import asyncio
from typing import Any

from leasehold import AsyncClient, LeaseLostError
from leasehold._core.claim import Caller, WorkOptions
from leasehold._core.hold import Hold
from leasehold._core.membership import Membership

from model import Ticket, WorldTest, options_for
from test_asyncio import forever, in_loop
from test_client import HANG, ClientTest


class AddedTimeTests(WorldTest):
    def revoke_work(self, seconds: float, *others: str, **options: Any) -> None:
        """Starts work with a TTL of 15 s, and revokes its lease `a`. Returns when a renewal has shown that."""
        self.work = Hold(["a", *others], options_for("", work=WorkOptions(**options)))
        self.finish(self.begin(self.work))
        self.tenure, self.claim = self.work.tenures[0], self.world.cluster.live("a")[0]
        self.first_validity = self.tenure.valid_until
        self.world.cluster.revoke_with_grace("a", seconds)
        self.world.run(6, lambda: self.work.postponed_loss or self.work.loss)
        self.seen_at = self.world.now

    def seconds_until_loss(self) -> float:
        self.assertTrue(self.world.run(700, lambda: self.work.loss))
        self.assertEqual(self.world.losses, [("a", "revoked")])
        return self.world.now - self.seen_at

    def test_loss_leaves_the_work_the_validity_that_it_had_at_the_response(self) -> None:
        self.revoke_work(600)
        claim_end = self.seen_at + (self.claim.deadline - self.seen_at) * 0.99 / 1.01 - 0.01
        self.assertAlmostEqual(self.seconds_until_loss(), claim_end - self.first_validity, delta=0.02)
        self.assertEqual((self.work.loss.revocation, self.world.warnings), (("root", "new disks"), []))
        self.assertLess(self.world.now + self.tenure.valid_for(self.world.now), self.claim.deadline)
        self.assertEqual(self.sent("release"), [])

    def test_short_grace_postpones_nothing(self) -> None:
        self.revoke_work(15.9)
        self.assertEqual((self.seconds_until_loss(), self.work.postponed_loss), (0, None))

    def revoke_long_lease(self, ttl: float, added_time: float | None) -> Hold:
        """Revokes with the grace that adds this time, or without a grace. Returns when a renewal has shown that."""
        work = Hold(["a"], options_for("", ttl=ttl))
        self.finish(self.begin(work))
        # The allowance for drift applies only to the time after the renewal, when two thirds of the TTL are left.
        left = ttl * 2 / 3
        until_renewal = work.tenures[0].valid_until - left - self.world.now
        grace = 0 if added_time is None else until_renewal + (left + added_time + 0.01) * 1.01 / 0.99
        self.world.cluster.revoke_with_grace("a", grace)
        self.assertTrue(self.world.run(ttl / 3 + 1, lambda: work.postponed_loss or work.loss))
        return work

    def test_added_time_needs_a_second_and_two_percent_of_the_ttl(self) -> None:
        for ttl, threshold in {15: 1.3, 180: 4.6, 3600: 73.0}.items():
            for added_time, is_postponed in {None: False, threshold - 0.05: False, threshold + 0.05: True}.items():
                with self.subTest(ttl=ttl, added_time=added_time):
                    work = self.revoke_long_lease(ttl, added_time)
                    self.assertEqual((work.loss is None, work.postponed_loss is not None), (is_postponed,) * 2)
                    self.end(work)

    def test_loss_needs_no_timer(self) -> None:
        self.revoke_work(17)
        self.assertIsNone(self.tenure.ending(self.seen_at + 1.5))
        self.assertEqual(self.tenure.ending(self.seen_at + 2.5).reason, "revoked")

    def test_later_response_does_not_postpone_the_loss(self) -> None:
        self.revoke_work(60)
        self.world.cluster.revoke_with_grace("a", 600)
        self.assertLess(self.seconds_until_loss(), 45)

    def test_revocation_at_once_is_seen_at_the_next_renewal(self) -> None:
        self.revoke_work(600)
        self.world.run(100)
        self.claim.reason = "revoked"
        self.assertLess(self.seconds_until_loss(), 105.1)

    def test_holder_that_is_cut_off_stops_within_its_ttl(self) -> None:
        self.revoke_work(600)
        self.world.set_all(self.world.silent)
        self.assertAlmostEqual(self.seconds_until_loss(), 14.7, delta=0.05)

    def test_work_is_interrupted_after_its_grace_but_keeps_its_leases(self) -> None:
        self.revoke_work(600, "b", grace=20)
        self.world.run(60, lambda: self.work.is_interrupted_by_revocation)
        self.assertEqual(self.world.now, self.seen_at + 20)
        self.world.run(100)
        self.assertEqual([tenure.ending_for_work(self.world.now) for tenure in self.work.tenures], [None, None])
        self.assertEqual(self.world.warnings, [])

    def test_work_that_returns_releases_the_lease_and_reports_the_loss(self) -> None:
        self.revoke_work(600)
        self.end(self.work)
        self.assert_no_claims()
        self.assertEqual((self.world.losses, self.tenure.valid_for(self.world.now)), ([("a", "revoked")], 0))

    def test_exit_timers_follow_the_validity(self) -> None:
        self.revoke_work(600, exits_process=True, loss_delay=0)
        self.world.run(100)
        self.assertTrue(5 < self.world.core.claims.exit_times[1] - self.world.now < 15)

    def test_close_still_makes_the_work_overdue_and_the_loss_ends_its_renewals(self) -> None:
        self.revoke_work(60)
        self.world.core.close(Caller(), Ticket(), self.world.now)
        self.world.run(11)
        self.assertEqual((self.work.loss.reason, self.world.losses), ("hung", []))
        self.world.run(35)
        self.assertEqual(self.world.losses, [("a", "revoked")])
        self.assertLess(self.tenure.valid_until, self.claim.deadline)

    def test_registration_gets_no_added_time(self) -> None:
        self.begin(Membership(options_for("a", capacity="unlimited")))
        self.world.run(1)
        self.world.cluster.revoke_with_grace("a", 600)
        self.world.run(6)
        self.assertEqual([claim.is_revoked for claim in self.world.cluster.live()], [False])


class RevokedWorkTests(ClientTest):
    def revoke(self) -> None:
        self.cluster.revoke_with_grace("a", 600)
        self.advance(6)

    def test_thread_sees_only_stopping_and_its_job_is_no_success(self) -> None:
        def work(lease: Any) -> None:
            self.revoke()
            self.assertTrue(lease.stopping.wait(HANG))
            self.assertEqual((lease.lost.is_set(), lease.reason), (False, None))
            lease.save("last")

        with self.assertRaisesRegex(LeaseLostError, "new disks"):
            self.client.run_job("a", work, once_for="x")
        (claim,) = self.cluster.claims.values()
        self.assertEqual(
            (self.cluster.records["a"][0], claim.reason, claim.has_succeeded), (b"last", "released", False)
        )

    @in_loop
    async def test_task_is_cancelled_with_the_reason_and_can_still_save(self) -> None:
        with self.assertRaisesRegex(LeaseLostError, "revoked"):
            async with AsyncClient(self.endpoint).lease("a") as lease:
                self.revoke()
                try:
                    await forever()
                except asyncio.CancelledError as error:
                    await lease.save(error.args[0])
                    raise
        self.assertEqual(self.cluster.records["a"][0], b"revoked")

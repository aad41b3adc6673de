"""Work that does not return in time after a stop keeps its lease."""

import re

from leasehold import LeaseLostError
from leasehold._core.claim import Caller, WorkOptions
from leasehold._core.hold import Hold

from model import Ticket, WorldTest, options_for
from test_client import HANG, ClientTest


class OverdueWorkTests(WorldTest):
    def close_during_work(self, **options: float) -> float:
        """Starts work that never returns, and closes the client. Returns for how long `close` has waited."""
        self.work, closed = Hold(["a"], options_for("", work=WorkOptions(**options))), Ticket()
        self.finish(self.begin(self.work))
        self.stopped_at = self.world.now
        self.world.core.close(Caller(), closed, self.stopped_at)
        return round(self.finish(closed).time - self.stopped_at, 3)

    def check_renewed_until_return(self) -> None:
        (tenure,) = self.work.tenures
        self.assertEqual((self.work.loss.reason, tenure.valid_for(self.world.now)), ("hung", 0))
        self.world.run(300)
        self.assertEqual((len(self.world.cluster.live("a")), self.world.losses, self.sent("release")), (1, [], []))
        self.end(self.work)
        self.assert_no_claims()
        self.assertEqual((len(self.sent("release")), tenure.ending(self.world.now).reason), (1, "hung"))

    def check_expiration(self) -> None:
        self.world.run(16)
        self.assert_no_claims()
        self.assertEqual((self.world.losses, self.sent("release")), ([("a", "hung")], []))

    def test_lease_is_renewed_after_the_grace_and_after_close(self) -> None:
        self.assertEqual(self.close_during_work(grace=40), 41)
        self.check_renewed_until_return()

    def test_lease_is_renewed_after_a_stop_without_a_grace(self) -> None:
        self.assertEqual(self.close_during_work(), 10)
        self.check_renewed_until_return()

    def test_warning_is_repeated_at_doubling_intervals_of_up_to_an_hour(self) -> None:
        self.close_during_work()
        for _ in range(125):
            self.world.run(100)
        pattern = '"a" is overdue: it has not returned ([0-9]+) s after .* progress_timeout'
        seconds = [int(re.search(pattern, text)[1]) for _, text in self.world.warnings]
        self.assertEqual(seconds, [10, 20, 40, 80, 160, 320, 640, 1280, 2560, 5120, 8720, 12320])

    def test_progress_timeout_ends_the_renewals_and_the_warnings(self) -> None:
        self.close_during_work(progress_timeout=35)
        self.world.run(60, lambda: self.world.losses)
        self.assertAlmostEqual(self.world.now, self.stopped_at + 35)
        self.check_expiration()
        self.assertEqual(len(self.world.warnings), 2)

    def test_progress_timeout_in_the_second_after_the_grace_ends_the_renewals_before_the_hang(self) -> None:
        # The first renewal would be due after 5 s.
        self.assertEqual(self.close_during_work(grace=4.5, progress_timeout=4.6), 5.5)
        self.check_expiration()
        self.assertEqual((self.sent("renew"), self.world.warnings), ([], []))

    def test_revocation_is_reported_once(self) -> None:
        self.close_during_work()
        self.world.cluster.live("a")[0].reason = "revoked"
        self.world.run(100)
        self.end(self.work)
        self.assertEqual((self.world.losses, len(self.world.warnings)), ([("a", "revoked")], 1))

    def test_outage_ends_the_renewals_for_good(self) -> None:
        self.close_during_work()
        self.world.set_all(self.world.silent)
        self.world.run(20)
        self.world.set_all(self.world.healthy)
        count = len(self.sent("renew"))
        self.world.run(60)
        self.assertEqual((self.world.losses, len(self.sent("renew"))), ([("a", "expired_locally")], count))

    def begin_late_save(self) -> Ticket:
        """Lets the grace end, and begins a save that gets no answer."""
        self.work, saved = Hold(["a"], options_for("", work=WorkOptions(grace=1, progress_timeout=8))), Ticket()
        self.finish(self.begin(self.work))
        (claim,), (tenure,) = self.work.claims, self.work.tenures
        self.world.core.close(Caller(), Ticket(), self.world.now)
        self.world.run(1.5)
        self.world.set_all(lambda attempt, end: attempt.method == "PUT" or self.world.healthy(attempt, end))
        self.world.core.holder.save(claim, tenure, b"late", saved, self.world.now, is_late=True)
        return saved

    def test_late_save_goes_on_when_the_work_becomes_overdue(self) -> None:
        saved = self.begin_late_save()
        self.assertTrue(self.world.run(1, lambda: self.work.loss))
        self.world.set_all(self.world.healthy)
        self.assertEqual((self.finish(saved).error, self.world.cluster.records["a"][0]), (None, b"late"))

    def test_late_save_ends_with_the_renewals(self) -> None:
        saved = self.finish(self.begin_late_save())
        self.assertEqual((saved.error.reason, self.world.losses), ("hung", [("a", "hung")]))
        self.assertFalse(self.work.tenures[0].take_late_save(self.world.now))


class ProgressTests(ClientTest):
    def test_one_save_succeeds_after_the_grace_but_is_no_progress(self) -> None:
        with self.client.lease("a", grace=1e-300) as lease:
            self.client.close()
            self.assertTrue(lease.lost.wait(HANG))
            progress_at = lease._hold.progress_at
            self.advance(0.5)
            self.assertRaises(LeaseLostError, lease.check)
            lease.save("first")
            self.assertRaises(LeaseLostError, lease.save, "second")
            self.assertRaises(LeaseLostError, lease.check)
            self.assertEqual((lease._hold.progress_at, self.cluster.records["a"][0]), (progress_at, b"first"))

    def test_no_save_follows_the_end_of_the_block(self) -> None:
        with self.client.lease("a", grace=1e-300) as lease:
            self.client.close()
            self.assertTrue(lease.lost.wait(HANG))
        self.assertRaises(LeaseLostError, lease.save, "late")
        self.assertNotIn("record", self.cluster.executed)

"""Work that stops, fails or hangs, and calls that would wait for their own caller."""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import json
import math
import multiprocessing.pool
import queue
import threading
import weakref
from unittest import mock

from leasehold import FOREVER, AsyncClient, LeaseholdError, LeaseLostError, _blocks, _exit, _runtime, _work
from leasehold._core import cleanups
from leasehold._core.claim import Caller, WorkOptions
from leasehold._core.group import Group
from leasehold._core.hold import Hold

from model import Ticket, WorldTest, options_for
from test_asyncio import counts_cancellations, forever, in_loop
from test_client import HANG, ClientTest


class SupervisionTests(WorldTest):
    def work(self, *names, **options):
        hold = Hold(names, options_for("", work=WorkOptions(**options)))
        self.finish(self.begin(hold))
        return hold

    def test_work_that_returns_within_a_second_after_its_grace_has_not_hung(self):
        hold, closed, saved = self.work("a", grace=2, progress_timeout=2.5), Ticket(), Ticket()
        (claim,), (tenure,), began = hold.claims, hold.tenures, self.world.now
        self.world.set_all(lambda attempt, end: attempt.method == "PUT" or self.world.healthy(attempt, end))
        self.world.core.close(Caller(), closed, began)
        self.world.core.holder.save(claim, tenure, b"late", saved, began)
        self.world.run(2.9)
        self.assertEqual((saved.time, saved.error.reason, tenure.valid_for(self.world.now)), (began + 2, "hung", 0))
        self.assertEqual((closed.time, self.sent("release")), (None, []))
        self.end(hold)
        self.finish(closed)
        self.assert_no_claims()
        self.assertEqual((hold.loss, self.world.losses, self.world.warnings), (None, [], []))

    def test_lease_is_renewed_in_the_second_after_the_grace(self):
        hold = self.work("a", grace=4.5)
        self.world.core.close(Caller(), Ticket(), self.world.now)
        self.world.run(5.4)
        self.assertEqual((len(self.sent("renew")), hold.loss), (1, None))

    def test_end_of_the_validity_in_the_second_after_the_grace_is_a_loss_at_once(self):
        hold = self.work("a", grace=14.5)
        valid_until = hold.tenures[0].valid_until
        self.world.set_all(self.world.silent)
        self.world.core.close(Caller(), Ticket(), self.world.now)
        self.world.run(20, lambda: hold.loss)
        self.assertEqual((self.world.now, self.world.losses), (valid_until, [("a", "expired_locally")]))

    def test_end_of_the_wait_at_the_exit_is_no_loss(self):
        hold, exited, began = self.work("a", grace=40, exits_process=True), Ticket(), self.world.now
        self.world.core.handle_exit(Caller(), exited, began)
        self.assertEqual((self.finish(exited).time, hold.loss), (began + 41, None))
        self.world.cluster.live("a")[0].reason = "revoked"
        self.world.run(16)
        self.assertEqual(hold.loss.reason, "revoked")

    def test_loss_of_one_lease_begins_the_grace_of_the_others(self):
        hold = self.work("a", "b", grace=10)
        self.world.cluster.live("a")[0].reason = "revoked"
        self.world.run(17)
        self.assertEqual(hold.tenures[1].ending(self.world.now).reason, "hung")
        self.world.run(60)
        self.assertEqual((self.world.losses, len(self.world.cluster.live("b"))), ([("a", "revoked")], 1))

    def test_work_that_returns_after_a_loss_stops_the_exit_timers(self):
        hold = self.work("a", exits_process=True, loss_delay=10)
        self.world.set_all(self.world.silent)
        self.world.run(20, lambda: self.world.losses)
        self.assertAlmostEqual(self.world.core.claims.exit_times[0], self.world.now + 10.1)
        self.end(hold)
        self.assertEqual(self.world.core.claims.exit_times, (math.inf, math.inf))

    def test_release_does_not_overtake_a_transfer(self):
        hold, waiter, ticket = self.work("a"), self.start(wait=60), Ticket()
        self.world.run(1)
        self.world.nodes[0] = lambda attempt, end: attempt.path == "transfer" or self.world.healthy(attempt, end)
        hold.transfer(hold.claims[0], hold.tenures[0], waiter.claim.id, ticket, self.world.now)
        self.end(hold, 10)
        self.assertEqual((self.finish(ticket).error, hold.claims[0].revealed_loss, self.world.losses), (None, None, []))

    def test_refused_transfer_is_not_described_as_done(self):
        hold, ticket = self.work("a"), Ticket()
        hold.transfer(hold.claims[0], hold.tenures[0], "c999", ticket, self.world.now)
        self.assertEqual(self.finish(ticket).error.code, "transfer_refused")
        self.assertIn("by starting a transfer", str(hold.tenures[0].ending(self.world.now).error("a")))

    def test_transfer_that_reveals_a_loss_fails_like_check(self):
        hold, ticket = self.work("a"), Ticket()
        self.world.set_all(self.world.failing(410, "lost"))
        hold.transfer(hold.claims[0], hold.tenures[0], "c999", ticket, self.world.now)
        self.assertIsInstance(self.finish(ticket).error, LeaseLostError)

    def test_transfer_of_one_lease_begins_the_grace_of_the_others(self):
        hold, waiter = self.work("a", "b", grace=10), self.start(wait=60)
        self.world.run(1)
        hold.transfer(hold.claims[0], hold.tenures[0], waiter.claim.id, Ticket(), self.world.now)
        self.world.run(12)
        self.assertEqual((hold.loss.name, hold.loss.reason), ("b", "hung"))

    def test_decline_survives_a_new_registration(self):
        self.begin(Group(options_for("g", wait=math.inf, work=WorkOptions(progress_timeout=1)), 2, 1))
        for _ in range(2):
            self.world.run(8)
            (member,) = self.world.cluster.live("g/workers")
            self.assertEqual(member.value, "3")
            member.reason = "revoked"


class CloseTests(WorldTest):
    def close_with_slow_releases(self, close):
        """The cluster answers five releases, one every half second. Returns the seconds that `close` takes."""
        world, ticket = self.world, Ticket()
        holds = [Hold([name], options_for("", ttl=600)) for name in "abcde"]
        for hold in holds:
            self.finish(self.begin(hold))
        began = world.now

        def answer_in_turn(attempt, end):
            due = began + 0.5 * (1 + "abcde".index(json.loads(attempt.body)["name"]))
            world.later(max(0, due - world.now), lambda: world.healthy(attempt, end))

        world.set_all(answer_in_turn)
        for hold in holds:
            world.core.end(hold, 0.0, None, began)
        close(ticket)
        self.finish(ticket)
        return world.now - began

    def test_exit_goes_on_while_releases_end_claims(self):
        self.close_with_slow_releases(lambda ticket: self.world.core.handle_exit(Caller(), ticket, self.world.now))
        self.assert_no_claims()

    def test_cancelled_call_does_not_wait_for_the_releases_of_others(self):
        seconds = self.close_with_slow_releases(lambda ticket: self.world.core.flush(ticket, self.world.now))
        self.assertAlmostEqual(seconds, 1)

    def test_close_that_is_slow_to_create_its_releases_still_waits_for_them(self):
        def close_slowly(ticket):
            self.world.core.close(Caller(), ticket, self.world.now)
            self.world.now += 1.2

        self.close_with_slow_releases(close_slowly)
        self.assert_no_claims()


class SuccessTests(WorldTest):
    def succeed_in_outage(self, ttl):
        """Returns the ticket of the block's end."""
        self.job, ticket = Hold(["a"], options_for("", ttl=ttl)), Ticket()
        self.finish(self.begin(self.job))
        self.world.set_all(self.world.refusing)
        self.began, claim = self.world.now, self.job.claims[0]
        claim.is_job_complete = True
        claim.tenure.finish(self.began)
        self.world.core.end(self.job, cleanups.success_seconds(claim, self.began), ticket, self.began)
        return ticket

    def test_success_is_retried_under_one_id_while_the_lease_is_valid(self):
        ticket = self.succeed_in_outage(ttl=200)
        self.world.run(190)
        self.world.set_all(self.world.healthy)
        self.finish(ticket, 2)
        self.assertFalse(self.job.has_unconfirmed_success)
        self.assertEqual(len({attempt.fields["Leasehold-Request"] for attempt in self.sent("release")}), 1)
        self.assertEqual([(at, "still trying" in text) for at, text in self.world.warnings], [(self.began + 5, True)])

    def test_success_is_given_up_after_five_minutes_with_one_warning(self):
        self.assertEqual(self.finish(self.succeed_in_outage(ttl=3600), 400).time, self.began + 300)
        self.world.run(60)
        self.assertEqual([at for at, text in self.world.warnings if "may run again" in text], [self.began + 300])

    def test_exit_waits_a_second_for_the_success_and_its_warning(self):
        ticket, exited = self.succeed_in_outage(ttl=60), Ticket()
        self.world.run(2)
        self.world.core.handle_exit(Caller(), exited, self.world.now)
        times = self.finish(exited).time, ticket.time, *(at for at, _ in self.world.warnings)
        self.assertEqual(times, (self.began + 3,) * 3)

    def test_cancelled_caller_gets_the_warning(self):
        self.succeed_in_outage(ttl=60)
        self.world.run(2)
        ticket = Ticket()
        self.world.core.cut_cleanup_short(self.job, ticket, self.world.now)
        self.assertEqual(self.finish(ticket).time, self.began + 2)
        self.world.run(60)
        self.assertEqual([at for at, _ in self.world.warnings], [self.began + 2])


class SuccessWarningTests(ClientTest):
    def test_job_logs_an_unconfirmed_success_before_it_returns(self):
        with self.assertLogs("leasehold") as logs:
            self.client.run_job("a", lambda lease: self.cluster.revoke("a", lease.claim_id), once_for="x")
            self.assertIn("may run again", "".join(logs.output))


class WorkTests(ClientTest):
    def setUp(self):
        super().setUp()
        self.tasks, self.log = AsyncClient(self.endpoint), mock.Mock()
        self.patch(_runtime.current_runtime(), "log", self.log)
        self.patch(_work, "pause_after_failure", lambda *_: 0.0)

    def test_task_cannot_wait_for_the_block_around_its_event_loop(self):
        with self.client.lease("a"), self.assertRaisesRegex(LeaseholdError, "deadlock"):
            asyncio.run(self.tasks.acquire("a", wait=FOREVER))

    def test_pool_thread_can_wait_for_a_lease_that_it_has_entered_for_another_request(self):
        def wait_for_renewal():
            with self.lock:
                self.lock.wait_for(lambda: len(self.requests) >= count + 2, HANG)

        block = self.client.lease("a")
        contextvars.copy_context().run(block.__enter__)
        count = len(self.requests)
        with concurrent.futures.ThreadPoolExecutor() as pool, self.assertRaisesRegex(LeaseholdError, "stopped"):
            # A renewal after the acquire shows that the claim waits.
            pool.submit(lambda: (wait_for_renewal(), block.__exit__(None, None, None), self.client.close()))
            contextvars.copy_context().run(self.client.acquire, "a", wait=FOREVER)

    def check_wait_after_an_earlier_task_has_entered(self, submit):
        block, outcomes = self.client.lease("a"), queue.Queue()

        def wait():
            try:
                self.client.acquire("a", wait=FOREVER)
            except LeaseholdError as error:
                outcomes.put(error.code)

        submit(block.__enter__)
        submit(lambda: outcomes.put(len(self.requests)))
        count = outcomes.get(timeout=HANG)
        submit(wait)
        with self.lock:
            # The request after the acquire is a renewal, or the release after a deadlock.
            self.lock.wait_for(lambda: len(self.requests) >= count + 2, HANG)
        block.__exit__(None, None, None)
        self.client.close()
        self.assertEqual(outcomes.get(timeout=HANG), "stopped")

    def test_pool_thread_with_one_context_is_no_caller(self):
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            self.check_wait_after_an_earlier_task_has_entered(pool.submit)

    def test_pool_thread_with_one_frame_is_no_caller(self):
        with multiprocessing.pool.ThreadPool(1) as pool:
            self.check_wait_after_an_earlier_task_has_entered(pool.apply_async)

    def test_block_keeps_no_frame_after_its_end(self):
        def work():
            variable = threading.Event()
            with block:
                return weakref.ref(variable)

        block = self.client.lease("a")
        self.assertIsNone(work()())

    @in_loop
    async def test_close_waits_in_a_task_that_has_inherited_the_context_of_the_work(self):
        async with self.tasks.lease("a", grace=HANG) as lease:
            closing = asyncio.create_task(self.tasks.close())
            await lease.stopping.wait()
            await lease.save("last")
            self.assertFalse(closing.done())
        await closing

    @in_loop
    async def test_work_can_await_a_close_on_another_thread(self):
        async with self.client.lease("a", grace=HANG) as lease:
            await asyncio.to_thread(self.client.close)
            lease.check()

    def test_exit_policy_acts_once_before_the_release_and_the_end_of_the_block(self):
        exits = queue.Queue()
        self.patch(_exit, "exit_process", lambda error: exits.put((error.name, list(self.cluster.executed))))
        with self.assertRaises(LeaseLostError), self.client.leases(["a", "b"], on_loss=_exit.exit_process):
            # The thread of the client sleeps, so the end of the block notices the loss.
            self.now += 15
        self.assertEqual((exits.get_nowait(), exits.empty()), (("a", ["acquire"] * 2), True))

    def test_policy_acts_at_a_loss_that_only_the_release_reveals(self):
        losses = queue.Queue()
        with self.assertRaises(LeaseLostError), self.client.lease("a", on_loss=losses.put) as lease:
            self.cluster.revoke("a", lease.claim_id)
        self.assertEqual(losses.get(timeout=HANG).reason, "revoked")

    def test_work_cannot_wait_for_its_own_partition(self):
        with self.assertRaisesRegex(LeaseholdError, "deadlock"):
            self.client.run_partitions("g", 1, lambda own: self.client.acquire(own.name, wait=FOREVER), on_error="stop")

    def test_workers_that_close_the_client_do_not_wait_for_each_other(self):
        barrier = threading.Barrier(2)
        self.client.run_partitions("g", 2, lambda _: (barrier.wait(HANG), self.client.close()))
        self.wait_for_claims(0)

    def test_hang_after_close_does_not_fail_a_leader_that_stops_at_errors(self):
        def body(lease):
            self.client.close()
            lease.lost.wait(HANG)
            self.advance(1)
            return losses.get(timeout=HANG)

        losses = queue.Queue()
        self.assertIsNone(self.client.lead("a", body, grace=1e-300, on_error="stop", on_loss=losses.put))

    @in_loop
    async def test_task_that_is_cancelled_at_the_end_of_its_grace_is_only_stopped(self):
        with self.assertRaises(LeaseholdError) as caught:
            async with self.tasks.lease("a", grace=1e-300):
                await self.tasks.close()
                await forever()
        self.assertEqual((caught.exception.code, self.cluster.live()), ("stopped", []))

    def test_end_of_a_save_counts_as_progress(self):
        with self.client.lease("a") as lease:
            with mock.patch.object(lease._session, "perform", lambda _: setattr(lease._hold, "progress_at", 0)):
                lease.save("slow")
            self.assertGreater(lease._hold.progress_at, 0)

    def test_lease_without_a_block_outlives_its_object_and_can_be_released_by_another_thread(self):
        token = self.client.acquire("a").token
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(self.client.acquire("b").release).result()
        self.assertEqual([claim.token for claim in self.cluster.live()], [token])

    def test_job_that_the_program_has_stopped_is_no_success(self):
        with self.assertRaisesRegex(LeaseholdError, "no success"):
            self.client.run_job("a", lambda lease: lease.stopping.set(), once_for="x")
        self.assertEqual(self.client.run_job("a", lambda lease: lease.occurrence, once_for="x").value, "x")
        self.assertEqual([claim.has_succeeded for claim in self.cluster.claims.values()], [False, True])

    def test_success_is_recorded_if_a_timer_releases_the_lease_before_the_block_does(self):
        def close_claim(hold):
            self.client._session().perform(lambda core, ticket, now: core.claims.close(hold.claims[0], ticket, now))

        self.patch(_blocks, "wake_listeners", close_claim)
        self.client.run_job("a", lambda _: None, once_for="x")
        self.assertEqual([claim.has_succeeded for claim in self.cluster.claims.values()], [True])

    def test_success_that_cannot_be_recorded_is_a_warning(self):
        self.assertTrue(
            self.client.run_job("a", lambda lease: self.cluster.revoke("a", lease.claim_id), once_for="x").ran
        )
        self.assertIn("may run again", str(self.log.mock_calls))

    @in_loop
    async def test_leader_logs_each_failure_and_runs_again_also_after_a_stray_cancellation(self):
        errors = [asyncio.CancelledError(), ValueError()]

        async def body(_):
            if errors:
                raise errors.pop()
            return "result"

        self.assertEqual(await self.tasks.lead("a", body), "result")
        self.assertEqual(str(self.log.mock_calls).count("the work of a failed"), 2)

    @counts_cancellations
    @in_loop
    async def test_error_in_a_task_group_is_a_failure_and_no_cancellation(self):
        async def body(_):
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(step())
            return "result"

        step = mock.AsyncMock(side_effect=[ValueError, None, ValueError])
        self.assertEqual(await self.tasks.lead("a", body), "result")
        with self.assertRaisesRegex(Exception, "TaskGroup"):
            await self.tasks.run_partitions("g", 1, body, on_error="stop")

    @in_loop
    async def test_cancelled_call_lets_its_work_finish_and_records_no_success(self):
        async def body(lease):
            started.put_nowait(None)
            await lease.stopping.wait()
            await lease.save("last")

        started, client = asyncio.Queue(), self.tasks
        for call in (
            client.lead("a", body, grace=10),
            client.run_job("b", body, once_for="x", grace=10),
            client.run_partitions("g", 1, body, grace=10),
        ):
            task = asyncio.create_task(call)
            await started.get()
            task.cancel()
            await asyncio.wait([task])
            self.assertTrue(task.cancelled())
        self.assertEqual((list(self.cluster.records), self.cluster.live()), (["a", "b", "g/0"], []))
        self.assertFalse(any(claim.has_succeeded for claim in self.cluster.claims.values()))

    @in_loop
    async def test_job_that_catches_its_interruption_fails(self):
        async def body(_):
            with contextlib.suppress(asyncio.CancelledError):
                await self.tasks.close()
                await forever()

        with self.assertRaisesRegex(LeaseholdError, "no success"):
            await self.tasks.run_job("a", body, once_for="x")

    @in_loop
    async def test_leader_that_transfers_its_lease_returns_its_result(self):
        async def body(lease):
            await lease.transfer(self.cluster.acquire("a", wait="forever").id)
            return lease.reason, lease.stopping.is_set()

        self.assertEqual(await self.tasks.lead("a", body), ("transferred", True))

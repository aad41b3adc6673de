"""The public API in an event loop. The client's clock stands still unless a test moves it."""

import asyncio
import functools
import itertools
import sys
import unittest

from leasehold import FOREVER, AsyncClient, LeaseholdError, LeaseLostError

from test_client import ClientTest

counts_cancellations = unittest.skipIf(sys.version_info < (3, 11), "needs Task.cancelling")


def in_loop(test):
    return lambda self: asyncio.run(test(self))


async def forever(*_):
    await asyncio.Event().wait()


class AsyncTests(ClientTest):
    def setUp(self):
        super().setUp()
        self.blocking, self.client = self.client, AsyncClient(self.endpoint)

    async def claims(self, count):
        await asyncio.to_thread(self.wait_for_claims, count)

    @in_loop
    async def test_loss_cancels_the_task_and_becomes_an_error(self):
        with self.assertRaises(LeaseLostError) as caught:
            async with self.client.lease("a"):
                self.advance(15)
                await forever()
        self.assertIsInstance(caught.exception.__cause__, asyncio.CancelledError)
        self.assertEqual(getattr(asyncio.current_task(), "cancelling", int)(), 0)

    @in_loop
    async def test_loss_in_a_blocked_loop_is_seen_at_once_and_cancels_nothing_after_the_block(self):
        with self.assertRaises(LeaseLostError):
            async with self.client.lease("a") as lease:
                self.advance(15)
                self.assertFalse(lease.is_held)
        await self.client.get("a")

    @in_loop
    async def test_loss_of_an_outer_lease_passes_through_an_inner_block(self):
        with self.assertRaisesRegex(LeaseLostError, "outer"):
            async with self.client.lease("outer"), self.client.lease("inner", ttl=600):
                self.advance(15)
                await forever()
        self.assertEqual(self.cluster.live("inner"), [])

    @in_loop
    async def test_renewals_go_on_while_the_loop_is_blocked(self):
        async with self.client.lease("a"):
            claim, renewed_until = self.cluster.live()[0], self.now + 20
            self.advance(6)
            with self.lock:
                self.assertTrue(self.lock.wait_for(lambda: claim.deadline > renewed_until, 30))

    @in_loop
    async def test_cancellation_during_a_loss_ends_the_campaign_even_if_the_work_catches_it(self):
        async def body(catches, _):
            self.advance(15)
            try:
                await forever()
            except asyncio.CancelledError:
                task.cancel()
                if not catches:
                    raise

        for catches in (False, True):
            task = asyncio.create_task(self.client.lead("a", functools.partial(body, catches)))
            await asyncio.wait([task])
            self.assertTrue(task.cancelled())

    @in_loop
    async def test_cancellations_at_any_await_leave_no_claim(self):
        async def work():
            async with self.client.leases([f"a{steps}", f"b{steps}"], wait=FOREVER) as (first, _):
                await first.save("x")

        for steps in itertools.count():
            task = asyncio.create_task(work())
            for _ in range(steps):
                await self.client.get("a")
            while task.cancel():
                await asyncio.sleep(0)
            await self.claims(0)
            if not task.cancelled():
                return task.result()

    @in_loop
    async def test_owner_is_the_task(self):
        async with self.client.lease("a"):
            with self.assertRaisesRegex(LeaseholdError, "deadlock"):
                await self.client.lead("a", forever)
            # A blocking wait would stop the task that holds the lease.
            self.assertRaisesRegex(LeaseholdError, "deadlock", self.blocking.lead, "a", self.fail)
            other = asyncio.create_task(self.client.lead("a", forever))
            await self.claims(2)
            await self.client.get("a")
            other.cancel()
            await asyncio.wait([other])
            self.assertEqual((other.cancelled(), len(self.cluster.live())), (True, 1))

    @in_loop
    async def test_lead_continues_after_a_loss(self):
        async def body(lease):
            tokens.append(lease.token)
            if len(tokens) == 1:
                self.advance(20)
                await forever()
            return len(tokens)

        tokens = []
        self.assertEqual(await self.client.lead("a", body), 2)

    @in_loop
    async def test_close_ends_all_tasks_and_their_work_can_still_save(self):
        async def body(lease):
            try:
                started.put_nowait(None)
                await forever()
            finally:
                await lease.save("last")

        async def member():
            async with self.client.register("service"):
                await forever()

        started = asyncio.Queue()
        calls = [self.client.lead("a", body), self.client.run_partitions("g", 1, body), member()]
        results = asyncio.gather(*calls, return_exceptions=True)
        await started.get(), await started.get()
        await self.client.close()
        self.assertEqual([result and result.code for result in await results], [None, None, "stopped"])
        self.assertEqual((sorted(self.cluster.records), self.cluster.live()), (["a", "g/0"], []))

    @counts_cancellations
    @in_loop
    async def test_close_during_a_timeout_of_the_work_still_ends_that_work(self):
        async def body(_):
            try:
                async with asyncio.timeout(0):
                    try:
                        await forever()
                    finally:
                        await self.client.close()
            except TimeoutError:
                await forever()

        self.assertIsNone(await asyncio.wait_for(self.client.lead("a", body), 10))

    @in_loop
    async def test_partition_refuses_work_that_would_outlive_its_lease(self):
        async def body(_):
            return asyncio.get_running_loop().create_future()

        with self.assertRaises(TypeError):
            await asyncio.wait_for(self.client.run_partitions("g", 1, body), 10)

    @in_loop
    async def test_cancelled_first_step_does_not_end_a_watch(self):
        watch = self.client.watch()
        for _ in range(2):
            step = asyncio.ensure_future(watch.__anext__())
            await asyncio.sleep(0)
            step.cancel()
            await asyncio.wait([step])
            self.assertTrue(step.cancelled())

    @in_loop
    async def test_decorator_holds_the_lease_during_a_coroutine(self):
        async def count():
            await asyncio.sleep(0)
            return len(self.cluster.live())

        for client in (self.client, self.blocking):
            self.assertEqual((await client.lease("a")(count)(), self.cluster.live()), (1, []))

    @in_loop
    async def test_blocking_uses_are_refused(self):
        self.assertRaisesRegex(TypeError, "async with", self.client.lease("a").__enter__)
        self.assertRaisesRegex(TypeError, "async for", next, self.client.watch())
        self.assertRaisesRegex(TypeError, "async def", self.client.lease("a"), print)
        with self.assertRaisesRegex(TypeError, "async def"):
            await self.client.lead("a", id)

"""A release waits for the executor calls that were cancelled with its block."""

import asyncio
import concurrent.futures
import contextlib
import gc
import multiprocessing
import os
import pickle
import queue
import threading
from typing import Any, Awaitable, Callable
from unittest import mock

from leasehold import FOREVER, AsyncClient, LeaseholdError, LeaseLostError, _leftovers, _runtime, _work

from test_asyncio import counts_cancellations, forever, in_loop
from test_client import HANG, ClientTest


class LeftoverTest(ClientTest):
    def setUp(self) -> None:
        super().setUp()
        self.client, self.log = AsyncClient(self.endpoint), mock.Mock()
        self.patch(_runtime.current_runtime(), "log", self.log)
        self.started, self.may_return = threading.Event(), threading.Event()

    def step(self) -> None:
        self.started.set()
        self.may_return.wait(HANG)

    async def work(self, lease: Any = None) -> None:
        self.lease = lease
        await asyncio.to_thread(self.step)

    async def until(self, condition: Callable[[], object]) -> None:
        while not condition():
            await asyncio.sleep(0.001)

    async def start(self, call: Awaitable[Any]) -> asyncio.Future[Any]:
        task = asyncio.ensure_future(call)
        await self.until(self.started.is_set)
        return task

    async def start_block(self, body: Any = None, names: str = "a", **options: Any) -> asyncio.Future[Any]:
        async def block() -> None:
            async with self.client.leases(list(names), **options) as leases:
                await (body or self.work)(leases[0])

        return await self.start(block())

    async def cancel(self, task: asyncio.Future[Any]) -> None:
        task.cancel()
        await asyncio.wait([task])
        self.assertTrue(task.cancelled())

    async def pass_time(self, seconds: int) -> None:
        """Moves the clock in steps, and lets the client handle each."""
        for _ in range(seconds):
            self.advance(1)
            for _ in range(2):
                await AsyncClient(self.endpoint).get("a")

    async def check_held_until_return(self, names: str = "a") -> None:
        gc.collect()
        await self.pass_time(20)
        self.assertEqual([claim.name for claim in self.cluster.live() if claim.token], list(names))
        self.may_return.set()
        await self.until(lambda: not self.cluster.live())

    async def keep_time_running(self) -> None:
        while True:
            self.advance(0.1)
            await asyncio.sleep(0.01)


class ExecutorCallTests(LeftoverTest):
    @in_loop
    async def test_block_ends_at_its_cancellation_and_only_the_release_waits(self) -> None:
        await self.cancel(await self.start_block())
        self.assertEqual((self.lease.reason, self.lease.stopping.is_set(), self.lease.valid_for), ("released", True, 0))
        with self.assertRaises(LeaseLostError):
            await self.lease.save("late")
        await self.check_held_until_return()
        self.assertEqual([claim.reason for claim in self.cluster.claims.values()], ["released"])

    @in_loop
    async def test_close_waits_until_the_call_is_overdue(self) -> None:
        losses: queue.Queue[LeaseLostError] = queue.Queue()
        task = await self.start_block(on_loss=losses.put)
        closing = asyncio.create_task(self.client.close())
        with self.assertRaisesRegex(LeaseholdError, "stopped"):
            await task
        await self.pass_time(9)
        self.assertEqual((closing.done(), self.log.add.mock_calls), (False, []))
        await self.pass_time(1)
        await closing
        self.assertEqual(losses.get(timeout=HANG).reason, "hung")
        self.assertIn("overdue", str(self.log.add.mock_calls))
        await self.check_held_until_return()

    @in_loop
    async def test_task_of_the_block_waits_in_close_and_for_the_same_lease(self) -> None:
        async def leave_call() -> None:
            self.started.clear()
            self.may_return.clear()
            with contextlib.suppress(KeyError):
                async with self.client.lease("a"):
                    (await self.start(asyncio.get_running_loop().run_in_executor(None, self.step))).cancel()
                    raise KeyError
            asyncio.get_running_loop().call_later(0.05, self.may_return.set)

        await leave_call()
        clock = asyncio.create_task(self.keep_time_running())
        async with self.client.lease("a", wait=FOREVER):
            self.assertTrue(self.may_return.is_set())
        await self.cancel(clock)
        await leave_call()
        await self.client.close()
        self.assertEqual((self.may_return.is_set(), self.cluster.live()), (True, []))

    @in_loop
    async def test_progress_timeout_lets_the_lease_expire(self) -> None:
        await self.cancel(await self.start_block(progress_timeout=12))
        await self.pass_time(30)
        self.assertEqual([claim.reason for claim in self.cluster.claims.values()], ["expired"])
        self.may_return.set()

    @in_loop
    async def test_loss_of_one_lease_keeps_the_others(self) -> None:
        task = await self.start_block(names="ab")
        self.cluster.live("a")[0].reason = "revoked"
        await self.pass_time(6)
        with self.assertRaisesRegex(LeaseLostError, "revoked"):
            await task
        await self.check_held_until_return("b")

    @in_loop
    async def test_added_time_makes_no_call_overdue(self) -> None:
        task = await self.start_block()
        self.cluster.revoke_with_grace("a", 600)
        await self.pass_time(6)
        with self.assertRaisesRegex(LeaseLostError, "revoked"):
            await task
        await self.check_held_until_return()
        await self.until(lambda: self.log.add.mock_calls)
        self.assertEqual(["revoked" in str(call) for call in self.log.add.mock_calls], [True])

    @counts_cancellations
    @in_loop
    async def test_nested_blocks_wait_for_the_call_of_a_child_task(self) -> None:
        async def body(_: Any) -> None:
            async with self.client.lease("b"), asyncio.TaskGroup() as tasks:
                tasks.create_task(self.work())

        await self.cancel(await self.start_block(body))
        await self.check_held_until_return("ab")

    @in_loop
    async def test_call_in_an_own_executor_counts_and_a_queued_call_never_starts(self) -> None:
        async def body(executor: Any) -> None:
            loop = asyncio.get_running_loop()
            await asyncio.gather(loop.run_in_executor(executor, self.step), loop.run_in_executor(executor, queued))

        queued, pool = mock.Mock(), concurrent.futures.ThreadPoolExecutor(1)
        asyncio.get_running_loop().set_default_executor(pool)
        for executor in (pool, None):
            self.started.clear()
            self.may_return.clear()
            await self.cancel(await self.start_block(lambda _: body(executor)))
            await self.check_held_until_return()
        await asyncio.to_thread(queued.assert_not_called)

    @in_loop
    async def test_queued_call_and_calls_of_others_delay_nothing(self) -> None:
        asyncio.get_running_loop().set_default_executor(concurrent.futures.ThreadPoolExecutor(1))
        other = await self.start(self.work())
        task = await self.start_block()
        await self.until(lambda: self.lease)
        await self.cancel(other)
        await self.cancel(task)
        self.assertEqual((self.cluster.live(), self.lease._hold.executor_calls), ([], {}))
        self.may_return.set()

    @in_loop
    async def test_timeout_delays_the_release_only_if_it_ends_the_block(self) -> None:
        async def time_out(_: Any) -> None:
            self.started.clear()
            await asyncio.wait_for(await self.start(self.work()), 0)

        async def handle_timeout(_: Any) -> None:
            with contextlib.suppress(asyncio.TimeoutError):
                await time_out(None)

        await self.client.run_job("job", handle_timeout, once_for="x")
        self.assertEqual([claim.has_succeeded for claim in self.cluster.claims.values()], [True])
        with self.assertRaises(asyncio.TimeoutError):
            await self.client.run_job("a", time_out, once_for="x")
        await self.check_held_until_return()

    async def check_no_second_attempt(self, name: str, call: Callable[[Any], Awaitable[Any]]) -> None:
        async def body(_: Any) -> None:
            attempts.append(self.may_return.is_set())
            await self.work()
            await forever()

        attempts: list[bool] = []
        clock = asyncio.create_task(self.keep_time_running())
        task = await self.start(call(body))
        await self.cancel(clock)
        self.cluster.live(name)[0].reason = "revoked"
        await self.pass_time(30)
        self.may_return.set()
        while len(attempts) < 2:
            await self.pass_time(1)
        self.assertEqual(attempts, [False, True])
        await self.cancel(task)

    @in_loop
    async def test_leader_starts_no_second_attempt_beside_the_call(self) -> None:
        await self.check_no_second_attempt("a", lambda body: self.client.lead("a", body))

    @in_loop
    async def test_partition_starts_no_second_attempt_beside_the_call(self) -> None:
        await self.check_no_second_attempt("g/0", lambda body: self.client.run_partitions("g", 1, body))

    @in_loop
    async def test_close_ends_a_leader_that_waits_for_its_earlier_attempt(self) -> None:
        async def body(_: Any) -> None:
            await asyncio.wait_for(await self.start(self.work()), 0)

        self.patch(_work, "pause_after_failure", lambda *_: 0.0)
        task = await self.start(self.client.lead("a", body))
        await self.until(lambda: self.log.add.mock_calls)
        closing = asyncio.create_task(self.client.close())
        self.assertIsNone(await task)
        await self.check_held_until_return()
        await closing

    def test_release_needs_no_event_loop(self) -> None:
        async def main() -> None:
            await self.start_block(lambda _: asyncio.get_running_loop().run_in_executor(pool, self.step))

        with concurrent.futures.ThreadPoolExecutor() as pool:
            asyncio.run(main())
            asyncio.run(self.check_held_until_return())

    @in_loop
    async def test_other_users_of_the_loop_notice_nothing(self) -> None:
        loop = asyncio.get_running_loop()
        loop.set_debug(True)
        earlier = loop.run_in_executor = mock.Mock(wraps=loop.run_in_executor)
        async with self.client.lease("a") as lease, self.client.lease("b"):
            self.assertEqual(await loop.run_in_executor(None, divmod, 7, 2), (3, 1))
            self.assertRaisesRegex(TypeError, "coroutines", loop.run_in_executor, None, forever)
            with self.assertRaises(ZeroDivisionError):
                await asyncio.to_thread(divmod, 1, 0)
            with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
                self.assertNotEqual(await loop.run_in_executor(pool, os.getpid), os.getpid())
            self.assertEqual((lease._hold.executor_calls, earlier.call_count), ({}, 4))
        await loop.run_in_executor(executor=None, func=int)
        earlier.assert_called_with(None, int)

    def test_default_executor_can_pickle_a_recorded_function(self) -> None:
        self.assertEqual(pickle.loads(pickle.dumps(_leftovers._RecordingFunction(divmod)))(7, 2), (3, 1))

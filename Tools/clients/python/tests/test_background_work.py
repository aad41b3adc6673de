"""A release waits at most 10 s for child processes, and for executor calls that were not cancelled."""

import asyncio
import concurrent.futures
import contextlib
import gc
import os
import subprocess
from typing import Any, Awaitable, Callable
from unittest import mock

from leasehold import AsyncClient, LeaseholdError, LeaseLostError, _leftovers

from test_asyncio import forever, in_loop
from test_executor_calls import LeftoverTest


class BackgroundWorkTests(LeftoverTest):
    def setUp(self) -> None:
        super().setUp()
        self.children: list[asyncio.subprocess.Process] = []

    async def start_child(self) -> None:
        """Starts a child that runs until its input is closed."""
        self.children.append(await asyncio.create_subprocess_exec("cat", "-u", stdin=subprocess.PIPE))

    async def await_child(self, lease: Any = None) -> None:
        self.lease = lease
        await self.start_child()
        self.started.set()
        await self.children[-1].wait()

    async def leave_call(self) -> None:
        await self.start(self.work())

    async def end_work(self) -> None:
        """Returns when all threads and children have ended, so that the next step of the clock shows that."""
        self.may_return.set()
        await asyncio.get_running_loop().shutdown_default_executor()
        for child in self.children:
            self.assertIsNone(child.returncode, "the client has ended a child")
            child.stdin.close()
            self.assertEqual(await child.wait(), 0)

    def held(self) -> str:
        return "".join(claim.name for claim in self.cluster.live() if claim.token)

    def warnings(self) -> list[str]:
        return [call.args[1] for call in self.log.add.mock_calls]

    async def check_held_until_end(self, names: str = "a") -> None:
        gc.collect()
        await self.pass_time(3)
        self.assertEqual(self.held(), names)
        await self.end_work()
        await self.pass_time(1)
        await self.until(lambda: not self.held())
        self.assertEqual(self.warnings(), [])

    async def check_released_after_ten_seconds(self, name: str = "a") -> str:
        """Returns the only warning."""
        (claim,) = self.cluster.live(name)
        await self.pass_time(9)
        self.assertEqual((claim.reason, self.warnings()), (None, []))
        await self.pass_time(1)
        await self.until(lambda: claim.reason and self.warnings())
        (warning,) = self.warnings()
        self.assertEqual(claim.reason, "released")
        self.assertIn(f'releasing "{name}"', warning)
        return warning

    @in_loop
    async def test_failed_gather_waits_for_the_thread_of_its_other_branch(self) -> None:
        async def fail() -> None:
            await self.until(self.started.is_set)
            raise KeyError

        with self.assertRaises(KeyError):
            async with self.client.lease("a"):
                await asyncio.gather(self.work(), fail())
        await self.check_held_until_end()

    @in_loop
    async def test_cancellation_waits_for_a_shielded_call(self) -> None:
        await self.cancel(await self.start_block(lambda _: asyncio.shield(self.work())))
        await self.check_held_until_end()

    @in_loop
    async def test_error_waits_for_a_queued_call_but_not_for_a_later_one(self) -> None:
        loop = asyncio.get_running_loop()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            await self.start(loop.run_in_executor(pool, self.step))
            with contextlib.suppress(KeyError):
                async with self.client.lease("a"):
                    loop.run_in_executor(pool, int)
                    raise KeyError
            later_call: concurrent.futures.Future[None] = concurrent.futures.Future()
            loop.run_in_executor(mock.Mock(submit=lambda _: later_call), int)
            queued_calls_done = loop.run_in_executor(pool, int)
            await self.pass_time(3)
            self.assertEqual(self.held(), "a")
            self.may_return.set()
            await queued_calls_done
        await self.pass_time(1)
        await self.until(lambda: not self.held())

    @in_loop
    async def test_cancellation_waits_for_a_child_in_all_blocks_around_it(self) -> None:
        async def body(_: Any) -> None:
            async with AsyncClient(self.endpoint).lease("b"):
                await self.await_child()

        await self.cancel(await self.start_block(body))
        await self.check_held_until_end("ab")

    @in_loop
    async def test_cancellation_counts_even_if_the_work_catches_it(self) -> None:
        async def body(_: Any) -> None:
            with contextlib.suppress(asyncio.CancelledError):
                await self.await_child()

        await self.cancel(await self.start(self.client.lead("a", body)))
        await self.check_held_until_end()

    @in_loop
    async def test_warning_names_the_work_without_its_arguments(self) -> None:
        async def body(_: Any) -> None:
            await self.start_child()
            self.children.append(await asyncio.create_subprocess_shell("KEY=secret cat", stdin=subprocess.PIPE))
            await asyncio.shield(self.work())

        await self.cancel(await self.start_block(body))
        warning = await self.check_released_after_ten_seconds()
        program, shell = (f"the child process {child.pid}" for child in self.children)
        self.assertIn(f": the executor call LeftoverTest.step, {program} (cat), {shell} (shell);", warning)
        await self.end_work()

    async def check_idle_helper_is_not_overdue(self, **options: Any) -> None:
        on_loss = mock.Mock()
        task = await self.start_block(self.await_child, on_loss=on_loss, **options)
        closing = asyncio.create_task(self.client.close())
        await self.until(self.lease.stopping.is_set)
        # The clock must not move before the client has handled `close`.
        await AsyncClient(self.endpoint).get("a")
        self.advance(options.get("grace", 0))
        with self.assertRaisesRegex(LeaseholdError, "stopped"):
            await task
        self.assertFalse(closing.done())
        await self.check_released_after_ten_seconds()
        await closing
        on_loss.assert_not_called()
        await self.end_work()

    @in_loop
    async def test_close_waits_for_an_idle_helper_that_neither_is_overdue_nor_hangs(self) -> None:
        await self.check_idle_helper_is_not_overdue(progress_timeout=5)

    @in_loop
    async def test_idle_helper_is_not_overdue_after_a_grace(self) -> None:
        await self.check_idle_helper_is_not_overdue(grace=2)

    @in_loop
    async def test_cancelled_call_outlasts_the_limit_of_a_child(self) -> None:
        async def body(_: Any) -> None:
            await self.start_child()
            await self.work()

        await self.cancel(await self.start_block(body))
        await self.check_held_until_return()
        await self.until(lambda: "(cat)" in self.warnings()[-1])
        await self.end_work()

    @in_loop
    async def test_loss_during_the_wait_calls_on_loss(self) -> None:
        on_loss = mock.Mock()
        await self.cancel(await self.start_block(self.await_child, on_loss=on_loss))
        self.cluster.live("a")[0].reason = "revoked"
        await self.pass_time(6)
        await self.until(lambda: on_loss.called)
        self.assertIsInstance(on_loss.call_args.args[0], LeaseLostError)
        await self.end_work()

    @in_loop
    async def test_return_waits_for_nothing_and_an_error_for_no_child(self) -> None:
        async with self.client.lease("a"):
            await self.start_child()
            await self.leave_call()
        with contextlib.suppress(KeyError):
            async with self.client.lease("b"):
                await self.start_child()
                raise KeyError
        self.assertEqual(self.held(), "")
        await self.end_work()

    @in_loop
    async def test_return_within_the_grace_waits_for_nothing(self) -> None:
        async def body(lease: Any) -> None:
            await self.start_child()
            await self.leave_call()
            await lease.stopping.wait()

        await self.cancel(await self.start(self.client.lead("a", body, grace=5)))
        self.assertEqual(self.held(), "")
        await self.end_work()

    @in_loop
    async def test_ended_children_and_children_of_others_delay_nothing(self) -> None:
        async def body(lease: Any) -> None:
            child = await asyncio.create_subprocess_exec("true")
            await child.wait()
            self.lease = lease
            self.started.set()
            await forever()

        task = await self.start_block(body)
        await self.start_child()
        await self.cancel(task)
        self.assertEqual(self.held(), "")
        await self.end_work()

    @in_loop
    async def test_long_block_forgets_its_ended_children(self) -> None:
        async with self.client.lease("a") as lease:
            for _ in range(3):
                await (await asyncio.create_subprocess_exec("true")).wait()
            self.assertEqual(len(lease._hold.children), 1)

    async def check_no_second_attempt(self, call: Callable[[Any], Awaitable[Any]]) -> None:
        async def body(_: Any) -> None:
            attempts.append(self.may_return.is_set())
            await self.leave_call()
            if len(attempts) == 1:
                raise KeyError
            await forever()

        attempts: list[bool] = []
        clock = asyncio.create_task(self.keep_time_running())
        task = await self.start(call(body))
        await self.cancel(clock)
        await self.until(self.warnings)
        await self.pass_time(3)
        self.may_return.set()
        while len(attempts) < 2:
            await self.pass_time(1)
        self.assertEqual(attempts, [False, True])
        await self.cancel(task)

    @in_loop
    async def test_leader_starts_no_second_attempt_beside_the_call(self) -> None:
        await self.check_no_second_attempt(lambda body: self.client.lead("a", body))

    @in_loop
    async def test_partition_starts_no_second_attempt_beside_the_call(self) -> None:
        await self.check_no_second_attempt(lambda body: self.client.run_partitions("g", 1, body))

    def test_end_of_a_child_is_seen_without_its_event_loop_and_leaves_its_status(self) -> None:
        transport = mock.Mock(get_returncode=lambda: None)
        with subprocess.Popen(["sh", "-c", "cat; exit 3"], stdin=subprocess.PIPE) as child:
            self.assertFalse(_leftovers._has_child_ended(child.pid, transport))
            child.stdin.close()
            if hasattr(os, "waitid"):
                os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
                self.assertTrue(_leftovers._has_child_ended(child.pid, transport))
        self.assertEqual(child.returncode, 3)
        self.assertTrue(_leftovers._has_child_ended(child.pid, transport))

    @in_loop
    async def test_other_users_of_the_loop_notice_nothing(self) -> None:
        loop = asyncio.get_running_loop()
        result = mock.Mock(), mock.Mock()
        earlier = loop.subprocess_shell = mock.AsyncMock(return_value=result)
        async with self.client.lease("a") as lease:
            self.assertEqual(await loop.subprocess_shell(None, cmd="true"), result)
            with self.assertRaises(FileNotFoundError):
                await asyncio.create_subprocess_exec("/missing")
            self.assertEqual(lease._hold.children, {})
        earlier.assert_awaited_once_with(None, cmd="true")

"""What users test their own work with."""

import asyncio
import concurrent.futures
import shutil
from unittest import mock

import pytest

import leasehold
from leasehold.testing import FakeAsyncLease, FakeLease, Server


def test_stopped_fake_can_save_and_a_lost_one_cannot():
    lease = FakeLease(record="1", number=3)
    assert isinstance(lease, leasehold.Partition) and (lease.record, lease.number) == (b"1", 3)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        sleeper = pool.submit(lease.stopping.wait, 30)
        lease.stop()
        assert sleeper.result() and not lease.lost.is_set()
    lease.save("2")
    lease.lose()
    with pytest.raises(leasehold.LeaseLostError):
        lease.save("3")
    assert (lease.record, lease.valid_for, lease.lost.is_set()) == (b"2", 0, True)


@pytest.mark.parametrize(
    "signal, grace, outcome", [("stop", 5, b"last"), ("stop", 0, "stopped"), ("lose", 0, "lost"), ("lose", 5, "lost")]
)
def test_fake_signals_a_task_like_a_real_lease(signal, grace, outcome):
    async def main():
        try:
            async with FakeAsyncLease(grace=grace) as lease:
                asyncio.get_running_loop().call_soon(getattr(lease, signal))
                await lease.stopping.wait(30)
                await lease.save("last")
        except leasehold.LeaseholdError as error:
            return error.code
        return lease.record

    assert asyncio.run(main()) == outcome


@pytest.mark.parametrize("kind, fake", [(leasehold.Partition, FakeLease), (leasehold.AsyncPartition, FakeAsyncLease)])
def test_autospec_has_all_public_members(kind, fake):
    double = mock.create_autospec(kind, instance=True)
    double.stopping.is_set.return_value = True
    assert [name for name in dir(fake()) if name[0] != "_" and not hasattr(double, name)] == ["lose", "stop", "value"]


@pytest.mark.parametrize("program, words", [("/missing", "pip install leasehold-server"), ("false", "not started")])
def test_server_that_cannot_start_says_why(program, words):
    with pytest.raises(RuntimeError, match=words):
        Server(program)


def test_server_of_the_wheel_is_found_outside_the_path(tmp_path, monkeypatch):
    metadata = tmp_path / "site-packages/leasehold_server-1.dist-info"
    metadata.mkdir(parents=True)
    (metadata / "RECORD").write_text("../leasehold,,\n")
    (tmp_path / "leasehold").symlink_to(shutil.which("false"))
    monkeypatch.syspath_prepend(metadata.parent)
    with pytest.raises(RuntimeError, match="site-packages/../leasehold dev"):
        Server()

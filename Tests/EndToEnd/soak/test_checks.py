"""Each check of the soak accepts a correct history, and fails after one change."""

import subprocess
import sys
import types

import pytest

from harness import processes
from harness.driver import Call, check_exclusion
from soak import checks
from soak.samples import take_sample

LEAKS = {
    "memory": "kept = b'x' * (16 << 20)",
    "descriptors": "kept = [open('/dev/null') for _ in range(40)]",
    "disk": "open('segment', 'wb', 0).write(bytes(2 << 20))",
}


def held(token, start, end, op="hold"):
    call = Call(None, {"op": op, "names": ["lock"]})
    call.record({"event": "started", "tokens": [token], "time": start})
    call.record({"event": "valid", "name": "lock", "time": end})
    return call


def tenures(*spans):
    return [held(*span).tenures[0] for span in spans]


def test_overlap_is_found():
    check_exclusion([types.SimpleNamespace(calls=[held(1, 0, 2), held(2, 2.01, 4)])])
    with pytest.raises(AssertionError, match="overlap"):
        check_exclusion([types.SimpleNamespace(calls=[held(1, 0, 2), held(2, 1.99, 4)])])


@pytest.mark.parametrize("token", [4, 5])
def test_token_that_does_not_increase_is_found(token):
    checks.check_token_order(tenures((6, 3, 4), (5, 0, 2)))
    with pytest.raises(AssertionError, match="follows 5"):
        checks.check_token_order(tenures((token, 3, 4), (5, 0, 2)))


@pytest.mark.parametrize(
    ("op", "event"),
    [
        ("hold", {"event": "interrupted", "reason": None}),
        ("hold", {"event": "done", "error": {"code": "lost"}}),
        ("partitions", {"event": "interrupted", "reason": "expired"}),
        ("partitions", {"event": "done"}),
    ],
)
def test_loss_is_found(op, event):
    calls = {op: held(1, 0, 2, op) for op in ("hold", "partitions")}
    calls["hold"].record({"event": "done"})
    calls["partitions"].record({"event": "interrupted", "name": "lock", "reason": None})
    checks.check_no_loss("swift", calls.values(), [calls["partitions"]])
    calls[op].record(event | {"name": "lock"})
    with pytest.raises(AssertionError, match="has lost|has ended"):
        checks.check_no_loss("swift", calls.values(), [calls["partitions"]])


def test_only_the_victim_of_a_fault_may_delay_a_handover_by_its_ttl():
    turns = tenures((1, 0, 2), (2, 17, 19), (3, 50, 52))
    checks.check_handovers(turns[:2], victims=turns)
    with pytest.raises(AssertionError, match="took 15.0 s"):
        checks.check_handovers(turns, victims=[])
    with pytest.raises(AssertionError, match="took 31.0 s"):
        checks.check_handovers(turns, victims=turns)


@pytest.mark.parametrize("times", [[], [120, 180], [60, 180], [60, 120]])
def test_stalled_client_is_found(times):
    checks.check_progress("turn", [60, 120, 180], 0, 240)
    with pytest.raises(AssertionError, match="no turn"):
        checks.check_progress("turn", times, 0, 240)


def test_slow_leak_is_found_below_the_cycle_of_snapshots():
    def samples(leak):
        return [{"disk": {"node 1": number % 12 / 6 + leak * number}} for number in range(180)]

    checks.check_no_growth(samples(0), "disk", "node 1")
    with pytest.raises(AssertionError, match="growth"):
        checks.check_no_growth(samples(0.02), "disk", "node 1")


@pytest.mark.parametrize("resource", LEAKS)
def test_leak_of_a_real_process_is_found(stage, resource):
    command = [sys.executable, "-Suc", "while True: exec(input()); print()"]
    process = processes.start(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=stage.directory)

    def sample_after(code):
        print(code, file=process.stdin, flush=True)
        process.stdout.readline()
        return take_sample([types.SimpleNamespace(id=1, pid=process.pid, data=stage.directory)], {})

    samples = [sample_after(code) for code in ("", "", "", LEAKS[resource])]
    (name,) = samples[0][resource]
    checks.check_no_growth(samples[:3], resource, name)
    with pytest.raises(AssertionError, match=f"growth of the {resource}"):
        checks.check_no_growth(samples, resource, name)

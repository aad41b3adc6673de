"""With `--record`, a stop spares the processes that the command's earlier steps have left running."""

import os
import pathlib
import signal

import pytest

from command_line.test_run_finished_work import WAIT, record_of, start
from harness import processes
from harness.cluster import Cluster
from harness.timing import wait_for
from programs.worker import identity

SAVE_AT_TERM = """trap 'printf new > "$LEASE_RECORD"; exit 0' TERM"""
#: The pipeline ends at once, and its compressor when the file `finish` appears.
FINISHED_BATCH = (
    f"seq 3 | tee >(echo $BASHPID > compressor; {WAIT}; cat > file) > /dev/null; until [ -s compressor ]; do sleep 0.01; done"
)
IDLE = "echo $$; while :; do sleep 0.05; done"
BATCHES = f"{SAVE_AT_TERM}; {FINISHED_BATCH}; {IDLE}"
LONG_GRACE = ["--record", "--ttl", "10m", "--grace", "4m"]
SHORT_GRACE = ["--record", "--ttl", "10m", "--grace", "1s"]
STOPS = {"signal": [], "max_hold": ["--max-hold", "2s"], "worker": ["--partitions", "1"]}


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "spared", nodes=1)
    cluster.start()
    return cluster


def stop_command(line, folder, stop, *flags, script=BATCHES):
    """Returns the runner and the name of its record, after the command itself has exited."""
    runner = start(line, folder, *flags, *STOPS[stop], script=script)
    command = int(runner.stdout.readline())
    if stop != "max_hold":
        runner.terminate()
    wait_for(lambda: identity(command) is None, 30, "the exit of the command")
    return runner, f"{folder.name}/0" if stop == "worker" else folder.name


@pytest.mark.parametrize(("stop", "status"), [("signal", 0), ("max_hold", 124), ("worker", 0)])
def test_compressor_of_an_earlier_batch_finishes_before_the_save(line, tmp_path, stop, status):
    runner, name = stop_command(line, tmp_path, stop, *LONG_GRACE)
    assert record_of(line, name) is None
    (tmp_path / "finish").touch()
    assert runner.wait(30) == status
    assert (tmp_path / "file").read_text() == "1\n2\n3\n"
    assert record_of(line, name) == "new"


@pytest.mark.parametrize(("stop", "status"), [("signal", -signal.SIGTERM), ("max_hold", 124), ("worker", 0)])
def test_nothing_is_saved_if_that_compressor_needs_a_signal(line, tmp_path, stop, status):
    runner, name = stop_command(line, tmp_path, stop, *SHORT_GRACE)
    assert runner.wait(30) == status
    assert record_of(line, name) is None
    compressor = int((tmp_path / "compressor").read_text())
    warning = next(text for text in runner.stderr if f"({compressor})" in text)
    assert "is not saved" in warning and "--kill-background" in warning


@pytest.mark.parametrize("stop", ["signal", "worker"])
def test_kill_background_spares_nothing(line, tmp_path, stop):
    runner, name = stop_command(line, tmp_path, stop, *LONG_GRACE, "--kill-background")
    assert runner.wait(30) == 0
    assert record_of(line, name) == "new"


def test_descendant_that_ignores_its_signal_does_not_prevent_the_save(line, tmp_path):
    script = f"""{SAVE_AT_TERM}; (trap '' TERM; echo $$; {WAIT}) & wait"""
    runner, name = stop_command(line, tmp_path, "worker", *SHORT_GRACE, script=script)
    assert runner.wait(30) == 0
    assert record_of(line, name) == "new"


def test_step_gets_its_signal_although_its_process_group_has_a_spared_process(line, tmp_path):
    script = f"{SAVE_AT_TERM}; {FINISHED_BATCH}; sh -c 'echo $PPID; exec sleep 600'"
    runner, name = stop_command(line, tmp_path, "worker", *LONG_GRACE, script=script)
    (tmp_path / "finish").touch()
    assert runner.wait(30) == 0
    assert (tmp_path / "file").exists() and record_of(line, name) == "new"


def test_spared_process_gets_its_signal_at_once_if_the_command_dies(line, tmp_path):
    runner, name = stop_command(line, tmp_path, "worker", *LONG_GRACE, script=f"{FINISHED_BATCH}; {IDLE}")
    assert runner.wait(30) == 0
    assert record_of(line, name) is None


def test_nothing_is_saved_if_a_supervisor_signals_the_spared_process(line, tmp_path):
    runner, name = stop_command(line, tmp_path, "worker", *LONG_GRACE)
    (guardian,) = processes.children_of(runner.pid)
    for process in (runner.pid, guardian, int((tmp_path / "compressor").read_text())):
        os.kill(process, signal.SIGTERM)
    assert runner.wait(30) == 0
    assert record_of(line, name) is None


@pytest.mark.parametrize(("stop", "status"), [("max_hold", -signal.SIGTERM), ("worker", 0)])
def test_nothing_is_saved_if_the_supervisor_reaches_the_guardian_last(line, tmp_path, stop, status):
    runner, name = stop_command(line, tmp_path, stop, *LONG_GRACE)
    # The runner has read the guardian's report once it has been idle.
    wait_for(lambda: pathlib.Path(f"/proc/{runner.pid}/stat").read_text().split()[2] == "S", 30, "an idle runner")
    for process in (runner.pid, int((tmp_path / "compressor").read_text())):
        os.kill(process, signal.SIGTERM)
    assert runner.wait(30) == status
    assert record_of(line, name) is None


def test_sleep_that_a_stopped_helper_leaves_behind_does_not_keep_a_log_open(line, tmp_path):
    helper = f"(sleep 600 & echo $$ >&3; {WAIT}) &"
    script = f"exec 3>&1 > >(cat > log); {SAVE_AT_TERM}; {helper} wait"
    runner, name = stop_command(line, tmp_path, "signal", *LONG_GRACE, script=script)
    (tmp_path / "finish").touch()
    assert runner.wait(30) == 0
    assert record_of(line, name) == "new"


def test_daemon_of_a_spared_process_gets_sigterm_with_it(line, tmp_path):
    daemon = f"""setsid -w sh -c 'trap "touch terminated; exit" TERM; echo $0; {WAIT}' $$"""
    runner, _ = stop_command(line, tmp_path, "worker", *LONG_GRACE, script=f"( ({daemon}; true) & ); {WAIT}")
    assert runner.wait(30) == 0
    assert (tmp_path / "terminated").exists()


def test_wrapper_that_dies_of_a_forwarded_signal_is_advised_to_exec(line, tmp_path):
    runner, name = stop_command(line, tmp_path, "signal", *LONG_GRACE, script="sh -c 'echo $PPID; exec tail -f /dev/null'; true")
    assert runner.wait(30) == -signal.SIGTERM
    assert "must exec its program" in runner.stderr.read()
    assert record_of(line, name) is None

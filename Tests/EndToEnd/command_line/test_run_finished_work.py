"""`leasehold run` reports success only for finished work, and starts no work that it cannot end."""

import os
import pathlib
import shutil
import signal
import subprocess

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.postgres import AS_NOBODY
from harness.timing import wait_for
from programs.worker import identity

#: Ends when the file `finish` appears.
WAIT = "until [ -e finish ]; do sleep 0.05; done"
#: Changes the record, and leaves a process behind whose name is known.
LEAVES_TAIL = 'printf new > "$LEASE_RECORD"; tail -f /dev/null & until grep -q tail /proc/$!/comm; do :; done; echo $!'
JOB = ["--once-for", "a", "--record"]


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "finished", nodes=1)
    cluster.start()
    return cluster


def start(line: CommandLine, folder: pathlib.Path, *flags: str, script: str) -> subprocess.Popen:
    """Runs a script of bash in a directory, under the lease that has the directory's name."""
    # The signals may be ignored, if the tests run in the background.
    words = ["env", "--default-signal", line.binary, "run", folder.name, *flags, "--", "bash", "-c", script]
    environment = line.environment | {"TMPDIR": str(folder)}
    return processes.start(words, cwd=folder, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def record_of(line: CommandLine, name: str) -> str | None:
    status, output, error = line.run("record", "get", name, "--raw")
    assert status in (0, 66), error
    return output if status == 0 else None


def check_job_has_failed(line: CommandLine, name: str) -> None:
    assert record_of(line, name) is None
    assert line.run("run", name, "--once-for", "a", "--wait", "20s", "--", "echo", "again")[:2] == (0, "again\n")


@pytest.mark.parametrize("prefix", ["", "timeout 600"], ids=["same_group", "other_group"])
def test_job_succeeds_only_after_its_slow_compressor(line, tmp_path, prefix):
    script = f"""seq 3 > >({prefix} sh -c '{WAIT}; cat > file'); printf new > "$LEASE_RECORD" """
    runner = start(line, tmp_path, *JOB, "--ttl", "10m", "--grace", "100ms", script=script)
    assert "waiting for" in runner.stderr.readline()
    lease = line.value(None, "get", tmp_path.name)
    assert lease["holders"] and not lease["last_success"]
    (tmp_path / "finish").touch()
    assert runner.wait(30) == 0
    assert (tmp_path / "file").read_text() == "1\n2\n3\n"
    assert record_of(line, tmp_path.name) == "new"
    assert line.value(None, "get", tmp_path.name)["last_success"]


@pytest.mark.parametrize(
    ("event", "status"),
    [("stop", -signal.SIGTERM), ("stop_of_all", -signal.SIGTERM), ("revocation", 79), ("killed_guardian", 137)],
)
def test_job_fails_if_the_wait_is_cut_short(line, tmp_path, event, status):
    # A holder learns of a revocation from its next renewal.
    ttl = "6s" if event == "revocation" else "10m"
    runner = start(line, tmp_path, *JOB, "--ttl", ttl, "--grace", "100ms", script=LEAVES_TAIL)
    tail = int(runner.stdout.readline())
    assert f"waiting for tail ({tail})" in runner.stderr.readline()
    (guardian,) = processes.children_of(runner.pid)
    if event == "stop":
        runner.terminate()
    elif event == "stop_of_all":
        # As systemd does. The runner is late, so the guardian sees only that the awaited process has ended.
        for pid, number in (runner.pid, signal.SIGSTOP), (runner.pid, signal.SIGTERM), (tail, signal.SIGTERM):
            os.kill(pid, number)
        wait_for(lambda: not processes.children_of(guardian), 30, "the end of all processes")
        runner.send_signal(signal.SIGCONT)
    elif event == "revocation":
        line.value(None, "revoke", tmp_path.name, "--now")
    else:
        os.kill(guardian, signal.SIGKILL)
    assert runner.wait(30) == status
    assert identity(tail) is None
    check_job_has_failed(line, tmp_path.name)


def test_checkpoint_is_saved_if_the_command_exits_before_the_runner_has_read_their_common_signal(line, tmp_path):
    script = """trap 'printf new > "$LEASE_RECORD"; exit 0' TERM; tail -f /dev/null & echo $$; wait"""
    runner = start(line, tmp_path, "--record", "--ttl", "10m", "--grace", "100ms", script=script)
    command = int(runner.stdout.readline())
    (guardian,) = processes.children_of(runner.pid)
    (tail,) = processes.children_of(command)
    runner.send_signal(signal.SIGSTOP)
    for process in (runner.pid, guardian, command):
        os.kill(process, signal.SIGTERM)
    assert "waiting for tail" in runner.stderr.readline()
    os.kill(tail, signal.SIGTERM)
    wait_for(lambda: not processes.children_of(guardian), 30, "the end of all processes")
    runner.send_signal(signal.SIGCONT)
    assert runner.wait(30) == 0
    assert record_of(line, tmp_path.name) == "new"


def test_nothing_is_awaited_after_ctrl_c(line, tmp_path):
    # The background processes of a script ignore Ctrl-C.
    script = """trap 'printf new > "$LEASE_RECORD"; exit 0' INT; tail -f /dev/null & echo started; wait"""
    words = ["setsid", "--ctty", "env", "--default-signal", line.binary, "run", tmp_path.name, "--record", "--ttl", "10m"]
    keyboard, terminal = os.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal, "rb") as source:
        runner = processes.start([*words, "--", "bash", "-c", script], env=line.environment, stdin=source, stdout=subprocess.PIPE)
        assert runner.stdout.readline() == b"started\n"
        keys.write(b"\x03")
        assert runner.wait(30) == 0
    assert record_of(line, tmp_path.name) == "new"


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_work_in_the_session_of_su_is_awaited_but_no_daemon(line, tmp_path):
    tmp_path.chmod(0o777)
    script = f"su nobody -s /bin/bash -c 'setsid sleep 600 & seq 3 > >({WAIT}; cat > file)'; true"
    runner = start(line, tmp_path, "--once-for", "a", "--grace", "100ms", script=script)
    assert "waiting for" in runner.stderr.readline()
    (tmp_path / "finish").touch()
    assert runner.wait(30) == 0
    assert (tmp_path / "file").read_text() == "1\n2\n3\n"


def test_job_fails_if_max_hold_ends_the_wait(line, tmp_path):
    runner = start(line, tmp_path, *JOB, "--max-hold", "2s", script=LEAVES_TAIL)
    assert runner.wait(30) == 124
    assert "because --max-hold was exceeded; the work is unfinished" in runner.stderr.read()
    check_job_has_failed(line, tmp_path.name)


@pytest.mark.nightly
def test_periodic_job_waits_for_one_period(line, tmp_path):
    runner = start(line, tmp_path, "--once-per", "1m", "--record", script=LEAVES_TAIL)
    with pytest.raises(subprocess.TimeoutExpired):
        runner.wait(55)
    assert runner.wait(30) == 124
    assert "one period" in (error := runner.stderr.read()) and "--kill-background" in error.splitlines()[-1]
    assert record_of(line, tmp_path.name) is None
    assert not line.value(None, "get", tmp_path.name)["last_success"]


def test_sleep_of_a_killed_watchdog_is_not_awaited_but_a_step_after_a_sleep_is(line, tmp_path):
    watchdog = "(sleep 600; kill $$) & until pgrep -x -P $! sleep; do :; done; kill $!"
    runner = start(line, tmp_path, *JOB, "--grace", "100ms", script=f"{watchdog}; (sleep 1; touch late) &")
    sleep = int(runner.stdout.readline())
    assert runner.wait(30) == 0
    assert identity(sleep) is None and (tmp_path / "late").exists()
    assert "terminated" not in runner.stderr.read()
    assert line.value(None, "get", tmp_path.name)["last_success"]


def test_warning_names_the_flag_that_treats_an_idle_helper_as_a_daemon(line, tmp_path):
    runner = start(line, tmp_path, "--grace", "100ms", script=LEAVES_TAIL.replace("printf new >", ":"))
    assert "--kill-background" in runner.stderr.readline()
    runner.terminate()
    runner.wait(30)
    runner = start(line, tmp_path, *JOB, "--grace", "100ms", "--kill-background", script=LEAVES_TAIL)
    tail = int(runner.stdout.readline())
    assert runner.wait(30) == 0
    assert identity(tail) is None and record_of(line, tmp_path.name) == "new"
    assert line.value(None, "get", tmp_path.name)["last_success"]


PARTITION = ["--partitions", "1", "--record", "--grace", "100ms"]


def test_batch_of_a_partition_fails_if_its_compressor_is_terminated(line, tmp_path):
    runner = start(line, tmp_path, *PARTITION, script=LEAVES_TAIL)
    assert "--kill-background" in next(text for text in runner.stderr if "is not saved" in text)
    name = f"{tmp_path.name}/0"
    tenures = wait_for(lambda: line.value(None, "history", name), 30, "the release")
    assert "background processes" in tenures[-1]["failure_reason"]
    runner.terminate()
    assert runner.wait(30) == 0
    assert record_of(line, name) is None


@pytest.mark.parametrize("event", ["stop", "stop_of_all"])
def test_batch_of_a_partition_is_not_saved_if_a_stop_ends_its_compressor(line, tmp_path, event):
    runner = start(line, tmp_path, *PARTITION[:3], "--ttl", "10m", "--grace", "4m", script=LEAVES_TAIL)
    tail = int(runner.stdout.readline())
    (guardian,) = processes.children_of(runner.pid)
    wait_for(lambda: list(processes.children_of(guardian)) == [tail], 30, "the exit of the command")
    if event == "stop":
        runner.terminate()
    else:
        for pid, number in (runner.pid, signal.SIGSTOP), (runner.pid, signal.SIGTERM), (tail, signal.SIGTERM):
            os.kill(pid, number)
        wait_for(lambda: not processes.children_of(guardian), 30, "the end of all processes")
        runner.send_signal(signal.SIGCONT)
    assert runner.wait(30) == 0
    assert record_of(line, f"{tmp_path.name}/0") is None


def test_checkpoint_of_a_partition_is_saved_after_a_signal_to_all_processes(line, tmp_path):
    script = """trap 'printf new > "$LEASE_RECORD"; exit 0' TERM; tail -f /dev/null & echo $$; wait"""
    runner = start(line, tmp_path, *PARTITION[:3], "--ttl", "10m", "--grace", "4m", script=script)
    command = int(runner.stdout.readline())
    (guardian,) = processes.children_of(runner.pid)
    (tail,) = processes.children_of(command)
    runner.send_signal(signal.SIGSTOP)
    for process in (runner.pid, guardian, command):
        os.kill(process, signal.SIGTERM)
    wait_for(lambda: identity(command) is None, 30, "the exit of the command")
    runner.send_signal(signal.SIGCONT)
    # The supervisor's signal reaches the last process only now.
    os.kill(tail, signal.SIGTERM)
    assert runner.wait(30) == 0
    assert record_of(line, f"{tmp_path.name}/0") == "new"


@pytest.mark.parametrize(
    ("flags", "script"), [(["--kill-background"], LEAVES_TAIL), ([], 'printf new > "$LEASE_RECORD"; setsid sleep 600 &')]
)
def test_batch_of_a_partition_is_saved_if_only_daemons_are_terminated(line, tmp_path, flags, script):
    runner = start(line, tmp_path, *PARTITION, *flags, script=script)
    wait_for(lambda: record_of(line, f"{tmp_path.name}/0") == "new", 30, "the record")
    runner.terminate()
    assert runner.wait(30) == 0


@pytest.mark.parametrize(("reader", "record"), [("cat", "new"), ("tail -f /dev/null", None)], ids=["finishes", "hangs"])
def test_revoked_command_saves_only_if_its_compressor_finishes(line, tmp_path, reader, record):
    trap = """trap 'echo last >&3; printf new > "$LEASE_RECORD"; exit 0' TERM"""
    script = f"exec 3> >({reader} > file); {trap}; echo started; {WAIT}"
    runner = start(line, tmp_path, "--record", "--ttl", "4s", "--grace", "1s", script=script)
    runner.stdout.readline()
    line.value(None, "revoke", tmp_path.name, "--grace", "10m")
    assert runner.wait(30) == 79
    assert record_of(line, tmp_path.name) == record
    assert (tmp_path / "file").read_text() == ("last\n" if record else "")
    assert not line.value(None, "get", tmp_path.name)["holders"]


@pytest.mark.nightly
def test_step_that_outlasts_the_grace_of_a_revocation_gets_sigterm_before_sigkill(line, tmp_path):
    step = f"""sh -c 'trap "touch terminated; exit 1" TERM; echo started; {WAIT}'"""
    runner = start(line, tmp_path, "--record", "--ttl", "4s", script=f'trap : TERM; {step}; printf new > "$LEASE_RECORD"')
    runner.stdout.readline()
    line.value(None, "revoke", tmp_path.name, "--grace", "8s")
    with pytest.raises(subprocess.TimeoutExpired):
        runner.wait(4)
    assert runner.wait(30) == 79
    assert (tmp_path / "terminated").exists() and record_of(line, tmp_path.name) is None


def test_revoked_command_that_gets_no_sigterm_can_finish_and_save(line, tmp_path):
    script = f'trap "touch terminated" TERM; echo started; {WAIT}; printf new > "$LEASE_RECORD"'
    runner = start(line, tmp_path, *JOB, "--ttl", "2s", "--on-lost", "kill", script=script)
    runner.stdout.readline()
    line.value(None, "revoke", tmp_path.name, "--grace", "10m")
    with pytest.raises(subprocess.TimeoutExpired):
        runner.wait(2.5)
    (tmp_path / "finish").touch()
    assert runner.wait(30) == 79
    lease = line.value(None, "get", tmp_path.name)
    assert not lease["holders"] and not lease["last_success"]
    assert record_of(line, tmp_path.name) == "new" and not (tmp_path / "terminated").exists()


def test_daemon_is_stopped_after_the_wait_and_does_not_fail_a_job(line, tmp_path):
    script = f"setsid sleep 600 & until grep -q sleep /proc/$!/comm; do :; done; echo $!; {WAIT} &"
    runner = start(line, tmp_path, *JOB, "--grace", "100ms", script=script)
    daemon = int(runner.stdout.readline())
    warning = runner.stderr.readline()
    assert "waiting for" in warning and f"({daemon})" not in warning
    assert identity(daemon)
    (tmp_path / "finish").touch()
    assert runner.wait(30) == 0
    assert f"terminated sleep ({daemon})" in runner.stderr.read()
    assert line.value(None, "get", tmp_path.name)["last_success"]


def test_nothing_is_awaited_after_a_failure(line, tmp_path):
    runner = start(line, tmp_path, *JOB, "--grace", "100ms", script=f"{LEAVES_TAIL}; exit 3")
    assert runner.wait(30) == 3
    assert "terminated tail" in runner.stderr.read()


def test_nothing_is_awaited_for_a_partition_without_a_record(line, tmp_path):
    runner = start(line, tmp_path, "--partitions", "1", "--grace", "100ms", script="tail -f /dev/null &")
    tenures = wait_for(lambda: line.value(None, "history", f"{tmp_path.name}/0"), 30, "the release")
    assert not tenures[-1]["failure_reason"]
    runner.terminate()
    assert runner.wait(30) == 0


def start_step(line: CommandLine, folder: pathlib.Path, *flags: str) -> tuple[subprocess.Popen, int, int]:
    """Returns the runner, the ID of the guardian, and the ID of the script's current step, which ignores TERM."""
    runner = start(line, folder, *flags, script="""sh -c 'trap "" TERM; echo $$; exec sleep 600'; echo done""")
    step = int(runner.stdout.readline())
    (guardian,) = processes.children_of(runner.pid)
    return runner, guardian, step


def test_arguments_of_the_guardian_name_neither_command_nor_lease(line, tmp_path):
    runner, guardian, _ = start_step(line, tmp_path)
    name, subcommand, *numbers = pathlib.Path(f"/proc/{guardian}/cmdline").read_text().split("\0")[:-1]
    assert (name, subcommand) == ("lease-guardian", "guard") and all(map(str.isdigit, numbers))
    runner.kill()


@pytest.mark.parametrize("flags", [[], ["--partitions", "1"]], ids=["lease", "partitions"])
def test_step_dies_if_runner_and_guardian_are_killed(line, tmp_path, flags):
    runner, guardian, step = start_step(line, tmp_path, "--ttl", "10m", *flags)
    # Stopped, the runner cannot react to the death of its guardian.
    runner.send_signal(signal.SIGSTOP)
    os.kill(guardian, signal.SIGKILL)
    runner.kill()
    wait_for(lambda: identity(step) is None, 30, "the end of the step")


# The step gets SIGKILL only a twentieth of the TTL before the next grant, so that delay is the rule.
@pytest.mark.alone
def test_step_dies_before_the_next_grant_if_runner_and_guardian_are_stopped(line, tmp_path):
    runner, guardian, step = start_step(line, tmp_path, "--ttl", "4s")
    for pid in runner.pid, guardian:
        os.kill(pid, signal.SIGSTOP)
    assert line.run("run", tmp_path.name, "--wait", "20s", "--", "test", "!", "-e", f"/proc/{step}")[0] == 0
    runner.send_signal(signal.SIGCONT)
    assert runner.wait(30) == 79


@pytest.mark.parametrize("script", ['rm "$LEASE_RECORD"', 'rm -r "${LEASE_RECORD%/*}"'], ids=["file", "directory"])
def test_missing_record_file_changes_nothing(line, tmp_path, script):
    line.value(None, "record", "put", tmp_path.name, "old", "--if-version", "0")
    runner = start(line, tmp_path, "--record", script=script)
    assert runner.wait(30) == 0
    assert "is missing" in runner.stderr.read()
    assert record_of(line, tmp_path.name) == "old"


def test_command_deletes_its_record_with_its_claim(line, tmp_path):
    line.value(None, "record", "put", tmp_path.name, "old", "--if-version", "0")
    script = f'{line.binary} record delete "$LEASE_NAME" --claim "$LEASE_CLAIM"'
    assert start(line, tmp_path, "--record", script=script).wait(30) == 0
    assert record_of(line, tmp_path.name) is None


@pytest.mark.skipif(not shutil.which("systemd-tmpfiles"), reason="needs systemd-tmpfiles")
@pytest.mark.parametrize("flags", [[], ["--partitions", "1"]], ids=["lease", "partitions"])
def test_cleaner_spares_the_record_file(line, tmp_path, flags):
    runner = start(line, tmp_path, "--record", *flags, script='echo "$LEASE_RECORD"; exec sleep 600')
    record = pathlib.Path(runner.stdout.readline().strip())
    other = tmp_path / "other" / "file"
    other.parent.mkdir()
    other.touch()
    # With an age of 0, everything in this directory is old.
    subprocess.run(["systemd-tmpfiles", "--clean", "-"], input=f"e {tmp_path} - - - 0", text=True, check=True)
    assert record.parent.parent == tmp_path and record.exists() and not other.exists()
    runner.terminate()
    runner.wait(30)


@pytest.mark.parametrize("program", ["sudo", "su", "runuser", "doas", "pkexec"])
def test_only_root_runs_a_command_that_changes_the_user(line, tmp_path, program):
    stand_in = tmp_path / program
    stand_in.symlink_to(shutil.which("true"))
    user = AS_NOBODY if os.geteuid() == 0 else []

    def run(prefix: list[str], *flags: str) -> tuple[int, str, str]:
        return processes.run([*prefix, line.binary, "run", tmp_path.name, *flags, "--", stand_in], 30, env=line.environment)

    status, _, error = run(user)
    assert status == 78 and f"Put {program} first: {program} " in error and "(processes_hidden)" in error, error
    assert run(user, "--allow-hidden")[0] == 0
    if os.geteuid() == 0:
        assert run([])[0] == 0

"""`leasehold run --partitions`: one command for each owned partition, and never two for the same one."""

import collections
import json
import os
import pathlib
import signal
import sys
import time

import pytest

from harness import paths, processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import milliseconds, percentile, say, wait_for
from programs.worker import identity

#: A command that ignores SIGTERM and starts a daemon. Both keep the lock of their partition until they have ended.
STUBBORN = """
    trap '' TERM
    exec 9> "lock-$LEASE_PARTITION"
    flock -n 9 || echo "overlap $LEASE_PARTITION $LEASE_TOKEN 0 0" >> events
    (setsid sleep 1000 &)
    echo "start $LEASE_PARTITION $LEASE_TOKEN $$ $PPID" >> events
    exec sleep 1000"""
SLEEPING = 'echo "start $LEASE_PARTITION $LEASE_TOKEN $$ 0" >> events; exec sleep 1000'
#: A command that fails while a file names its partition.
FRAGILE = """
    echo "start $LEASE_PARTITION $LEASE_TOKEN $$ 0" >> events
    while [ ! -e "fail-$LEASE_PARTITION" ]; do sleep 0.2; done
    exit 1"""
Event = collections.namedtuple("Event", "kind partition token first second")


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "partitions", nodes=1)
    cluster.start()
    return cluster


class Group:
    """Workers, oldest first, and the events that their commands report."""

    def __init__(self, stage, line, count, flags, command):
        self.directory, self.line, self.count = pathlib.Path(stage.directory), line, count
        self.name = self.directory.name
        self.words = [line.binary, "run", self.name, "--partitions", str(count), *flags.split()]
        self.command, self.workers, self.started = command, {}, 0
        (self.directory / "events").touch()

    def join(self):
        self.started += 1
        label = f"worker-{self.started}"
        with open(self.directory / "run.log", "ab") as log:
            self.workers[label] = processes.start(
                [*self.words, "--holder", label, "--", *self.command],
                stdout=log,
                stderr=log,
                cwd=self.directory,
                env=self.line.environment | {"TMPDIR": str(self.directory)},
            )
        return label

    def events(self, kind):
        rows = (row.split() for row in (self.directory / "events").read_text().split("\n")[:-1])
        return [Event(row[0], *map(int, row[1:])) for row in rows if row[0] == kind]

    def owners(self):
        """The label and the token of the holder of each partition."""
        status, output, _ = self.line.run("list", f"{self.name}/", "-o", "json")
        leases = {lease["name"].rsplit("/", 1)[1]: lease["holders"] for lease in (json.loads(output) if status == 0 else [])}
        return {
            int(name): (holders[0]["holder"], int(holders[0]["token"]))
            for name, holders in leases.items()
            if name.isdigit() and holders
        }

    def settle(self):
        """Waits until each worker runs the commands of its share. Returns the owners."""

        def settled():
            status, output, _ = self.line.run("partitions", self.name, "-o", "json")
            view = json.loads(output) if status == 0 else {"workers": []}
            if {worker["holder"]: worker["state"] for worker in view["workers"]} != dict.fromkeys(self.workers, "active"):
                return None
            labels, started = (
                {one["worker"]: one["holder"] for one in view["workers"]},
                {one.token for one in self.events("start")},
            )
            shares = [worker["owned_count"] for worker in view["workers"]]
            if max(shares) - min(shares) > 1 or any(one["state"] != "owned" for one in view["partitions"]):
                return None
            owners = {one["partition"]: (labels[one["owner"]], int(one["token"])) for one in view["partitions"]}
            return owners if all(token in started for _, token in owners.values()) else None

        owners = wait_for(settled, 60, f"even shares of {list(self.workers)}", interval=0.1)
        assert self.events("overlap") == [], "commands that ran beside another one of their partition"
        return owners

    def grow(self, workers):
        for _ in range(workers):
            self.join()
            owners = self.settle()
        return owners

    def kill(self, label, with_guardians):
        runner = self.workers.pop(label)
        runner.send_signal(signal.SIGSTOP)
        guardians = processes.children_of(runner.pid) if with_guardians else []
        # No process of a machine that loses its power sees the end of another one.
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for pid in (*guardians, runner.pid):
                os.kill(pid, number)

    def stop(self):
        for worker in self.workers.values():
            worker.terminate()
        assert [worker.wait(30) for worker in self.workers.values()] == [0] * len(self.workers), "exit status after SIGTERM"
        assert self.events("overlap") == [], "commands that ran beside another one of their partition"


def stubborn_group(stage, line, count, ttl="10m"):
    return Group(stage, line, count, f"--ttl {ttl} --grace 100ms", ["sh", "-c", STUBBORN])


def consumer_group(stage, cluster, count, flags):
    addresses = [node.http_address for node in cluster.nodes.values()]
    command = [sys.executable, "-S", paths.PROGRAMS / "partition_consumer.py", stage.directory, *addresses]
    return Group(stage, CommandLine(cluster.binary, cluster.endpoints), count, f"--record {flags}", command)


def check_counts(group):
    """Checks that each tenure has continued where the saved work of the one before had ended."""
    reported = {kind: {event.token: event.first for event in group.events(kind)} for kind in ("tried", "saved", "stop")}
    total = 0
    for partition in range(group.count):
        counts = dict(json.loads(group.line.value(None, "record", "get", f"{group.name}/{partition}")["content"]))
        offset = 0
        for start in (event for event in group.events("start") if event.partition == partition):
            assert start.first == offset, f"the first message of {start}"
            count = counts.pop(start.token, 0)
            if start.token in reported["stop"]:
                assert count == reported["stop"][start.token], f"the count after the graceful stop of {start}"
            else:
                assert reported["saved"].get(start.token, 0) <= count <= reported["tried"].get(start.token, 0), start
            offset += count
        assert counts == {}, "counts of tenures that never started"
        total += offset
    assert total > 0, "messages that were counted"
    return total


def report_pauses(group, moves):
    """Prints how long moves took. Each move is a partition, its old token and its new token."""
    stops, starts = ({event.token: event.second for event in group.events(kind)} for kind in ("stop", "start"))
    unowned, idle = [], []
    for partition, old, new in moves:
        tenures = {int(tenure["token"]): tenure for tenure in group.line.value(None, "history", f"{group.name}/{partition}")}
        unowned.append((tenures[new]["granted_at_ms"] - tenures[old]["ended_at_ms"]) / 1e3)
        idle.append((starts[new] - stops[old]) / 1e9)
    for what, times in (("without an owner", unowned), ("without work", idle)):
        say(f"a move leaves a partition {what} for {milliseconds(percentile(times, 0.5))}, at most {milliseconds(max(times))}")


@pytest.mark.parametrize(
    ("count", "workers"), [(6, 3), pytest.param(32, 8, marks=[pytest.mark.nightly, pytest.mark.timeout(900)])]
)
def test_workers_join_and_leave_with_the_fewest_moves_while_leaders_are_killed(stage, count, workers):
    cluster = Cluster(stage, "failing", http=True)
    cluster.start()
    group = consumer_group(stage, cluster, count, "--ttl 30s --grace 15s --timeout 30s")
    owners, moves, undisturbed = group.grow(1), 0, []
    for step in range(2 * (workers - 1)):
        starts, leaving = len(group.events("start")), None
        if step < workers - 1:
            label = group.join()
        else:
            label = list(group.workers)[step % len(group.workers)]
            leaving = group.workers.pop(label)
            leaving.terminate()
        killed = cluster.leader() if step % 2 == 1 else None
        if killed:
            # In turn, the failover meets the change of the members and the moves that follow it.
            time.sleep(1 if step % 4 == 3 and not leaving else 0)
            killed.kill()
        before, owners = owners, group.settle()
        moved = {partition for partition in owners if owners[partition] != before[partition]}
        needed = {partition for partition, (owner, _) in (before if leaving else owners).items() if owner == label}
        assert moved == needed, f"partitions that have moved for {label}"
        assert len(group.events("start")) - starts == len(needed), f"commands that were started for {label}"
        moves += len(moved)
        assert leaving is None or leaving.wait(60) == 0, "exit status after SIGTERM"
        if killed:
            killed.start()
            cluster.ready()
        else:
            undisturbed += [(partition, before[partition][1], owners[partition][1]) for partition in moved]
    group.stop()
    assert len(group.events("stop")) == len(group.events("start")), "commands that have stopped gracefully"
    say(f"{check_counts(group)} messages, {moves} moves")
    report_pauses(group, undisturbed)


@pytest.mark.nightly
@pytest.mark.alone
@pytest.mark.parametrize("fault", ["runner", "machine"])
def test_partitions_of_a_killed_worker_resume_within_its_ttl_and_a_second(stage, fault):
    cluster, ttl = Cluster(stage, "killed", http=True), 5
    cluster.start()
    group = consumer_group(stage, cluster, 32, f"--ttl {ttl}s")
    group.grow(8)
    began = time.monotonic_ns()
    group.kill("worker-3", with_guardians=fault == "machine")
    group.settle()
    took = (max(event.second for event in group.events("start")) - began) / 1e9
    say(f"killed {fault}, TTL {ttl} s: all partitions have resumed after {milliseconds(took)}")
    assert took <= ttl + 1
    group.stop()
    check_counts(group)


def test_killed_guardian_ends_only_the_processes_of_its_partition(stage, line):
    group = stubborn_group(stage, line, 3)
    before = group.grow(1)
    victim, *others = group.events("start")
    os.kill(victim.second, signal.SIGKILL)
    wait_for(lambda: len(group.events("start")) == 4, 30, "a new command for the partition")
    after = group.settle()
    assert [partition for partition in after if after[partition] != before[partition]] == [victim.partition]
    assert identity(victim.first) is None and all(identity(event.first) for event in others)
    group.stop()
    assert line.value(None, "list", f"{group.name}/") == []


def test_others_take_over_from_a_killed_runner_without_waiting_for_its_ttl(stage, line):
    group = stubborn_group(stage, line, 4)
    group.grow(2)
    group.workers.pop("worker-1").kill()
    group.settle()
    group.stop()


# A stubborn command gets SIGKILL only a twentieth of the TTL before the next grant, so that delay is the rule.
@pytest.mark.nightly
@pytest.mark.alone
def test_commands_of_a_stopped_runner_end_in_time_and_it_joins_again(stage, line):
    group = stubborn_group(stage, line, 4, ttl="4s")
    group.grow(2)
    runner = group.workers.pop("worker-1")
    runner.send_signal(signal.SIGSTOP)
    group.settle()
    runner.send_signal(signal.SIGCONT)
    group.workers["worker-1"] = runner
    group.settle()
    group.stop()


def test_runner_ends_the_command_of_a_stopped_guardian_during_an_outage(stage, cluster, line):
    group = stubborn_group(stage, line, 2, ttl="4s")
    group.grow(1)
    commands = group.events("start")
    os.kill(commands[0].second, signal.SIGSTOP)
    cluster.nodes[1].process.send_signal(signal.SIGSTOP)
    try:
        wait_for(lambda: not any(identity(event.first) for event in commands), 30, "the end of all commands")
    finally:
        cluster.nodes[1].process.send_signal(signal.SIGCONT)
    wait_for(lambda: len(group.events("start")) == 4, 30, "new commands")
    group.stop()


def test_command_that_ends_is_started_again_with_growing_pauses(stage, line):
    script = """echo "start $LEASE_PARTITION $LEASE_TOKEN $(wc -c < "$LEASE_RECORD") $(date +%s%N)" >> events
        printf x >> "$LEASE_RECORD"; [ "$(wc -l < events)" = 2 ]"""
    group = Group(stage, line, 1, "--ttl 10m --record", ["sh", "-c", script])
    group.join()
    wait_for(lambda: len(group.events("start")) >= 5, 30, "five runs")
    time.sleep(1)
    group.stop()
    starts = group.events("start")
    assert [event.first for event in starts[:5]] == [0, 0, 1, 1, 1], "only the record of the second run is saved"
    # The pauses are random, and soon up to 30 s long.
    assert sum(event.second - starts[0].second < 1e9 for event in starts) < 20, "runs in the first second"
    assert f"{group.name}/0 has ended: exited with code 1" in (group.directory / "run.log").read_text()


def test_partitions_of_a_machine_whose_command_fails_reach_another_worker(stage, line):
    group = Group(stage, line, 4, "--ttl 10m", ["sh", "-c", SLEEPING])
    before = group.grow(1)
    group.command = ["false"]
    group.join()
    wait_for(lambda: len(group.events("start")) >= 6, 60, "the return of the second worker's share")
    after = group.owners()
    assert [owner for owner, _ in after.values()] == ["worker-1"] * 4
    assert [after[0], after[1]] == [before[0], before[1]], "the share of the healthy worker"
    group.stop()


@pytest.mark.nightly
@pytest.mark.parametrize("failing", [[0], range(6)], ids=["one partition", "all partitions"])
def test_work_that_fails_everywhere_disturbs_no_other_and_resumes(stage, line, failing):
    group = Group(stage, line, 6, "--ttl 10m", ["sh", "-c", FRAGILE])
    before = group.grow(3)
    for number in failing:
        (group.directory / f"fail-{number}").touch()

    def declines():
        return [one["declines"] for one in line.value(None, "partitions", group.name)["partitions"]]

    wait_for(lambda: declines().count(3) == len(failing), 60, "the declines of all workers", interval=0.2)
    for number in failing:
        (group.directory / f"fail-{number}").unlink()
    after = wait_for(lambda: len(owners := group.owners()) == 6 and owners, 60, "all partitions", interval=0.2)
    assert [number for number in range(6) if after[number] != before[number]] == list(failing)
    group.stop()


@pytest.mark.nightly
@pytest.mark.timeout(240)
def test_worker_in_a_crash_loop_costs_one_share(stage, line):
    group = Group(stage, line, 24, "--ttl 15s", ["sh", "-c", SLEEPING])
    group.grow(3)
    working = []
    for _ in range(15):
        label = group.join()
        time.sleep(1.5)
        group.kill(label, with_guardians=True)
        time.sleep(0.5)
        working.append(sum(owner in group.workers for owner, _ in group.owners().values()))
    say(f"partitions of the healthy workers: {working}")
    assert min(working) >= 18
    group.stop()


@pytest.mark.nightly
@pytest.mark.alone
@pytest.mark.timeout(240)
def test_worker_with_256_partitions_stops_within_its_grace(stage, line):
    group = Group(stage, line, 256, "--grace 5s", ["sh", "-c", SLEEPING])
    group.grow(1)
    began = time.monotonic()
    group.stop()
    took = time.monotonic() - began
    say(f"256 commands have stopped after {milliseconds(took)}")
    assert took < 5 and (group.directory / "run.log").read_text() == "" and group.owners() == {}


def test_failure_of_a_command_that_stops_is_a_warning(stage, line):
    script = """[ $LEASE_PARTITION = 0 ] && trap 'exit 3' TERM
        echo "start $LEASE_PARTITION $LEASE_TOKEN $$ 0" >> events
        while :; do sleep 0.1; done"""
    group = Group(stage, line, 2, "--ttl 10m --grace 1m", ["sh", "-c", script])
    group.grow(1)
    group.stop()
    log = (group.directory / "run.log").read_text()
    assert f"{group.name}/0 has failed after TERM: exited with code 3" in log and f"{group.name}/1" not in log


def test_worker_stops_in_an_outage_without_waiting_for_its_timeout(stage, cluster, line):
    group = Group(stage, line, 2, "--ttl 10m --timeout 5m", ["sh", "-c", SLEEPING])
    group.grow(1)
    cluster.nodes[1].process.send_signal(signal.SIGSTOP)
    try:
        group.stop()
    finally:
        cluster.nodes[1].process.send_signal(signal.SIGCONT)


def test_commands_get_user_signals_and_no_input(stage, line):
    script = """report() { echo "$1 $LEASE_PARTITION $LEASE_TOKEN 0 0" >> events; }
        trap 'report signal' USR1 HUP
        [ /dev/stdin -ef /dev/null ] && report start
        while true; do sleep 0.1; done"""
    group = Group(stage, line, 2, "--ttl 10m", ["sh", "-c", script])
    group.words = ["sh", "-c", 'exec "$@" < events', "sh", *group.words]
    group.grow(1)
    group.workers["worker-1"].send_signal(signal.SIGUSR1)
    wait_for(lambda: len(group.events("signal")) == 2, 30, "the signal in both commands")
    group.workers["worker-1"].send_signal(signal.SIGHUP)
    wait_for(lambda: len(group.events("signal")) == 4, 30, "the reload in both commands")
    group.stop()


def test_worker_that_cannot_work_exits_and_disturbs_nobody(stage, line):
    group = stubborn_group(stage, line, 2)
    assert line.run("run", group.name, "--partitions", "2", "--ttl", "10m", "--", "/missing")[0] == 127
    before = group.grow(1)
    status, _, error = line.run("run", group.name, "--partitions", "3", "--", "true")
    assert status == 64 and "(partition_count_mismatch)" in error
    assert group.settle() == before
    group.stop()


def test_partition_that_is_used_as_a_service_does_not_end_the_worker(stage, line):
    group = Group(stage, line, 2, "", ["sleep", "1000"])
    stray = line.value(None, "acquire", f"{group.name}/1", "--capacity", "unlimited", "--ttl", "10m")
    label = group.join()
    wait_for(lambda: "retrying" in (group.directory / "run.log").read_text(), 30, "a warning")
    line.value(None, "release", stray["name"], "--claim", stray["claim"])
    wait_for(lambda: [owner for owner, _ in group.owners().values()] == [label] * 2, 30, "both partitions")
    group.stop()


@pytest.mark.nightly
def test_worker_outlasts_the_loss_of_the_majority(stage):
    cluster = Cluster(stage, "outage")
    cluster.start()
    group = Group(stage, CommandLine(cluster.binary, cluster.endpoints), 2, "--ttl 10m --timeout 1s", ["sleep", "1000"])
    label = group.join()
    before = wait_for(lambda: len(owners := group.owners()) == 2 and owners, 30, "both partitions")
    killed = cluster.running[:2]
    for node in killed:
        node.kill()
    wait_for(lambda: "retrying" in (group.directory / "run.log").read_text(), 30, "a warning")
    time.sleep(5)
    for node in killed:
        node.start()
    wait_for(lambda: group.owners() == before, 30, "the same tenures")
    assert group.workers[label].poll() is None
    group.stop()

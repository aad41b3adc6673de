"""The results of `leasehold crontab` under Debian's cron and its `crontab` program."""

import collections
import gzip
import os
import pathlib
import random
import signal

import pytest

from harness import packages, processes
from harness.cron import CLOCK_FILE, Machine, build_step_clock, occurrence_at, unix_time
from harness.crontabs import Comparison, adapted, draw_command, write_program
from harness.examples import example
from harness.timing import say, wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(600)]

MIDNIGHT = unix_time("2026-07-03T00:00Z")
VARIABLES = ["QUOTED = ' padded '", 'DOUBLE="it\'s"', "LITERAL=$HOME/%d # no comment", 'EMPTY=""', "LANG=C.UTF-8"]
LINES = [
    "probe a",
    "probe a one\ttwo   three  ",
    "probe a 'single  quotes' \"double  quotes\" ''",
    r"""probe a "it's" 'say "hi"' it\'s 'a'\''b'""",
    'probe a $WORDS "$WORDS" \'$WORDS\' "$QUOTED" "$DOUBLE" "$LITERAL" "${EMPTY-unset}"',
    'probe a "$0" "$#" "$SHELL" "$LOGNAME" "$PWD" ~',
    r"probe a $(date -u -d @0 +\%Y-\%m-\%d) `echo 'back  ticks'`",
    r"probe a 100\% '100\%' " + r'"100\%"',
    r"probe a \\ '\\' '\\\\' '\n' \x",
    r"probe a '\\\%'",
    "probe a last\\",
    "probe a%one line",
    "probe a%two%lines%",
    "probe a%",
    "probe a%%%",
    r"probe a%it's 100\% of \x, \\ and $HOME",
    r"probe a # \\%input after two backslashes",
    "probe a%ends with a backslash\\",
    "probe a 'a quote that % cuts'; probe b",
    "probe a é 日本語 '🙂'%ü",
    "probe a # it's a comment",
    "probe a first | probe b second%input",
    "probe a && probe b",
    "false && probe a || probe b",
    "probe a; exit 3; probe b",
    "probe a > output 2>&1",
    "echo one >> output; echo two >> output; probe a < output",
    "seq 20000 | gzip -n > dump.gz; gunzip < dump.gz | probe a",
    "cd /usr && probe a *bin",
    "MODE='a b' probe a",
    "export MODE=full; unset WORDS; probe a",
    "(probe a; probe b) > output",
    '{ read -r first; probe a "$first"; }%one%two',
    "if [ -d /usr ]; then probe a yes; else probe a no; fi",
    'for word in $WORDS; do probe a "$word"; done',
    "test -x /no/such/program || { probe a missing; }",
    "probe a & wait",
    "exec probe a -- --help -c",
    "sh -c 'probe a \"$1\"' sh \"inner 'shell'\"",
    "probe a $(umask) $(ulimit -n) $(nice) $(grep SigIgn /proc/self/status) {1,2}",
]


@pytest.fixture
def step_clock(stage):
    assert packages.cron_program()
    return build_step_clock(stage)


def install(machine, source, command=example("job-crontab-install")):
    (machine.home / "jobs.cron").write_text(source)
    assert machine.shell(command) == (0, "", "")


def compare(stage, cluster, step_clock, commands, variables):
    """Runs the commands without and with `once`, which must write the same files. Returns how many have started a probe."""

    def observe(crontab, installation):
        install(machine, crontab, installation)
        machine.run_cron(step_clock, MIDNIGHT, MIDNIGHT + 60 * comparison.minutes)
        return dict(zip(enumerate(commands), comparison.take_files()))

    machine = Machine(stage, "UTC")
    comparison = Comparison(stage, cluster.endpoints, "UTC", "compared/", commands, variables)
    plain = observe(comparison.plain, "crontab jobs.cron")
    assert observe(comparison.source, example("job-crontab-install")) == plain
    probed = sum(bool(files.keys() & {".a.arguments", ".b.arguments"}) for files in plain.values())
    say(f"{len(commands)} lines have the same effects, and {probed} of them have recorded arguments, input and variables")
    return probed


@pytest.mark.parametrize("shell", [[], ["SHELL=/bin/bash"]], ids=["sh", "bash"])
def test_varied_lines_have_the_same_arguments_input_and_variables(stage, cluster, line, step_clock, shell):
    # Only the line with the cut quote starts nothing.
    assert compare(stage, cluster, step_clock, LINES, VARIABLES + shell) == len(LINES) - 1
    assert len(line.value(None, "job", "list")) == len(LINES), "lines that ran under a lease"


@pytest.mark.parametrize("shell", ["/bin/sh", "/bin/bash"])
def test_generated_lines_have_the_same_arguments_input_and_variables(stage, cluster, step_clock, shell):
    commands = [draw_command(random) for _ in range(200)]
    assert compare(stage, cluster, step_clock, commands, [f"SHELL={shell}"]) >= len(commands) / 2


@pytest.mark.parametrize(
    ("source", "command", "program", "firing"),
    [
        (example("readme-crontab"), example("readme-crontab-install"), "digest", "03:00Z"),
        (example("job-crontab"), example("job-crontab-install"), "report", "09:00+01:00"),
        (
            example("job-crontab").replace("1-5 ", "1-5 root").replace("@daily ", "@daily root"),
            example("job-crontab-system"),
            "report",
            "09:00+01:00",
        ),
    ],
    ids=["readme", "manual", "system"],
)
def test_commands_of_the_documentation_install_a_job_that_cron_runs(stage, cluster, step_clock, source, command, program, firing):
    machine = Machine(stage, source.split()[1])
    write_program(machine.home / program, "echo $LEASE_TOKEN")
    install(machine, 'MAILTO=""\n' + adapted(source, cluster.endpoints, machine.home), command)
    second = unix_time(f"2026-07-03T{firing}")
    machine.run_cron(step_clock, second, second)
    (result,) = machine.home.glob(f"{program}.*")
    assert result.read_text().strip().isdigit()


def test_crontab_refuses_the_source_and_the_output_of_an_error(stage, step_clock):
    machine = Machine(stage, "Europe/London")
    install(machine, example("job-crontab"))
    installed = (0, (machine.home / "jobs.new").read_text(), "")
    assert machine.shell("crontab -l") == installed
    (machine.home / "wrong.cron").write_text(example("job-crontab") + "@daily date\n")
    mistakes = ["wrong.cron", "missing.cron", "jobs.cron --sytem", "/dev/null", ""]
    for command in ["crontab jobs.cron", *(f"leasehold crontab {words} | crontab -" for words in mistakes)]:
        status, _, error = machine.shell(command)
        assert status != 0 and "errors in crontab file" in error, command
        assert machine.shell("crontab -l") == installed, command


#: The shell of the fleet's jobs. It gives `leasehold` the clock of cron, and records the exit status of a translated line.
_SHELL = """
case $2 in *"/leasehold run "*) ;; *) exec /bin/sh "$@" ;; esac
now=$(cat {clock_file})
LD_PRELOAD={step_clock} STEP_CLOCK_START=$now /bin/sh "$@" 2>>{shared}/errors.log
echo "$HOME $?" >>{shared}/ended-$now
"""
#: The kernel releases the lock only when all processes of a run have ended, so it shows any overlap.
_DUMP = """
exec 9>{shared}/lock
flock -n 9 || echo "$LEASE_OCCURRENCE" >>{shared}/overlaps
echo "$LEASE_OCCURRENCE $HOME $1" >>{shared}/runs
until [ -e "{shared}/finish-$LEASE_OCCURRENCE" ]; do sleep 0.05; done
seq 20000
"""
#: The last job keeps each cron in its minute until the test lets all of them go on.
_SOURCE = """
zone UTC
MAILTO=""
SHELL={shared}/shell
LEASEHOLD_ENDPOINTS={endpoints}
once jobs/dump
{schedule}  {shared}/dump {edition} > "dump-$LEASE_OCCURRENCE" && gzip < "dump-$LEASE_OCCURRENCE" > {shared}/dump.gz
everywhere
* * * * *  now=$(cat {clock_file}); echo $HOME >>{shared}/began-$now; until [ -e {shared}/leave-$now ]; do sleep 0.05; done
"""


class Fleet:
    """Three machines whose crons pass the same minutes, and have the same source."""

    def __init__(self, stage, cluster, step_clock):
        self.shared = pathlib.Path(stage.directory, "shared")
        self.shared.mkdir()
        self.machines = {str(machine.home): machine for machine in (Machine(stage, "UTC") for _ in range(3))}
        self._crons = {}
        self._step_clock = step_clock
        self._values = {"shared": self.shared, "clock_file": CLOCK_FILE, "step_clock": step_clock, "endpoints": cluster.endpoints}
        write_program(self.shared / "shell", _SHELL.format(**self._values))
        write_program(self.shared / "dump", _DUMP.format(**self._values))

    def install(self, schedule, edition):
        for machine in self.machines.values():
            install(machine, _SOURCE.format(schedule=schedule, edition=edition, **self._values))

    def records(self, name):
        path = self.shared / name
        return [line.split() for line in path.read_text().splitlines()] if path.exists() else []

    def enter(self, second):
        """Ends the minute before, starts the machines that are down, and waits until all crons have fired."""
        (self.shared / f"leave-{second - 59}").touch()
        for home in self.machines.keys() - self._crons.keys():
            self._crons[home] = processes.start(self.machines[home].cron_command(self._step_clock, second, second + 3_600))
        wait_for(lambda: len(self.records(f"began-{second + 1}")) == 3, 60, "the firing of all crons")

    def kill_machine(self, home):
        cron = self._crons.pop(home)
        # The end of the first process in a PID namespace ends all others.
        os.kill(processes.children_of(cron.pid)[0], signal.SIGKILL)
        cron.wait(30)

    def kill_process(self, home, name):
        """Kills the topmost process with this name on a machine."""
        descendants = [self._crons[home].pid]
        for pid in descendants:
            try:
                if pathlib.Path(f"/proc/{pid}/comm").read_text().strip() == name:
                    return os.kill(pid, signal.SIGKILL)
            except (FileNotFoundError, ProcessLookupError):
                continue
            descendants += processes.children_of(pid)
        raise AssertionError(f"{home} runs no {name}")

    def statuses(self, second):
        """Waits for the end of a minute's job on all machines that are up."""
        name = f"ended-{second + 1}"
        wait_for(lambda: len(self.records(name)) >= len(self._crons), 90, "the end of the job on all machines")
        return {home: int(status) for home, status in self.records(name)}


def test_three_crons_run_each_firing_once_through_kills_an_edit_and_a_failover(stage, cluster, line, step_clock):
    def runs_of(occurrence):
        return [(home, edition) for name, home, edition in fleet.records("runs") if name == occurrence]

    def fail_over():
        leader = cluster.leader()
        leader.kill()
        cluster.leader(other_than=leader.id)
        leader.start()

    # Each fault, and how many runs its firing must have.
    faults = {
        "none": (lambda: None, 1),
        "command": (lambda: fleet.kill_process(holder, "dump"), 2),
        "runner": (lambda: fleet.kill_process(holder, "leasehold"), 2),
        "holder's machine": (lambda: fleet.kill_machine(holder), 2),
        "waiter's machine": (lambda: fleet.kill_machine(random.choice(sorted(fleet.machines.keys() - {holder}))), 1),
        "leader": (fail_over, 1),
    }
    plan = ["none", "command", "none", "runner", "holder's machine", "none", "waiter's machine", "leader", "none", "none"]
    # After the edit, the job fires only in even minutes.
    firings = dict(enumerate(plan)) | {10: "none", 12: "leader", 14: "holder's machine", 16: "none"}
    fleet, edition, counts = Fleet(stage, cluster, step_clock), "old", collections.defaultdict(list)
    fleet.install("* * * * *", edition)
    for minute in range(max(firings) + 1):
        second = MIDNIGHT + 60 * minute
        occurrence = occurrence_at(second, "UTC")
        if minute == len(plan):
            edition = "new"
            fleet.install("*/2 * * * *", edition)
        fleet.enter(second)
        if minute not in firings:
            continue
        ((holder, _),) = wait_for(lambda: runs_of(occurrence), 60, "the first run")
        wait_for(lambda: line.value(None, "get", "jobs/dump")["waiter_count"] == 2, 60, "two waiting machines", 0.1)
        inject, count = faults[firings[minute]]
        inject()
        wait_for(lambda: len(runs_of(occurrence)) >= count, 60, "the retry")
        (fleet.shared / f"finish-{occurrence}").touch()
        statuses = fleet.statuses(second)
        what = f"minute {minute}, fault: {firings[minute]}"
        assert [each for _, each in runs_of(occurrence)] == [edition] * count, what
        assert {home for home, status in statuses.items() if status != 0} <= ({holder} if count > 1 else set()), what
        assert gzip.decompress((fleet.shared / "dump.gz").read_bytes()).split() == [b"%d" % n for n in range(1, 20_001)], what
        counts[firings[minute]].append(count)
    runs = fleet.records("runs")
    assert len(runs) == sum(map(sum, counts.values())), "runs outside the firings"
    assert fleet.records("overlaps") == []
    for home, machine in fleet.machines.items():
        written = {f"dump-{occurrence}" for occurrence, worker, _ in runs if worker == home}
        assert {path.name for path in machine.home.iterdir()} == written | {"jobs.cron", "jobs.new"}, "files of a skipped run"
    say(f"{len(firings)} firings on 3 machines had {len(runs)} runs, and none overlapped. Runs by fault: {dict(counts)}")

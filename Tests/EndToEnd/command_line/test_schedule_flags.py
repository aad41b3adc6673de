"""The flag `--schedule` of `leasehold run`, as users type it."""

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.cron import Run, Start, build_step_clock, clock_at, observe_runs, unix_time

DAILY = ["--schedule", "0 3 * * *"]
UTC = ["--zone", "UTC"]


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "schedules", nodes=1)
    cluster.start()
    return cluster


@pytest.fixture(scope="module")
def step_clock(module_stage):
    return build_step_clock(module_stage)


def refusal(line, *words):
    """Returns the message of a run that must be refused before its command starts."""
    status, output, error = line.run("run", "refused", *words, "--", "echo", "started")
    assert (status, output) == (64, ""), error
    assert "(usage)" in error
    return error


@pytest.mark.parametrize(
    ("words", "cause"),
    [
        (DAILY, "--schedule needs the time zone of your scheduler"),
        (UTC, "--zone needs --schedule or --once-per"),
        ([*DAILY, *UTC, "--once-per", "day"], "give --schedule or --once-per, not both"),
        ([*DAILY, *UTC, "--once-for", "2026-Q4"], "give --schedule or --once-for, not both"),
        ([*DAILY, *UTC, "--at", "03:00"], "--at needs --once-per"),
        ([*DAILY, *UTC, "--partitions", "4"], "--schedule cannot be combined with --partitions"),
        ([*DAILY, *UTC, "--capacity", "2"], "a job needs an exclusive lease"),
        (["second", *DAILY, *UTC], "--schedule applies to one lease, but 2 names are given"),
        (
            [*DAILY, "--zone", "GMT"],
            "'GMT' is ambiguous, because its region can have daylight saving time: give the zone of your scheduler, such as UTC",
        ),
        ([*DAILY, "--zone", "EST"], "such as America/New_York"),
        ([*DAILY, "--zone", "Europe/Londn"], "the time zone 'Europe/Londn' cannot be read"),
        (["--once-per", "day", "--at", "03:00", "--zone", "GMT"], "'GMT' is ambiguous"),
    ],
    ids=lambda value: " ".join(value) if isinstance(value, list) else "",
)
def test_wrong_flags_are_refused_with_their_cause(line, words, cause):
    assert cause in refusal(line, *words)


CAUSES = {
    "@reboot": "each machine boots at another",
    "@every 5m": "is unknown: use five fields, or one of @hourly, @daily",
    "": "has 0 fields",
    "0 3 * *": "has 4 fields",
    "0 0 3 * * *": "seconds and years of Quartz and Spring",
    "0 0 3 ? * MON-FRI 2030": "has 7 fields",
    "CRON_TZ=UTC 0 3 * * *": "give the time zone separately",
    "0 3 30 2 *": "never fires",
    "0 3 31 apr,jun *": "never fires",
    "0 3 */2 * 1-5": "Some schedulers then require both fields, and others either one",
    "0 3 1-15 * */2": "Some schedulers then require both fields, and others either one",
    "60 3 * * *": "has '60' as its minute: use * or 0 to 59",
    "0 24 * * *": "has '24' as its hour: use * or 0 to 23",
    "0 3 L * *": "has 'L' as its day of the month: use * or 1 to 31",
    "0 3 * 0 *": "has '0' as its month: use * or 1 to 12, or jan to dec",
    "0 3 * * monday": "has 'monday' as its day of the week: use * or 0 to 7, or sun to sat",
    "0 3 * * fri-sun": "write 7 for a Sunday at its end",
    "*/0 3 * * *": "a step is a number above 0",
}


@pytest.mark.parametrize("expression", CAUSES)
def test_wrong_expression_is_refused_with_its_cause(line, expression):
    message = refusal(line, "--schedule", expression, *UTC)
    assert f"the schedule '{expression}' " in message
    assert CAUSES[expression] in message


def test_tabs_and_extra_spaces_do_not_change_a_schedule(line, step_clock):
    friday = unix_time("2026-07-03T09:00:01+01:00")
    spellings = ["0 9 * * 1-5", "0\t9\t*\t*\t1-5", "  0   9 * *  1-5 ", "0 9 * * 1-5\t", "0 9 * * 1-5\n"]
    runs = observe_runs(line, step_clock, "spaces/", [Start(spelling, "Europe/London", friday) for spelling in spellings])
    assert runs == [Run("2026-07-03T09:00+01:00", 3 * 86_400, "2026-07-06T09:00+01:00")] * len(spellings)


def test_forms_of_kubernetes_are_accepted(line, step_clock):
    friday = unix_time("2026-07-03T09:05:01Z")
    starts = [Start(spelling, "UTC", friday) for spelling in ("5/15 * * * *", "5 9 ? * FRI", "5 9 */1 * 1-5")]
    assert observe_runs(line, step_clock, "kubernetes/", starts) == [
        Run("2026-07-03T09:05Z", 900, "2026-07-03T09:20Z"),
        Run("2026-07-03T09:05Z", 7 * 86_400, "2026-07-10T09:05Z"),
        Run("2026-07-03T09:05Z", 3 * 86_400, "2026-07-06T09:05Z"),
    ]


@pytest.fixture
def run_at(line, step_clock, request):
    """Starts the test's own job at a time of one day. Its command prints the occurrence."""

    def run(time, *flags):
        command = [line.binary, "run", request.node.name, *flags, *UTC, "--", "printenv", "LEASE_OCCURRENCE"]
        return processes.run(command, 30, env=line.environment | clock_at(step_clock, unix_time(f"2026-07-03T{time}Z")))

    return run


def test_repeated_schedules_make_one_job(run_at):
    both = [*DAILY, "--schedule", "30 15 * * *"]
    assert run_at("03:00:01", *both) == (0, "2026-07-03T03:00Z\n", "")
    assert run_at("15:30:01", *both) == (0, "2026-07-03T15:30Z\n", "")


def test_late_start_warns_whether_it_runs_or_is_skipped(run_at):
    for output in "2026-07-03T03:00Z\n", "":
        status, printed, error = run_at("15:00:01", *DAILY)
        assert (status, printed, error.count("\n")) == (0, output, 1)
        assert "has started at 2026-07-03T15:00Z, and counts for the scheduled time 2026-07-03T03:00Z" in error
        assert "compare --schedule and --zone" in error


def test_quiet_and_forced_runs_do_not_warn(run_at):
    for flag in "--quiet", "--force":
        assert run_at("15:00:01", *DAILY, flag) == (0, "2026-07-03T03:00Z\n", "")


@pytest.mark.parametrize(
    ("schedule", "in_time", "late"),
    [("0 3 * * *", "03:15:00", "03:15:01"), ("*/10 * * * *", "03:05:00", "03:05:01"), ("*/3 * * * *", "03:01:59", "03:02:00")],
    ids=["15-minutes", "half-the-period", "two-minutes"],
)
def test_start_is_late_after(run_at, schedule, in_time, late):
    assert run_at(in_time, "--schedule", schedule) == (0, "2026-07-03T03:00Z\n", "")
    assert "counts for the scheduled time" in run_at(late, "--schedule", schedule)[2]


@pytest.mark.parametrize(("word", "needs_shell"), [("cd", True), ("MODE=full", True), ("no-such-program", False)])
def test_error_for_a_word_of_the_shell_advises_a_shell(line, word, needs_shell):
    status, _, error = line.run("run", f"shell/{word}", "--", word, "/tmp")
    assert status == 127 and f"{word} cannot be run" in error
    assert ("sh -c" in error) == needs_shell

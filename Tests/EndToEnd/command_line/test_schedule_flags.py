"""The flag `--schedule` of `leasehold run`, as users type it."""

import pytest

from harness.cluster import Cluster
from harness.cron import Run, Start, build_step_clock, observe_runs, unix_time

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
            "'GMT' has no daylight saving time: use the region of your scheduler, such as UTC or Europe/",
        ),
        ([*DAILY, "--zone", "EST"], "such as America/New_York"),
        ([*DAILY, "--zone", "Europe/Londn"], "the time zone 'Europe/Londn' cannot be read"),
        (["--once-per", "day", "--at", "03:00", "--zone", "GMT"], "'GMT' has no daylight saving time"),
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
    "5/15 3 * * *": "a step needs * or a range, as in 5-59/15",
}


@pytest.mark.parametrize("expression", CAUSES)
def test_wrong_expression_is_refused_with_its_cause(line, expression):
    message = refusal(line, "--schedule", expression, *UTC)
    assert f"the schedule '{expression}' " in message
    assert CAUSES[expression] in message


def test_tabs_and_extra_spaces_do_not_change_a_schedule(line, step_clock):
    friday = unix_time("2026-07-03T09:00:01+01:00")
    spellings = ["0 9 * * 1-5", "0\t9\t*\t*\t1-5", "  0   9 * *  1-5 ", "0 9 * * 1-5\t"]
    runs = observe_runs(line, step_clock, "spaces/", [Start(spelling, "Europe/London", friday) for spelling in spellings])
    assert runs == [Run("2026-07-03T09:00+01:00", 3 * 86_400, "2026-07-06T09:00+01:00")] * len(spellings)

"""`leasehold run --schedule` under Debian's cron, whose clock passes days in seconds."""

import pathlib
import shlex

import pytest

from harness.cluster import Cluster
from harness.cron import Cron, Start, build_step_clock, expected_run, observe_runs, occurrence_at, unix_time
from harness.timing import say

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(600)]

#: The zone, the time of a change, and for each schedule its occurrences from 90 minutes before the change to 90 minutes after
#: it. An occurrence is written without its year and month.
CHANGES = {
    "London skips 01:00 to 02:00": (
        "Europe/London",
        "2026-03-29T01:00Z",
        {
            "59 0 * * *": "29T00:59Z",
            "0 1 * * *": "29T02:00+01:00",
            "30 1 * * sun": "29T02:00+01:00",
            "0 2 * * *": "29T02:00+01:00",
            "1 2 * * *": "29T02:01+01:00",
            # Cron starts each skipped time when the gap ends. These starts share one occurrence.
            "15,45 1 * * *": "29T02:00+01:00",
            "0 0-3 * * *": "29T00:00Z 29T02:00+01:00 29T03:00+01:00",
            "30 0-2 * * *": "29T00:30Z 29T02:00+01:00 29T02:30+01:00",
            "*/20 1 * * *": "",
            "*/30 0-2 * * *": "29T00:00Z 29T00:30Z 29T02:00+01:00 29T02:30+01:00",
            "15 * * * *": "29T00:15Z 29T02:15+01:00 29T03:15+01:00",
            "@hourly": "29T00:00Z 29T02:00+01:00 29T03:00+01:00",
        },
    ),
    "London repeats 01:00 to 02:00": (
        "Europe/London",
        "2026-10-25T01:00Z",
        {
            "59 0 * * *": "25T00:59+01:00",
            "0 1 * * *": "25T01:00+01:00",
            "30 1 * * 7": "25T01:30+01:00",
            "59 1 * * *": "25T01:59+01:00",
            "0 2 * * *": "25T02:00Z",
            "15 0-23 * * *": "25T01:15+01:00 25T02:15Z",
            "15 * * * *": "25T01:15+01:00 25T01:15Z 25T02:15Z",
            "15 */1 * * *": "25T01:15+01:00 25T01:15Z 25T02:15Z",
            # Only a * at the beginning of a field makes a job follow the clock.
            "*/30,5 1 * * *": "25T01:00+01:00 25T01:05+01:00 25T01:30+01:00 25T01:00Z 25T01:05Z 25T01:30Z",
            "5,*/30 1 * * *": "25T01:00+01:00 25T01:05+01:00 25T01:30+01:00",
            "@hourly": "25T01:00+01:00 25T01:00Z 25T02:00Z",
        },
    ),
    "Lord Howe skips 02:00 to 02:30": (
        "Australia/Lord_Howe",
        "2026-10-04T02:00+10:30",
        {
            "15 2 * * *": "04T02:30+11:00",
            "45 2 * * *": "04T02:45+11:00",
            "*/20 2 * * *": "04T02:40+11:00",
            "@hourly": "04T01:00+10:30 04T03:00+11:00 04T04:00+11:00",
        },
    ),
    "Lord Howe repeats 01:30 to 02:00": (
        "Australia/Lord_Howe",
        "2026-04-05T02:00+11:00",
        {
            "45 1 * * *": "05T01:45+11:00",
            "0 2 * * *": "05T02:00+10:30",
            "*/20 1 * * *": "05T01:00+11:00 05T01:20+11:00 05T01:40+11:00 05T01:40+10:30",
            "@hourly": "05T01:00+11:00 05T02:00+10:30 05T03:00+10:30",
        },
    ),
    "Santiago skips 00:00 to 01:00": (
        "America/Santiago",
        "2024-09-08T00:00-04:00",
        {
            "@daily": "08T01:00-03:00",
            "@weekly": "08T01:00-03:00",
            "30 0 8 9 *": "08T01:00-03:00",
            "59 23 * * sat": "07T23:59-04:00",
            "0 */12 * * *": "",
        },
    ),
    "Santiago repeats 23:00 to 00:00": (
        "America/Santiago",
        "2024-04-07T00:00-03:00",
        {
            "@daily": "07T00:00-04:00",
            "30 23 * * sat": "06T23:30-03:00",
            "*/30 23 * * sat": "06T23:00-03:00 06T23:30-03:00 06T23:00-04:00 06T23:30-04:00",
        },
    ),
    "Havana repeats 00:00 to 01:00": (
        "America/Havana",
        "2024-11-03T01:00-04:00",
        {"@daily": "03T00:00-04:00", "0 */12 * * *": "03T00:00-04:00 03T00:00-05:00"},
    ),
}
#: Spellings on which crontab(5) is silent or wrong: it forbids names in ranges and lists, but cron reads them.
SPELLINGS = [
    "0 9 * jan mon-fri",
    "0 9 * Feb MON,Wed,fri",
    "0 9 1 jan-mar,OCT-dec *",
    "0 9 1 feb-nov/3 *",
    "0 9 * 3 mon-5/2",
    "0 9 * 3 sun-tue",
    "0 9 * 4 7",
    "0 9 * 4 0,7",
    "0 9 * 5 fri-7",
    "0 9 * 5 0-7",
    "0 9 * 6 1-7/2",
    "0 9 * 6 */2",
    "0 9 * 7 */7",
    "0 9 */10 */5 *",
    "0 9 13 8-9 fri",
    "0 9 1-31 2 mon",
    "0 9 30 2 mon",
    "0 9 31 * *",
    "5-5/2 9-9/3 1 * *",
    "*/45 */23 1 1,7 *",
    "*/100 9 1 * *",
    "10-50/20,55 1-23/11 1 1 *",
    "05 009 01 01,07 *",
    "0\t9  1 \t* *",
    "@weekly",
    "@monthly",
    "@yearly",
    "@annually",
    "@midnight",
]


@pytest.fixture
def cluster(stage):
    cluster = Cluster(stage, "cron", nodes=1)
    cluster.start()
    return cluster


@pytest.fixture
def step_clock(stage):
    return build_step_clock(stage)


@pytest.fixture
def cron(stage, step_clock):
    return Cron(stage, step_clock)


def compete(stage, line, cron, zone, schedules, first, last):
    """Gives each schedule two lines of a crontab. Returns the times of its starts, and the occurrences that did their work."""
    directory = pathlib.Path(stage.directory)
    errors = directory / "errors.log"
    entries = []
    for number, schedule in enumerate(schedules):
        flags = ["--schedule", schedule, "--zone", zone, "--endpoints", line.environment["LEASEHOLD_ENDPOINTS"]]
        run = shlex.join([line.binary, "run", f"cron/{number}", *flags, "--", "printenv", "LEASE_OCCURRENCE"])
        command = f"{cron.with_clock} {run} >>{directory}/work-{number} 2>>{errors} || echo status $? >>{directory}/work-{number}"
        (directory / f"work-{number}").touch()
        entries += [(schedule, command)] * 2
    firings = cron.run(entries, zone, first, last)
    assert firings[::2] == firings[1::2], "the starts of the two lines"
    work = {schedule: (directory / f"work-{number}").read_text().splitlines() for number, schedule in enumerate(schedules)}
    say(f"cron started {sum(map(len, firings))} runs, and {sum(map(len, work.values()))} did their work")
    return dict(zip(schedules, firings[::2])), work


@pytest.mark.parametrize("change", CHANGES)
def test_each_firing_works_once_when_the_clock_changes(stage, line, cron, change):
    zone, time, occurrences = CHANGES[change]
    starts, work = compete(stage, line, cron, zone, occurrences, unix_time(time) - 5_400, unix_time(time) + 5_400)
    assert work == {schedule: [time[:8] + each for each in text.split()] for schedule, text in occurrences.items()}
    # No start was skipped for the occurrence of another minute.
    assert work == {schedule: list(dict.fromkeys(occurrence_at(each, zone) for each in starts[schedule])) for schedule in work}


@pytest.mark.parametrize("time", ["2026-03-08T02:00-05:00", "2026-11-01T02:00-04:00"])
def test_no_minute_is_lost_when_the_clock_changes(stage, line, cron, time):
    zone, change = "America/New_York", unix_time(time)
    _, work = compete(stage, line, cron, zone, ["* * * * *"], change - 120, change + 120)
    assert work == {"* * * * *": [occurrence_at(change + 60 * minute, zone) for minute in range(-2, 3)]}


def test_accepted_spellings_fire_when_cron_fires(line, cron, step_clock):
    """Each run must name its own firing and state the next one, so an additional firing on either side is found."""
    zone = "Europe/Berlin"
    minutes = cron.minutes(SPELLINGS, zone, unix_time("2024-01-01T00:00+01:00"), unix_time("2025-08-01T00:00+02:00"))
    expected = {}
    for expression, firings in zip(SPELLINGS, minutes):
        assert len(firings) > 1, f"cron does not fire repeatedly for {expression!r}"
        for firing in firings[:-1][:30]:
            start = Start(expression, zone, firing + 1)
            expected[start] = expected_run(start, firings)
    assert dict(zip(expected, observe_runs(line, step_clock, "spelled/", list(expected)))) == expected
    say(f"{len(expected)} firings of {len(SPELLINGS)} expressions were compared")

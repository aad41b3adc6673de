"""Compares `leasehold run --schedule` with cronsim, an independent parser, on seeded expressions, zones and times."""

import collections
import contextlib
import datetime
import functools
import itertools
import random
import re
import site
import zoneinfo

import pytest

from harness import packages
from harness.cluster import Cluster
from harness.cron import Cron, Start, build_step_clock, expected_run, observe_runs, unix_time
from harness.timing import say

ZONES = [
    "UTC",
    "Europe/London",
    "America/New_York",
    # These clocks change by 30 minutes and by two hours.
    "Australia/Lord_Howe",
    "Antarctica/Troll",
    # These clocks change at midnight.
    "America/Santiago",
    "America/Havana",
    # These offsets are not whole hours.
    "Asia/Kolkata",
    "America/St_Johns",
    "Pacific/Chatham",
]
#: cronsim searches in whole hours, so it misses firings where the clock changes within an hour.
ZONES_MISREAD = ["Australia/Lord_Howe", "Pacific/Chatham"]
#: From crontab(5). cronsim does not know these words.
WORDS = {
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
    "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
}
MONTHS = dict(enumerate("jan feb mar apr may jun jul aug sep oct nov dec".split(), 1))
WEEKDAYS = dict(enumerate("sun mon tue wed thu fri sat".split()))
HOUR = 3_600
DAY = 86_400


@pytest.fixture
def cluster(stage):
    cluster = Cluster(stage, "comparison", nodes=1)
    cluster.start()
    return cluster


def local_time(second, zone):
    return datetime.datetime.fromtimestamp(second, zoneinfo.ZoneInfo(zone))


@functools.cache
def clock_changes(zone, year):
    """The times in a year at which the offset of a zone changes."""

    def changes(first, length, step):
        times = range(first, first + length + 1, step)
        offsets = [local_time(second, zone).utcoffset() for second in times]
        return [second for second, old, new in zip(times[1:], offsets, offsets[1:]) if old != new]

    return [changes(end - DAY, DAY, 900)[0] for end in changes(unix_time(f"{year}-01-01T00:00Z"), 365 * DAY, DAY)]


def draw_field(source, low, high, favorite, star_share, names=None):
    """Draws a valid field. Many of its values are near `favorite`, so that the job fires near the chosen time."""

    def value():
        return (
            min(max(favorite + source.choice([-1, 0, 0, 1]), low), high) if source.random() < 0.5 else source.randint(low, high)
        )

    def spelled(number):
        if names and number in names and source.random() < 0.5:
            return source.choice([str.lower, str.upper, str.title])(names[number])
        return f"{number:02}" if source.random() < 0.1 else str(number)

    def item():
        step = source.choice([1, 2, 2, 3, 5, source.randint(1, high + 2)])
        span = "-".join(map(spelled, sorted([value(), value()])))
        return source.choices([spelled(value()), span, f"{span}/{step}", f"*/{step}", "*"], [50, 20, 15, 13, 2])[0]

    return "*" if source.random() < star_share else ",".join(item() for _ in range(source.choice([1, 1, 1, 2, 3])))


def draw_expression(source, near):
    if source.random() < 0.04:
        return source.choice(list(WORDS))
    if source.random() < 0.02:
        return f"0 0 {source.choice(['29', '30', '31', '30-31'])} {source.choice(['2', 'feb,apr', '4,6,9,11'])} *"
    fields = [
        draw_field(source, 0, 59, source.choice([0, 30]), 0.05),
        draw_field(source, 0, 23, near.hour, 0.2),
        draw_field(source, 1, 31, near.day, 0.6),
        draw_field(source, 1, 12, near.month, 0.7, MONTHS),
        draw_field(source, 0, 7, source.choice([near.isoweekday(), near.isoweekday() % 7]), 0.6, WEEKDAYS),
    ]
    return " ".join(fields)


def mistype(source, expression):
    """Inserts, replaces or removes one character. The result may still be valid."""
    position = source.randrange(len(expression))
    typed = source.choice(["", *"0369*,-/ ?L#x"])
    return expression[:position] + typed + expression[position + source.randint(0, 1) :]


def draw_start(source, years):
    zone, year = source.choice(ZONES), source.choice(years)
    changes = clock_changes(zone, year)
    if changes and source.random() < 0.7:
        anchor = source.choice(changes)
        second = anchor + source.choice([source.randint(-2 * HOUR, 2 * HOUR), source.randint(-DAY, DAY), source.randint(-90, 90)])
    else:
        second = anchor = unix_time(f"{year}-01-01T00:00Z") + source.randrange(365 * DAY)
    expression = draw_expression(source, local_time(anchor - source.randint(0, 1), zone))
    if source.random() < 0.2:
        expression = mistype(source, expression)
    start = Start(expression, zone, second)
    if source.random() < 0.4 and (firings := cronsim_firings(start)):
        # On both sides of a firing, and of the tolerances for an early scheduler.
        return Start(expression, zone, firings[-2] + source.choice([-61, -60, -31, -30, -7, -6, -1, 0, 1]))
    return start


def as_cron_spells_it(expression):
    """Replaces the forms of Kubernetes: `?`, `*/1`, and a step after one value, whose range ends with the field."""
    fields = expression.split()
    if len(fields) != 5:
        return expression
    fields = [re.sub(r"(^|,)\?(?=$|[,/])", r"\1*", field) for field in fields]
    fields = [re.sub(r"(^|,)(\w+)/", rf"\1\2-{last}/", field) for field, last in zip(fields, (59, 23, 31, 12, 6))]
    return " ".join("*" if field == "*/1" else field for field in fields)


def cronsim_firings(start):
    """Returns the firings from before a start through the second one after it, or None if cronsim finds none."""
    site.addsitedir(str(packages.installed("cronsim")))
    from cronsim import CronSim, CronSimError

    class Search(CronSim):
        """Gives up where cronsim would loop forever, as for `*/2 3 * * *` when the clock of Pacific/Chatham goes back."""

        steps = 0

        def tick(self, seconds=1):
            self.steps += 1
            if self.steps > 50_000:
                raise StopIteration
            super().tick(seconds)

    expression = WORDS.get(start.expression.strip(), as_cron_spells_it(start.expression))
    with contextlib.suppress(CronSimError, StopIteration):
        # Within a repeated hour, cronsim can return a time on the wrong side of its argument. So the search begins earlier.
        earlier = next(Search(expression, local_time(start.second - 3 * HOUR, start.zone), reverse=True))
        times = (int(time.timestamp()) for time in Search(expression, local_time(earlier.timestamp() - 3 * HOUR, start.zone)))
        firings = []
        for second, _ in itertools.groupby(times):
            firings.append(second)
            if len(firings) > 1 and firings[-2] > start.second:
                return firings
    return None


def deliberate_refusal(expression):
    """Returns why Leasehold must refuse an expression that cronsim accepts, or None."""
    fields = WORDS.get(expression.strip(), as_cron_spells_it(expression)).split()
    if len(fields) != 5:
        return "a field for seconds"
    if re.search("[L#]", fields[2] + fields[4]):
        return "L or # of Quartz"
    days = [fields[2], fields[4]]
    if "*" not in days and "*" in "".join(days):
        return "a * in one of two restricted fields of days"
    return None


def has_step_in_range_of_one(expression):
    """cronsim reads 5-5/2 as 5-59/2, but cron reads it as 5."""
    numbers = {name: str(number) for names in (MONTHS, WEEKDAYS) for number, name in names.items()}
    ranges = re.findall(r"(\w+)-(\w+)/", as_cron_spells_it(expression).lower())
    return any(len({numbers.get(end, end).lstrip("0") for end in ends}) == 1 for ends in ranges)


def compare(line, step_clock, starts):
    """Returns how often each verdict was reached, the runs on which both parsers agree, and the other runs."""
    verdicts, agreed, disputed = collections.Counter(), [], []
    for start, run in zip(starts, observe_runs(line, step_clock, "compared/", starts)):
        firings = cronsim_firings(start)
        if firings and (cause := deliberate_refusal(start.expression)):
            assert run is None, f"{start} was accepted, although it has {cause}"
            verdicts[f"refused for {cause}"] += 1
        elif run is None:
            assert not firings, f"{start} was refused, but cronsim accepts it"
            verdicts["refused by both"] += 1
        elif firings and run == expected_run(start, firings):
            verdicts["read alike"] += 1
            agreed.append((start, run))
        else:
            verdicts[
                "read differently" + (", with a range like 5-5/2" if has_step_in_range_of_one(start.expression) else "")
            ] += 1
            disputed.append((start, run))
    return verdicts, agreed, disputed


def check_with_cron(cron, start, run):
    """Runs cron from before the occurrence through the next run."""
    first, last = min(unix_time(run.occurrence), start.second) - 3 * HOUR, unix_time(run.next_run)
    (firings,) = cron.minutes([as_cron_spells_it(start.expression)], start.zone, first, last)
    assert last in firings, f"{start}: cron does not fire at the next run of {run}"
    assert run == expected_run(start, firings), f"{start}: cron disagrees"


@pytest.mark.parametrize(
    ("count", "years"),
    [
        pytest.param(40, range(2020, 2025), id="past"),
        # After 2037, zone files have a yearly rule in place of a list of changes. The year 2100 has no 29 February.
        pytest.param(
            600, [*range(2037, 2041), *range(2096, 2105)], id="future", marks=[pytest.mark.nightly, pytest.mark.timeout(600)]
        ),
    ],
)
def test_sample_of_schedules_is_read_as_cronsim_reads_it(stage, line, count, years):
    """No cron decides disagreements here, so the seed is fixed, and the sample avoids the known faults of cronsim."""
    source = random.Random(1)
    starts = [draw_start(source, years) for _ in range(count)]
    starts = [start for start in starts if start.zone not in ZONES_MISREAD and not has_step_in_range_of_one(start.expression)]
    verdicts, agreed, disputed = compare(line, build_step_clock(stage), starts)
    say(f"{verdicts.total()} expressions: {dict(verdicts.most_common())}")
    assert disputed == []
    assert len(agreed) >= count / 3


@pytest.mark.nightly
@pytest.mark.timeout(1800)
def test_thousands_of_schedules_are_read_as_cronsim_or_else_cron_reads_them(stage, line):
    """cronsim is wrong next to some clock changes, and about ranges like 5-5/2. Debian's cron decides each disagreement."""
    step_clock = build_step_clock(stage)
    cron = Cron(stage, step_clock)
    # Debian's cron 3.0pl1-162 fires at wrong times after January 2038, and a next run can be years away.
    years = range(2020, 2035)
    verdicts, agreed, disputed = compare(line, step_clock, [draw_start(random, years) for _ in range(4_000)])
    say(f"{verdicts.total()} expressions: {dict(verdicts.most_common())}")
    for start, run in disputed:
        firings = cronsim_firings(start)
        say(f"{start}\n    Leasehold: {run}\n    cronsim:   {firings and expected_run(start, firings)}")
        check_with_cron(cron, start, run)
    # Both parsers could make the same mistake.
    for start, run in agreed[:100]:
        check_with_cron(cron, start, run)
    assert len(agreed) >= 2_000

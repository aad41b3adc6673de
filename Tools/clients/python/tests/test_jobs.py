"""The occurrences of scheduled jobs."""

from __future__ import annotations

import calendar
import datetime
import json
import pathlib
import random
import time
import zoneinfo
from unittest import mock

import pytest

from leasehold import Client
from leasehold._core.claim import JobOptions
from leasehold._options import job_options

from model import WorldTest

VECTORS = json.loads((pathlib.Path(__file__).parents[2] / "occurrences.json").read_text())


def occurrence(instant, period, at, zone):
    with mock.patch("time.time", lambda: instant):
        return job_options(period, at, None, zone, None, False).occurrence


@pytest.mark.parametrize("vector", VECTORS)
def test_occurrence_is_that_of_the_other_libraries(vector):
    try:
        name = occurrence(vector["instant"], vector["period"], vector.get("at"), vector["zone"])
    except ValueError:
        name = None
    assert name == vector["occurrence"]


def firings(zone, period, day, minute, start, end):
    """Yields the instants at which a scheduler fires that looks at its clock every minute."""

    def is_due(wall):
        if period == "month":
            is_day = wall.day == min(day, calendar.monthrange(wall.year, wall.month)[1])
        else:
            is_day = period != "week" or wall.weekday() == day
        return is_day and (wall.hour * 60 + wall.minute - minute) % (period // 60 if is_number else 1440) == 0

    is_number, step = isinstance(period, int), datetime.timedelta(minutes=1)
    seen = datetime.datetime.fromtimestamp(start, zone).replace(tzinfo=None)
    for instant in range(start + 60, end, 60):
        wall = datetime.datetime.fromtimestamp(instant, zone).replace(tzinfo=None)
        # A short period follows the clock. A longer one makes up for a skipped time, and ignores a repeated one.
        if is_number and period <= 3600:
            seen = wall - step
        if any(is_due(seen + step * (count + 1)) for count in range((wall - seen) // step)):
            yield instant
        seen = max(seen, wall)


@pytest.mark.parametrize("seed", range(40))
def test_retry_has_the_occurrence_of_its_firing_and_the_next_firing_has_another(seed):
    choices = random.Random(seed)
    # Each date but the first has a change of the offset.
    zone, date = choices.choice(
        [
            ("Asia/Kolkata", (2024, 2, 29)),
            ("Europe/Berlin", (2024, 3, 31)),
            ("Europe/Berlin", (2024, 10, 27)),
            ("America/Santiago", (2024, 4, 7)),
            ("America/Santiago", (2024, 9, 8)),
            ("Australia/Lord_Howe", (2024, 4, 7)),
        ]
    )
    period = choices.choice([300, 1800, 3600, 7200, 21600, 86400, 86400, "week", "month"])
    minute = choices.choice([0, 120, 150, 1410, choices.randrange(1440)])
    day, at = None, f"{minute // 60}:{minute % 60:02}"
    if period == "week":
        day = choices.choice([0, 5, 6])
        at = f"{'Mon Tue Wed Thu Fri Sat Sun'.split()[day]} {at}"
    elif period == "month":
        day = choices.choice([1, date[2], 31])
        at = f"{day} {at}"
    seconds = {"week": 7 * 86400, "month": 31 * 86400}.get(period, period)
    middle, span, tolerance = calendar.timegm((*date, 0, 0, 0)), 86400 + seconds, min(seconds // 10, 60)
    instants = list(firings(zoneinfo.ZoneInfo(zone), period, day, minute, middle - span, middle + span))
    assert len(instants) > 1
    names = [occurrence(instant, period, at, zone) for instant in instants]
    assert len(set(names)) == len(names)
    for name, firing, following in zip(names, instants, instants[1:]):
        first, last = firing - tolerance, following - tolerance - 1
        starts = first, firing + choices.uniform(-tolerance, tolerance), choices.uniform(first, last), last
        assert {occurrence(start, period, at, zone) for start in starts} == {name}


@pytest.mark.parametrize(
    "keys",
    [
        {},
        {"once_per": 60, "once_for": "x"},
        {"once_for": "x", "zone": "UTC"},
        {"once_for": "x", "at": "3:00"},
        {"once_per": "1h"},
        {"once_per": 60, "next_run": datetime.datetime(2030, 1, 1)},
    ],
)
def test_unclear_occurrence_is_refused(keys):
    with pytest.raises(ValueError):
        Client().run_job("a", print, **keys)


def test_firing_time_needs_a_zone():
    with pytest.raises(ValueError, match="at needs zone"):
        Client().run_job("a", print, once_per="day", at="3:00")


@pytest.mark.parametrize(
    "period, zone, example",
    [
        (5400, None, 'at="22:00", zone="Europe/Berlin"$'),
        ("day", "UTC", 'at="22:00"$'),
        ("week", None, 'at="Sun 22:00", zone='),
        ("month", None, 'at="28 22:00", zone='),
    ],
)
def test_long_period_without_a_firing_time_shows_what_to_add(period, zone, example):
    with pytest.raises(ValueError, match=example):
        job_options(period, None, None, zone, None, False)


@pytest.mark.parametrize(
    "zone, regions",
    [("EST", "America/New_York"), ("GMT", "Europe/London.*UTC"), ("mst", "America/Denver.*America/Phoenix")],
)
def test_zone_without_daylight_saving_time_names_its_region(zone, regions):
    with pytest.raises(ValueError, match=regions):
        job_options("day", "3:00", None, zone, None, False)


@pytest.mark.parametrize("zones, needs_data", [({"Europe/Berlin"}, False), (set(), True)])
def test_unknown_zone_suggests_tzdata_only_without_any_zone(monkeypatch, zones, needs_data):
    monkeypatch.setattr(zoneinfo, "available_timezones", lambda: zones)
    with pytest.raises(ValueError, match="is unknown") as failure:
        job_options("day", "3:00", None, "Europe/Nowhere", None, False)
    assert ("tzdata" in str(failure.value)) == needs_data


NOW = datetime.datetime(2026, 10, 24, 12, tzinfo=datetime.timezone.utc)


def job_before(next_run: datetime.datetime | None) -> JobOptions:
    """Returns the job of a call that starts at `NOW`, when the clock of the core shows 1000."""
    with mock.patch("time.time", NOW.timestamp), mock.patch("leasehold._system.now", lambda: 1000.0):
        return job_options(None, None, "x", None, None, False, next_run)


@pytest.mark.parametrize("seconds, period", [(7200.5, 7200.5), (20, 60), (-5, 60), (1000 * 86400, 366 * 86400)])
def test_period_is_the_time_until_the_next_run_within_its_limits(seconds: float, period: float) -> None:
    job = job_before(NOW + datetime.timedelta(seconds=seconds))
    assert (job.period, job.next_run_at) == (period, 1000 + seconds)


@pytest.mark.parametrize(
    "days, default_wait, words",
    [(-1, None, "in the past"), (0, None, "in the past"), (1, 86400, None), (2922, 366 * 86400, None)]
    + [(36_500, 366 * 86400, "over nine years away")],
)
def test_impossible_next_run_has_a_warning(days: int, default_wait: int | None, words: str | None) -> None:
    next_run = NOW + datetime.timedelta(days=days)
    job = job_before(next_run)
    assert job.default_wait == default_wait
    if words is None:
        assert job.next_run_warning is None
    else:
        assert f"{next_run.isoformat()}, is {words}" in str(job.next_run_warning)


def test_job_without_a_next_run_has_no_period() -> None:
    assert job_before(None) == JobOptions("x")


def test_ends_of_the_calendar_are_accepted_as_the_next_run() -> None:
    assert job_before(datetime.datetime.min).period == 60
    assert job_before(datetime.datetime.max).period == 366 * 86400
    assert job_before(datetime.datetime.max).next_run_at == 1000 + 36_600 * 86400


def test_naive_next_run_is_in_local_time() -> None:
    try:
        with mock.patch.dict("os.environ", TZ="Europe/Berlin"):
            time.tzset()
            # It is 14:00 in Berlin, and daylight saving time ends in the night.
            assert job_before(datetime.datetime(2026, 10, 25, 14)).period == 25 * 3600
    finally:
        time.tzset()


@pytest.mark.parametrize("next_run", [3600, "2030-01-01", datetime.date(2030, 1, 1)])
def test_next_run_of_another_type_is_refused(next_run: object) -> None:
    with pytest.raises(TypeError, match="next_run must be datetime"):
        Client().run_job("a", print, once_for="x", next_run=next_run)


class NextRunTest(WorldTest):
    def test_each_attempt_states_the_time_that_is_left(self) -> None:
        self.connect()
        self.world.set_all(self.world.silent)
        due = self.world.now + 15
        self.start(job=JobOptions("x", 60, next_run_at=due), wait=60)
        self.world.run(12)
        self.world.set_all(self.world.failing(503, "no_quorum"))
        self.world.run(2)
        self.world.set_all(self.world.healthy)
        self.world.run(10)
        self.hold("b", job=JobOptions("x", 60, next_run_at=due))
        acquires = self.sent("acquire")
        stated = [each.fields["Leasehold-Next-Run"] for each in acquires]
        self.assertEqual(stated, [f"{max(0, round(1000 * (due - each.started_at)))}ms" for each in acquires])
        self.assertEqual((stated[0], stated[-1]), ("15000ms", "0ms"))
        self.assertEqual({json.loads(each.body)["period"] for each in acquires}, {"60000ms"})

    def test_job_without_a_next_run_states_none(self) -> None:
        self.hold(job=JobOptions("x", 60))
        self.assertNotIn("Leasehold-Next-Run", self.sent("acquire")[0].fields)

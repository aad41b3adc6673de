"""The occurrences of scheduled jobs."""

import calendar
import datetime
import json
import pathlib
import random
import zoneinfo
from unittest import mock

import pytest

from leasehold import Client
from leasehold._options import job_options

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


@pytest.mark.parametrize("zone, regions", [("EST", "America/New_York"), ("mst", "America/Denver.*America/Phoenix")])
def test_zone_without_daylight_saving_time_names_its_region(zone, regions):
    with pytest.raises(ValueError, match=regions):
        job_options("day", "3:00", None, zone, None, False)


@pytest.mark.parametrize("zones, needs_data", [({"Europe/Berlin"}, False), (set(), True)])
def test_unknown_zone_suggests_tzdata_only_without_any_zone(monkeypatch, zones, needs_data):
    monkeypatch.setattr(zoneinfo, "available_timezones", lambda: zones)
    with pytest.raises(ValueError, match="is unknown") as failure:
        job_options("day", "3:00", None, "Europe/Nowhere", None, False)
    assert ("tzdata" in str(failure.value)) == needs_data

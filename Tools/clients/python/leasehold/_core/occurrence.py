"""Derives the occurrence of a scheduled job from the calendar."""

from __future__ import annotations

import calendar
import datetime
import re
from typing import Literal, Union

#: A number is in seconds.
Period = Union[float, Literal["day", "week", "month"]]

HOUR = 3600
DAY = 86_400
_WEEK, _MONTH = 7 * DAY, 31 * DAY
#: The local time 0 is on a Thursday.
_WEEKDAYS = ("thu", "fri", "sat", "sun", "mon", "tue", "wed")
#: For a period: the pattern of the day in a firing time, and an example.
_DAY_FORMS = {_WEEK: (f"({'|'.join(_WEEKDAYS)}) ", "Sun 22:00"), _MONTH: ("(0?[1-9]|[12][0-9]|3[01]) ", "28 22:00")}
_TIME_FORM = ("()", "22:00")


def period_seconds(period: Period) -> int:
    """Returns the length of a period, which is 31 days for a month. Raises `ValueError` for an invalid one."""
    if period == "day":
        return DAY
    if period in ("week", _WEEK, "month"):
        return _MONTH if period == "month" else _WEEK
    if not isinstance(period, (int, float)) or period <= 0 or period % 60 or DAY % period:
        raise ValueError(
            'once_per must be "day", "week", "month", or the seconds of whole minutes that divide a day, '
            f"not {period!r}; name other occurrences with once_for"
        )
    return int(period)


def firing_example(seconds: int) -> str:
    """Returns a valid firing time for a period."""
    return _DAY_FORMS.get(seconds, _TIME_FORM)[1]


def tolerance(seconds: int) -> int:
    """Returns by how many seconds a scheduler with this period may fire early."""
    return min(seconds // 10, 60)


def occurrence_without_firing(local: datetime.datetime, seconds: int) -> str:
    """Names the period that contains a time with a zone, with a tolerance for an early start."""
    # The sum of a local time and a `timedelta` would ignore a change of the offset.
    return occurrence_at(datetime.datetime.fromtimestamp(local.timestamp() + tolerance(seconds), local.tzinfo), seconds)


def occurrence_at(local: datetime.datetime, seconds: int) -> str:
    """Names the period that contains a time with a zone. `seconds` comes from `period_seconds`."""
    if seconds >= DAY:
        return local.strftime({DAY: "%Y-%m-%d", _WEEK: "%G-W%V", _MONTH: "%Y-%m"}[seconds])
    start = (local.hour * 3600 + local.minute * 60) // seconds * seconds
    text = f"{local:%Y-%m-%d}T{start // 3600:02}:{start // 60 % 60:02}"
    if seconds > 3600:
        return text
    # The offset separates the two hours that have the same local time when daylight saving ends.
    offset = f"{local:%z}"
    return text + (f"{offset[:3]}:{offset[3:5]}" if local.utcoffset() else "Z")


def occurrence_of_firing(local: datetime.datetime, seconds: int, at: str) -> str:
    """Names the period of the latest firing, with a tolerance for an early start. Can raise `ValueError`."""
    pattern, example = _DAY_FORMS.get(seconds, _TIME_FORM)
    match = re.fullmatch(pattern + "([01]?[0-9]|2[0-3]):([0-5][0-9])", at, re.ASCII | re.IGNORECASE)
    if match is None:
        raise ValueError(f'at must be a time such as "{example}" for this period, not {at!r}')
    day, phase = match[1].lower(), int(match[2]) * 3600 + int(match[3]) * 60

    def latest(wall: int) -> int:
        if seconds != _MONTH:
            return wall - (wall - phase - (_WEEKDAYS.index(day) * DAY if day else 0)) % seconds
        date = datetime.datetime.fromtimestamp(wall, datetime.timezone.utc)
        start = wall - wall % DAY - (date.day - 1) * DAY
        firing = start + (min(int(day), calendar.monthrange(date.year, date.month)[1]) - 1) * DAY + phase
        return firing if firing <= wall else latest(start - 1)

    def offset_at(instant: int) -> int:
        return calendar.timegm(datetime.datetime.fromtimestamp(instant, local.tzinfo).timetuple()) - instant

    now = int(local.timestamp()) + tolerance(seconds)
    before, change = now - 3 * 3600, now
    offset, old_offset = offset_at(now), offset_at(before)
    firing = latest(now + offset)
    if old_offset != offset:
        while change - before > 1:
            middle = (before + change) // 2
            before, change = (before, middle) if offset_at(middle) == offset else (middle, change)
        # A short period fires again in a repeated hour. A longer one does not.
        if seconds > 3600:
            firing = max(firing, latest(before + old_offset))
        elif firing - offset < change:
            firing, offset = latest(before + old_offset), old_offset
    zone = datetime.timezone(datetime.timedelta(seconds=offset))
    return occurrence_at(datetime.datetime.fromtimestamp(firing - offset, zone), seconds)

"""Derives the occurrence of a scheduled job from the calendar."""

from __future__ import annotations

import datetime
from typing import Literal, Union

#: A number is in seconds.
Period = Union[float, Literal["day", "week", "month"]]

DAY = 86_400
_WEEK, _MONTH = 7 * DAY, 31 * DAY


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

"""Turns the arguments of a call into the options of the core."""

from __future__ import annotations

import datetime
import math
import time
import zoneinfo
from typing import Callable, Final, Literal, Optional

from . import _system
from ._arguments import check_callback, check_integer, check_seconds, check_text, check_value
from ._core.claim import JobOptions, Options, WorkOptions
from ._core.errors import LeaseLostError
from ._core.occurrence import (
    DAY,
    HOUR,
    Period,
    firing_example,
    occurrence_of_firing,
    occurrence_without_firing,
    period_seconds,
)
from ._exit import exit_process

#: A `wait` without a limit.
FOREVER: Final = math.inf

LossHandler = Optional[Callable[[LeaseLostError], object]]
ErrorPolicy = Literal["retry", "stop"]

_MAX_CAPACITY = 2**32 - 3
_MAX_ATTEMPTS = 65_535
#: The limits in seconds of the period that the cluster accepts.
_MIN_PERIOD = 60
_MAX_PERIOD = 366 * DAY
#: A node refuses a duration that overflows its nanoseconds.
_MAX_TIME_TO_NEXT_RUN = 100 * _MAX_PERIOD
#: No schedule has a longer gap. Even a job for 29 February runs at least every eight years.
_MAX_PLAUSIBLE_TIME_TO_NEXT_RUN = 9 * _MAX_PERIOD
#: For how many seconds work may go on after a loss before the default policy logs a warning.
_WARNING_DELAY = 10.0
#: Zones without daylight saving time that look like the name of a region, and what was probably meant.
_MISLEADING_ZONES = {
    "EST": "America/New_York",
    "GMT": "Europe/London, or write UTC",
    "MST": "America/Denver, or America/Phoenix for Arizona",
}


def capacity_of(capacity: int, shared: bool) -> int | str:
    """Returns the capacity of a writer, a permit or a reader."""
    if not isinstance(shared, bool):
        raise TypeError(f"shared must be bool, not {type(shared).__name__}")
    if shared and capacity != 1:
        raise ValueError("shared cannot be combined with a capacity")
    return "shared" if shared else check_integer(capacity, "capacity", _MAX_CAPACITY)


def lease_options(
    name: str,
    ttl: float,
    wait: float,
    work: WorkOptions = WorkOptions(),
    value: str | bytes | None = None,
    capacity: int | str = 1,
    lock_delay: float = 0.0,
) -> Options:
    """Checks the arguments of an acquire. The holder and the timeout are added at each use."""
    if wait is None:
        raise TypeError("wait must be a number of seconds, or leasehold.FOREVER")
    return Options(
        name=check_text(name, "name"),
        holder="",
        ttl=check_seconds(ttl, "ttl"),
        timeout=0.0,
        wait=FOREVER if wait == FOREVER else check_seconds(wait, "wait", may_be_zero=True),
        value=None if value is None else check_value(value),
        capacity=capacity,
        lock_delay=check_seconds(lock_delay, "lock_delay", may_be_zero=True),
        work=work,
    )


def work_options(
    grace: float,
    progress_timeout: float | None,
    on_loss: LossHandler,
    on_loss_after: float,
    on_error: ErrorPolicy = "retry",
) -> WorkOptions:
    """Checks the arguments that concern the work."""
    if on_loss is not None:
        check_callback(on_loss, "on_loss", "the error")
    if on_error not in ("retry", "stop"):
        raise ValueError(f'on_error must be "retry" or "stop", not {on_error!r}')
    default_delay = _WARNING_DELAY if on_loss is None else 0.0
    return WorkOptions(
        grace=check_seconds(grace, "grace", may_be_zero=True),
        progress_timeout=math.inf if progress_timeout is None else check_seconds(progress_timeout, "progress_timeout"),
        on_loss=on_loss,
        loss_delay=check_seconds(on_loss_after, "on_loss_after", may_be_zero=True) or default_delay,
        exits_process=on_loss is exit_process,
        stops_on_error=on_error == "stop",
    )


def job_options(
    once_per: Period | None,
    at: str | None,
    once_for: str | None,
    zone: str | None,
    max_attempts: int | None,
    force: bool,
    next_run: datetime.datetime | None = None,
) -> JobOptions:
    """Checks the arguments of a job, and derives its occurrence from the present time."""
    if (once_per is None) == (once_for is None):
        raise ValueError("give either once_per or once_for")
    attempts = None if max_attempts is None else check_integer(max_attempts, "max_attempts", _MAX_ATTEMPTS)
    if once_per is not None:
        if next_run is not None:
            raise ValueError("next_run cannot be combined with once_per; name the occurrence with once_for")
        period = period_seconds(once_per)
        return JobOptions(_derive_occurrence(period, at, zone), period, attempts, bool(force), default_wait=period)
    if zone is not None or at is not None:
        raise ValueError("zone and at cannot be combined with once_for")
    job = JobOptions(check_text(once_for, "once_for"), None, attempts, bool(force))
    return job if next_run is None else _with_next_run(job, next_run)


def _with_next_run(job: JobOptions, next_run: datetime.datetime) -> JobOptions:
    seconds = min(_seconds_until(next_run), _MAX_TIME_TO_NEXT_RUN)
    period = min(max(seconds, _MIN_PERIOD), _MAX_PERIOD)
    job = job._replace(period=period, next_run_at=_system.now() + seconds)
    if seconds <= 0:
        # With a wait of the shortest period, a standby would give up before it could retry a failure.
        return job._replace(next_run_warning=f"{next_run.isoformat()}, is in the past, so false alerts can follow")
    if seconds > _MAX_PLAUSIBLE_TIME_TO_NEXT_RUN:
        warning = f"{next_run.isoformat()}, is over nine years away, so a missed run would go unnoticed"
        job = job._replace(next_run_warning=warning)
    return job._replace(default_wait=period)


def _seconds_until(next_run: datetime.datetime) -> float:
    if not isinstance(next_run, datetime.datetime):
        raise TypeError(f"next_run must be datetime or None, not {type(next_run).__name__}")
    try:
        return next_run.timestamp() - time.time()
    except (OverflowError, OSError, ValueError):
        # The system has no local time for a date such as `datetime.max`. At that distance, the zone does not matter.
        return next_run.replace(tzinfo=datetime.timezone.utc).timestamp() - time.time()


def _derive_occurrence(period: int, at: str | None, zone: str | None) -> str:
    if period > HOUR and at is None:
        example = f'at="{firing_example(period)}"' + (', zone="Europe/Berlin"' if zone is None else "")
        raise ValueError(
            "a period above an hour needs at and zone, or a run could be skipped: "
            f"add when your scheduler fires, such as {example}"
        )
    if at is not None and zone is None:
        raise ValueError('at needs zone: add the time zone of your scheduler, such as zone="Europe/Berlin" or "UTC"')
    local = datetime.datetime.fromtimestamp(time.time(), _find_zone(zone))
    if at is None:
        return occurrence_without_firing(local, period)
    return occurrence_of_firing(local, period, check_text(at, "at"))


def _find_zone(name: str | None) -> datetime.tzinfo:
    if name in (None, "UTC"):
        return datetime.timezone.utc
    key = check_text(name, "zone")
    # Some file systems ignore the letter case.
    if region := _MISLEADING_ZONES.get(key.upper()):
        cause = "is ambiguous, because its region can have daylight saving time"
        raise ValueError(f"zone {name!r} {cause}; name the region, such as {region}")
    try:
        return zoneinfo.ZoneInfo(key)
    except (zoneinfo.ZoneInfoNotFoundError, ValueError, OSError):
        advice = "give a name such as Europe/Berlin" if zoneinfo.available_timezones() else "install tzdata"
        raise ValueError(f"zone {name!r} is unknown; {advice}") from None

"""The occurrences that `leasehold run --once-per` derives from the wall clock: no firing of a scheduler is skipped."""

import datetime
import zoneinfo

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.shifted_clocks import with_faketime


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "occurrences", nodes=1)
    cluster.start()
    return cluster


def fire(line, job, flags, when, zone="UTC"):
    """Starts a job at a local time. Returns its occurrence, or None if it was skipped.

    The time must be in the past: libfaketime also shifts the timers of the monotonic clock, which would become negative.
    """
    instant = datetime.datetime.fromisoformat(when).replace(tzinfo=zoneinfo.ZoneInfo(zone)).astimezone(datetime.UTC)
    clock = with_faketime("TZ=UTC", f"FAKETIME=@{instant:%F %T}", "DONT_FAKE_MONOTONIC=1")
    command = [*clock, line.binary, "run", job, *flags, "--", "printenv", "LEASE_OCCURRENCE"]
    status, output, error = processes.run(command, 30, env=line.environment)
    assert status == 0, error
    return output.strip() or None


@pytest.mark.parametrize(
    ("period", "at", "zone", "firings"),
    [
        ("month", "1 00:00", "Europe/London", {"2021-03-01 00:00:01": "2021-03", "2021-04-01 00:00:01": "2021-04"}),
        ("week", "Mon 00:30", "Pacific/Kiritimati", {"2021-01-04 00:30:01": "2021-W01", "2021-01-11 00:30:01": "2021-W02"}),
        ("day", "19:00", "America/New_York", {"2021-03-13 19:00:01": "2021-03-13", "2021-03-14 19:00:01": "2021-03-14"}),
    ],
    ids=["month", "week", "day"],
)
def test_each_firing_has_its_own_occurrence_in_the_zone(line, period, at, zone, firings):
    flags = ["--once-per", period, "--at", at, "--zone", zone]
    assert {when: fire(line, f"zones/{period}", flags, when, zone) for when in firings} == firings


def test_early_scheduler_is_tolerated_without_a_firing_time(line):
    runs = [fire(line, "early", ["--once-per", "1h"], when) for when in ("2021-02-02 09:00:01", "2021-02-02 09:59:10")]
    assert runs == ["2021-02-02T09:00Z", "2021-02-02T10:00Z"]


@pytest.mark.parametrize(
    ("at", "zone", "date_in_utc", "is_skipped"),
    [("19:00", "America/New_York", "2021-02-02", True), ("03:00", "Europe/Berlin", "2021-02-01", False)],
    ids=["same_name", "other_name"],
)
def test_job_must_be_forgotten_only_if_its_next_run_has_the_name_of_its_last_success(line, at, zone, date_in_utc, is_skipped):
    """The rule of "Change a schedule". Before the change, the runs were named after their dates in UTC."""
    flags = ["--once-per", "day", "--at", at, "--zone", zone]
    kept, forgotten = f"{zone}/kept", f"{zone}/forgotten"
    for job in (kept, forgotten):
        assert fire(line, job, ["--once-for", date_in_utc], f"2021-02-01 {at}:01", zone)
    assert ("for 2021-02-02" in line.table("job", "list", kept, "--wide")) == is_skipped
    assert fire(line, kept, flags, f"2021-02-02 {at}:01", zone) == (None if is_skipped else "2021-02-02")

    line.value(None, "job", "forget", forgotten)
    runs = [fire(line, forgotten, flags, f"2021-02-{day} {at}:01", zone) for day in ("02", "02", "03")]
    assert runs == ["2021-02-02", None, "2021-02-03"]

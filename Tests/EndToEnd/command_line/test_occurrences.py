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


def test_forgetting_a_job_makes_it_safe_to_add_its_firing_time(line):
    """The upgrade step of the changelog. Version 0.1.0 named a run without these flags after its date in UTC."""
    zone = "America/New_York"
    flags = ["--once-per", "day", "--at", "19:00", "--zone", zone]
    for job in ("upgrade/kept", "upgrade/forgotten"):
        assert fire(line, job, ["--once-for", "2021-02-02"], "2021-02-01 19:00:01", zone)
    line.value(None, "job", "forget", "upgrade/forgotten")
    assert fire(line, "upgrade/kept", flags, "2021-02-02 19:00:01", zone) is None, "the step is not needed"
    runs = [fire(line, "upgrade/forgotten", flags, f"2021-02-{day} 19:00:01", zone) for day in ("02", "02", "03")]
    assert runs == ["2021-02-02", None, "2021-02-03"]

"""Clocks, waiting and figures for tests."""

import time


class Timeout(AssertionError):
    """Something did not happen in time."""


def say(text):
    """Prints a measured result. pytest shows it with -rP or -s, and if the test fails."""
    print(text, flush=True)


def boot_time():
    """Seconds on the clock that includes suspension, which leases depend on."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def wait_for(condition, seconds, what, interval=0.02):
    """Calls `condition` until it returns a true value, and returns that. Fails after the timeout."""
    end = boot_time() + seconds
    while True:
        answer = condition()
        if answer:
            return answer
        if boot_time() >= end:
            raise Timeout(f"timeout after {seconds:g} s: {what}")
        time.sleep(interval)


def avoid_midnight():
    """Keeps the runs of a short test within one daily occurrence of a job."""
    wait_for(lambda: time.time() % 86400 < 86400 - 30, 60, "enough time before the next daily occurrence")


def in_time(began, limit, what):
    """Returns the seconds since `began`, which must not exceed the limit."""
    took = boot_time() - began
    assert took <= limit, f"{what} took {took:.2f} s, more than {limit:g} s"
    return took


def milliseconds(seconds):
    """Formats seconds as milliseconds."""
    return f"{seconds * 1000:.0f} ms"


def percentile(values, fraction):
    """The value that this fraction of the values does not exceed; None if there are none."""
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(len(ordered) * fraction))] if ordered else None

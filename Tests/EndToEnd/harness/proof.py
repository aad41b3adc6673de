"""The building blocks of checks. The first failed expectation ends the run."""
import contextlib
import signal
import time


class Contradiction(Exception):
    """An expectation failed."""


class Timeout(Contradiction):
    """Something did not happen in time. On a busy machine, this does not prove a fault."""


def expect(condition, message):
    """Fails with the message unless the condition is true."""
    if not condition:
        raise Contradiction(message)


def expect_equal(found, expected, what):
    """Fails unless both values are equal."""
    if found != expected:
        raise Contradiction(f"{what}: expected {expected!r}, found {found!r}")


def say(text):
    """Prints a result."""
    print(f"   {text}", flush=True)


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


@contextlib.contextmanager
def time_limit(seconds, what):
    """Fails if the block takes longer. Works only in the main thread."""

    def expired(_signal, _frame):
        raise Timeout(f"{what} took longer than {seconds:g} s")

    previous = signal.signal(signal.SIGALRM, expired)
    signal.setitimer(signal.ITIMER_REAL, seconds)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, previous)


def milliseconds(seconds):
    """Formats seconds as milliseconds."""
    return f"{seconds * 1000:.0f} ms"


def percentile(values, fraction):
    """The value that this fraction of the values does not exceed; None if there are none."""
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(len(ordered) * fraction))] if ordered else None

"""The command that `command_line/test_run.py` runs under a lease. It writes a line every few milliseconds.

    worker.py DIRECTORY MODE

MODE is a comma-separated list: `stubborn` ignores SIGTERM, and `forks` starts a daemon that does the same work.
"""

import os
import signal
import sys
import time

BEAT = 0.004


def identity(pid):
    """The start time of a process, which distinguishes processes with the same ID; None if it has ended."""
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
            fields = file.read().rsplit(")", 1)[1].split()
    except OSError:
        return None
    return None if fields[0] in "ZX" else fields[19]


def append(path, text):
    """Appends a line with a single write."""
    file = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
    os.write(file, f"{text}\n".encode())
    os.close(file)


def others(directory, token):
    """Running workers with other tokens."""
    with open(f"{directory}/workers", encoding="utf-8") as file:
        known = [line.split() for line in file if line.endswith("\n")]
    return [(other, pid) for other, pid, started in known if other != token and identity(pid) == started]


def work(directory, token):
    """Registers itself, looks for other workers, and writes until it is killed."""
    pid = os.getpid()
    append(f"{directory}/workers", f"{token} {pid} {identity(pid)}")
    for other, living in others(directory, token):
        append(f"{directory}/overlaps", f"{pid} of token {token} met {living} of token {other}")
    beats = os.open(f"{directory}/beats", os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
    while True:
        os.write(beats, f"{token} {pid} {time.monotonic_ns()}\n".encode())
        time.sleep(BEAT)


def main():
    directory, mode = sys.argv[1:3]
    if "stubborn" in mode:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
    if "forks" in mode and os.fork() == 0:
        os.setsid()
        if os.fork() != 0:
            os._exit(0)
    work(directory, os.environ["LEASE_TOKEN"])


if __name__ == "__main__":
    main()

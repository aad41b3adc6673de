"""Starts processes, and ends them by their IDs."""

import ctypes
import os
import signal
import subprocess

_library = ctypes.CDLL(None, use_errno=True)
_started = []


def _die_with_parent():
    # PR_SET_PDEATHSIG: the kernel kills the process when this program ends.
    _library.prctl(1, signal.SIGKILL)


def start(arguments, **options):
    """Starts a process. It ends with this program at the latest."""
    process = subprocess.Popen(arguments, preexec_fn=_die_with_parent, **{"stdin": subprocess.DEVNULL} | options)
    _started.append(process)
    return process


def run(arguments, seconds, **options):
    """Runs a process until it ends. Returns exit status, standard output and standard error."""
    process = start(arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, **options)
    try:
        output, error = process.communicate(timeout=seconds)
    except subprocess.TimeoutExpired:
        process.kill()
        output, error = process.communicate()
        error += f"\n(killed after {seconds:g} s)"
        return None, output, error
    finally:
        forget(process)
    return process.returncode, output, error


def next_level_program(binary, folder):
    """Returns a copy of the program that supports an artificial next level, as `Tools/packaging/build` can make one."""
    commit, program = f"{folder}/commit", f"{folder}/leasehold-next"
    with open(commit, "wb") as file:
        file.write(b"test+next-level".ljust(64, b"\0"))
    status, _, error = run(["objcopy", "--strip-debug", f"--update-section=.leasehold_commit={commit}", binary, program], 120)
    assert status == 0, error
    return program


def forget(process):
    """Removes a process that has ended from the list of those to end."""
    if process in _started:
        _started.remove(process)


def signal_all(processes, number):
    """Sends a signal to all processes, with as little time between them as possible."""
    ids = [process.pid for process in processes]
    for pid in ids:
        os.kill(pid, number)


def children_of(pid):
    """The IDs of a process's children."""
    found = []
    for entry in os.listdir("/proc"):
        if entry.isdigit():
            try:
                with open(f"/proc/{entry}/stat", encoding="utf-8") as file:
                    fields = file.read().rsplit(")", 1)[1].split()
            except OSError:
                continue
            if int(fields[1]) == pid:
                found.append(int(entry))
    return found


def started():
    """The processes that were started and not yet forgotten."""
    return frozenset(_started)


def end_all(keep=frozenset()):
    """Ends all processes that are still running, except those in `keep`."""
    for process in started() - keep:
        if process.poll() is None:
            # A traced process continues without its tracer, so it is killed first.
            for child in children_of(process.pid):
                try:
                    os.kill(child, signal.SIGKILL)
                except ProcessLookupError:
                    pass
            process.kill()
            process.wait()
        forget(process)


def processor_seconds(process):
    """The processor time that all threads of a process have used."""
    with open(f"/proc/{process.pid}/stat", encoding="utf-8") as file:
        return sum(map(int, file.read().rsplit(")", 1)[1].split()[11:13])) / os.sysconf("SC_CLK_TCK")


def peak_memory(node):
    """The most memory that a node has used, in KiB."""
    with open(f"/proc/{node.pid}/status", encoding="utf-8") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmHWM"))

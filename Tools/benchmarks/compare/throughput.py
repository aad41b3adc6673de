"""Measures the rates of all systems with one load generator, and the processor time that they need."""

import contextlib
import json
import subprocess
import time

import systems
from harness import processes
from report import WORKLOADS
from scenarios import FOLDER, say


def processor_seconds(pids):
    """The processor time of processes and their children, by ID. The ticks in /proc are too coarse for many processes."""
    seconds = {}
    for pid in [*pids, *(child for pid in pids for child in processes.children_of(pid))]:
        with contextlib.suppress(OSError):
            # The clock that clock_getcpuclockid(3) returns.
            seconds[pid] = time.clock_gettime(~pid << 3 | 2)
    return seconds


def microseconds_between(before, after):
    return 1e6 * sum(seconds - before.get(pid, 0) for pid, seconds in after.items())


def measure(system, workload, clients, seconds):
    """Runs the load once. The generator pauses before and after the measurement, so that its other work does not count."""
    flags = {"protocol": system.protocol, "address": system.find_leader(), "workload": workload}
    flags |= {"clients": clients, "duration": f"{seconds}s", "tls": system.identity}
    command = [FOLDER / "load", *(f"-{name}={value}" for name, value in flags.items())]
    failure = f"{system.name} has failed with the workload {workload}"
    with processes.start(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as load:
        assert load.stdout.readline(), failure
        before = processor_seconds(system.pids), processor_seconds([load.pid])
        print(file=load.stdin, flush=True)
        line = load.stdout.readline()
        after = processor_seconds(system.pids), processor_seconds([load.pid])
    assert load.returncode == 0, failure
    result = json.loads(line)
    server_us, load_us = (microseconds_between(*pair) / result["operations"] for pair in zip(before, after))
    return {"per_second": result["operations"] / result["seconds"], "server_us": server_us, "load_us": load_us}


def measure_all(lab, options, cleanup):
    """Returns a row for each system. For each workload, it has the rounds of each figure."""
    running = systems.start_all(lab.folder, options.leasehold, options.before, options.systems, cleanup)
    for system in running:
        say(f"Warming up: {system.name}")
        lab.versions[system.name.partition(" (")[0]] = system.version
        measure(system, "cycle", options.clients, options.seconds * system.warm_up)
    rows = {system.name: {"name": system.name, "kind": system.kind} | {name: {} for name in WORKLOADS} for system in running}
    for number in range(options.rounds):
        for workload in WORKLOADS:
            # The direction changes, so that a machine that gets slower or faster favours no system.
            for system in running[:: -1 if number % 2 else 1]:
                figures = measure(system, workload, options.clients, options.seconds)
                say(f"Round {number + 1} of {options.rounds}, {workload}: {system.name} {figures['per_second']:,.0f}/s")
                for key, value in figures.items():
                    rows[system.name][workload].setdefault(key, []).append(value)
    return list(rows.values())

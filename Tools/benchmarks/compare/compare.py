"""Compares Leasehold with other lock services: installs them, starts them on loopback, and loads them in turns."""

import argparse
import contextlib
import datetime
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time

import report
import systems
from harness import libraries, ports, processes
from harness.paths import BUILD, TOP

FOLDER = BUILD / "compare"
WORKLOADS = ("acquire", "cycle")


def parse_arguments():
    parser = argparse.ArgumentParser(prog="Tools/benchmarks/compare/run", description=__doc__)
    parser.add_argument("--leasehold", metavar="PROGRAM", help="the program to measure (default: build it)")
    parser.add_argument("--before", metavar="PROGRAM", help="also measure this earlier build; not for the manual")
    parser.add_argument("--rounds", type=int, default=3, metavar="N", help="turns of each system (default 3)")
    parser.add_argument("--seconds", type=float, default=1.5, metavar="N", help="duration of a measurement (default 1.5)")
    parser.add_argument("--clients", type=int, default=64, metavar="N", help="connections, at most 90 (default 64)")
    parser.add_argument("--write", action="store_true", help="put the table and the chart into the manual")
    arguments = parser.parse_args()
    if arguments.rounds < 1 or arguments.seconds <= 0 or not 1 <= arguments.clients <= 90:
        parser.error("--rounds, --seconds or --clients is out of range")
    return arguments


def build_leasehold():
    subprocess.run(["swift", "build", "-c", "release", "--product", "leasehold"], cwd=TOP, stdout=sys.stderr, check=True)
    return BUILD / "release/leasehold"


def build_load():
    command = ["go", "build", "-buildvcs=false", "-o", FOLDER / "load"]
    subprocess.run(command, cwd=TOP / "Tools/benchmarks/compare/load", env=libraries.tool_environment(), check=True)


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
    failure = f"{system.name} has failed with the workload {workload}; the logs are in {FOLDER}/data"
    with processes.start(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as load:
        if not load.stdout.readline():
            sys.exit(failure)
        before = processor_seconds(system.pids), processor_seconds([load.pid])
        print(file=load.stdin, flush=True)
        result = json.loads(load.stdout.readline() or sys.exit(failure))
        after = processor_seconds(system.pids), processor_seconds([load.pid])
    if load.returncode != 0:
        sys.exit(failure)
    server_us, load_us = (microseconds_between(*pair) / result["operations"] for pair in zip(before, after))
    return {"per_second": result["operations"] / result["seconds"], "server_us": server_us, "load_us": load_us}


def measure_in_turns(running, arguments):
    """Returns a row for each system, with a result for each workload and round."""
    for system in running:
        print(f"Warming up: {system.name}", file=sys.stderr)
        measure(system, "cycle", arguments.clients, arguments.seconds * system.warm_up)
    rows = {
        system.name: {"name": system.name, "kind": system.kind, "version": system.version} | {name: [] for name in WORKLOADS}
        for system in running
    }
    for number in range(arguments.rounds):
        print(f"Round {number + 1} of {arguments.rounds}", file=sys.stderr)
        for workload in WORKLOADS:
            # The direction changes, so that a machine that gets slower or faster favours no system.
            for system in running[:: -1 if number % 2 else 1]:
                rows[system.name][workload].append(measure(system, workload, arguments.clients, arguments.seconds))
    return list(rows.values())


def describe_machine():
    file_system = subprocess.check_output(["findmnt", "-n", "-o", "FSTYPE", "-T", FOLDER], text=True).split()[-1]
    if file_system in ("tmpfs", "ramfs"):
        sys.exit(f"{FOLDER} is in memory, where a sync costs nothing; move the repository to a disk")
    model = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    return f"{len(os.sched_getaffinity(0))} cores ({model[1] if model else os.uname().machine}) and {file_system}"


def main():
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    data = FOLDER / "data"
    shutil.rmtree(data, ignore_errors=True)
    data.mkdir(parents=True)
    results = {"date": str(datetime.date.today()), "machine": describe_machine()}
    results |= {"clients": arguments.clients, "rounds": arguments.rounds, "seconds": arguments.seconds}
    leasehold = arguments.leasehold or build_leasehold()
    systems.install()
    build_load()
    with ports.reserved_range(), contextlib.ExitStack() as cleanup:
        cleanup.callback(processes.end_all)
        results["rows"] = measure_in_turns(systems.start_all(data, leasehold, arguments.before, cleanup), arguments)
    shutil.rmtree(data)

    (FOLDER / "results.json").write_text(json.dumps(results, indent=2) + "\n")
    (FOLDER / "chart.svg").write_text(report.chart(results))
    print(report.summary(results))
    print(f"\nAll rounds are in {FOLDER}/results.json, and the chart is in chart.svg.", file=sys.stderr)
    if arguments.write:
        report.write_to_manual(results)


if __name__ == "__main__":
    main()

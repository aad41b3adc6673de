"""Compares Leasehold with other lock services: installs them, starts them on loopback, and measures delays and throughput."""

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

import clusters
import report
import scenario_report
import scenarios
import systems
from harness import libraries, ports, processes
from harness.paths import BUILD, TOP
from scenarios import FOLDER, SCENARIOS

TOOL = TOP / "Tools/benchmarks/compare"
PARTS = [*SCENARIOS, "throughput"]
WORKLOADS = ("acquire", "cycle")


def parse_arguments():
    parser = argparse.ArgumentParser(prog="Tools/benchmarks/compare/run", description=__doc__)
    parser.add_argument(
        "parts",
        nargs="*",
        default=PARTS,
        metavar="PART",
        help=f"{', '.join(PARTS)} (default: all); `scenarios` is all but the last",
    )
    parser.add_argument(
        "--systems", default=",".join(systems.OTHERS), metavar="A,B", help="beside Leasehold, or `none` (default %(default)s)"
    )
    parser.add_argument(
        "--leasehold", default=os.environ.get("LEASEHOLD"), metavar="PROGRAM", help="default: $LEASEHOLD, or build it"
    )
    parser.add_argument("--before", metavar="PROGRAM", help="also measure this earlier build; not for the manual")
    parser.add_argument("--rounds", type=int, default=3, metavar="N", help="turns of each system (default 3)")
    parser.add_argument("--seconds", type=float, default=1.5, metavar="N", help="duration of a measurement (default 1.5)")
    parser.add_argument("--clients", type=int, default=64, metavar="N", help="for throughput, at most 90 (default 64)")
    parser.add_argument("--slow-seconds", type=float, default=30, metavar="N", help="duration of slow-disks (default 30)")
    parser.add_argument("--leases", type=int, default=1_000_000, metavar="N", help="for catch-up (default 1000000)")
    parser.add_argument("--write", action="store_true", help="put the tables and the charts into the manual")
    arguments = parser.parse_args()
    if (
        min(arguments.rounds, arguments.seconds, arguments.slow_seconds, arguments.leases) <= 0
        or not 1 <= arguments.clients <= 90
    ):
        parser.error("numbers must be positive, and --clients at most 90")
    arguments.systems = set(arguments.systems.lower().split(",")) - {"none", "leasehold"}
    if unknown := (set(arguments.parts) - {*PARTS, "scenarios"}) | (arguments.systems - set(systems.OTHERS)):
        parser.error(f"unknown part or system: {', '.join(sorted(unknown))}; --help lists them")
    arguments.scenarios = [name for name in SCENARIOS if {name, "scenarios"} & set(arguments.parts)]
    is_partial = 0 < len(arguments.scenarios) < len(SCENARIOS) or arguments.systems != set(systems.OTHERS)
    if arguments.write and (is_partial or arguments.before):
        parser.error("--write replaces whole tables; omit --systems, --before and single scenarios")
    if "throughput" not in arguments.parts:
        arguments.systems &= {"etcd", "zookeeper"}
    return arguments


def build_leasehold():
    subprocess.run(["swift", "build", "-c", "release", "--product", "leasehold"], cwd=TOP, stdout=sys.stderr, check=True)
    return BUILD / "release/leasehold"


def build_clients():
    command = ["go", "build", "-buildvcs=false", "-o", FOLDER / "load"]
    subprocess.run(command, cwd=TOOL / "load", env=libraries.tool_environment(), check=True)
    subprocess.run([TOOL / "probe-go", "build", "-o", FOLDER / "probe"], check=True)
    subprocess.run(["clang", "-O", "-o", FOLDER / "floor", TOOL / "floor.c"], check=True)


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


@contextlib.contextmanager
def running_part(name):
    """Provides an empty folder, and ends all processes afterwards. After a failure, the folder remains."""
    print(f"== {name}", file=sys.stderr)
    data, began = FOLDER / "data", time.monotonic()
    shutil.rmtree(data, ignore_errors=True)
    data.mkdir()
    with ports.reserved_range(), contextlib.ExitStack() as cleanup:
        cleanup.callback(processes.end_all)
        yield data, cleanup
    shutil.rmtree(data)
    print(f"{name} took {time.monotonic() - began:.0f} s", file=sys.stderr)


def run_scenario(scenario, data, arguments, results):
    has_slow_disks = scenario in scenarios.WITH_SLOW_DISKS
    programs = {"Leasehold": arguments.leasehold, "Before": arguments.before}
    running = [clusters.Leasehold(data / name, name, program, has_slow_disks) for name, program in programs.items() if program]
    others = [clusters.Etcd] if scenario is scenarios.catch_up else [clusters.Etcd, clusters.ZooKeeper]
    running += [other(data / other.name, has_slow_disks) for other in others if other.library in arguments.systems]
    for cluster in running:
        cluster.roles()
        results["versions"][cluster.name] = cluster.version
    for name, figures in scenario(running, arguments):
        print(f"{name}: {', '.join(f'{key} {value:.3g}' for key, value in figures.items())}", file=sys.stderr)
        for key, value in figures.items():
            results["figures"].setdefault(key, {}).setdefault(name, []).append(value)


def publish(reporter, name, results, arguments):
    (FOLDER / "results.json").write_text(json.dumps(results, indent=2) + "\n")
    (FOLDER / f"{name}.svg").write_text(reporter.chart(results))
    print(f"\n{reporter.summary(results)}\n", flush=True)
    print(f"All rounds are in {FOLDER}/results.json, and the chart is in {name}.svg.", file=sys.stderr)
    if arguments.write:
        reporter.write_to_manual(results)


def main():
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    FOLDER.mkdir(parents=True, exist_ok=True)
    results = {"date": str(datetime.date.today()), "machine": describe_machine(), "versions": {}, "figures": {}}
    results |= {name: getattr(arguments, name) for name in ("clients", "rounds", "seconds", "slow_seconds", "leases")}
    arguments.leasehold = arguments.leasehold or build_leasehold()
    systems.install(arguments.systems)
    build_clients()
    for name in arguments.scenarios:
        with running_part(name) as (data, _):
            run_scenario(SCENARIOS[name], data, arguments, results)
    if arguments.scenarios:
        publish(scenario_report, "scenarios", results, arguments)
    if "throughput" in arguments.parts:
        with running_part("throughput") as (data, cleanup):
            running = systems.start_all(data, arguments.leasehold, arguments.before, arguments.systems, cleanup)
            results["rows"] = measure_in_turns(running, arguments)
        publish(report, "throughput", results, arguments)


if __name__ == "__main__":
    main()

"""Compares Leasehold with other lock services: installs them, starts them on this machine, and measures delays and throughput."""

import argparse
import contextlib
import datetime
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time
import traceback

import call_drivers
import call_report
import calls
import outages
import pages
import release
import scenarios
import systems
import throughput
import unplugged
from harness import libraries, ports, processes
from harness.paths import TOP
from scenarios import FOLDER, say

TOOL = TOP / "Tools/benchmarks/compare"
SCENARIOS = {
    "outages": outages.outages,
    "failover": scenarios.failover,
    "unplugged": unplugged.unplugged,
    "killed-holder": scenarios.killed_holder,
    "hand-over": scenarios.hand_over,
    "slow-disks": scenarios.slow_disks,
    "slow-node": scenarios.slow_node,
    "catch-up": scenarios.catch_up,
    "starts": scenarios.starts,
    "idle": scenarios.idle,
    "fleet": scenarios.fleet,
    "flood": scenarios.flood,
    "tls": scenarios.tls,
    "latency": scenarios.latency,
    "calls": calls.calls,
}
PARTS = [*SCENARIOS, "throughput"]
#: The flags that are stored with the figures.
SETTINGS = ("rounds", "seconds", "slow_seconds", "clients", "leases", "jobs", "failovers")


def parse_arguments():
    parser = argparse.ArgumentParser(prog="Tools/benchmarks/compare/run", description=__doc__)
    add = parser.add_argument
    add("parts", nargs="*", default=PARTS, metavar="PART", help=f"{', '.join(PARTS)} (default: all)")
    add("--systems", default=",".join(systems.OTHERS), metavar="A,B", help="beside Leasehold, or `none` (default %(default)s)")
    add("--leasehold", default=os.environ.get("LEASEHOLD"), metavar="PROGRAM", help="default: $LEASEHOLD, or as packaged")
    add("--before", metavar="PROGRAM", help="also measure this earlier build; --write does not store its figures")
    add("--before-checkout", metavar="FOLDER", help="the checkout with the libraries for --before (default: this one)")
    add("--rounds", type=int, default=3, metavar="N", help="turns of each system (default 3)")
    add("--seconds", type=float, default=1.5, metavar="N", help="duration of a measurement (default 1.5)")
    add("--slow-seconds", type=float, default=20, metavar="N", help="duration of slow-disks and flood (default 20)")
    add("--clients", type=int, default=64, metavar="N", help="for tls and throughput, at most 90 (default 64)")
    add(
        "--leases",
        type=int,
        default=1_000_000,
        metavar="N",
        help="for catch-up, and as a limit for the lists of calls (default 1000000)",
    )
    add("--jobs", type=int, default=9, metavar="N", help="clusters that have an outage at the same time (default 9)")
    add("--failovers", type=int, default=15, metavar="N", help="new clusters for each row of unplugged (default 15)")
    add("--swift", action="store_true", help="use the Swift library instead of Go's, as in outages and slow-disks")
    add("--outages", default="", metavar="PATTERN", help="only the outages whose name matches this regular expression")
    add("--calls", default="", metavar="PATTERN", help="the same for the rows of calls, such as 'Go: One lock'")
    add("--write", action="store_true", help="store the figures of each part in results.json, and update the pages")
    add("--render", action="store_true", help="measure nothing; update the pages from results.json")
    add("--check", action="store_true", help="measure nothing; fail if the pages differ from results.json")
    arguments = parser.parse_args()
    if min(getattr(arguments, name) for name in SETTINGS) <= 0 or arguments.clients > 90:
        parser.error("numbers must be positive, and --clients at most 90")
    arguments.systems = set(arguments.systems.lower().split(",")) - {"none", "leasehold"}
    if unknown := (set(arguments.parts) - set(PARTS)) | (arguments.systems - set(systems.OTHERS)):
        parser.error(f"unknown part or system: {', '.join(sorted(unknown))}; --help lists them")
    if arguments.write and (arguments.swift or arguments.systems != set(systems.OTHERS)):
        parser.error("--write replaces whole rows, with the Go library; omit --systems and --swift")
    if arguments.before_checkout and not arguments.before:
        parser.error("--before-checkout needs --before")
    if not calls.count_rows(arguments):
        parser.error("--calls matches no row; a name is LANGUAGE: ROW, as in Tools/benchmarks/compare/RESULTS.md")
    if "throughput" not in arguments.parts:
        arguments.systems &= {"etcd", "zookeeper"}
    return arguments


def build_clients(arguments):
    say("Building the clients")
    command = ["go", "build", "-buildvcs=false", "-o", FOLDER / "load"]
    subprocess.run(command, cwd=TOOL / "load", env=libraries.tool_environment(), check=True)
    for name, checkout in {
        "probe": "",
        **({"probe-before": arguments.before_checkout or ""} if arguments.before else {}),
    }.items():
        command = [TOOL / "with-libraries", "build", "-o", FOLDER / name, "probe"]
        subprocess.run(command, env=os.environ | {"CHECKOUT": checkout}, check=True)
    for name in "floor", "zones":
        subprocess.run(["clang", "-O", "-o", FOLDER / name, TOOL / f"{name}.c"], check=True)


def describe_machine():
    file_system = subprocess.check_output(["findmnt", "-n", "-o", "FSTYPE", "-T", FOLDER], text=True).split()[-1]
    if file_system in ("tmpfs", "ramfs"):
        sys.exit(f"{FOLDER} is in memory, where a sync costs nothing; move the repository to a disk")
    model = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    return f"{len(os.sched_getaffinity(0))} cores ({model[1] if model else os.uname().machine}) and {file_system}"


def describe_commit():
    """The checkout's commit. The results of earlier parts do not count as changes."""
    git = ["git", "-C", TOP]
    commit = subprocess.check_output([*git, "rev-parse", "--short=8", "HEAD"], text=True).strip()
    others = [f":!{path.relative_to(TOP)}" for path in pages.OUTPUTS]
    has_changes = subprocess.run([*git, "diff", "--quiet", "HEAD", "--", *others]).returncode != 0
    return f"{commit} with local changes" if has_changes else commit


def measure_part(name, lab, figures):
    """Fills `figures`, and ends all processes."""
    with ports.reserved_range(), contextlib.ExitStack() as cleanup:
        cleanup.callback(processes.end_all)
        if name == "throughput":
            figures["rows"] = throughput.measure_all(lab, lab.options, cleanup)
            return
        if name == "unplugged" or lab.options.swift:
            lab.swift_drivers = {each: call_drivers.build(lab, call_report.SWIFT, each).command[0] for each in lab.programs}
        for system, found in SCENARIOS[name](lab, lab.options):
            say(f"{system}: {', '.join(f'{key} {value:.3g}' for key, value in found.items())}")
            for key, value in found.items():
                figures.setdefault(key, {}).setdefault(system, []).append(value)


def run_part(name, arguments, conditions):
    """Returns the measurement, which may be incomplete, and what has failed. After a failure, the part's folder remains."""
    lab, began = scenarios.Lab(FOLDER / "data" / name, arguments), time.monotonic()
    lab.folder.mkdir(parents=True)
    measurement = {"part": name, **conditions, "versions": lab.versions, "figures": {}}
    try:
        measure_part(name, lab, measurement["figures"])
        if arguments.write:
            pages.store(pages.rounded(measurement))
            pages.write()
    except Exception:
        traceback.print_exc()
        lab.failures.append(name)
    if not lab.failures:
        shutil.rmtree(lab.folder)
    say(f"{name} {'failed after' if lab.failures else 'took'} {time.monotonic() - began:.0f} s")
    return pages.rounded(measurement), lab.failures


def compare(arguments):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    FOLDER.mkdir(parents=True, exist_ok=True)
    shutil.rmtree(FOLDER / "data", ignore_errors=True)
    conditions = {"date": str(datetime.date.today()), "commit": describe_commit(), "machine": describe_machine()}
    conditions["settings"] = {name: getattr(arguments, name) for name in SETTINGS}
    arguments.leasehold = arguments.leasehold or release.compile_program()
    systems.install(arguments.systems)
    build_clients(arguments)
    parts, measurements, failures = list(dict.fromkeys(arguments.parts)), [], []
    for number, name in enumerate(parts, 1):
        say(f"== {name} ({number} of {len(parts)})")
        measurement, failed = run_part(name, arguments, conditions)
        measurements += [measurement] if measurement["figures"] else []
        failures += failed
        (FOLDER / "results.json").write_text(pages.encode(measurements) + "\n")
    print(f"\n{pages.conditions(measurements)}\n")
    for name, (table, chart) in pages.sections(measurements).items():
        print(f"{table}\n", flush=True)
        (FOLDER / f"{name}.svg").write_text(chart)
    if timed := pages.of_calls(measurements):
        print(f"{call_report.table(timed)}\n", flush=True)
    say(f"The rounds and the charts of this run are in {FOLDER}.")
    if failures:
        sys.exit(f"Failed: {'; '.join(failures)}. The logs are in {FOLDER}/data.")


def main():
    arguments = parse_arguments()
    if arguments.render:
        pages.write()
    elif not arguments.check:
        compare(arguments)
    elif files := pages.outdated():
        sys.exit(f"These files differ from results.json: {', '.join(files)}. Run Tools/benchmarks/compare/run --render")


if __name__ == "__main__":
    main()

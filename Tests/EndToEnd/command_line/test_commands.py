"""All commands against `leasehold dev`: their keys and exit statuses."""
import json
import os
import pathlib
import re
import signal
import subprocess
import threading
import time

import processes
from cluster import free_base
from command_line import BENCH, CANCEL, GRANT, NODE, RELEASE, STATUS, TENURE, UPDATE, CommandLine, check_keys, check_lease
from proof import boot_time, expect, expect_equal, milliseconds, say, wait_for

TOP = pathlib.Path(__file__).resolve().parents[3]
NODE_LINE = re.compile(r"^node (\d+) pid (\d+) client (127\.0\.0\.1:\d+) peer (127\.0\.0\.1:\d+)$")
READY_LINE = re.compile(r"^ready leader=(\d+) endpoints=(\S+)")


class Dev:
    """A running `leasehold dev` and its output."""

    def __init__(self, binary, nodes, base, home, *words):
        self.lines = []
        arguments = [binary, "dev", *words]
        began = boot_time()
        self.environment = dict(os.environ, HOME=home)
        self.process = processes.start(
            arguments, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=self.environment)
        threading.Thread(target=self._read, daemon=True).start()
        ready = wait_for(lambda: self.find(READY_LINE), 30, f"ready line of dev (output: {self.lines})")
        self.ready_after = boot_time() - began
        found = [NODE_LINE.match(line) for line in self.lines[:nodes]]
        expect(all(found), f"unexpected first lines of dev: {self.lines[:nodes]}")
        self.pids = {int(line[1]): int(line[2]) for line in found}
        expect_equal(list(self.pids), list(range(1, nodes + 1)), "nodes in the output of dev")
        for line in found:
            expect_equal(line[3], f"127.0.0.1:{base + int(line[1])}", "client address")
            expect_equal(line[4], f"127.0.0.1:{base + 100 + int(line[1])}", "peer address")
        self.endpoints = ready[2]
        self.leader = int(ready[1])
        expect_equal(self.endpoints, ",".join(line[3] for line in found), "endpoints in the ready line")

    def _read(self):
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))

    def find(self, pattern, start=0):
        for line in list(self.lines[start:]):
            found = re.search(pattern, line)
            if found:
                return found
        return None

    def stop(self):
        """Sends SIGINT. The command must exit with 0 within 5 s, and leave no child behind."""
        began = boot_time()
        self.process.send_signal(signal.SIGINT)
        status = self.process.wait(timeout=10)
        processes.forget(self.process)
        took = boot_time() - began
        expect_equal(status, 0, "exit status of dev after SIGINT")
        expect(took <= 5, f"dev took {took:.1f} s to exit after SIGINT")
        left = [pid for pid in self.pids.values() if os.path.exists(f"/proc/{pid}/exe")]
        expect(not left, f"dev left the nodes {left} running")
        return took


def commands(stage):
    """Runs every command against `dev` with 3 and 5 nodes, with text and JSON output."""
    home = f"{stage.directory}/home"
    os.makedirs(home)
    base = free_base()
    dev = Dev(stage.binary, 3, base, home, "--base-port", str(base))
    say(f"dev with 3 nodes ready after {milliseconds(dev.ready_after)}, leader {dev.leader}")
    line = CommandLine(stage.binary, dev.endpoints, HOME=home)
    what_dev_says_next(dev, line)
    token = leases(line)
    failures(line, base)
    lost_output(stage, line, base)
    unknown_outcome(line, dev)
    registration(line, dev)
    documented(stage, line)
    examples(stage, line, dev)
    cluster = line.value(STATUS, "status")["cluster"]
    shared_directory(stage, line)
    killed_child(line, dev)
    took = dev.stop()
    say(f"dev exited with 0 {milliseconds(took)} after SIGINT")
    journal(line, home)

    again = Dev(stage.binary, 3, base, home)
    expect_equal(line.value(STATUS, "status")["cluster"], cluster, "cluster ID after a restart")
    holders = line.value(None, "get", "kept")["holders"]
    expect_equal([holder["token"] for holder in holders], [token], "tokens of the held lease after a restart")
    say("dev continued with its data after a restart")
    again.stop()
    five(stage, home)


def what_dev_says_next(dev, line):
    """Runs the commands that dev prints."""
    printed = [text for text in dev.lines[4:] if text.startswith("  ")]
    expect(len(printed) >= 3, f"dev printed too few commands: {dev.lines}")
    for text in printed:
        status, _, error = processes.run(["bash", "-c", text], 20, env=line.environment)
        expect_equal(status, 0, f"exit status of {text.strip()!r}, which dev printed ({error.strip()})")
    # Releases the leases, because the examples acquire them again.
    for lease in line.value(None, "list"):
        line.value(RELEASE, "release", lease["name"], "--claim", lease["holders"][0]["claim"])


def leases(line):
    """Acquires, renews, changes and releases leases. Returns the token of one that stays held."""
    tenure = line.value(GRANT, "acquire", "work/nightly", "--ttl", "60s", "--holder", "me", "--value", "10.0.0.7:80")
    expect_equal((tenure["name"], tenure["holder"], tenure["ttl_ms"]), ("work/nightly", "me", 60_000), "new tenure")
    expect(50_000 < tenure["valid_for_ms"] < 60_000, f"valid_for_ms of 60 s is {tenure['valid_for_ms']}")
    claim = tenure["claim"]
    held = line.failure(
        75, "held", "acquire", "work/nightly", keys=["name", "holder", "token", "remaining_ms"])
    expect_equal((held["holder"], held["token"]), ("me", tenure["token"]), "holder and token in the error")
    renewed = line.value(TENURE, "renew", "work/nightly", "--claim", claim)
    expect_equal((renewed["token"], renewed["holder"]), (tenure["token"], "me"), "token and holder after a renewal")

    lease = line.value(None, "get", "work/nightly")
    check_lease(lease, ["get"])
    holder = lease["holders"][0]
    expect_equal((holder["claim"], holder["value"]), (claim, "10.0.0.7:80"), "claim and value")
    stale = line.value(None, "get", "work/nightly", "--stale")
    check_lease(stale, ["get", "--stale"], stale=True)
    line.value(UPDATE, "update", "work/nightly", "--claim", claim, "--value", "elsewhere")
    expect_equal(line.value(None, "get", "work/nightly")["holders"][0]["value"], "elsewhere", "updated value")
    nothing = line.value(None, "get", "never/seen")
    check_lease(nothing, ["get"])
    expect_equal((nothing["capacity"], nothing["holders"], nothing["waiter_count"]), (1, [], 0), "unknown lease")

    other = line.value(GRANT, "acquire", "work/daily", "--ttl=20s")
    expect(re.fullmatch(r"\S+:\d+", other["holder"]), f"the default label is {other['holder']!r}, not HOST:PID")
    listed = line.value(None, "list", "work/")
    expect_equal([lease["name"] for lease in listed], ["work/daily", "work/nightly"], "names of a list")
    for lease in listed:
        check_lease(lease, ["list"])
    status, output, _ = line.run("list", "work/", "-o", "jsonl")
    expect_equal((status, len(output.splitlines())), (0, 2), "exit status and lines of a list with -o jsonl")

    for words in (
        ["get", "work/nightly"], ["list"], ["status"], ["renew", "work/nightly", "--claim", claim],
        ["acquire", "work/weekly"], ["--help"], ["--version"],
    ):
        line.table(*words)
    released = line.value(RELEASE, "release", "work/nightly", "--claim", claim)
    expect_equal((released["released"], released["reason"]), (True, None), "release")
    expect_equal(line.value(RELEASE, "release", "work/nightly", "--claim", claim)["released"], True, "repeated release")
    line.failure(79, "ended", "renew", "work/nightly", "--claim", claim, keys=["reason"])
    newer = line.value(GRANT, "acquire", "work/nightly")
    expect(int(newer["token"]) > int(tenure["token"]), f"token {newer['token']} was granted after {tenure['token']}")
    short = line.value(GRANT, "acquire", "short", "--ttl", "500ms")
    time.sleep(0.6)
    gone = line.failure(79, "ended", "renew", "short", "--claim", short["claim"], keys=["reason"])
    expect_equal(gone["reason"], "expired", "end reason of a lease with a TTL of 500 ms")
    late = line.value(RELEASE, "release", "short", "--claim", short["claim"])
    expect_equal((late["released"], late["reason"]), (False, "expired"), "release after the deadline")
    status = line.value(STATUS, "status")
    for node in status["nodes"]:
        check_keys(node, NODE, ["status"])
    return line.value(GRANT, "acquire", "kept", "--ttl", "10m")["token"]


def failures(line, base):
    """Checks errors that need no failure of a node."""
    line.failure(64, "usage", "acquir", "x")
    _, _, error = line.run("acquir", "x")
    expect("acquire" in error, f"no suggestion for a mistyped command: {error!r}")
    _, _, error = line.run("acquire", "x", "--tll", "5s")
    expect("--ttl" in error, f"no suggestion for a mistyped flag: {error!r}")
    line.failure(79, "claim_unknown", "renew", "work/nightly", "--claim", "999999999")
    line.failure(79, "claim_unknown", "release", "work/nightly", "--claim", "999999999")
    nobody = f"127.0.0.1:{base + 9}"
    line.failure(69, "unreachable", "status", "--endpoints", nobody, "--timeout", "300ms")
    line.failure(69, "unreachable", "get", "x", "--endpoints", nobody, "--timeout", "300ms")


def lost_output(stage, line, base):
    """A full disk is reported together with the new claim. A closed pipe is no error."""
    def run(words, end):
        return processes.run(["bash", "-c", f"{stage.binary} {words} {end}"], 20, env=line.environment)

    for words in ("--help", "status", "list", "get x", "member list", f"snapshot save {stage.directory}/lost"):
        status, _, error = run(words, ">/dev/full")
        expect_equal(status, 74, f"exit status of {words} with a full disk ({error.strip()})")
        expect("No space left" in error, f"{words} with a full disk reports another error: {error!r}")
    status, _, error = run("acquire lost -o json", ">/dev/full")
    match = re.search(r'"name": "lost", "claim": "(\d+)", "token": "\d+"}$', error.strip())
    expect(status == 74 and match, f"an acquire with a full disk does not report the claim: {status} {error!r}")
    expect_equal(line.value(RELEASE, "release", "lost", "--claim", match[1])["released"], True, "release of that claim")
    status, _, error = run("status", "| true; exit ${PIPESTATUS[0]}")
    expect_equal((status, error), (0, ""), "status with a closed pipe")


def unknown_outcome(line, dev):
    """An acquire without an answer is reported as unknown, with the request ID that cancels it."""
    leader = next(node for node in line.value(STATUS, "status")["nodes"] if node["role"] == "leader")
    followers = [pid for number, pid in dev.pids.items() if number != leader["id"]]
    for pid in followers:
        os.kill(pid, signal.SIGSTOP)
    try:
        unknown = line.run("acquire", "uncertain", "--ttl", "60s", "--timeout", "700ms", "-o", "json")
    finally:
        for pid in followers:
            os.kill(pid, signal.SIGCONT)
    expect_equal((unknown[0], unknown[1]), (76, ""), f"acquire without a quorum ({unknown[2]})")
    request = re.search(r'"request": "([0-9a-f]{16}-\d+)"', unknown[2].splitlines()[-1])
    expect(request, f"the error has no request ID: {unknown[2]}")
    cancelled = line.value(CANCEL, "cancel", "uncertain", "--request", request[1])
    expect_equal(cancelled["cancelled"], True, "whether the acquire was cancelled")
    time.sleep(0.2)
    expect_equal(line.value(None, "get", "uncertain")["holders"], [], "holders after the cancel")
    say("an acquire without a quorum exits with 76, and can be cancelled")


def documented_keys():
    """The JSON keys of each command in the documentation."""
    page = open(f"{TOP}/Tools/manual/reference/json-output.md", encoding="utf-8").read()
    keys_of = {}
    for row in re.findall(r"^\| `.*$", page[:page.index("\n## Values\n")], re.MULTILINE):
        _, names, keys, *_ = row.split("|")
        for name in re.findall(r"`([a-z -]+)`", names):
            keys_of[name] = set(re.findall(r"`([a-z0-9_]+)`", keys))
    return keys_of


def check_documented(line, name, *words):
    """Runs a command that must write exactly the documented JSON keys. Returns its result."""

    def found(value):
        if isinstance(value, list):
            return set().union(*map(found, value))
        if isinstance(value, dict):
            return set(value).union(*map(found, value.values()))
        return set()

    status, output, error = line.run(*name.split(), *words, "-o", "json")
    expect_equal(status, 0, f"exit status of {name} {words} ({error.strip()})")
    value = json.loads(output.splitlines()[0] if name in ("watch", "lead observe") else output)
    expect_equal(sorted(found(value)), sorted(documented_keys()[name]), f"keys of {name} and in the documentation")
    return value


def registration(line, dev):
    """`service register` registers again after a loss, and releases its registration when it is stopped."""
    def start(name, ttl):
        words = ["service", "register", name, "--value", "v", "--ttl", ttl, "--holder", "one", "-o", "json"]
        process = processes.start(
            [line.binary, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=line.environment)
        lines = []
        threading.Thread(target=lambda: lines.extend(map(json.loads, process.stdout)), daemon=True).start()
        wait_for(lambda: lines, 30, "first registration")
        return process, lines

    def errors(process):
        expect_equal(process.wait(timeout=30), 0, "exit status of service register after a signal")
        processes.forget(process)
        return process.stderr.read()

    def claims():
        return [holder["claim"] for holder in line.value(None, "get", "services/a")["holders"]]

    process, lines = start("services/a", "5s")
    check_keys(lines[0], TENURE, ["service register"])
    expect_equal((lines[0]["holder"], lines[0]["ttl_ms"], claims()), ("one", 5_000, [lines[0]["claim"]]), "registration")
    row = subprocess.run(
        [line.binary, "service", "lookup", "services/a"], capture_output=True, text=True, env=line.environment, check=True
    ).stdout.splitlines()[1]
    expect_equal(row.split()[:3], ["v", "one", lines[0]["claim"]], "row of service lookup")
    line.value(None, "revoke", "services/a", "--claim", lines[0]["claim"], "--now")
    wait_for(lambda: len(lines) == 2, 30, "registration after the loss")
    expect_equal(claims(), [lines[1]["claim"]], "members after the loss")
    process.send_signal(signal.SIGTERM)
    expect_equal(
        errors(process), "leasehold: the registration of services/a was lost (revoked); registering again\n", "warnings")
    expect_equal(claims(), [], "members after SIGTERM")

    # The first registration is not retried.
    line.value(GRANT, "acquire", "services/exclusive", "--ttl", "60s")
    line.failure(64, "capacity_mismatch", "service", "register", "services/exclusive", "--value", "v")
    line.value(None, "quota", "set", "services/none", "0")
    line.failure(69, "quota_exceeded", "service", "register", "services/none", "--value", "v")
    line.value(None, "quota", "set", "services/none", "unlimited")
    line.failure(
        69, "unreachable", "service", "register", "s", "--value", "v", "--endpoints", "127.0.0.1:1", "--timeout", "300ms")

    # A second signal ends the wait for a cluster that does not answer.
    process, _ = start("services/b", "60s")
    try:
        for pid in dev.pids.values():
            os.kill(pid, signal.SIGSTOP)
        process.send_signal(signal.SIGINT)
        process.send_signal(signal.SIGTERM)
        process.wait(timeout=8)
    finally:
        for pid in dev.pids.values():
            os.kill(pid, signal.SIGCONT)
    expect("services/b could not be released" in errors(process), "no warning about the failed release")
    say("service register registered again after a loss, and stopped after signals")


def documented(stage, line):
    """The documentation lists exactly the JSON keys that commands write."""

    def check(name, *words):
        return check_documented(line, name, *words)

    claim = check("acquire", "documented", "--ttl", "60s", "--value", "x")["claim"]
    token = check("renew", "documented", "--claim", claim)["token"]
    check("update", "documented", "--claim", claim, "--value", "y")
    check("get", "documented")
    check("list", "documented")
    check("service lookup", "documented")
    check("check", "documented", "--token", token)
    check("lead observe", "documented", "--count", "1")
    check("watch", "documented", "--from", "1", "--count", "1")
    check("break", "documented", "--grace", "30s")
    check("revoke", "documented", "--now")
    check("history", "documented")
    check("release", "documented", "--claim", claim)
    check("cancel", "documented", "--request", "00000000000000aa-1")
    check("quota set", "documented/", "5")
    check("quota show")
    check("quota set", "documented/", "unlimited")
    check("rights check", "client/worker", "hold", "documented")
    check("version")
    expect_equal(line.table("--version"), line.table("version"), "output of --version")
    check("status")
    check("member list")
    check("snapshot save", f"{stage.directory}/documented.snapshot")
    check("snapshot inspect", f"{stage.directory}/documented.snapshot")
    check("bench", "--workload", "read", "--seconds", "1")
    say(f"the JSON keys of {len(documented_keys())} commands are documented")


def examples(stage, line, dev):
    """Runs the example in the help of every command."""
    folder = f"{stage.directory}/bin"
    os.makedirs(folder)
    os.symlink(stage.binary, f"{folder}/leasehold")
    environment = dict(line.environment, PATH=f"{folder}:{os.environ['PATH']}")
    with open(f"{stage.directory}/rules", "w", encoding="utf-8") as file:
        file.write("client/worker hold jobs/\n")
    _, overview, _ = line.run("--help")
    names = re.findall(r"^  ([a-z-]+(?: [a-z]+)?)  ", overview, re.MULTILINE)
    expect(len(names) >= 11, f"too few commands in the help: {names}")
    played = []
    for name in names:
        text = line.table(*name.split(), "--help")
        heading = re.search(r"^Example(?:, (.*))?:$", text, re.MULTILINE)
        expect(heading, f"the help of {name} has no example")
        example = "\n".join(part.strip() for part in text[heading.end() + 1:].splitlines())
        # These run until they are stopped, use fixed ports, or need a fourth node or the ID of a token.
        if name in ("dev", "serve", "gateway", "token revoke") or "node 4" in (heading[1] or "") or name == "member remove":
            continue
        example = example.replace("127.0.0.1:7401", dev.endpoints.split(",")[0]).replace("/tmp/", f"{stage.directory}/")
        status, _, error = processes.run(["bash", "-ec", example], 20, env=environment, cwd=stage.directory)
        # Without TLS, nobody is an administrator. The scenario `rights` runs these commands as one.
        expected = 77 if heading[1] == "as an administrator" else 0
        expect_equal(status, expected, f"exit status of the example of {name}: {example!r} ({error.strip()})")
        played.append(name)
    say(f"examples that work as printed: {', '.join(played)}")
    if "bench" in names:
        benches(line)


def benches(line):
    """Runs each workload for a second."""
    rates = []
    for workload in ("acquire", "renew", "cycle", "read"):
        result = line.value(BENCH, "bench", "--workload", workload, "--seconds", "1", "--prefix", f"bench-{workload}/")
        expect_equal((result["workload"], result["errors"], result["unknown"]), (workload, 0, 0), "bench")
        expect(result["ops"] > 0, f"bench {workload} did nothing: {result}")
        rates.append(f"{workload} {result['per_s']:.0f}/s")
    say("bench for a second each: " + ", ".join(rates))


def shared_directory(stage, line):
    """dev refuses a directory in which other users can place links."""
    directory = f"{stage.directory}/shared"
    os.mkdir(directory)
    os.chmod(directory, 0o777)
    line.failure(74, "io_error", "dev", "--data", directory)
    expect_equal(os.listdir(directory), [], "files in the refused directory")


def killed_child(line, dev):
    """Kills a node. dev must report it, and the printed command must restart the node."""
    victim = dev.leader
    seen = len(dev.lines)
    os.kill(dev.pids[victim], signal.SIGKILL)
    wait_for(lambda: dev.find(rf"^node {victim} pid {dev.pids[victim]} ", seen), 5, "a line about the killed node")
    command = wait_for(lambda: dev.find(rf"^  (\S.* serve --id {victim} .*)$", seen), 5, "the command to restart it")[1]
    expect(dev.process.poll() is None, "dev exited together with a node")
    status = line.value(STATUS, "status")["nodes"]
    expect_equal([node["role"] for node in status if node["id"] == victim], ["unreachable"], "role of the killed node")
    node = processes.start(
        ["bash", "-c", f"exec {command}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def all_there():
        nodes = line.value(STATUS, "status")["nodes"]
        return all(node["role"] in ("leader", "follower") for node in nodes) and nodes[0]["applied"] == nodes[1][
            "applied"] == nodes[2]["applied"] and len({node["digest"] for node in nodes}) == 1

    wait_for(all_there, 15, "the restarted node to catch up")
    node.terminate()
    expect_equal(node.wait(timeout=10), 0, "exit status of the restarted node after SIGTERM")
    processes.forget(node)
    say(f"node {victim} was killed, and restarted with the printed command")


def journal(line, home):
    """Inspects a data directory."""
    directory = f"{home}/.local/state/leasehold/dev/1"
    text = line.table("journal", "inspect", directory)
    expect("first damage" in text, f"journal inspect does not report the first damage: {text[-300:]!r}")
    value = line.value(None, "journal", "inspect", directory)
    expect_equal(value["first_damage"], None, "first damage of a valid journal")
    expect(value["entry_count"] > 10, f"the journal has only {value['entry_count']} entries")
    line.failure(74, "io_error", "journal", "inspect", f"{home}/nothing")


def five(stage, home):
    """Runs dev with five nodes, of which two are killed."""
    base = free_base()
    dev = Dev(stage.binary, 5, base, home, "--nodes", "5", "--base-port", str(base), "--data", f"{home}/five")
    line = CommandLine(stage.binary, dev.endpoints)
    expect_equal(len(line.value(STATUS, "status")["nodes"]), 5, "number of nodes")
    first = line.value(GRANT, "acquire", "five", "--ttl", "60s")
    for number in (dev.leader, dev.leader % 5 + 1):
        os.kill(dev.pids[number], signal.SIGKILL)
    holders = line.value(None, "get", "five")["holders"]
    expect_equal([holder["token"] for holder in holders], [first["token"]], "tokens after two of five nodes were killed")
    line.value(RELEASE, "release", "five", "--claim", first["claim"])
    took = dev.stop()
    say(f"dev with 5 nodes was ready after {milliseconds(dev.ready_after)}, continued after two were killed, and exited "
        f"in {milliseconds(took)}")


commands.seconds = 120

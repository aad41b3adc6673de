"""All commands against `leasehold dev`: their keys and exit statuses."""

import json
import os
import re
import signal
import subprocess
import threading
import time

import pytest

from harness import processes
from harness.command_line import (
    BENCH,
    CANCEL,
    GRANT,
    NODE,
    RELEASE,
    STATUS,
    TENURE,
    UPDATE,
    CommandLine,
    Dev,
    check_documented,
    check_keys,
    check_lease,
    documented_keys,
)
from harness.ports import free_base
from harness.timing import milliseconds, say, wait_for


@pytest.mark.timeout(120)
def test_commands(stage):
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
    assert line.value(STATUS, "status")["cluster"] == cluster, "cluster ID after a restart"
    holders = line.value(None, "get", "kept")["holders"]
    assert [holder["token"] for holder in holders] == [token], "tokens of the held lease after a restart"
    say("dev continued with its data after a restart")
    again.stop()
    five(stage, home)


def what_dev_says_next(dev, line):
    """Runs the commands that dev prints."""
    printed = [text for text in dev.lines[4:] if text.startswith("  ")]
    assert len(printed) >= 3, f"dev printed too few commands: {dev.lines}"
    for text in printed:
        status, _, error = processes.run(["bash", "-c", text], 20, env=line.environment)
        assert status == 0, f"exit status of {text.strip()!r}, which dev printed ({error.strip()})"
    # Releases the leases, because the examples acquire them again.
    for lease in line.value(None, "list"):
        line.value(RELEASE, "release", lease["name"], "--claim", lease["holders"][0]["claim"])


def leases(line):
    """Acquires, renews, changes and releases leases. Returns the token of one that stays held."""
    tenure = line.value(GRANT, "acquire", "work/nightly", "--ttl", "60s", "--holder", "me", "--value", "10.0.0.7:80")
    assert (tenure["name"], tenure["holder"], tenure["ttl_ms"]) == ("work/nightly", "me", 60_000), "new tenure"
    assert 50_000 < tenure["valid_for_ms"] < 60_000, f"valid_for_ms of 60 s is {tenure['valid_for_ms']}"
    claim = tenure["claim"]
    held = line.failure(75, "held", "acquire", "work/nightly", keys=["name", "holder", "token", "remaining_ms"])
    assert (held["holder"], held["token"]) == ("me", tenure["token"]), "holder and token in the error"
    renewed = line.value(TENURE, "renew", "work/nightly", "--claim", claim)
    assert (renewed["token"], renewed["holder"]) == (tenure["token"], "me"), "token and holder after a renewal"

    lease = line.value(None, "get", "work/nightly")
    check_lease(lease, ["get"])
    holder = lease["holders"][0]
    assert (holder["claim"], holder["value"]) == (claim, "10.0.0.7:80"), "claim and value"
    stale = line.value(None, "get", "work/nightly", "--stale")
    check_lease(stale, ["get", "--stale"], stale=True)
    line.value(UPDATE, "update", "work/nightly", "--claim", claim, "--value", "elsewhere")
    assert line.value(None, "get", "work/nightly")["holders"][0]["value"] == "elsewhere", "updated value"
    nothing = line.value(None, "get", "never/seen")
    check_lease(nothing, ["get"])
    assert (nothing["capacity"], nothing["holders"], nothing["waiter_count"]) == (1, [], 0), "unknown lease"

    other = line.value(GRANT, "acquire", "work/daily", "--ttl=20s")
    assert re.fullmatch(r"\S+:\d+", other["holder"]), f"the default label is {other['holder']!r}, not HOST:PID"
    listed = line.value(None, "list", "work/")
    assert [lease["name"] for lease in listed] == ["work/daily", "work/nightly"], "names of a list"
    for lease in listed:
        check_lease(lease, ["list"])
    status, output, _ = line.run("list", "work/", "-o", "jsonl")
    assert (status, len(output.splitlines())) == (0, 2), "exit status and lines of a list with -o jsonl"

    for words in (
        ["get", "work/nightly"],
        ["list"],
        ["status"],
        ["renew", "work/nightly", "--claim", claim],
        ["acquire", "work/weekly"],
        ["--help"],
        ["--version"],
    ):
        line.table(*words)
    released = line.value(RELEASE, "release", "work/nightly", "--claim", claim)
    assert (released["released"], released["reason"]) == (True, None), "release"
    assert line.value(RELEASE, "release", "work/nightly", "--claim", claim)["released"] is True, "repeated release"
    line.failure(79, "ended", "renew", "work/nightly", "--claim", claim, keys=["reason"])
    newer = line.value(GRANT, "acquire", "work/nightly")
    assert int(newer["token"]) > int(tenure["token"]), f"token {newer['token']} was granted after {tenure['token']}"
    short = line.value(GRANT, "acquire", "short", "--ttl", "500ms")
    time.sleep(0.6)
    gone = line.failure(79, "ended", "renew", "short", "--claim", short["claim"], keys=["reason"])
    assert gone["reason"] == "expired", "end reason of a lease with a TTL of 500 ms"
    late = line.value(RELEASE, "release", "short", "--claim", short["claim"])
    assert (late["released"], late["reason"]) == (False, "expired"), "release after the deadline"
    status = line.value(STATUS, "status")
    for node in status["nodes"]:
        check_keys(node, NODE, ["status"])
    return line.value(GRANT, "acquire", "kept", "--ttl", "10m")["token"]


def failures(line, base):
    """Checks errors that need no failure of a node."""
    line.failure(64, "usage", "acquir", "x")
    _, _, error = line.run("acquir", "x")
    assert "acquire" in error, f"no suggestion for a mistyped command: {error!r}"
    _, _, error = line.run("acquire", "x", "--tll", "5s")
    assert "--ttl" in error, f"no suggestion for a mistyped flag: {error!r}"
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
        assert status == 74, f"exit status of {words} with a full disk ({error.strip()})"
        assert "No space left" in error, f"{words} with a full disk reports another error: {error!r}"
    status, _, error = run("acquire lost -o json", ">/dev/full")
    match = re.search(r'"name": "lost", "claim": "(\d+)", "token": "\d+"}$', error.strip())
    assert status == 74 and match, f"an acquire with a full disk does not report the claim: {status} {error!r}"
    assert line.value(RELEASE, "release", "lost", "--claim", match[1])["released"] is True, "release of that claim"
    status, _, error = run("status", "| true; exit ${PIPESTATUS[0]}")
    assert (status, error) == (0, ""), "status with a closed pipe"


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
    assert (unknown[0], unknown[1]) == (76, ""), f"acquire without a quorum ({unknown[2]})"
    request = re.search(r'"request": "([0-9a-f]{16}-\d+)"', unknown[2].splitlines()[-1])
    assert request, f"the error has no request ID: {unknown[2]}"
    cancelled = line.value(CANCEL, "cancel", "uncertain", "--request", request[1])
    assert cancelled["cancelled"] is True, "whether the acquire was cancelled"
    time.sleep(0.2)
    assert line.value(None, "get", "uncertain")["holders"] == [], "holders after the cancel"
    say("an acquire without a quorum exits with 76, and can be cancelled")


def registration(line, dev):
    """`service register` registers again after a loss, and releases its registration when it is stopped."""

    def start(name, ttl):
        words = ["service", "register", name, "--value", "v", "--ttl", ttl, "--holder", "one", "-o", "json"]
        process = processes.start(
            [line.binary, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=line.environment
        )
        lines = []
        threading.Thread(target=lambda: lines.extend(map(json.loads, process.stdout)), daemon=True).start()
        wait_for(lambda: lines, 30, "first registration")
        return process, lines

    def errors(process):
        assert process.wait(timeout=30) == 0, "exit status of service register after a signal"
        processes.forget(process)
        return process.stderr.read()

    def claims():
        return [holder["claim"] for holder in line.value(None, "get", "services/a")["holders"]]

    process, lines = start("services/a", "5s")
    check_keys(lines[0], TENURE, ["service register"])
    assert (lines[0]["holder"], lines[0]["ttl_ms"], claims()) == ("one", 5_000, [lines[0]["claim"]]), "registration"
    row = subprocess.run(
        [line.binary, "service", "lookup", "services/a"], capture_output=True, text=True, env=line.environment, check=True
    ).stdout.splitlines()[1]
    assert row.split()[:3] == ["v", "one", lines[0]["claim"]], "row of service lookup"
    line.value(None, "revoke", "services/a", "--claim", lines[0]["claim"], "--now")
    wait_for(lambda: len(lines) == 2, 30, "registration after the loss")
    assert claims() == [lines[1]["claim"]], "members after the loss"
    process.send_signal(signal.SIGTERM)
    assert errors(process) == "leasehold: the registration of services/a was lost (revoked); registering again\n", "warnings"
    assert claims() == [], "members after SIGTERM"

    # The first registration is not retried.
    line.value(GRANT, "acquire", "services/exclusive", "--ttl", "60s")
    line.failure(64, "capacity_mismatch", "service", "register", "services/exclusive", "--value", "v")
    line.value(None, "quota", "set", "services/none", "0")
    line.failure(69, "quota_exceeded", "service", "register", "services/none", "--value", "v")
    line.value(None, "quota", "set", "services/none", "unlimited")
    line.failure(
        69, "unreachable", "service", "register", "s", "--value", "v", "--endpoints", "127.0.0.1:1", "--timeout", "300ms"
    )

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
    assert "services/b could not be released" in errors(process), "no warning about the failed release"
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
    assert line.table("--version") == line.table("version"), "output of --version"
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
    assert len(names) >= 11, f"too few commands in the help: {names}"
    played = []
    for name in names:
        text = line.table(*name.split(), "--help")
        heading = re.search(r"^Example(?:, (.*))?:$", text, re.MULTILINE)
        assert heading, f"the help of {name} has no example"
        example = "\n".join(part.strip() for part in text[heading.end() + 1 :].splitlines())
        # These run until they are stopped, use fixed ports, or need a fourth node or the ID of a token.
        if name in ("dev", "serve", "gateway", "token revoke") or "node 4" in (heading[1] or "") or name == "member remove":
            continue
        example = example.replace("127.0.0.1:7401", dev.endpoints.split(",")[0]).replace("/tmp/", f"{stage.directory}/")
        status, _, error = processes.run(["bash", "-ec", example], 20, env=environment, cwd=stage.directory)
        # Without TLS, nobody is an administrator. The scenario `rights` runs these commands as one.
        expected = 77 if heading[1] == "as an administrator" else 0
        assert status == expected, f"exit status of the example of {name}: {example!r} ({error.strip()})"
        played.append(name)
    say(f"examples that work as printed: {', '.join(played)}")
    if "bench" in names:
        benches(line)


def benches(line):
    """Runs each workload for a second."""
    rates = []
    for workload in ("acquire", "renew", "cycle", "read"):
        result = line.value(BENCH, "bench", "--workload", workload, "--seconds", "1", "--prefix", f"bench-{workload}/")
        assert (result["workload"], result["errors"], result["unknown"]) == (workload, 0, 0), "bench"
        assert result["ops"] > 0, f"bench {workload} did nothing: {result}"
        rates.append(f"{workload} {result['per_s']:.0f}/s")
    say("bench for a second each: " + ", ".join(rates))


def shared_directory(stage, line):
    """dev refuses a directory in which other users can place links."""
    directory = f"{stage.directory}/shared"
    os.mkdir(directory)
    os.chmod(directory, 0o777)
    line.failure(74, "io_error", "dev", "--data", directory)
    assert os.listdir(directory) == [], "files in the refused directory"


def killed_child(line, dev):
    """Kills a node. dev must report it, and the printed command must restart the node."""
    victim = dev.leader
    seen = len(dev.lines)
    os.kill(dev.pids[victim], signal.SIGKILL)
    wait_for(lambda: dev.find(rf"^node {victim} pid {dev.pids[victim]} ", seen), 5, "a line about the killed node")
    command = wait_for(lambda: dev.find(rf"^  (\S.* serve --id {victim} .*)$", seen), 5, "the command to restart it")[1]
    assert dev.process.poll() is None, "dev exited together with a node"
    status = line.value(STATUS, "status")["nodes"]
    assert [node["role"] for node in status if node["id"] == victim] == ["unreachable"], "role of the killed node"
    node = processes.start(["bash", "-c", f"exec {command}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def all_there():
        nodes = line.value(STATUS, "status")["nodes"]
        return (
            all(node["role"] in ("leader", "follower") for node in nodes)
            and nodes[0]["applied"] == nodes[1]["applied"] == nodes[2]["applied"]
            and len({node["digest"] for node in nodes}) == 1
        )

    wait_for(all_there, 15, "the restarted node to catch up")
    node.terminate()
    assert node.wait(timeout=10) == 0, "exit status of the restarted node after SIGTERM"
    processes.forget(node)
    say(f"node {victim} was killed, and restarted with the printed command")


def journal(line, home):
    """Inspects a data directory."""
    directory = f"{home}/.local/state/leasehold/dev/1"
    text = line.table("journal", "inspect", directory)
    assert "first damage" in text, f"journal inspect does not report the first damage: {text[-300:]!r}"
    value = line.value(None, "journal", "inspect", directory)
    assert value["first_damage"] is None, "first damage of a valid journal"
    assert value["entry_count"] > 10, f"the journal has only {value['entry_count']} entries"
    line.failure(74, "io_error", "journal", "inspect", f"{home}/nothing")


def five(stage, home):
    """Runs dev with five nodes, of which two are killed."""
    base = free_base()
    dev = Dev(stage.binary, 5, base, home, "--nodes", "5", "--base-port", str(base), "--data", f"{home}/five")
    line = CommandLine(stage.binary, dev.endpoints)
    assert len(line.value(STATUS, "status")["nodes"]) == 5, "number of nodes"
    first = line.value(GRANT, "acquire", "five", "--ttl", "60s")
    for number in (dev.leader, dev.leader % 5 + 1):
        os.kill(dev.pids[number], signal.SIGKILL)
    holders = line.value(None, "get", "five")["holders"]
    assert [holder["token"] for holder in holders] == [first["token"]], "tokens after two of five nodes were killed"
    line.value(RELEASE, "release", "five", "--claim", first["claim"])
    took = dev.stop()
    say(
        f"dev with 5 nodes was ready after {milliseconds(dev.ready_after)}, continued after two were killed, and exited "
        f"in {milliseconds(took)}"
    )

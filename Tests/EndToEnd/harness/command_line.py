"""The command line as scripts use it: exit status, JSON result and error code."""

import json
import os
import re
import signal
import subprocess
import threading

from harness import processes
from harness.paths import TOP
from harness.timing import boot_time, wait_for

TENURE = ["name", "claim", "token", "holder", "ttl_ms", "valid_for_ms"]
GRANT = TENURE + ["record"]
RELEASE = ["name", "claim", "released", "reason"]
UPDATE = ["name", "claim"]
CANCEL = ["name", "cancelled"]
LEASE = ["name", "capacity", "holders", "lock_delays", "waiter_count", "record_version", "pauses", "index"]
HOLDER = ["claim", "token", "holder", "capacity", "value", "remaining_ms"]
HOLDER += ["identity", "occurrence", "granted_at_ms", "duration_ms", "revocation"]
STATUS = [
    "cluster",
    "quorum",
    "leader",
    "voters",
    "failures_tolerated",
    "declared",
    "automation",
    "level_available",
    "nodes",
    "quarantine_ms",
    "pauses",
    "problems",
]
NODE = [
    "id",
    "role",
    "term",
    "leader",
    "last",
    "commit",
    "applied",
    "pid",
    "client_address",
    "peer_address",
    "digest",
    "clock",
    "version",
    "build_commit",
    "level",
    "level_known",
    "staleness_ms",
    "heartbeat_ms",
    "election_timeout_ms",
    "protection",
    "certificate_days",
    "certificate_expires_soon",
    "certificate_invalid",
    "plaintext_connections",
    "disk",
]
BENCH = [
    "workload",
    "connections",
    "depth",
    "ops",
    "errors",
    "unknown",
    "seconds",
    "per_s",
    "p50_us",
    "p99_us",
    "p999_us",
    "gap_ms_max",
]
#: The forms of claim IDs and tokens. They are strings, because many JSON readers lose digits of large numbers.
PATTERNS = {"claim": r"c\d+", "token": r"\d+"}
#: Keys whose values have decimal places.
DECIMALS = {"seconds", "per_s"}
#: The exit statuses with which these reads print a valid result: no holder, and no quorum.
NEGATIVE_ANSWERS = {"get": 66, "status": 69}


class CommandLine:
    """Runs commands against a cluster. `prefix` is a command that runs them, such as that of `Names`."""

    def __init__(self, binary, endpoints, prefix=(), **environment):
        self.binary, self.prefix = binary, prefix
        self.environment = dict(os.environ, LEASEHOLD_ENDPOINTS=endpoints, **environment)

    def run(self, *words, seconds=30):
        """Runs a command. Returns its exit status, standard output and standard error.

        `acquire` requires a TTL, which most tests do not care about. It gets 15 s unless the test gives one.
        """
        if words[:1] == ("acquire",) and not any(str(word).startswith("--ttl") for word in words):
            words = ("acquire", "--ttl", "15s", *words[1:])
        return processes.run([*self.prefix, self.binary, *words], seconds, env=self.environment)

    def value(self, keys, *words, seconds=30):
        """Returns the JSON result of a command, which must have exactly these keys in this order."""
        status, output, error = self.run(*words, "-o", "json", seconds=seconds)
        assert has_result(words, status, output), f"{' '.join(words)!r} failed with exit status {status}: {error.strip()}"
        value = parsed(output, words)
        if keys is not None:
            check_keys(value, keys, words)
        return value

    def table(self, *words):
        """Returns the text output of a command, which must have a result."""
        status, output, error = self.run(*words)
        assert has_result(words, status, output), f"{' '.join(words)!r} failed with exit status {status}: {error.strip()}"
        assert output.strip() != "" and not output.startswith("{"), f"{' '.join(words)!r} printed no table: {output!r}"
        return output

    def failure(self, status, code, *words, keys=(), seconds=30):
        """Runs a command that must fail with this status and code. Returns the JSON error."""
        shown = " ".join(word if len(word) < 60 else word[:50] + "…" for word in words)
        found, output, error = self.run(*words, "-o", "json", seconds=seconds)
        assert (found, output) == (status, ""), f"exit status and output of {shown!r} ({error.strip()[:300]})"
        value = parsed(error.splitlines()[-1] if error else "", words)
        assert value.get("error") == code, f"error code of {shown!r}"
        # A server writes its error as a line of its log.
        is_server = words[0] in ("serve", "gateway")
        common = ["time", "level", "event", "message", "error", "class"] if is_server else ["error", "class", "message"]
        check_keys(value, [*common, *keys], words)
        assert value["message"].strip() != "", f"the error of {shown!r} has no message"
        found, output, error = self.run(*words, seconds=seconds)
        assert (found, output) == (status, ""), f"exit status and output of {shown!r} as a table"
        assert f"({code})" in error, f"the text error of {shown!r} does not contain its code: {error!r}"
        return value


def has_result(words, status, output):
    return status == 0 or (status == NEGATIVE_ANSWERS.get(words[0]) and output != "")


def parsed(text, words):
    try:
        return json.loads(text)
    except ValueError as error:
        raise AssertionError(f"{' '.join(words)!r} printed no JSON: {text[:300]!r}") from error


def check_keys(value, keys, words):
    """Checks that an object has exactly these keys in this order, with the documented types."""
    what = " ".join(words)
    assert isinstance(value, dict), f"{what!r} printed no object: {value!r}"
    assert list(value) == list(keys), f"keys of {what!r}"
    for key, member in value.items():
        if key in PATTERNS:
            assert isinstance(member, str) and re.fullmatch(PATTERNS[key], member), f"{key} of {what!r} is {member!r}"
        elif isinstance(member, float):
            assert key in DECIMALS, f"{key} of {what!r} is {member!r}"


def check_lease(lease, words, stale=False):
    check_keys(lease, LEASE + (["last_success"] if words[0] == "get" else []) + (["staleness_ms"] if stale else []), words)
    for holder in lease["holders"]:
        extra = ["value_base64"] if "value_base64" in holder else []
        check_keys(holder, HOLDER + extra, words)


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
            arguments, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=self.environment
        )
        threading.Thread(target=self._read, daemon=True).start()
        ready = wait_for(lambda: self.find(READY_LINE), 30, f"ready line of dev (output: {self.lines})")
        self.ready_after = boot_time() - began
        page = re.compile(rf"^Live page: https?://127.0.0.1:{base + 201}$")
        wait_for(lambda: self.find(page), 30, "the address of the live page")
        found = [NODE_LINE.match(line) for line in self.lines[:nodes]]
        assert all(found), f"unexpected first lines of dev: {self.lines[:nodes]}"
        self.pids = {int(line[1]): int(line[2]) for line in found}
        assert list(self.pids) == list(range(1, nodes + 1)), "nodes in the output of dev"
        for line in found:
            assert line[3] == f"127.0.0.1:{base + int(line[1])}", "client address"
            assert line[4] == f"127.0.0.1:{base + 100 + int(line[1])}", "peer address"
        self.endpoints = ready[2]
        self.leader = int(ready[1])
        assert self.endpoints == ",".join(line[3] for line in found), "endpoints in the ready line"

    def _read(self):
        for line in self.process.stdout:
            # The portable backend is tested with a debug build, which begins with a warning.
            if not line.startswith("leasehold: this is a debug build"):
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
        assert status == 0, "exit status of dev after SIGINT"
        assert took <= 5, f"dev took {took:.1f} s to exit after SIGINT"
        left = [pid for pid in self.pids.values() if os.path.exists(f"/proc/{pid}/exe")]
        assert not left, f"dev left the nodes {left} running"
        return took


def documented_keys():
    """The JSON keys of each command in the documentation."""
    page = open(f"{TOP}/Tools/manual/reference/json-output.md", encoding="utf-8").read()
    keys_of = {}
    for row in re.findall(r"^\| `.*$", page[: page.index("\n## Values\n")], re.MULTILINE):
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
    assert status == 0, f"exit status of {name} {words} ({error.strip()})"
    value = json.loads(output.splitlines()[0] if name in ("watch", "watch --holders") else output)
    assert sorted(found(value)) == sorted(documented_keys()[name]), f"keys of {name} and in the documentation"
    return value

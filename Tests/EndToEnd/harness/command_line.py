"""The command line as scripts use it: exit status, JSON result and error code."""
import json
import os
import re

import processes
from proof import Contradiction, expect, expect_equal

TENURE = ["name", "claim", "token", "holder", "ttl_ms", "valid_for_ms"]
GRANT = TENURE + ["record"]
RELEASE = ["name", "claim", "released", "reason"]
UPDATE = ["name", "claim"]
CANCEL = ["name", "cancelled"]
LEASE = ["name", "capacity", "holders", "waiter_count", "record_version", "index"]
HOLDER = ["claim", "token", "holder", "value", "remaining_ms"]
STATUS = ["cluster", "quorum", "leader", "nodes", "quarantine_ms"]
NODE = [
    "id", "role", "term", "leader", "last", "commit", "applied", "pid", "client_address", "peer_address", "digest", "clock",
    "level", "level_known", "staleness_ms", "heartbeat_ms", "election_timeout_ms",
    "protection", "certificate_days", "certificate_expires_soon", "certificate_rejected", "plaintext_connections", "disk",
]
BENCH = [
    "workload", "connections", "depth", "ops", "errors", "unknown", "seconds", "per_s", "p50_us", "p99_us", "p999_us",
    "gap_ms_max",
]
#: Keys whose values are numbers in strings, because many JSON readers lose digits of large numbers.
DIGITS = {"claim", "token"}
#: Keys whose values have decimal places.
DECIMALS = {"seconds", "per_s"}


class CommandLine:
    """Runs commands against a cluster."""

    def __init__(self, binary, endpoints, **environment):
        self.binary = binary
        self.environment = dict(os.environ, LEASE_ENDPOINTS=endpoints, **environment)

    def run(self, *words, seconds=30):
        """Runs a command. Returns its exit status, standard output and standard error."""
        return processes.run([self.binary, *words], seconds, env=self.environment)

    def value(self, keys, *words, seconds=30):
        """Returns the JSON result of a command, which must succeed and have exactly these keys in this order."""
        status, output, error = self.run(*words, "-o", "json", seconds=seconds)
        expect(status == 0, f"{' '.join(words)!r} failed with exit status {status}: {error.strip()}")
        value = parsed(output, words)
        if keys is not None:
            check_keys(value, keys, words)
        return value

    def table(self, *words):
        """Returns the text output of a command, which must succeed."""
        status, output, error = self.run(*words)
        expect(status == 0, f"{' '.join(words)!r} failed with exit status {status}: {error.strip()}")
        expect(output.strip() != "" and not output.startswith("{"), f"{' '.join(words)!r} printed no table: {output!r}")
        return output

    def failure(self, status, code, *words, keys=(), seconds=30):
        """Runs a command that must fail with this status and code. Returns the JSON error."""
        shown = " ".join(word if len(word) < 60 else word[:50] + "…" for word in words)
        found, output, error = self.run(*words, "-o", "json", seconds=seconds)
        expect_equal((found, output), (status, ""), f"exit status and output of {shown!r} ({error.strip()[:300]})")
        value = parsed(error.splitlines()[-1] if error else "", words)
        expect_equal(value.get("error"), code, f"error code of {shown!r}")
        check_keys(value, ["error", "message", *keys], words)
        expect(value["message"].strip() != "", f"the error of {shown!r} has no message")
        found, output, error = self.run(*words, seconds=seconds)
        expect_equal((found, output), (status, ""), f"exit status and output of {shown!r} as a table")
        expect(f"({code})" in error, f"the text error of {shown!r} does not contain its code: {error!r}")
        return value


def parsed(text, words):
    try:
        return json.loads(text)
    except ValueError as error:
        raise Contradiction(f"{' '.join(words)!r} printed no JSON: {text[:300]!r}") from error


def check_keys(value, keys, words):
    """Checks that an object has exactly these keys in this order, with the documented types."""
    what = " ".join(words)
    expect(isinstance(value, dict), f"{what!r} printed no object: {value!r}")
    expect_equal(list(value), list(keys), f"keys of {what!r}")
    for key, member in value.items():
        if key in DIGITS:
            expect(isinstance(member, str) and re.fullmatch(r"\d+", member), f"{key} of {what!r} is {member!r}")
        elif isinstance(member, float):
            expect(key in DECIMALS, f"{key} of {what!r} is {member!r}")


def check_lease(lease, words, stale=False):
    check_keys(lease, LEASE + (["last_success"] if words[0] == "get" else []) + (["staleness_ms"] if stale else []), words)
    for holder in lease["holders"]:
        extra = ["value_base64"] if "value_base64" in holder else []
        check_keys(holder, HOLDER + extra, words)

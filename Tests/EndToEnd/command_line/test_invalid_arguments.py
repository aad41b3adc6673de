"""Command lines that the client or the cluster refuses. Each gets its exit status and error code."""

import pytest

from harness import processes
from harness.cluster import Cluster

CASES = [
    (64, "name_invalid", ["acquire", ""]),
    (64, "name_invalid", ["acquire", "x" * 256]),
    (64, "name_invalid", ["acquire", "a\nb"]),
    (64, "name_invalid", ["get", "a\tb"]),
    (64, "name_invalid", ["get", ""]),
    (64, "name_invalid", ["list", "x" * 256]),
    (64, "name_invalid", ["acquire", "x", "--holder", ""]),
    (64, "name_invalid", ["acquire", "x", "--holder", "y" * 256]),
    (64, "name_invalid", ["acquire", "x", "--holder", "a\x1bb"]),
    (64, "too_large", ["acquire", "x", "--value", "v" * 4097]),
    (64, "too_large", ["update", "x", "--claim", "c1", "--value", "v" * 4097]),
    (64, "ttl_out_of_range", ["acquire", "x", "--ttl", "499ms"]),
    (64, "ttl_out_of_range", ["acquire", "x", "--ttl", "25h"]),
    (64, "ttl_out_of_range", ["acquire", "x", "--ttl", "0s"]),
    (64, "usage", ["acquire", "x", "--ttl", "15"]),
    (64, "usage", ["acquire", "x", "--ttl", "-5s"]),
    (64, "usage", ["acquire", "x", "--ttl", "99999999999999999999h"]),
    (64, "usage", ["acquire"]),
    (64, "usage", ["acquire", "x", "y"]),
    (64, "usage", ["acquire", "x", "--ttl"]),
    (64, "usage", ["acquire", "x", "--frobnicate", "1"]),
    (64, "usage", ["frobnicate"]),
    (64, "usage", ["renew", "x"]),
    (64, "usage", ["renew", "x", "--claim", "abc"]),
    (64, "usage", ["release", "x", "--claim", "-1"]),
    (64, "usage", ["cancel", "x", "nonsense"]),
    (64, "usage", ["get", "x", "--endpoints", "non:sense"]),
    (64, "usage", ["get", "x", "--timeout", "soon"]),
    (64, "usage", ["serve"]),
    (64, "usage", ["serve", "--nodes", "0.0.0.0"]),
    (64, "usage", ["dev", "0"]),
    (64, "usage", ["dev", "--port", "99999"]),
    (64, "usage", ["bench", "nonsense"]),
    (64, "usage", ["bench"]),
    (64, "usage", ["bench", "read", "--duration", "0s"]),
    (64, "usage", ["watch", "x", "--holders", "--after", "1"]),
    (64, "usage", ["cert", "create", "/dev/null/certs", "--nodes", "a", "--ttl", "36h"]),
    (64, "usage", ["backup", "restore", "/nowhere", "--nodes", "127.0.0.1:1", "--drop", "leases"]),
    (64, "usage", ["acquire", "x", "--capacity", "0"]),
    (64, "usage", ["acquire", "x", "--capacity", "2", "--shared"]),
    (64, "usage", ["acquire", "x", "--wait", "soon"]),
    (64, "usage", ["acquire", "x", "--max-unavailable", "1"]),
    (64, "usage", ["acquire", "x", "--budget-of", "s"]),
    (64, "usage", ["acquire", "x", "--budget-of", "s", "--max-unavailable", "1", "--min-available", "1"]),
    (64, "usage", ["acquire", "x", "--budget-of", "x", "--max-unavailable", "1"]),
    (64, "usage", ["acquire", "x", "--budget-of", "s", "--min-available", "100%"]),
    (64, "usage", ["run", "x"]),
    (64, "usage", ["check", "x"]),
    (64, "usage", ["check", "x", "--token", "0"]),
    (64, "usage", ["transfer", "x", "--claim", "c1"]),
    (64, "usage", ["quota", "set", "x", "many"]),
    (64, "usage", ["service", "register", "s"]),
    (64, "usage", ["watch", "x", "--after", "nonsense"]),
    (64, "usage", ["settings", "set", "nonsense", "1"]),
    (64, "usage", ["settings", "set", "pulse", "1s"]),
    (64, "usage", ["settings", "set", "automation", "0"]),
    (64, "name_invalid", ["history", ""]),
    (64, "name_invalid", ["service", "members", ""]),
    (64, "usage", ["revoke", "x", "--grace", "5s", "--now"]),
    (64, "usage", ["revoke", "x", "--grace", "25h"]),
    (66, "not_found", ["revoke", "unheld"]),
    (79, "claim_unknown", ["revoke", "x", "--claim", "c999999"]),
    (79, "claim_unknown", ["transfer", "x", "--claim", "c999999", "--to", "c1"]),
    (79, "claim_unknown", ["renew", "x", "--claim", "c1"]),
    (79, "claim_unknown", ["release", "x", "--claim", "c18446744073709551615"]),
    (79, "claim_unknown", ["update", "x", "--claim", "c999999", "--value", "v"]),
]


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "cluster", nodes=1)
    cluster.start()
    return cluster


@pytest.mark.parametrize("code", sorted({code for _, code, _ in CASES}))
def test_invalid_command_fails_with_its_status_and_code(line, code):
    for status, _, words in (case for case in CASES if case[1] == code):
        line.failure(status, code, *words)


def test_unknown_output_format_is_refused(line):
    status, output, error = line.run("get", "x", "-o", "yaml")
    assert (status, output) == (64, ""), f"exit status and output with an unknown format ({error})"


def test_closed_standard_output_is_an_error(line):
    status, _, error = processes.run(["sh", "-c", 'exec "$@" >&-', "sh", line.binary, "get", "x"], 30, env=line.environment)
    assert status == 74, f"exit status with standard output closed ({error.strip()})"

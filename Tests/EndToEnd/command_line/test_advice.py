"""What results and errors advise: a step that helps, and nothing that is untrue or was done already."""

import pytest

from harness import processes
from harness.gateway import start_http


@pytest.fixture(scope="module")
def cluster(module_stage):
    return start_http(module_stage)


@pytest.mark.parametrize("words", ["stuck/a", "--prefix stuck/ --force"])
def test_revoke_names_now_if_much_time_remains(line, words):
    line.table("acquire", "stuck/a", "--ttl", "1h")
    assert "certainly gone, revoke --now" in line.table("revoke", *words.split())
    assert "--now" not in line.table("revoke", *words.split(), "--now")


def test_second_revoke_says_that_the_first_grace_applies(line):
    line.table("acquire", "twice/a", "--ttl", "10s")
    line.table("revoke", "--prefix", "twice/", "--force", "--grace", "50s")
    line.table("acquire", "twice/b", "--ttl", "10s")
    status, output, warning = line.run("revoke", "--prefix", "twice/", "--force", "--grace", "20m")
    assert status == 0 and "1 of 2 claims had been revoked before, and the first grace" in warning, warning
    assert "in 20m at the latest, but a claim that was revoked before ends in" in output


@pytest.mark.parametrize("words", ["acquire {}", "run {} -- true"])
def test_held_error_promises_no_renewal_and_advises_no_flag_that_was_given(line, words):
    name = f"held-{words.split()[0]}"
    command, *rest = words.format(name).split()
    line.table("acquire", name, "--ttl", "1h")
    line.table("revoke", name)
    status, _, error = line.run(command, *rest)
    assert status == 75 and "--wait" in error and "renew" not in error, error
    status, _, error = line.run(command, "--wait", "200ms", *rest)
    assert status == 75 and "--wait" not in error, error


@pytest.mark.parametrize("path", ["/acquire", "/v1/acquire", "/api/v1/acquire", "/leasehold/acquire"])
def test_unknown_path_names_the_prefix_of_the_api(cluster, path):
    words = ["curl", "-s", "--noproxy", "*", "-w", "%{http_code}", f"http://{cluster.nodes[1].http_address}{path}"]
    answer = processes.run(words, 10)[1]
    assert answer.endswith("404") and "/leasehold/v1" in answer, answer


def test_flag_json_names_the_output_format(line):
    assert "use -o json" in line.failure(64, "usage", "list", "--json")["message"]

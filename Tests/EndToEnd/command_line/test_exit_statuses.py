"""Exit status 0 means yes or done, so `leasehold … && next` is safe."""

import pathlib

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine

#: A command line, its exit status, and whether it prints a result. The fields are those of the fixture `tenures`.
CASES = [
    ("", 0, True),
    ("backup", 64, False),
    ("status", 0, True),
    ("get held", 0, True),
    ("get lost", 66, True),
    ("get nothing --stale", 66, True),
    ("check held --token {held[token]}", 0, True),
    ("check lost --token {lost[token]}", 79, True),
    ("acquire held --ttl 15s", 75, False),
    ("renew lost --claim {lost[claim]}", 79, False),
    ("update lost --claim {lost[claim]} --value v", 79, False),
    ("transfer held --claim {held[claim]} --to {lost[claim]}", 79, False),
    ("release lost --claim {lost[claim]}", 79, True),
    ("record put lost text --claim {lost[claim]}", 79, False),
    ("record delete nothing --if-version 1", 75, False),
    ("run held -- true", 75, False),
    ("run held --held-exit 9 -- true", 9, False),
    ("run held --held-exit 0 --quiet -- false", 0, False),
    ("run held --held-exit 256 -- true", 64, False),
    ("run free --held-exit 9 -- awk BEGIN{{exit(75)}}", 75, False),
    ("run free --held-exit 9 -- /nothing", 127, False),
    ("run free --held-exit 9 --budget-of nothing --min-available 1 -- true", 9, False),
    # The goal is already reached.
    ("release released --claim {released[claim]}", 0, True),
    ("cancel nothing 00000000000000aa-1", 0, True),
    ("init", 0, True),
    ("backup end-quarantine --force", 0, True),
    ("node raise-level", 0, True),
    ("quota set nothing/ unlimited", 0, True),
    # The thing does not exist.
    ("record get nothing", 66, False),
    ("record get nothing --raw", 66, False),
    ("job forget nothing", 66, False),
    ("resume nothing/", 66, False),
    ("partitions nothing", 66, False),
    ("revoke nothing", 66, False),
    ("node promote 9", 66, False),
    ("node remove 9", 66, False),
    ("node replace 1 9", 66, False),
    ("node transfer-leader 9", 66, False),
    # The listing is empty.
    ("list nothing", 0, True),
    ("history nothing", 0, True),
    ("job list", 0, True),
    ("record list", 0, True),
    ("quota list", 0, True),
    ("service members nothing", 0, True),
]


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "statuses", nodes=1)
    cluster.start()
    return cluster


@pytest.fixture(scope="module")
def tenures(cluster):
    line = CommandLine(cluster.binary, cluster.endpoints)
    tenures = {name: line.value(None, "acquire", name, "--ttl", "1h") for name in ("held", "lost", "released")}
    line.value(None, "revoke", "lost", "--now")
    line.value(None, "release", "released", "--claim", tenures["released"]["claim"])
    return tenures


@pytest.mark.parametrize("command, expected, has_result", CASES)
def test_exit_status(line, tenures, command, expected, has_result):
    status, output, error = line.run(*command.format(**tenures).split())
    assert (status, bool(output)) == (expected, has_result), error
    assert ("(not_found)" in error) == (status == 66), error


def test_journal_inspect_fails_after_it_has_shown_the_damage(stage, line):
    node = Cluster(stage, "damaged", nodes=1).start()
    node.kill()
    pathlib.Path(node.data, "identity").write_text("damaged")
    status, output, _ = line.run("journal", "inspect", node.data)
    assert status == 65 and "first damage" in output

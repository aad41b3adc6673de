"""The program reads the data directory and the backup of each version in Tests/StoredFormats."""

import shutil

import pytest

from harness.baseline import STORED_FORMATS, changed_since_release, git
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.paths import TOP

VERSIONS = sorted(path.name for path in (TOP / STORED_FORMATS).glob("[0-9]*"))
#: These releases have no tag to compare with, so the test knows the hashes of their folders.
FROZEN_HASHES = {
    "0.1.0": "48b9530d7c02ab12432d220b744bc7f427f7a615",
    "0.2.0": "48c67f44f68f73bb471c21eb01fc9f970eb2b821",
    "0.3.0": "bc02e7946c4b6befbaf24de1eacddb62c39e44f8",
}


@pytest.mark.skipif(not (TOP / ".git").exists(), reason="needs the history")
def test_files_of_releases_are_unchanged():
    assert not changed_since_release(TOP), f"restore these files, and read {STORED_FORMATS}/README.md"


@pytest.mark.skipif(not (TOP / ".git").exists(), reason="needs the history")
@pytest.mark.parametrize("version", FROZEN_HASHES)
def test_files_of_untagged_releases_are_frozen(version):
    stored = git(TOP, "rev-parse", f"HEAD:{STORED_FORMATS}/{version}")
    assert stored == FROZEN_HASHES[version], f"restore the folder, and read {STORED_FORMATS}/README.md"


@pytest.mark.parametrize("source", ["data", "backup"])
@pytest.mark.parametrize("version", VERSIONS)
def test_restored_node_has_the_stored_state(stage, version, source):
    stored = shutil.copytree(TOP / STORED_FORMATS / version, f"{stage.directory}/stored")
    cluster = Cluster(stage, "restored", nodes=1)
    line, node = CommandLine(stage.binary, cluster.endpoints), cluster.nodes[1]
    line.value(None, "backup", "restore", f"{stored}/{source}", "--config", node.config, "--drop", "rules")
    node.start()
    cluster.ready()
    assert [(holder["holder"], holder["value"]) for holder in line.value(None, "get", "lock")["holders"]] == [("höst", "blue")]
    counts = {"semaphore": 1, "service": 2, "group/workers": 2, "after-snapshot": 1, "expired": 0, "truncated": 0}
    assert {name: len(line.value(None, "get", name)["holders"]) for name in counts} == counts
    reasons = [tenure["reason"] for tenure in line.value(None, "history", "ended")]
    assert reasons == ["revoked", "cancelled", "released", "transferred"]
    assert line.value(None, "get", "jobs/daily")["last_success"]["occurrence"] == "monday"
    assert line.value(None, "record", "get", "offset")["content"] == "4711"
    assert line.value(None, "settings", "list")["tenures_per_lease"] == 5

"""The choice of the earlier version, and the protection of the files that it has stored."""

import pytest

from harness import next_version
from harness.baseline import STORED_FORMATS, UNTAGGED_RELEASE, changed_since_release, find_commit, git

SAMPLE = f"{STORED_FORMATS}/0.1.0/data/identity"


@pytest.fixture
def repository(tmp_path, monkeypatch):
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    git(tmp_path, "init", "origin")
    return tmp_path / "origin"


def commit(repository, path, text="first"):
    (repository / path).parent.mkdir(parents=True, exist_ok=True)
    (repository / path).write_text(text)
    git(repository, "add", path)
    git(repository, "-c", "user.name=test", "-c", "user.email=test@example.invalid", "commit", "-m", text)
    return git(repository, "rev-parse", "HEAD")


def test_baseline_is_the_last_release(repository):
    commit(repository, f"{STORED_FORMATS}/0.2.0/backup")
    assert find_commit(repository) == UNTAGGED_RELEASE
    commits = {}
    for tag in ("v0.9.0", "v0.10.0", "v0.11.0-rc1", "Tools/clients/go/v0.12.0"):
        commits[tag] = commit(repository, "file", tag)
        git(repository, "tag", tag)
    assert find_commit(repository) == commits["v0.10.0"]


def test_shallow_clone_has_no_baseline(repository, tmp_path):
    for path in (SAMPLE, "file"):
        commit(repository, path)
    git(tmp_path, "clone", "--depth=1", repository.as_uri(), "shallow")
    with pytest.raises(AssertionError, match="--unshallow"):
        find_commit(tmp_path / "shallow")


def test_changed_or_removed_file_of_a_release_is_found(repository):
    commit(repository, SAMPLE)
    git(repository, "tag", "v0.1.0")
    commit(repository, f"{STORED_FORMATS}/0.2.0/backup")
    assert not changed_since_release(repository)
    commit(repository, SAMPLE, "second")
    assert changed_since_release(repository) == {SAMPLE}
    git(repository, "rm", SAMPLE)
    assert changed_since_release(repository) == {SAMPLE}


def test_changes_of_the_next_version_apply():
    assert len(dict(next_version.changed_sources())) == len(next_version.CHANGES)

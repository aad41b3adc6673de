"""The earlier version that this one must be compatible with."""

import os
import pathlib
import shutil

from harness.deployment import succeed
from harness.paths import BUILD, TOP

STORED_FORMATS = "Tests/StoredFormats"
#: Version 0.3.0, the last release that has no tag.
UNTAGGED_RELEASE = "1ccfce61eb628d1b41d237be4a29e5059bed0337"


def git(repository, *words):
    return succeed(["git", "-c", f"safe.directory={repository}", *words], cwd=repository).strip()


def releases(repository):
    """The tags of the releases in the history of HEAD, oldest first."""
    return [
        tag for tag in git(repository, "tag", "--merged", "HEAD", "--sort=version:refname", "v[0-9]*").split() if "-" not in tag
    ]


def changed_since_release(repository):
    """The stored files of any release that were changed or removed afterwards."""
    diff = ["diff", "--name-only", "--no-renames", "--diff-filter=a"]
    return {path for tag in releases(repository) for path in git(repository, *diff, tag, "--", f"{STORED_FORMATS}/*/*").split()}


def find_commit(repository):
    """The commit of the last release."""
    # A shallow clone lacks the tags and the commits of releases.
    is_shallow = git(repository, "rev-parse", "--is-shallow-repository") == "true"
    assert not is_shallow, "the history is incomplete: run git fetch --unshallow --tags"
    tags = releases(repository)
    return git(repository, "rev-list", "-1", tags[-1]) if tags else UNTAGGED_RELEASE


def checkout():
    """Returns the sources of the baseline, with its programs in .build/release. Later calls reuse the build."""
    if prebuilt := os.environ.get("LEASEHOLD_BASELINE"):
        folder = pathlib.Path(prebuilt)
    else:
        commit = find_commit(TOP)
        folder = BUILD / "baseline" / commit
        if not (folder / ".build").exists():
            shutil.rmtree(folder.parent, ignore_errors=True)
            folder.mkdir(parents=True)
            git(TOP, "archive", f"--output={folder}.tar", commit)
            succeed(["tar", "--no-same-owner", "-xf", f"{folder}.tar", "-C", folder])
        for program in ("leasehold", "leasehold-driver", "leasehold-load"):
            succeed(["swift", "build", "-c", "release", "--product", program], 1200, cwd=folder)
    # Its TypeScript library is compiled with the types of Node.js that this checkout has installed.
    if not (types := folder / ".build/node-types").exists():
        types.symlink_to(BUILD / "node-types")
    return folder

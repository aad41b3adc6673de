"""The conditions for a release, its pins, its signatures and its bill of materials."""

import hashlib
import json
import os
import re
import shutil
import sys
import tarfile

import pytest

from harness import processes
from harness.deployment import PACKAGING, build_packages, succeed
from harness.examples import example
from harness.packages import install
from harness.paths import BUILD, TOP

DISPATCHER = "Sources/LeaseholdCommand/Commands/Dispatcher.swift"
VERSION = re.search(r'let version = "(.*)"', (TOP / DISPATCHER).read_text())[1]
WORKFLOW = ".github/workflows/release.yml"
GIT = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.com"]


def edit(path, pattern, replacement):
    text, count = re.subn(pattern, replacement, path.read_text(), count=1)
    assert count, f"{path} lacks {pattern}"
    path.write_text(text)


def pin(checkout, digest):
    """Runs `pin`. The checkout stands in for the repository of each action, and a script for skopeo."""
    redirects = []
    for file in checkout.glob(".github/workflows/*"):
        redirects += re.findall(r"uses: (\S+)@(?:\w+ # )?(\S+)", file.read_text())
    for tag in {tag for _, tag in redirects}:
        succeed([*GIT, "tag", "--force", "--message", "annotated", tag], cwd=checkout)
    folder = checkout / ".git"
    lines = [f'[url "{checkout}"]', *(f"insteadOf = https://github.com/{name}" for name, _ in redirects)]
    (folder / "redirects").write_text("\n".join(lines))
    (folder / "skopeo").write_text(f"#!/bin/sh\necho sha256:{digest}\n")
    (folder / "skopeo").chmod(0o755)
    variables = {"PATH": f"{folder}:{os.environ['PATH']}", "GIT_CONFIG_GLOBAL": str(folder / "redirects")}
    succeed([sys.executable, checkout / "Tools/packaging/pin", "--only=actions", "--only=images"], env=variables)


def check_release(checkout):
    command = [sys.executable, checkout / "Tools/packaging/check-release", "--tag", f"v{VERSION}"]
    return processes.run(command, 120, env={"PATH": os.environ["PATH"], "GITHUB_REPOSITORY": "example/project"})


@pytest.fixture
def checkout(tmp_path):
    """A copy of the repository, after the owner's steps."""
    for name in succeed(["git", "-c", f"safe.directory={TOP}", "ls-files"], cwd=TOP).splitlines():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(TOP / name, tmp_path / name, follow_symlinks=False)
    for command in ("init", "add .", "commit -m first"):
        succeed([*GIT, *command.split()], cwd=tmp_path)
    (tmp_path / "LICENSE").write_text("Terms")
    (tmp_path / "Tools/packaging/debian/copyright").write_text("Terms")
    edit(tmp_path / "Tools/packaging/release.py", "REPOSITORY = .*", 'REPOSITORY = "https://github.com/example/project"')
    edit(tmp_path / "Tools/packaging/release.py", "IMAGE = .*", 'IMAGE = "ghcr.io/example/project"')
    edit(tmp_path / "Tools/manual/changelog.md", f"## {VERSION} .*", f"## {VERSION} (2000-01-01)\n\n[New](README.md)\n\n## Older")
    pin(tmp_path, "a" * 64)
    for name, line in re.findall(r"- (\S+):(\d+): .* is wrong in a release", check_release(tmp_path)[2]):
        succeed(["sed", "-i", f"{line}s/.*//", tmp_path / name])
    return tmp_path


def test_all_files_have_one_version_and_the_owners_steps_allow_a_release(checkout):
    notes = f"[New](https://github.com/example/project/blob/v{VERSION}/Tools/manual/README.md)\n"
    assert tuple(check_release(checkout)) == (0, notes, "")


def test_npm_gets_no_token_and_is_new_enough_for_trusted_publishing():
    assert set(re.findall(r"secrets\.(\w+)", (TOP / WORKFLOW).read_text())) == {"GO_MIRROR_TOKEN"}
    version = re.search(r"/nodejs-(\d+)\.(\d+)", (PACKAGING / "tools.lock").read_text()).groups()
    assert tuple(map(int, version)) >= (24, 8), "an older Node.js may bring an npm before 11.5.1"


@pytest.mark.nightly
def test_each_missing_step_prevents_a_release(checkout):
    for file, pattern, replacement, message in (
        ("LICENSE", "Terms", "", "no license"),
        ("Tools/packaging/debian/copyright", "Terms", "The project has not chosen a license yet.", "name the license"),
        ("Tools/packaging/release.py", "github.com/example", "example.invalid", "no public address"),
        ("Tools/packaging/release.py", "github.com/example", "github.com/other", "would not verify"),
        ("Tools/packaging/release.py", "ghcr.io/example", "example.com", "does not log in"),
        (WORKFLOW, "@[0-9a-f]{40}", "@main", "no hash for actions/checkout@main"),
        (WORKFLOW, "@sha256:a+", "", "no hash for swift:"),
        ("Tools/clients/go/doc.go", 'Version = "', 'Version = "9', "doc.go: write the program's version"),
        ("Tools/manual/deploy/containers.md", "version=", "version=9", "write the program's version"),
        ("Tools/manual/changelog.md", "2000-01-01", "not released yet", "YYYY-MM-DD"),
        ("Tools/clients/go/README.md", "^", "Nothing is published yet.", "go/README.md:1: `Nothing is published`"),
        ("Tools/clients/go/README.md", "^", "[a](gone.md)", "links to gone.md, which does not exist"),
        ("Tools/manual/installation.md", "^", "\n> Until the\n> first release", "installation.md:2: `Until the"),
        ("Tools/packaging/chart/values.yaml", "^", "# There is no published image yet.", "values.yaml:1: `no published"),
        (DISPATCHER, 'let version = "', 'let version = "9', "the tag is"),
    ):
        original = (checkout / file).read_text()
        edit(checkout / file, pattern, replacement)
        status, _, error = check_release(checkout)
        assert status == 1 and message in error, (message, error)
        (checkout / file).write_text(original)


def test_pins_follow_their_tags_to_new_commits(checkout):
    before = (checkout / WORKFLOW).read_text()
    succeed([*GIT, "commit", "--allow-empty", "-m", "second"], cwd=checkout)
    new, old = succeed(["git", "rev-list", "HEAD"], cwd=checkout).split()
    pin(checkout, "b" * 64)
    assert f"actions/checkout@{old} # v" in before
    assert (checkout / WORKFLOW).read_text() == before.replace(old, new).replace("a" * 64, "b" * 64)


@pytest.mark.nightly
@pytest.mark.timeout(900)
@pytest.mark.parametrize("package", ["micromamba", "tzdata"])
def test_tool_with_another_hash_is_refused(checkout, package):
    lock, installer = checkout / "Tools/packaging/tools.lock", checkout / "Tools/packaging/install-tools"
    lock.write_text("".join(re.findall(r".*(?:@EXPLICIT|/micromamba-|/tzdata-).*\n", lock.read_text())))
    succeed([installer], 400)
    edit(lock, rf"(/{package}-.*)#.*", r"\1#" + "0" * 64)
    assert processes.run([installer], 400)[0] != 0


@pytest.mark.nightly
@pytest.mark.timeout(900)
def test_documented_verification_finds_changes(tmp_path):
    succeed([PACKAGING / "install-tools"], 600)
    variables = os.environ | {"PATH": f"{BUILD}/release-tools/bin:{os.environ['PATH']}", "COSIGN_PASSWORD": ""}
    (tmp_path / "files").mkdir()
    verify = "signer=(--key ../project.pub --insecure-ignore-tlog)\n" + example("verify-files")

    def verifies_after(change):
        succeed(["bash", "-ec", change], cwd=tmp_path / "files", env=variables)
        return processes.run(["bash", "-c", verify], 120, cwd=tmp_path / "files", env=variables)[0] == 0

    for name in ("project", "stranger"):
        succeed(["cosign", "generate-key-pair", "--output-key-prefix", name], cwd=tmp_path, env=variables)
    assert verifies_after(f"touch archive other; '{PACKAGING}/sign' . --key ../project.key; rm other")
    assert not verifies_after("echo changed >archive")
    assert not verifies_after("sha256sum archive >SHA256SUMS")
    assert not verifies_after(f"'{PACKAGING}/sign' . --key ../stranger.key")


@pytest.mark.nightly
@pytest.mark.timeout(2400)
def test_bill_of_materials_is_valid_and_describes_the_image(tmp_path):
    (sbom,) = build_packages(tmp_path, "--only=image", "--only=sbom").glob("*.cdx.json")
    validate = (
        "import sys; from cyclonedx.schema import SchemaVersion; from cyclonedx.validation.json import JsonStrictValidator; "
        "sys.exit(JsonStrictValidator(SchemaVersion.V1_6).validate_str(sys.argv[1]))"
    )
    validator = install("cyclonedx", ["cyclonedx-python-lib[json-validation]==11.12.0"])
    succeed([sys.executable, "-c", validate, sbom.read_text()], env=os.environ | {"PYTHONPATH": str(validator)})
    components = {each["name"]: each for each in json.loads(sbom.read_text())["components"]}
    shutil.unpack_archive(next(tmp_path.glob("*.tar")), tmp_path)
    with tarfile.open(tmp_path / json.loads((tmp_path / "manifest.json").read_text())[0]["Layers"][0]) as layer:
        files = {entry.name: layer.extractfile(entry).read() for entry in layer if entry.isfile()}
    assert components["leasehold"]["hashes"][0]["content"] == hashlib.sha256(files["usr/bin/leasehold"]).hexdigest()
    assert {"swift", "libc6", "libssl3"} <= components.keys()
    for path in (path for path in files if "/status.d/" in path):
        assert f"\nVersion: {components[os.path.basename(path)]['version']}\n" in files[path].decode()

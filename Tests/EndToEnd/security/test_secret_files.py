"""Files that receive a secret from standard output."""

import os
import re
import stat
import subprocess

import pytest

from harness.bucket import bucket_variables
from harness.cluster import Cluster
from harness.paths import TOP
from harness.tls import create


@pytest.fixture(scope="module")
def commands(module_stage):
    cluster = Cluster(module_stage, "secrets", nodes=1)
    node = cluster.start()
    endpoints = ["--endpoints", cluster.endpoints]
    words = {
        "credential": ["credential", "create", "client/worker", *endpoints],
        "key": ["cert", "kubernetes-secret", f"{create(module_stage, 'certs')}/admin-ana", "tls"],
        "backup": ["backup", "save", "-", *endpoints],
        "backup_of_directory": ["backup", "save", "-", "--data", node.data, "--force"],
        "no_secret": ["credential", "list", *endpoints],
    }
    return {name: [module_stage.binary, *rest] for name, rest in words.items()}


def redirect(command, path, mode, **variables):
    """Sends the output to a new file with this mode. Returns the file's mode afterwards, and the standard error."""
    with open(path, "wb") as file:
        path.chmod(mode)
        done = subprocess.run(command, stdout=file, stderr=subprocess.PIPE, env=os.environ | variables, timeout=80, check=False)
    assert done.returncode == 0 and path.stat().st_size > 0, done.stderr
    return stat.S_IMODE(path.stat().st_mode), done.stderr.decode()


@pytest.mark.parametrize("secret", ["credential", "key", "backup", "backup_of_directory"])
@pytest.mark.parametrize("before, after", [(0o644, 0o600), (0o640, 0o640)], ids=["public", "group"])
def test_file_that_all_can_read_becomes_private(commands, tmp_path, secret, before, after):
    mode, error = redirect(commands[secret], tmp_path / "secret", before)
    assert mode == after and "warning" not in error, error


def test_other_output_keeps_its_mode(commands, tmp_path):
    assert redirect(commands["no_secret"], tmp_path / "list", 0o644) == (0o644, "")


def test_named_pipe_keeps_its_mode(commands, tmp_path):
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    pipe.chmod(0o644)
    with open(pipe, "r+b", buffering=0) as file:
        subprocess.run(commands["credential"], stdout=file, timeout=80, check=True)
    assert stat.S_IMODE(pipe.stat().st_mode) == 0o644


@pytest.mark.parametrize("variables", [{}, {"IGNORES_MODES": "1"}], ids=["refused", "ignored"])
def test_mode_that_cannot_be_changed_gives_a_warning(commands, tmp_path, variables):
    mode, error = redirect(commands["credential"], tmp_path / "secret", 0o644, **bucket_variables(tmp_path), **variables)
    assert mode == 0o644 and "warning: all users can read the file" in error, error


def test_examples_set_the_umask_before_they_pipe_or_redirect_a_secret():
    passes_secret = re.compile(r"leasehold (credential create|backup save -|cert kubernetes-secret) .*[|>] ")
    examples = [
        (page.name, text[: found.start()])
        for page in (TOP / "Tools/manual").rglob("*.md")
        for text in re.findall(r"(?s)```sh\b.*?```|`[^`\n]+`", page.read_text())
        if (found := passes_secret.search(text))
    ]
    assert examples and [name for name, start in examples if "umask 077" not in start] == []

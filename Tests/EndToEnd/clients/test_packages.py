"""Installs each client library as documented, from its package, a checkout or a git URL, and runs a program that gets a lease."""

import json
import re
import shutil

import pytest

from harness import libraries, packages
from harness.cluster import Cluster
from harness.deployment import PACKAGING, succeed
from harness.examples import example
from harness.paths import TOP

#: The first build of Go also compiles the standard library.
pytestmark = [pytest.mark.nightly, pytest.mark.timeout(600)]

REPOSITORY = "https://leasehold.invalid/leasehold"
GO_MODULE = "leasehold.invalid/leasehold"
#: Each program saves its token in the record of its lease. Only a holder can do that.
PYTHON_PROGRAM = """
import importlib.metadata, sys
import leasehold.testing

assert importlib.metadata.entry_points(group="pytest11", name="leasehold")
assert leasehold.__file__.startswith(sys.prefix), leasehold.__file__
with leasehold.Client().lease(sys.argv[1]) as lease:
    lease.save(str(lease.token))
    print(lease.token)
"""
GO_PROGRAM = """
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"leasehold.invalid/leasehold"
)

func main() {
	client, err := leasehold.New(leasehold.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	ctx := context.Background()
	err = client.WithLease(ctx, os.Args[1], leasehold.Options{}, func(ctx context.Context, lease leasehold.Lease) error {
		fmt.Println(lease.Token())
		return lease.Save(ctx, []byte(fmt.Sprint(lease.Token())))
	})
	if err != nil {
		log.Fatal(err)
	}
}
"""
TYPESCRIPT_PROGRAM = """
import { Client } from "leasehold";

await new Client().withLease("packages/typescript", async (lease) => {
  await lease.save(String(lease.token));
  console.log(String(lease.token));
});
"""


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "packages", nodes=1, http=True)
    cluster.start()
    return cluster


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    """The folder with the packed libraries."""
    folder = tmp_path_factory.mktemp("packages")
    succeed([PACKAGING / "build", "--only", "python", "--only", "go", "--only", "typescript", "--output", folder], 300)
    return folder


@pytest.fixture(scope="module")
def checkout(tmp_path_factory):
    """A repository outside this one, whose branch `main` has the current files."""
    folder = tmp_path_factory.mktemp("checkout") / "leasehold"
    git = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.com", "-C", folder]
    succeed(["git", "init", "--initial-branch", "main", folder])
    for arguments in (["--work-tree", TOP, "add", "--all"], ["commit", "--message", "first"], ["reset", "--hard"]):
        succeed([*git, *arguments])
    return folder


def located(text, checkout):
    return text.replace("/path/to/leasehold", str(checkout))


def serving(checkout, *urls):
    """The variables with which git reads these URLs from the checkout, and refuses to use the network."""
    settings = [("protocol.allow", "never"), ("protocol.file.allow", "always")]
    settings += [(f"url.{checkout.as_uri()}.insteadOf", url) for url in urls]
    variables = {"GIT_CONFIG_COUNT": str(len(settings))}
    for index, (key, value) in enumerate(settings):
        variables |= {f"GIT_CONFIG_KEY_{index}": key, f"GIT_CONFIG_VALUE_{index}": value}
    return variables


class Project:
    """An empty project of a user. By default, its tools can reach neither a registry nor the sources of the libraries."""

    def __init__(self, folder, cluster):
        self.folder = folder / "worker"
        self.folder.mkdir()
        self.environment = libraries.tool_environment() | {
            "LEASEHOLD_ENDPOINTS": cluster.endpoints,
            "PYTHONPATH": "",
            "PIP_NO_INDEX": "1",
            "GOPROXY": "off",
            "GOMODCACHE": str(folder / "go-modules"),
            # Otherwise pytest cannot delete the module cache.
            "GOFLAGS": "-modcacherw -buildvcs=false",
            "npm_config_offline": "true",
            "npm_config_cache": str(folder / "npm-cache"),
            # The tsc of conda-forge finds its files through this variable.
            "CONDA_PREFIX": str(packages.installed("languages")),
        }

    def run(self, *command, **variables):
        return succeed(command, 500, cwd=self.folder, env=self.environment | variables)

    def install(self, commands, file):
        """Copies the file to the project, and runs the commands of a README."""
        assert file.name in commands
        shutil.copy(file, self.folder)
        self.run("sh", "-ec", commands)


@pytest.fixture
def project(tmp_path, cluster):
    return Project(tmp_path, cluster)


def assert_held_and_released(line, name, output):
    assert line.value(None, "record", "get", name)["content"] == str(int(output))
    assert not line.value(None, "get", name)["holders"]


def test_pip_installs_the_wheel(project, files, line):
    project.install(example("python-install-wheel"), next(files.glob("*.whl")))
    assert list(project.folder.glob(".venv/lib/*/site-packages/leasehold/py.typed")), "type checkers would ignore the package"
    output = project.run(project.folder / ".venv/bin/python", "-c", PYTHON_PROGRAM, "packages/python")
    assert_held_and_released(line, "packages/python", output)


def test_go_uses_the_unpacked_archive(project, files, line):
    packages.system_program("unzip", "unzip")
    project.install(example("go-install-zip"), next(files.glob("*-go.zip")))
    (project.folder / "main.go").write_text(GO_PROGRAM)
    assert_held_and_released(line, "packages/go", project.run("go", "run", ".", "packages/go"))
    assert project.run("go", "test", f"{GO_MODULE}/leaseholdtest").startswith("ok")


def test_pip_installs_from_a_checkout(project, checkout, line):
    project.run("sh", "-ec", located(example("install-python-checkout"), checkout), PIP_NO_INDEX="0")
    output = project.run(project.folder / ".venv/bin/python", "-c", PYTHON_PROGRAM, "checkout/python")
    assert_held_and_released(line, "checkout/python", output)


def test_pip_installs_from_a_git_url(project, checkout, line):
    # pip downloads setuptools to build the wheel.
    project.run("sh", "-ec", example("install-python-git"), PIP_NO_INDEX="0", **serving(checkout, REPOSITORY))
    output = project.run(project.folder / ".venv/bin/python", "-c", PYTHON_PROGRAM, "git/python")
    assert_held_and_released(line, "git/python", output)


def test_go_uses_a_checkout(project, checkout, line):
    project.run("sh", "-ec", located(example("install-go-checkout"), checkout))
    (project.folder / "main.go").write_text(GO_PROGRAM)
    assert_held_and_released(line, "checkout/go", project.run("go", "run", ".", "checkout/go"))


@pytest.mark.parametrize("url", ["https://github.com/example/leasehold", "https://git.example.com/leasehold.git"])
def test_go_downloads_from_a_git_url(project, checkout, line, url):
    """Go asks git directly for these two forms of URL. For any other, it would first send an HTTP request to the host."""
    commands = example("install-go-git").replace(f"repository={REPOSITORY}\n", f"repository={url}\n")
    assert url in commands
    project.run("sh", "-ec", commands, **serving(checkout, url, url.removesuffix(".git")))
    (project.folder / "main.go").write_text(GO_PROGRAM)
    assert_held_and_released(line, "git/go", project.run("go", "run", ".", "git/go"))


@pytest.mark.parametrize("source", ["checkout", "git"])
def test_swift_resolves_the_package(project, checkout, source):
    """This builds nothing. Loading the graph also checks the names of the product and its package."""
    manifest, location = located(example("install-swift-checkout"), checkout), str(checkout)
    if source == "git":
        manifest, location = re.sub(r"dependencies: \[\.package.*\n", example("install-swift-git"), manifest), REPOSITORY
    (project.folder / "Package.swift").write_text(manifest)
    (project.folder / "Sources/billing").mkdir(parents=True)
    (project.folder / "Sources/billing/main.swift").write_text("import Leasehold\n")
    command = ["swift", "package", "--disable-dependency-cache", "show-dependencies", "--format", "json"]
    [dependency] = json.loads(project.run(*command, **serving(checkout, REPOSITORY)))["dependencies"]
    assert dependency["url"] == location


def test_npm_installs_the_package_with_its_declarations(project, files, line):
    project.install(example("typescript-install-tarball"), next(files.glob("*-npm.tgz")))
    (project.folder / "worker.mts").write_text(TYPESCRIPT_PROGRAM)
    project.run("tsc", "--strict", "--module", "nodenext", "--target", "es2022", "worker.mts")
    assert_held_and_released(line, "packages/typescript", project.run("node", "worker.mjs"))

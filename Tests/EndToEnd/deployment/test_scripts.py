"""The parts of `Tools/packaging` that need no program."""

import runpy
import shutil
import tarfile
import zipfile

import pytest

from harness import libraries, processes
from harness.deployment import PACKAGING, succeed
from harness.paths import BUILD, TOP

RELEASE = runpy.run_path(PACKAGING / "release.py")
HEADERS = "  NEEDED  libc.so.6\n    0x069691b4 0x00 05 GLIBC_2.34\n    0x0d696919 0x00 09 GLIBC_2.9\n"


@pytest.mark.parametrize("need", ["GLIBC_2.35", "GLIBC_2.100", "GLIBC_ABI_DT_RELR", "GLIBCXX_3.4.30", "ZLIB_1.2", "libz.so.1"])
def test_program_that_needs_a_newer_system_is_refused(need):
    RELEASE["check_portability"](HEADERS)
    with pytest.raises(RELEASE["PackagingError"], match=f"needs {need}, but"):
        RELEASE["check_portability"](HEADERS + (f"  NEEDED  {need}" if ".so" in need else f"    0x0 0x00 10 {need}"))


def test_nothing_installs_the_unrelated_package_of_pypi():
    pattern = r"(pip[x3]? install|(uv|poetry) add|uvx)( [^`]*)? leasehold([^-_/[:alnum:]]|$)"
    status, output, _ = processes.run(["git", "-c", f"safe.directory={TOP}", "grep", "-nE", pattern], 60, cwd=TOP)
    assert (status, output) == (1, "")


def test_incomplete_release_is_not_published(tmp_path):
    with pytest.raises(AssertionError, match="leasehold_server-.*Nothing was published"):
        succeed([PACKAGING / "publish", tmp_path])


@pytest.mark.nightly
@pytest.mark.timeout(900)
def test_address_and_license_of_the_owner_reach_the_libraries(tmp_path):
    def run(*command):
        return succeed(command, 600, cwd=clone, env=libraries.tool_environment())

    clone, files = tmp_path / "clone", tmp_path / "files"
    shutil.copytree(TOP, clone, symlinks=True, ignore=shutil.ignore_patterns(".git", ".build"))
    run("sh", "-ec", "git init; git add .; git -c user.name=test -c user.email=test@example.org commit -m copy")
    (clone / ".build").symlink_to(BUILD)
    (clone / "LICENSE").write_text("A text for this test.\n")
    command = ["Tools/packaging/set-address", "example.org/team/locks", "registry.example.org/team/locks", "team@example.org"]
    if ".invalid/" in RELEASE["REPOSITORY"]:
        run(*command)
    with pytest.raises(AssertionError, match="already"):
        run(*command)
    assert run("git", "grep", "-lE", "leasehold[.]invalid|localhost[/]leasehold").split() == command[:1]
    run("go", "vet", "-C", "Tests/EndToEnd/conformance/drivers/go")

    run("Tools/packaging/build", "--only=python", "--only=go", "--only=typescript", "--output", files)
    for pattern in ("*.whl", "*-go.zip"):
        with zipfile.ZipFile(*files.glob(pattern)) as archive:
            assert any(name.endswith("/LICENSE") for name in archive.namelist()), pattern
    with tarfile.open(*files.glob("*-npm.tgz")) as archive:
        assert "package/LICENSE" in archive.getnames()

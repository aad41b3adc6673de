"""Installs the foreign clients that tests run."""

import contextlib
import fcntl
import shutil
import subprocess
import sys

from harness.paths import BUILD


@contextlib.contextmanager
def exclusive_access(name):
    """Keeps other workers out of `.build/NAME` while this one installs into it."""
    BUILD.mkdir(exist_ok=True)
    with open(BUILD / f"{name}.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def install(name, packages):
    """Installs pinned packages from PyPI in `.build/NAME`, unless they are there already.

    Returns the folder, which belongs on the module search path. Programs are in its subfolder `bin`.
    """
    folder, wanted = BUILD / name, "\n".join([sys.version, *packages])
    ready = folder / "ready"
    with exclusive_access(name):
        if not ready.exists() or ready.read_text() != wanted:
            shutil.rmtree(folder, ignore_errors=True)
            subprocess.run(
                [
                    sys.executable,
                    "-m",
                    "pip",
                    "install",
                    "--quiet",
                    "--no-compile",
                    "--disable-pip-version-check",
                    "--root-user-action=ignore",
                    "--target",
                    folder,
                    *packages,
                ],
                check=True,
            )
            ready.write_text(wanted)
    return folder


def system_program(name, package):
    """Returns the path of a program from a package of Debian. It must be installed."""
    path = shutil.which(name) or shutil.which(name, path="/usr/sbin")
    assert path, f"the program {name} is missing: install the package {package}"
    return path


def consul_program():
    """Returns the path of `consul`. If PATH has none, installs it from conda-forge in `.build`."""
    folder = BUILD / "consul"
    path = shutil.which("consul") or shutil.which("consul", path=folder / "bin")
    if path:
        return path
    assert shutil.which("micromamba"), "the program consul is missing: add it to PATH, or install micromamba"
    subprocess.run(["micromamba", "create", "-q", "-y", "-p", folder, "-c", "conda-forge", "consul=1.7.3"], check=True)
    return str(folder / "bin/consul")

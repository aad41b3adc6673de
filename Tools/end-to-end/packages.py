"""Installs the foreign clients that scenarios run."""
import pathlib
import shutil
import subprocess
import sys

BUILD = pathlib.Path(__file__).resolve().parents[2] / ".build"


def install(name, packages):
    """Installs pinned packages from PyPI in `.build/NAME`, unless they are there already.

    Returns the folder, which belongs on the module search path. Programs are in its subfolder `bin`.
    """
    folder, wanted = BUILD / name, "\n".join([sys.version, *packages])
    ready = folder / "ready"
    if not ready.exists() or ready.read_text() != wanted:
        shutil.rmtree(folder, ignore_errors=True)
        subprocess.run(
            [sys.executable, "-m", "pip", "install", "--quiet", "--no-compile", "--disable-pip-version-check",
             "--root-user-action=ignore", "--target", folder, *packages], check=True)
        ready.write_text(wanted)
    return folder

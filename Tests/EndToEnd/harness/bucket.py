"""An imitation of a mounted bucket."""

import pathlib
import subprocess

from harness.paths import PROGRAMS


def bucket_variables(directory: pathlib.Path) -> dict[str, str]:
    """Builds imitate-bucket.c in a directory that allows executable files. Returns the variables that load it."""
    library = directory / "imitate-bucket.so"
    subprocess.run(["clang", "-shared", "-fPIC", "-o", library, PROGRAMS / "imitate-bucket.c"], check=True)
    return {"LD_PRELOAD": str(library)}

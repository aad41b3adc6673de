"""The client libraries, in the formats of their registries. Each function writes one file, and returns its path."""

import os
import re
import shutil
import sys

from formats import own_license, tracked_files, write_zip
from links import packaged_content
from release import GO_MODULE, TOP, PackagingError, run

CLIENTS = TOP / "Tools/clients"
SEARCH_PATH = f"{TOP}/.build/languages/bin:{CLIENTS}/typescript/node_modules/.bin:{os.environ['PATH']}"


def _check_version(checkout, path):
    found = re.search(r'^ *"?version"? ?[=:] "(.*)"', path.read_text(), re.MULTILINE)[1]
    if found != checkout.version:
        raise PackagingError(f"the program has version {checkout.version}: change the version in {path}")


def _add_readme_and_license(checkout, language, folder):
    """setuptools and npm include both by their names. A registry shows the README without the other files."""
    readme = CLIENTS / language / "README.md"
    (folder / readme.name).write_bytes(packaged_content(readme, checkout.version, [readme]))
    for name, entry in own_license().items():
        (folder / name).write_bytes(entry.content)


def build_wheel(checkout, output):
    _check_version(checkout, CLIENTS / "python/pyproject.toml")
    # setuptools writes into the folder that it builds.
    source = checkout.scratch / "python"
    for name, entry in tracked_files(CLIENTS / "python", checkout).items():
        (source / name).parent.mkdir(parents=True, exist_ok=True)
        (source / name).write_bytes(entry.content)
    _add_readme_and_license(checkout, "python", source)
    environment = os.environ | {"SOURCE_DATE_EPOCH": str(checkout.time)}
    run(sys.executable, "-m", "pip", "wheel", "--no-deps", "--wheel-dir", output, source, env=environment)
    return output / f"leasehold_client-{checkout.version}-py3-none-any.whl"


def build_go_module(checkout, output):
    """The file that a module proxy serves: https://go.dev/ref/mod#zip-files."""
    prefix = f"{GO_MODULE}@v{checkout.version}/"
    entries = tracked_files(CLIENTS / "go", checkout, prefix)
    return write_zip(output / f"leasehold-{checkout.version}-go.zip", entries | own_license(prefix), checkout)


def missing_for_npm_package():
    has_types = (CLIENTS / "typescript/node_modules/@types/node").is_dir() or (TOP / ".build/node-types/node").is_dir()
    return [name for name in ("npm", "tsc") if not shutil.which(name, path=SEARCH_PATH)] + ([] if has_types else ["@types/node"])


def build_npm_package(checkout, output):
    _check_version(checkout, CLIENTS / "typescript/package.json")
    environment = os.environ | {"PATH": SEARCH_PATH}
    folder = checkout.scratch / "npm"
    run(CLIENTS / "typescript/build", folder, env=environment)
    _add_readme_and_license(checkout, "typescript", folder)
    packed = run("npm", "pack", "--ignore-scripts", "--offline", cwd=folder, env=environment).split()[-1]
    # The name that npm chooses is that of the Helm chart.
    return shutil.move(folder / packed, output / f"leasehold-{checkout.version}-npm.tgz")

"""Type-checks Swift targets of the package with other compiler flags. That takes a small part of the time of a build."""

import json
import pathlib
import subprocess
import sys

TOP = pathlib.Path(__file__).resolve().parents[2]
HEADERS = sorted(file for top in ("Sources", "Simulation") for file in TOP.glob(f"{top}/C*/include/*.h"))
FEATURE_FLAGS = {"enableUpcomingFeature": "-enable-upcoming-feature", "enableExperimentalFeature": "-enable-experimental-feature"}
DECLARATIONS_ONLY = [
    "-emit-module",
    "-experimental-skip-all-function-bodies",
    "-disable-availability-checking",
    "-suppress-warnings",
]


def run(*command):
    if subprocess.call(command) != 0:
        sys.exit(f"{command[0]} failed")


def read_package(work):
    """Returns the manifest. It lists each target after its dependencies."""
    return json.loads(subprocess.check_output(["swift", "package", "--scratch-path", work / "package", "dump-package"], cwd=TOP))


def check(package, targets, frontend, work, top=TOP):
    """Checks targets in their order, and exits at the first error. `frontend` is the command of the compiler's front end."""
    modules = work / "modules"
    modules.mkdir()
    (modules / "module.modulemap").write_text("".join(f'module {file.stem} {{ header "{file}" export * }}\n' for file in HEADERS))
    common = [*frontend, "-I", modules, "-swift-version", "6", "-parse-as-library", "-package-name", package["name"]]
    for target in targets:
        name = target["name"]
        if not (files := sorted((top / target.get("path", f"Sources/{name}")).rglob("*.swift"))):
            continue
        print(name, flush=True)
        command = [*common, "-module-name", name, *files]
        for setting in target["settings"]:
            for kind, value in setting["kind"].items():
                if kind in FEATURE_FLAGS:
                    command += [FEATURE_FLAGS[kind], value["_0"]]
                elif kind == "strictMemorySafety":
                    command.append("-strict-memory-safety")
        run(*command, "-typecheck")
        run(*command, *DECLARATIONS_ONLY, "-o", modules / f"{name}.swiftmodule")

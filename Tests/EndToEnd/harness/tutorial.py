"""Turns the manual's tutorial into a script, and compares its output with the page."""

import re

from harness.deployment import session
from harness.examples import example

#: The file, the program and the build command for each language.
_WORKERS = {
    "Python": ("deposit.py", example("tutorial-worker.python"), example("tutorial-build.python")),
    "Go": ("deposit.go", example("tutorial-worker.go"), example("tutorial-build.go")),
    "TypeScript": ("deposit.mjs", example("tutorial-worker.js"), example("tutorial-build.js")),
    "Swift": ("Sources/billing/main.swift", example("tutorial-worker.swift"), example("tutorial-build.swift")),
}
LANGUAGES = tuple(_WORKERS)
_WITHOUT_TOKEN = example("tutorial-lock") + example("tutorial-pause") + example("tutorial-corrupt")
_WITH_TOKEN = example("tutorial-fenced") + example("tutorial-retry")


def script(language):
    """Returns what the reader types into bash. It needs a cluster, and a project with the library."""
    file, program, build = _WORKERS[language]
    parts = ["set -m\n", example("tutorial-account"), f"cat > {file} <<'END'\n{program}END\n", build]
    parts += [session(_WITHOUT_TOKEN)[0], example("tutorial-add-token"), session(_WITH_TOKEN)[0]]
    # `fg` prints the command that it continues, and `swift build` its progress.
    return "".join(parts).replace("\nfg\n", "\nfg >/dev/null\n").replace("\nswift build ", "\nswift build >&2 ")


def check(output):
    """Asserts that the script's standard output is what the page shows, with increasing tokens."""
    shown, token = session(_WITHOUT_TOKEN + _WITH_TOKEN)[1], re.compile(r"(?<=token )\d+")
    assert token.sub("N", output) == token.sub("N", shown), output
    tokens = [int(each) for each in token.findall(output)]
    assert tokens == sorted(set(tokens)), output

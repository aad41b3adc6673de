"""The page "Client libraries" shows the singleton workers that other tests run."""

import re

import pytest

from harness.paths import TOP

SOURCES = {
    "swift": "Tools/examples/worker/main.swift",
    "python": "Tools/manual/clients/python.md",
    "go": "Tools/manual/clients/go.md",
    "js": "Tools/manual/clients/typescript.md",
}


@pytest.mark.parametrize("language", SOURCES)
def test_singleton_worker_is_the_tested_one_and_has_at_most_12_lines(language):
    code = re.search(rf"```{language}\n(.*?)```", (TOP / "Tools/manual/clients/libraries.md").read_text(), re.DOTALL)[1]
    assert code in (TOP / SOURCES[language]).read_text()
    # gofmt gives each import a line.
    counted = code[code.index("func main") :] if language == "go" else code
    assert len(counted.splitlines()) <= 12

"""A copy of the Python library with a planted bug."""

import dataclasses
import pathlib
import shutil

from harness import libraries
from harness.paths import PYTHON_CLIENT

PACKAGE = PYTHON_CLIENT / "leasehold"


@dataclasses.dataclass(frozen=True)
class WrongClient:
    #: Begins with the rule that it breaks.
    name: str
    #: The test that must catch it, without `test_`.
    test: str
    #: Part of the message with which the test, or the check of exclusion, must fail.
    words: str
    #: Each is a file of the package, a text that occurs once in it, and the new text.
    replacements: list
    form: str = "asyncio"
    #: The ID of the only case that catches it, if the test has parameters.
    case: str | None = None
    #: Whether it is not nightly.
    is_short: bool = False

    def changed_files(self):
        """Returns the new source of each file."""
        sources = {}
        for file, old, new in self.replacements:
            source = sources.get(file) or (PACKAGE / file).read_text()
            assert source.count(old) == 1, f"{self.name}: {file} contains {old!r} {source.count(old)} times; update the entry"
            sources[file] = source.replace(old, new)
        return sources

    def build(self, directory):
        """Copies the package into the directory, plants the bug, and returns that library."""
        package = pathlib.Path(directory, self.name, PACKAGE.name)
        shutil.copytree(PACKAGE, package, ignore=shutil.ignore_patterns("__pycache__"))
        for file, source in self.changed_files().items():
            (package / file).write_text(source)
        return dataclasses.replace(libraries.library(self.form), environment={"PYTHONPATH": str(package.parent)})

    def check_caught(self, failure, drivers):
        """Checks that the test has failed for the right reason. `failure` is its error, or None."""
        for driver in drivers:
            # A driver exits with 1 if it cannot create its client.
            assert driver.calls[0].done or (driver.process.poll() or 0) <= 0, f"the driver of {self.name} has crashed"
            assert not any("the client has failed" in message for message in driver.messages), f"{self.name} has crashed"
        assert failure, f"the test has not caught {self.name}"
        if self.words not in str(failure):
            raise AssertionError(f"{self.name} has failed without the words {self.words!r}") from failure

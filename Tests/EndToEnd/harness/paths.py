"""Folders of the repository."""

import pathlib

TOP = pathlib.Path(__file__).resolve().parents[3]
BUILD = TOP / ".build"
TESTS = TOP / "Tests/EndToEnd"
#: Programs that tests start: attackers, workers and leader electors.
PROGRAMS = TESTS / "programs"
PYTHON_CLIENT = TOP / "Tools/clients/python"
SWIFT_GUIDES = TOP / "Sources/Leasehold/Leasehold.docc"

"""Keeps the table of wrong clients in step with the rules, the tests and the Python library."""

import pathlib
import re

from conformance.wrong_clients import WRONG_CLIENTS
from harness.paths import TOP


def test_every_rule_has_a_wrong_client():
    page = (TOP / "Tests/EndToEnd/conformance/RULES.md").read_text()
    rules = {f"rule{int(number):02}" for number in re.findall(r"(?m)^### (\d+)\. ", page)}
    assert {client.name.partition("_")[0] for client in WRONG_CLIENTS} == rules


def test_every_wrong_client_names_a_test():
    sources = "".join(path.read_text() for path in pathlib.Path(__file__).parent.glob("test_*.py"))
    assert [client.name for client in WRONG_CLIENTS if f"def test_{client.test}(" not in sources] == []


def test_every_replacement_applies():
    for client in WRONG_CLIENTS:
        for file, source in client.changed_files().items():
            compile(source, f"{client.name}/{file}", "exec")

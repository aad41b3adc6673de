"""Rights, credentials and the audit log."""

import json
import pathlib
import re
import subprocess

from harness import processes
from harness.client import Connection, ConnectionRefusedByNode
from harness.command_line import check_documented
from harness.timing import say


def write_rules(stage, text):
    """Writes a file of rules, and returns its path."""
    path = f"{stage.directory}/rules"
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def set_rules(stage, admin, text, *flags):
    """Replaces the rules."""
    check_documented(admin, "rule set", write_rules(stage, text), *flags)


def watch(line, name, *words):
    """Starts a watch in the background, and waits for its first event."""
    watching = processes.start(
        [line.binary, "watch", name, "--after", "1", "-o", "jsonl", *words],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        env=line.environment,
    )
    assert '"granted"' in watching.stdout.readline(), f"the watch of {name} does not begin with a grant"
    return watching


#: No node knows this credential.
WRONG = "leasehold_" + "x" * 43


def new_credential(admin, identity="client/worker"):
    """Creates a credential. Returns its ID and its secret."""
    created = check_documented(admin, "credential create", identity, "--note", "for a test")
    assert re.fullmatch(r"leasehold_[A-Za-z0-9_-]{43}", created["secret"]), f"the secret is {created['secret']!r}"
    return created["id"], created["secret"]


def refusal(address, **options):
    """The code with which a node refuses a connection; None if it accepts it."""
    try:
        Connection(address, **{"timeout": 10} | options).close()
        return None
    except ConnectionRefusedByNode as error:
        return error.code


def check_gaps(path, complete_path):
    """Checks the audit log of a node that has installed a snapshot. It lacks exactly the lines in its reported gaps."""

    def read(name):
        return pathlib.Path(name).read_text(encoding="utf-8").split("\n")[:-1]

    def indexed(lines):
        return [(int(line[len('{"index":') : line.index(",")]), line) for line in lines if line.startswith('{"index":')]

    lines, complete = read(path), indexed(read(complete_path))
    gaps = [json.loads(line)["gap"] for line in lines if line.startswith('{"gap":')]
    expected = [(index, line) for index, line in complete if not any(first <= index <= last for first, last in gaps)]
    assert len(expected) < len(complete), f"no gap in {path} covers a line: {gaps}"
    # After a restart, a gap begins with the last entry in the file, which may have had further lines.
    found = [(index, line) for index, line in indexed(lines) if not any(index == first for first, _ in gaps)]
    assert found == expected, f"{path} does not have exactly the lines outside its gaps {gaps}"
    say(f"its audit log names the gap of {len(complete) - len(expected)} lines, and has the other {len(expected)}")

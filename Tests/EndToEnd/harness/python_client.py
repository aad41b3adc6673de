"""The environment of programs that use the Python client, and the examples of its documentation."""

import os
import re

from harness.paths import PYTHON_CLIENT, TOP


def environment(*folders, **variables):
    return dict(os.environ, PYTHONPATH=os.pathsep.join(map(str, [PYTHON_CLIENT, *folders])), **variables)


def examples(page=TOP / "Tools/manual/clients/python.md"):
    """The programs on a page, by their heading and their number below it."""
    sections = (section.split("\n", 1) for section in page.read_text().split("\n## "))
    return {
        (heading, number): program
        for heading, text in sections
        for number, program in enumerate(re.findall(r"```python\n(.*?)```", text, re.DOTALL))
    }

"""The environment of programs that use the Python client."""

import os

from harness.paths import PYTHON_CLIENT


def environment(*folders, **variables):
    return dict(os.environ, PYTHONPATH=os.pathsep.join(map(str, [PYTHON_CLIENT, *folders])), **variables)

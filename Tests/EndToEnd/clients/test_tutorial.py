"""The tutorial, as printed."""

import re

import pytest

from harness import libraries, processes, swift_package, tutorial
from harness.cluster import Cluster
from harness.paths import PYTHON_CLIENT, TOP


@pytest.mark.nightly
@pytest.mark.timeout(1000)
@pytest.mark.parametrize("language", tutorial.LANGUAGES)
def test_paused_worker_corrupts_the_table_until_the_token_stops_it(stage, tmp_path, language):
    cluster = Cluster(stage, "tutorial", nodes=1, http=True)
    cluster.start()
    if language == "Go":
        library = TOP / "Tools/clients/go"
        module = re.search(r"^module (\S+)", (library / "go.mod").read_text(), re.MULTILINE)[1]
        (tmp_path / "go.mod").write_text(f"module bank\ngo 1.23\nrequire {module} v0.0.0\nreplace {module} => {library}\n")
    elif language == "TypeScript":
        (tmp_path / "node_modules").symlink_to(libraries.node_modules())
    elif language == "Swift":
        (tmp_path / "Package.swift").write_text(swift_package.first_package())
        (tmp_path / "Sources/billing").mkdir(parents=True)
    variables = {"LEASEHOLD_ENDPOINTS": cluster.endpoints, "PYTHONPATH": str(PYTHON_CLIENT)}
    # In a session of its own, the script's job control cannot take over the terminal of pytest.
    options = {"cwd": tmp_path, "env": libraries.tool_environment() | variables, "start_new_session": True}
    status, output, error = processes.run(["bash", "-c", tutorial.script(language)], 900, **options)
    print(error)
    assert status == 0
    tutorial.check(output)

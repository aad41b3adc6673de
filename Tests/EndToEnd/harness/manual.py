"""Builds and starts the examples of the manual."""

import os
import pathlib
import re
import shutil
import signal
import sys
import tempfile

from harness import libraries, packages, processes, public_api, python_client
from harness.paths import TOP
from harness.timing import wait_for

LIBRARIES = TOP / "Tools/clients"
TIMEOUT = 60


def run_tool(command, folder, **variables):
    environment = libraries.tool_environment() | {"CONDA_PREFIX": str(packages.installed("languages"))} | variables
    status, output, error = processes.run(command, 500, cwd=folder, env=environment)
    assert status == 0, output + error
    return output


def _go_requirement(module, folder):
    major = re.search(r"/(v\d+)$", module)
    return f"require {module} {major[1] if major else 'v0'}.0.0\nreplace {module} => {folder}\n"


def build(language, source, folder, binary, go_modules=None):
    """Makes a program in an empty folder. Returns its command. `go_modules` has the folder of each further module."""
    match language:
        case "sh":
            return ["bash", "-ec", source.strip()]
        case "python":
            return [sys.executable, "-B", "-W", "error", "-c", source]
        case "js":
            shutil.copytree(libraries.node_modules(), folder / "node_modules")
            (folder / "example.mjs").write_text(source)
            return [packages.installed("languages") / "bin/node", folder / "example.mjs"]
        case "go":
            module = (LIBRARIES / "go/go.mod").read_text().split("module ")[1].split()[0]
            modules = {module: LIBRARIES / "go", **(go_modules or {})}
            requirements = "".join(_go_requirement(*entry) for entry in modules.items())
            (folder / "go.mod").write_text(f"module example\ngo 1.23\n{requirements}")
            (folder / "main.go").write_text(source)
            assert run_tool(["gofmt", "-d", "."], folder) == ""
            run_tool(["go", "build", "-buildvcs=false", "-ldflags=-s -w"], folder)
            return [folder / "example"]
        case "swift":
            flags = ["-swift-version", "6", "-warnings-as-errors", *public_api.swift_search_flags(binary)]
            # A package would compile the library again. The worker needs the same object files.
            listed = pathlib.Path(binary).resolve().with_name("leasehold-worker.product") / "Objects.LinkFileList"
            (folder / "objects").write_text(re.sub(r".*leasehold_worker.*\n", "", listed.read_text()))
            (folder / "main.swift").write_text(source)
            run_tool([shutil.which("swiftc"), *flags, "main.swift", "@objects", "-Xlinker", "-s", "-o", "example"], folder)
            return ["stdbuf", "--output=L", folder / "example"]
    raise AssertionError(f"no test can run an example in {language!r}")


class Program:
    """A running example and its output."""

    def __init__(self, command, stage, cluster):
        self.log = pathlib.Path(tempfile.mkdtemp(dir=stage.directory), "output.log")
        environment = python_client.environment(
            LEASEHOLD_ENDPOINTS=cluster.endpoints, PATH=f"{os.path.dirname(stage.binary)}:{os.environ['PATH']}"
        )
        with open(self.log, "wb") as file:
            # Tests that were started in the background ignore SIGINT, and their children would inherit that.
            command = ["env", "--default-signal=INT", *command]
            self.process = processes.start(command, stdout=file, stderr=file, env=environment, cwd=stage.directory)

    @property
    def output(self):
        return self.log.read_text()

    def wait_for(self, pattern):
        return wait_for(lambda: re.search(pattern, self.output), TIMEOUT, f"{pattern!r} in {self.log}")

    def result(self, status=0):
        """Waits for the exit, and returns the output."""
        assert self.process.wait(TIMEOUT) == status and "Warning" not in self.output, self.output
        return self.output

    def stop(self, status=0):
        """Sends the signal of Ctrl-C."""
        self.process.send_signal(signal.SIGINT)
        return self.result(status)

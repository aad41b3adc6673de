"""The programs in the README of the TypeScript library, and in the page "Use leases from TypeScript and JavaScript"."""

import os
import re
import signal

import pytest

from harness import libraries, packages, processes
from harness.cluster import Cluster
from harness.paths import BUILD, TOP
from harness.timing import wait_for

LIBRARY = TOP / "Tools/clients/typescript"
PAGE = TOP / "Tools/manual/clients/typescript.md"
TIMEOUT = 30
pytestmark = pytest.mark.timeout(300)


def examples(path):
    """The programs of a page, by their headings."""
    sections = (section.split("\n", 1) for section in path.read_text().split("\n## ")[1:])
    return {heading: found[1] for heading, text in sections if (found := re.search(r"```js\n(.*?)```", text, re.DOTALL))}


def run_tool(command, folder):
    environment = libraries.tool_environment() | {"CONDA_PREFIX": str(packages.installed("languages"))}
    status, output, error = processes.run(command, 250, cwd=folder, env=environment)
    assert status == 0, output + error


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "typescript", nodes=1, http=True)
    cluster.start()
    return cluster


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """A folder in which the package is installed."""
    folder = tmp_path_factory.mktemp("typescript")
    run_tool([LIBRARY / "build", folder / "node_modules/leasehold"], folder)
    return folder


class Program:
    """A running example and its output."""

    def __init__(self, source, path, cluster):
        path.write_text(source)
        self.output = path.with_suffix(".txt")
        with open(self.output, "wb") as file:
            node, environment = packages.installed("languages") / "bin/node", dict(os.environ, LEASE_ENDPOINTS=cluster.endpoints)
            self.process = processes.start([node, path], stdout=file, stderr=file, env=environment)

    def wait_for(self, pattern):
        return wait_for(lambda: re.search(pattern, self.output.read_text()), TIMEOUT, f"{pattern!r} in {self.output}")

    def result(self):
        """Waits until the program exits by itself, and returns the output."""
        status = self.process.wait(TIMEOUT)
        processes.forget(self.process)
        output = self.output.read_text()
        assert status == 0 and "Warning" not in output, output
        return output

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.result()


@pytest.fixture
def start(project, cluster, stage):
    return lambda heading: Program(examples(PAGE)[heading], project / f"{len(os.listdir(project))}.mjs", cluster)


def holders(line, name):
    return line.value(None, "get", name)["holders"]


def test_readme_shows_the_singleton_worker_of_the_page():
    source = examples(PAGE)["Elect a leader"]
    assert list(examples(LIBRARY / "README.md").values()) == [source]
    assert len(source.splitlines()) <= 12


def test_standby_leads_after_sigterm(start, line):
    leader = start("Elect a leader")
    token = int(leader.wait_for(r"token (\d+)\n")[1])
    assert holders(line, "jobs/scheduler")[0]["token"] == str(token)
    standby = start("Elect a leader")
    wait_for(lambda: line.value(None, "get", "jobs/scheduler")["waiter_count"], TIMEOUT, "the standby")
    assert "leading" not in standby.output.read_text()
    leader.stop()
    assert int(standby.wait_for(r"token (\d+)\n")[1]) > token
    standby.stop()
    assert not holders(line, "jobs/scheduler")


def test_work_runs_only_with_the_lease(start, line):
    assert start("Hold a lease").result().count("sending invoice") == 3
    line.value(None, "acquire", "jobs/invoices", "--ttl", "10m")
    assert "another process sends the invoices" in start("Hold a lease").result()


def test_reader_and_permit_hold_beside_others(start, line):
    line.value(None, "acquire", "catalog", "--shared", "--ttl", "10m")
    line.value(None, "acquire", "databases/orders", "--capacity", "5", "--ttl", "10m")
    assert "one of five" in start("Readers and semaphores").result()
    assert len(holders(line, "catalog")) == len(holders(line, "databases/orders")) == 1


def test_several_leases_are_passed_in_the_order_of_the_caller(start, line):
    assert "from volumes/new to volumes/main" in start("Hold several leases").result()
    assert line.value(None, "list", "volumes/") == []


def test_second_run_continues_the_first(start, line):
    assert "from 0" in start("Save progress").result()
    assert "from 100" in start("Save progress").result()
    assert line.value(None, "record", "get", "imports/orders")["content"] == "200"


def test_partitions_move_with_their_offsets(start, line):
    first = start("Consume partitions")
    first.wait_for("partition 3 at offset 0")
    second = start("Consume partitions")
    second.wait_for("partition 3 at offset")
    offsets = [int(offset) for offset in re.findall(r"partition 3 at offset (\d+)", first.stop() + second.stop())]
    assert offsets == list(range(len(offsets)))
    assert line.value(None, "record", "get", "orders/3")["content"] == str(len(offsets))


def test_member_is_found_until_it_stops(start, line):
    member = start("Register and find services")
    member.wait_for(f":{member.process.pid} serves at 10.0.0.7:8080")
    member.stop()
    assert not holders(line, "services/api")


def test_watch_follows_the_list(start, line):
    line.value(None, "acquire", "deploys/old", "--ttl", "10m")
    watcher = start("Read and watch")
    watcher.wait_for("deploys/old is held")
    line.value(None, "acquire", "deploys/new")
    watcher.wait_for("granted deploys/new")
    watcher.stop()


@pytest.mark.nightly
def test_examples_are_strict_typescript(project):
    names = []
    for number, source in enumerate(examples(PAGE).values()):
        names.append(f"example-{number}.mts")
        (project / names[-1]).write_text(source)
    compiler = ["tsc", "--strict", "--noUncheckedIndexedAccess", "--noEmit", "--module", "nodenext", "--target", "es2022"]
    run_tool([*compiler, "--skipLibCheck", "--typeRoots", BUILD / "node-types", "--types", "node", *names], project)
    # The declarations need no types of Node.js.
    run_tool([*compiler, "node_modules/leasehold/dist/index.d.ts"], project)

"""The programs in the README of the Go library, and in the page "Use leases from Go"."""

import os
import re
import signal

import pytest

from harness import libraries, processes
from harness.cluster import Cluster
from harness.paths import TOP
from harness.timing import wait_for

LIBRARY = TOP / "Tools/clients/go"
PAGE = TOP / "Tools/manual/clients/go.md"
TIMEOUT = 30
#: The first build also compiles the standard library.
pytestmark = pytest.mark.timeout(600)


def examples(path):
    """The Go programs of a page, by their headings."""
    sections = (section.split("\n", 1) for section in path.read_text().split("\n## ")[1:])
    return {heading: found[1] for heading, text in sections if (found := re.search(r"```go\n(.*?)```", text, re.DOTALL))}


def run_tool(command, folder, **variables):
    status, output, error = processes.run(command, 500, cwd=folder, env=libraries.tool_environment() | variables)
    assert status == 0, output + error
    return output


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "go", nodes=1, http=True)
    cluster.start()
    return cluster


@pytest.fixture(scope="module")
def programs(tmp_path_factory):
    """Builds the examples in a module that the commands of the README create. Returns their paths by heading."""
    module, paths = tmp_path_factory.mktemp("go"), {}
    commands = re.search(r"```sh\n(go mod .*?)```", (LIBRARY / "README.md").read_text(), re.DOTALL)[1]
    run_tool(["sh", "-ec", commands.replace("/path/to/this/folder", str(LIBRARY))], module)
    for heading, source in examples(PAGE).items():
        folder = module / heading.lower().replace(" ", "-")
        folder.mkdir()
        (folder / "main.go").write_text(source)
        paths[heading] = module / "bin" / folder.name
    assert run_tool(["gofmt", "-d", "."], module) == ""
    run_tool(["go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", "bin/", "./..."], module)
    return paths


class Program:
    """A running example and its output."""

    def __init__(self, path, cluster, output):
        self.output = output
        with open(output, "wb") as file:
            environment = dict(os.environ, LEASE_ENDPOINTS=cluster.endpoints)
            self.process = processes.start([path], stdout=file, stderr=file, env=environment)

    def wait_for(self, pattern):
        return wait_for(lambda: re.search(pattern, self.output.read_text()), TIMEOUT, f"{pattern!r} in {self.output}")

    def result(self):
        """Waits for the exit, and returns the output."""
        status = self.process.wait(TIMEOUT)
        processes.forget(self.process)
        assert status == 0, self.output.read_text()
        return self.output.read_text()

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.result()


@pytest.fixture
def start(programs, cluster, stage, tmp_path):
    return lambda heading: Program(programs[heading], cluster, tmp_path / f"{len(os.listdir(tmp_path))}.txt")


def holders(line, name):
    return line.value(None, "get", name)["holders"]


def test_readme_shows_the_singleton_worker_of_the_page():
    source = examples(PAGE)["Elect a leader"]
    assert list(examples(LIBRARY / "README.md").values()) == [source]


def test_standby_leads_after_sigterm(start, line):
    leader = start("Elect a leader")
    token = int(leader.wait_for(r"token (\d+)\n")[1])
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
    assert "reading the catalog" in start("Readers and semaphores").result()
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
def test_example_functions_print_their_output(cluster):
    output = run_tool(["go", "test", "-v", "-count=1", "-run", "Example"], LIBRARY, LEASE_ENDPOINTS=cluster.endpoints)
    assert output.count("--- PASS: Example") == (LIBRARY / "example_test.go").read_text().count("func Example")

"""The programs in the READMEs and the manual's pages of the libraries for Go and TypeScript."""

import os
import re
import shutil
import signal

import pytest

from harness import libraries, packages, processes
from harness.cluster import Cluster
from harness.paths import BUILD, TOP
from harness.timing import wait_for

LIBRARIES, PAGES = TOP / "Tools/clients", TOP / "Tools/manual/clients"
TIMEOUT = 30
#: The first build also compiles Go's standard library.
pytestmark = pytest.mark.timeout(600)


def examples(language, path=None):
    """The programs of a page, by their headings."""
    sections = (section.split("\n", 1) for section in (path or PAGES / f"{language}.md").read_text().split("\n## ")[1:])
    block = re.compile(r"```go\n(.*?)```" if language == "go" else r"```js\n(.*?)```", re.DOTALL)
    return {heading: found[1] for heading, text in sections if (found := block.search(text))}


def run_tool(command, folder, **variables):
    environment = libraries.tool_environment() | {"CONDA_PREFIX": str(packages.installed("languages"))} | variables
    status, output, error = processes.run(command, 500, cwd=folder, env=environment)
    assert status == 0, output + error
    return output


def build_go(module):
    """Builds the examples in a module that the commands of the README create. Returns their commands by heading."""
    setup = re.search(r"```sh\n(go mod .*?)```", (LIBRARIES / "go/README.md").read_text(), re.DOTALL)[1]
    run_tool(["sh", "-ec", setup.replace("/path/to/this/folder", str(LIBRARIES / "go"))], module)
    commands = {}
    for heading, source in examples("go").items():
        if heading == "Test your code":
            (module / "consume-partitions/main_test.go").write_text(source)
            continue
        folder = module / re.sub(r"\W+", "-", heading.lower())
        folder.mkdir()
        (folder / "main.go").write_text(source)
        commands[heading] = [module / "bin" / folder.name]
    assert run_tool(["gofmt", "-d", "."], module) == ""
    run_tool(["go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", "bin/", "./..."], module)
    return commands


def build_typescript(project, extension="mjs"):
    """Installs the package in a folder, and writes the examples there. Returns their commands by heading."""
    shutil.copytree(libraries.node_modules(), project / "node_modules")
    commands = {}
    for number, (heading, source) in enumerate(examples("typescript").items()):
        path = project / f"example-{number}.{extension}"
        path.write_text(source)
        commands[heading] = [packages.installed("languages") / "bin/node", path]
    return commands


@pytest.fixture(scope="module", params=["go", "typescript"])
def language(request):
    return request.param


@pytest.fixture(scope="module")
def cluster(module_stage, language):
    """Each language has its own, because the examples use the same names."""
    cluster = Cluster(module_stage, language, nodes=1, http=True)
    cluster.start()
    return cluster


@pytest.fixture(scope="module")
def commands(tmp_path_factory, language):
    return (build_go if language == "go" else build_typescript)(tmp_path_factory.mktemp(language))


class Program:
    """A running example and its output."""

    def __init__(self, command, cluster, output):
        self.output = output
        with open(output, "wb") as file:
            environment = dict(os.environ, LEASEHOLD_ENDPOINTS=cluster.endpoints)
            self.process = processes.start(command, stdout=file, stderr=file, env=environment)

    def wait_for(self, pattern):
        return wait_for(lambda: re.search(pattern, self.output.read_text()), TIMEOUT, f"{pattern!r} in {self.output}")

    def result(self):
        """Waits for the exit, and returns the output."""
        status = self.process.wait(TIMEOUT)
        processes.forget(self.process)
        output = self.output.read_text()
        assert status == 0 and "Warning" not in output, output
        return output

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.result()


@pytest.fixture
def start(commands, cluster, stage, tmp_path):
    return lambda heading: Program(commands[heading], cluster, tmp_path / f"{len(os.listdir(tmp_path))}.txt")


def holders(line, name):
    return line.value(None, "get", name)["holders"]


def test_readme_shows_the_singleton_worker_of_the_page(language):
    source = examples(language)["Elect a leader"]
    assert list(examples(language, LIBRARIES / language / "README.md").values()) == [source]
    assert language == "go" or len(source.splitlines()) <= 12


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


def test_reader_and_permit_hold_beside_others(start, line, language):
    line.value(None, "acquire", "catalog", "--shared", "--ttl", "10m")
    line.value(None, "acquire", "databases/orders", "--capacity", "5", "--ttl", "10m")
    words = "reading the catalog" if language == "go" else "one of five"
    assert words in start("Readers and semaphores").result()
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


only_go = pytest.mark.parametrize("language", ["go"], indirect=True)


@only_go
def test_second_run_of_a_job_in_go_is_skipped(start):
    first, second = (start("Run a scheduled job").result() for _ in range(2))
    occurrence = re.fullmatch(r"writing the report for (\d{4}-\d\d)\n", first)[1]
    # The month can end between the runs.
    assert second.startswith(f"{occurrence} was done by") or second > first


@only_go
def test_acquired_lease_in_go_is_checked_observed_and_released(start, line):
    assert start("Acquire, check and observe").result() == "the token is current: true\nthe primary is at 10.0.0.7:5432\n"
    assert not holders(line, "databases/primary")


@only_go
def test_tests_in_go_pass_with_the_fake_and_the_real_server(commands):
    module = commands["Consume partitions"][0].parents[1]
    path = f"{os.path.dirname(os.environ['LEASEHOLD'])}:{libraries.tool_environment()['PATH']}"
    tested = ["./consume-partitions", "leasehold.invalid/leasehold/leaseholdtest"]
    output = run_tool(["go", "test", "-v", "-vet=off", "-count=1", "-tags=server", *tested], module, PATH=path)
    assert "PASS: TestConsumerReturnsAfterALoss" in output and "PASS: TestRealLeaseFollowsTheRules" in output


@pytest.mark.nightly
def test_example_functions_of_go_print_their_output(stage):
    cluster = Cluster(stage, "examples", nodes=1, http=True)
    cluster.start()
    output = run_tool(
        ["go", "test", "-v", "-count=1", "-run", "Example"], LIBRARIES / "go", LEASEHOLD_ENDPOINTS=cluster.endpoints
    )
    assert output.count("--- PASS: Example") == (LIBRARIES / "go/example_test.go").read_text().count("func Example")


only_typescript = pytest.mark.parametrize("language", ["typescript"], indirect=True)


@only_typescript
def test_second_run_of_a_job_in_typescript_is_skipped(start):
    first, second = (start("Run a scheduled job").result() for _ in range(2))
    assert re.fullmatch(r"writing the report for \d{4}-\d\d\n", first)
    # The month can end between the runs.
    assert ("has written" in second) == (second.split()[-1] == first.split()[-1])


@only_typescript
def test_acquired_lease_in_typescript_is_checked_and_released(start, line):
    assert "is current" in start("Acquire without a block").result()
    assert not holders(line, "migrations")


@only_typescript
def test_observer_in_typescript_follows_the_leader(start):
    observer = start("Observe a leader or a service")
    observer.wait_for("is nobody")
    leader = start("Elect a leader")
    observer.wait_for(f":{leader.process.pid}\n")
    leader.stop()
    observer.wait_for("\nthe leader is nobody")
    observer.stop()


@only_typescript
def test_tests_in_typescript_pass_with_the_fake_and_the_real_server(start, binary, monkeypatch):
    monkeypatch.setenv("PATH", os.path.dirname(binary), prepend=":")
    for heading in "Test without a server", "Test with a real server":
        assert "pass 1" in start(heading).result()


@pytest.mark.nightly
def test_examples_are_strict_typescript(tmp_path):
    names = [path for _, path in build_typescript(tmp_path, "mts").values()]
    compiler = ["tsc", "--strict", "--noUncheckedIndexedAccess", "--noEmit", "--module", "nodenext", "--target", "es2022"]
    run_tool([*compiler, "--skipLibCheck", "--typeRoots", BUILD / "node-types", "--types", "node", *names], tmp_path)
    # The declarations need no types of Node.js.
    run_tool([*compiler, "node_modules/leasehold/dist/index.d.ts"], tmp_path)

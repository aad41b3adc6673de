"""Runs the examples of the Swift guides, and those of the manual for TLS in Swift."""

import os
import pathlib
import re
import shutil

import pytest

from harness import manual
from harness.cluster import Cluster
from harness.examples import example, examples_on
from harness.manual import TIMEOUT, Program
from harness.paths import SWIFT_GUIDES, TOP
from harness.secure_cluster import SecureCluster
from harness.timing import wait_for

pytestmark = pytest.mark.timeout(600)

#: The blocks of each page, in their order.
BLOCKS = {page.stem: [each.code for each in examples_on(page)] for page in SWIFT_GUIDES.glob("*.md")}
BLOCKS["security"] = [example("swift-certificate"), example("swift-credential")]
#: One program, so that it is compiled once. `<PAGE NUMBER>` stands for a block, and the argument selects a case.
PROGRAM = """
import Foundation
import Leasehold

<ClientEvents 3>
struct Database {
    func write(_ row: String, fencedBy token: Lease.Token) async throws { print(row, token) }
}
func upgrade(_ member: LeaseHolder) async throws { print("upgrading", member.label) }

let (database, report) = (Database(), "report")
let endpoints = ProcessInfo.processInfo.environment["LEASEHOLD_ENDPOINTS"]!.components(separatedBy: ",")
let client = try LeaseClient(endpoints: endpoints)
var known: [LeaseStatus] = []

switch CommandLine.arguments[1] {
case "write":
    <Leasehold 0>
case "balance":
    <ServiceDiscovery 0>
    while nextAddress() == nil { try await Task.sleep(for: .milliseconds(10)) }
    print(nextAddress()!, nextAddress()!)
case "upgrade":
    <ServiceDiscovery 1>
case "watch-prefix":
    <Watching 0>
case "watch-name":
    <Watching 2>
case "certificate":
    <security 0>
    try await client.withLease("jobs/a", ttl: .seconds(60)) { print("holding", $0.name) }
case "credential":
    <security 1>
    try await client.withLease("jobs/a", ttl: .seconds(60)) { print("holding", $0.name) }
case "error":
    let error: any Error = LeaseholdError.notDone(.stopped)
    print(error, error.localizedDescription, separator: "\\n")
default:
    fatalError("unknown case")
}
"""
PLACEHOLDER = re.compile(r"<(\w+) (\d+)>")
#: Blocks that are part of a file which other tests run. test_swift_server.py runs the server.
EXCERPTS = {
    ("SwiftServer", 0): "Tools/examples/server/main.swift",
    ("SwiftServer", 1): "Tools/examples/server/LeaseAdapters.swift",
    ("ClientEvents", 0): "Tools/examples/server/main.swift",
    ("ClientEvents", 1): "Tools/examples/server/LeaseAdapters.swift",
    ("ClientEvents", 2): "Tools/examples/server/LeaseAdapters.swift",
    ("TestingYourCode", 0): "Tests/LeaseholdTestingTests/FakeLeaseTests.swift",
    ("TestingYourCode", 1): "Tests/LeaseholdTestingTests/InMemoryClusterTests.swift",
    ("TestingWithFaults", 0): "Tests/LeaseholdTestingTests/FaultGuideTests.swift",
    ("TestingWithFaults", 1): "Tests/LeaseholdTestingTests/FaultGuideTests.swift",
    ("TestingWithFaults", 2): "Tests/LeaseholdTestingTests/FaultGuideTests.swift",
}


@pytest.fixture(scope="module")
def command(binary, tmp_path_factory):
    source = PLACEHOLDER.sub(lambda found: BLOCKS[found[1]][int(found[2])], PROGRAM)
    source = re.sub(r'"127\.0\.0\.1:740\d"', "endpoints[0]", source)
    return manual.build("swift", source, tmp_path_factory.mktemp("swift"), binary)


@pytest.fixture
def cluster(stage):
    cluster = Cluster(stage, "guides", nodes=1)
    cluster.start()
    return cluster


@pytest.fixture
def start(command, stage, cluster):
    return lambda case: Program([*command, case], stage, cluster)


def register(line, service):
    for member in "a", "b":
        line.value(None, "acquire", service, "--capacity", "unlimited", "--ttl", "10m", "--holder", member, "--value", member)


def test_every_example_has_a_test():
    tested = {(page, int(number)) for page, number in PLACEHOLDER.findall(PROGRAM)}
    # test_consumers.py builds its package from GettingStarted.md.
    tested |= {*EXCERPTS, ("Watching", 1), ("GettingStarted", 0)}
    assert tested == {(page, number) for page, blocks in BLOCKS.items() for number in range(len(blocks))}


@pytest.mark.parametrize(("page", "number"), EXCERPTS)
def test_excerpt_is_part_of_its_file(page, number):
    def code(text):
        return " ".join(re.sub(r"(?m)^import .*", "", text).split())

    # A unit test can clean up after the lines that the page shows.
    assert code(BLOCKS[page][number]).removesuffix("}") in code((TOP / EXCERPTS[page, number]).read_text())


def test_first_example_writes_with_its_token(start, line):
    output = start("write").result()
    assert output.split()[1] in line.table("history", "jobs/nightly-billing").split()


def test_requests_go_to_the_members_in_turn(start, line):
    register(line, "services/api")
    assert sorted(start("balance").result().split()) == ["a", "b"]


def test_upgrade_waits_for_the_budget(start, line):
    register(line, "services/web")
    other = line.value(None, *"acquire drains/other --ttl 10m --budget-of services/web --max-unavailable 1".split())
    first = line.value(None, "get", "services/web")["holders"][0]["claim"]
    upgrade = start("upgrade")
    wait_for(lambda: line.value(None, "get", f"drains/{first}")["waiter_count"], TIMEOUT, "the waiting upgrade")
    line.value(None, "release", "drains/other", "--claim", other["claim"])
    assert upgrade.result() == "upgrading a\nupgrading b\n"


@pytest.mark.parametrize("case", ["watch-prefix", "watch-name"])
def test_watch_prints_a_grant(start, line, case):
    watcher = start(case)
    # The watch reports only changes after its start.
    wait_for(lambda: line.run("run", "services/scheduler", "--", "true") and "granted" in watcher.output, TIMEOUT, "a grant")
    assert "services/scheduler" in watcher.output


def test_watch_command_prints_what_the_page_shows(stage, cluster, line):
    script, shown = BLOCKS["Watching"][1].removeprefix("$ ").split("\n", 1)
    line.run("run", "jobs/report", "--holder", "worker-1", "--", "true")
    watcher = Program(["bash", "-ec", script], stage, cluster)
    watcher.wait_for("released.*\n")
    assert re.sub(r"\d+", "N", watcher.output) == re.sub(r"\d+", "N", shown)


def test_foundation_shows_the_text_of_an_error(start):
    description, localized = start("error").result().splitlines()
    assert localized == description


def test_certificate_and_credential_identify_the_worker(command, stage):
    cluster = SecureCluster(stage, nodes=1, rule="client/worker hold jobs/")
    cluster.start()
    cluster.client_identity("worker")
    os.mkdir(f"{stage.directory}/trust")
    shutil.copy(f"{cluster.certs}/ca.crt", f"{stage.directory}/trust")
    pathlib.Path(stage.directory, "worker.credential").write_text(cluster.admin.table("credential", "create", "client/worker"))
    for case in "certificate", "credential":
        assert Program([*command, case], stage, cluster).result() == "holding jobs/a\n"

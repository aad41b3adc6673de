"""The programs of the Java page, with `LeaseholdRun.java`. They need a JDK, so `Tools/scripts/nightly` runs them."""

import re
import shutil

import pytest

from harness import processes
from harness.cron import without_late_warning
from harness.examples import example
from harness.manual import TIMEOUT, Program
from harness.paths import TOP
from harness.timing import avoid_midnight, wait_for

pytestmark = pytest.mark.nightly

EXAMPLE = TOP / "Tools/examples/java/LeaseholdRun.java"
LEASE, JOB = "workers/newsletter", "jobs/sales"
LEADING = r"leading with token (\d+)\n"
#: Variants of the job, by the name of their class. Each has these statements after its work.
ENDINGS = {
    "Throwing": 'throw new IllegalStateException("no data");',
    "Hanging": "Thread.sleep(600_000);",
    # Finishes its step after the interrupt, for as long as the test wants, and then returns normally.
    "Finishing": """try { Thread.sleep(600_000); } catch (InterruptedException stop) { System.out.println("finishing"); }
        while (!new java.io.File("finished").exists()) Thread.sleep(20);""",
}


@pytest.fixture(scope="module")
def classes(tmp_path_factory):
    assert shutil.which("javac"), "javac is missing: install a JDK, version 17 or later"
    folder, report = tmp_path_factory.mktemp("java"), example("java-job")
    sources = {"Leader": example("java-leader"), "Report": report}
    for name, ending in ENDINGS.items():
        sources[name] = report.replace("class Report", f"class {name}").replace("occurrence());", f"occurrence()); {ending}")
    for name, source in sources.items():
        (folder / f"{name}.java").write_text(source)
    command = ["javac", "--release", "17", "-Xlint:all", "-Werror", "-d", folder, EXAMPLE, *folder.glob("*.java")]
    status, output, error = processes.run(command, 120)
    assert status == 0, output + error
    return folder


@pytest.fixture
def start(classes, stage, cluster):
    """Starts a JVM with a class. Its options shorten the start."""
    return lambda name: Program(["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, name], stage, cluster)


def await_waiters(line, name, count):
    wait_for(lambda: line.value(None, "get", name)["waiter_count"] == count, TIMEOUT, f"{count} waiters for {name}")


@pytest.fixture
def pair(start, line):
    """A leader, its token, and a standby."""
    leader = start("Leader")
    token = int(leader.wait_for(LEADING)[1])
    standby = start("Leader")
    await_waiters(line, LEASE, 1)
    assert "leading" not in standby.output
    yield leader, token, standby
    # SIGKILL would leave a waiting child behind.
    for program in (standby, leader):
        program.process.terminate()
        program.process.wait(TIMEOUT)


def test_command_of_the_page_starts_a_leader(classes, stage, cluster):
    for source in (EXAMPLE, classes / "Leader.java"):
        shutil.copy(source, stage.directory)
    Program(["bash", "-c", example("java-compile").replace("&& java", "&& exec java")], stage, cluster).wait_for(LEADING)


def test_revoked_leader_stops_and_campaigns_again(pair, line):
    leader, token, standby = pair
    line.value(None, "revoke", LEASE, "--note", "INC-12")
    assert int(standby.wait_for(LEADING)[1]) > token
    leader.wait_for("no longer leading: leasehold run exited with 79\n")
    await_waiters(line, LEASE, 1)
    assert "with token" not in leader.output.partition("no longer leading")[2]
    assert [(tenure["reason"], tenure["note"]) for tenure in line.value(None, "history", LEASE)] == [("revoked", "INC-12")]


def test_leader_keeps_its_lease_for_more_than_a_ttl_after_a_node_is_killed(pair, cluster, line):
    leader, token, standby = pair
    cluster.leader().kill()
    # The program prints a line every second, and the TTL is 15 s.
    goal = leader.output.count("with token") + 20
    wait_for(lambda: leader.output.count("with token") >= goal, TIMEOUT, "20 s of work")
    assert set(re.findall(LEADING, leader.output)) == {str(token)} and "leading" not in standby.output
    assert [holder["token"] for holder in line.value(None, "get", LEASE)["holders"]] == [str(token)]


def test_leader_stops_without_a_majority(pair, cluster):
    leader, _, _ = pair
    for node in cluster.running[:2]:
        node.kill()
    leader.wait_for("no longer leading: leasehold run exited with 79\n")


def test_killed_jvm_releases_its_lease_without_waiting_for_the_ttl(pair, line):
    leader, token, standby = pair
    leader.process.kill()
    assert int(standby.wait_for(LEADING)[1]) > token
    assert [tenure["reason"] for tenure in line.value(None, "history", LEASE)] == ["released"]


def test_standby_leaves_the_queue_at_sigterm(pair, line):
    _, _, standby = pair
    standby.process.terminate()
    await_waiters(line, LEASE, 0)


def results(line):
    return [tenure["result"] for tenure in reversed(line.value(None, "history", JOB))]


def test_failed_job_is_repeated_and_then_skipped(start, line):
    avoid_midnight()
    assert "Caused by: java.lang.IllegalStateException: no data" in start("Throwing").result(status=1)
    [job] = line.value(None, "job", "list")
    assert job["failing"]
    assert without_late_warning(start("Report").result()) == f"writing the report for {job['last_failure']['occurrence']}\n"
    assert without_late_warning(start("Report").result()) == "already done\n"
    assert results(line) == ["failed", "succeeded"]


def test_job_of_a_killed_jvm_is_repeated_by_the_one_that_waits(start, line):
    avoid_midnight()
    first = start("Hanging")
    first.wait_for("writing")
    second = start("Report")
    await_waiters(line, JOB, 1)
    first.process.kill()
    assert "writing the report" in second.result()
    assert results(line) == ["failed", "succeeded"]


def test_revoked_job_keeps_its_lease_until_it_returns_and_does_not_succeed(start, line, stage):
    job = start("Finishing")
    job.wait_for("writing")
    line.value(None, "revoke", JOB)
    job.wait_for("finishing")
    assert line.value(None, "get", JOB)["holders"]
    open(f"{stage.directory}/finished", "x").close()
    assert "exited with 79" in job.result(status=1)
    assert results(line) == ["failed"]

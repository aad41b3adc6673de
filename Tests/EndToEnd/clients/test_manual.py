"""Runs the examples of the task pages and the guides as printed. Only addresses and paths are replaced."""

import contextlib
import http.client
import json
import os
import re
import shutil
import signal

import pytest

from harness import libraries, manual
from harness.cluster import Cluster
from harness.cron import without_late_warning
from harness.examples import all_examples, example, variants
from harness.manual import LIBRARIES, TIMEOUT, Program, run_tool
from harness.paths import BUILD, TOP
from harness.timing import avoid_midnight, wait_for

#: The first build also compiles Go's standard library.
pytestmark = pytest.mark.timeout(600)


def runs(*names):
    """Gives a test these examples, once for each language of the first. An example with one version serves all languages."""
    groups, cases = [variants(name) for name in names], []
    for language in [each.language for each in groups[0]]:
        chosen = [each for group in groups for each in group if len(group) == 1 or each.language == language]
        cases.append(pytest.param([(each.language, each.code) for each in chosen], id=language))
    return pytest.mark.parametrize("starters", cases, indirect=True)


@pytest.fixture
def cluster(stage):
    cluster = Cluster(stage, "manual", nodes=1, http=True)
    cluster.start()
    return cluster


def as_script(unit):
    """The command of a systemd unit, with `echo` in place of the reader's program."""
    command = re.search(r"^ExecStart=/usr/bin/(.*)", unit, re.MULTILINE)[1]
    return command.replace("/usr/local/bin/", "echo ")


@pytest.fixture
def starters(request, stage, cluster, tmp_path_factory):
    """A function for each example, which starts it. The test must call all of them."""
    unused = set(request.param)

    def starter(shown):
        language, source = ("sh", as_script(shown[1])) if shown[0] == "ini" else shown
        source = re.sub(r"127\.0\.0\.1:760\d", cluster.nodes[1].http_address, source)
        command = manual.build(language, source, tmp_path_factory.mktemp(language), stage.binary)

        def start():
            unused.discard(shown)
            return Program(command, stage, cluster)

        start.is_shell = language == "sh"
        return start

    yield [starter(shown) for shown in request.param]
    assert stage.has_failed or not unused, "examples that the test has not started"


@pytest.fixture
def start(starters):
    return starters[0]


def holders(line, name):
    return line.value(None, "get", name)["holders"]


def await_waiter(line, name):
    wait_for(lambda: line.value(None, "get", name)["waiter_count"], TIMEOUT, f"a waiter for {name}")


def responses(output):
    return [json.loads(text) for text in re.findall(r"\{.*\}", output)]


def test_recipe_for_hummingbird_is_an_excerpt_of_the_tested_server():
    assert example("hummingbird") in (TOP / "Tools/examples/server/main.swift").read_text()


def test_readme_shows_the_whole_tested_worker():
    assert example("readme-worker") == (TOP / "Tools/examples/worker/main.swift").read_text()


@runs("lock", "lock-occupy")
def test_work_waits_for_the_lock_and_releases_it(starters, line):
    start_work, start_holder = starters
    holder = start_holder()
    [first] = wait_for(lambda: holders(line, "jobs/invoices"), TIMEOUT, "the first holder")
    work = start_work()
    await_waiter(line, "jobs/invoices")
    assert "sending" not in work.output
    holder.process.send_signal(signal.SIGINT)
    tokens = re.findall(r"sending invoice \d with token (\d+)", work.result())
    assert len(tokens) == 3 and int(tokens[0]) > int(first["token"])
    assert not holders(line, "jobs/invoices")


#: The examples of a lock, with a pause after each invoice that outlasts the test.
LONG_PAUSES = {
    "sh": example("lock.sh").replace("sleep 0.1", "sleep 600"),
    "swift": example("lock.swift").replace(".milliseconds(100)", ".seconds(600)"),
    "python": example("lock.python").replace("wait(0.1)", "wait(600)"),
    "go": example("lock.go").replace("100 * time.Millisecond", "600 * time.Second"),
    "js": example("lock.js").replace("sleep(100)", "sleep(600_000)"),
}


@pytest.mark.nightly
@pytest.mark.parametrize("language", LONG_PAUSES)
def test_sigterm_stops_the_work_and_releases_the_lock(language, stage, cluster, line, tmp_path):
    source = LONG_PAUSES[language]
    work = Program(manual.build(language, source, tmp_path, stage.binary), stage, cluster)
    work.wait_for("sending invoice 1")
    work.process.terminate()
    assert work.process.wait(TIMEOUT) != 0 and "sending invoice 2" not in work.output
    assert [tenure["reason"] for tenure in line.value(None, "history", "jobs/invoices")] == ["released"]


@pytest.mark.nightly
@runs("lock-occupy", "lock-revoke")
def test_revocation_ends_the_command(starters, line):
    start_holder, revoke = starters
    holder = start_holder()
    wait_for(lambda: holders(line, "jobs/invoices"), TIMEOUT, "the holder")
    revoke().result()
    holder.result(status=79)


@runs("lock-acquire", "lock-release", "lock-release-http")
def test_another_process_releases_the_lock(starters, line):
    acquire, *releases = starters
    for release in releases:
        acquire().result()
        assert holders(line, "environments/staging")
        release().result()
        assert not holders(line, "environments/staging")


@runs("lock-cooldown")
def test_cooldown_refuses_the_next_run(start, line):
    assert "restarting" in start().result()
    [holder] = holders(line, "restarts/web")
    assert holder["remaining_ms"] == pytest.approx(300_000, abs=TIMEOUT * 1000)
    assert "restarting" not in start().result(status=75)
    line.value(None, "revoke", "restarts/web", "--now")
    assert "restarting" in start().result()


@runs("leader-health")
def test_standby_is_healthy_but_does_not_lead(start, line, cluster, monkeypatch):
    def probe(program, path):
        port = int(program.wait_for(r"probes at port (\d+)\n")[1])
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)) as connection:
            connection.request("GET", path)
            return connection.getresponse().status

    monkeypatch.setenv("PORT", "0")
    leader = start()
    wait_for(lambda: probe(leader, "/leader") == 200, TIMEOUT, "the first leader")
    standby = start()
    await_waiter(line, "services/dispatcher")
    assert (probe(leader, "/healthz"), probe(standby, "/healthz"), probe(standby, "/leader")) == (200, 200, 503)
    line.value(None, "revoke", "services/dispatcher")
    wait_for(lambda: probe(standby, "/leader") == 200, TIMEOUT, "the second leader")
    assert probe(leader, "/leader") == 503
    cluster.nodes[1].kill()
    assert (probe(leader, "/healthz"), probe(standby, "/healthz")) == (200, 200)


@pytest.mark.parametrize("ending", ["SIGINT", pytest.param("SIGKILL", marks=pytest.mark.nightly)])
@runs("leader", "leader-find")
def test_standby_takes_over_with_a_higher_token(starters, line, ending):
    start, observe = starters
    leader, observer = start(), observe()
    first = leader.wait_for(r"leading with token (\d+)\n")[1]
    observer.wait_for(first)
    standby = start()
    await_waiter(line, "jobs/scheduler")
    assert "leading" not in standby.output
    leader.process.send_signal(signal.Signals[ending])
    second = standby.wait_for(r"leading with token (\d+)\n")[1]
    assert int(second) > int(first)
    observer.wait_for(second)
    standby.process.terminate()
    standby.result(status=-signal.SIGTERM if start.is_shell else 0)
    assert not holders(line, "jobs/scheduler")


@runs("first-lock")
def test_first_example_of_a_language_works_under_a_lock(start, line):
    assert re.fullmatch(r"working with token \d+\n", start().result())
    assert line.value(None, "list") == []


@runs("leader-version", "leader-version-reset")
def test_old_version_leads_again_only_after_a_reset(starters, stage, cluster, line):
    start_new, reset = starters

    def start_old():
        source = example("leader-version").replace("VERSION = 2", "VERSION = 1")
        return Program(manual.build("python", source, None, stage.binary), stage, cluster)

    def stop(leader):
        leader.process.terminate()
        leader.result()

    def queue(start, waiters):
        standby = start()
        wait_for(lambda: line.value(None, "get", "jobs/indexer")["waiter_count"] == waiters, TIMEOUT, "the standby")
        return standby

    first = start_old()
    first.wait_for("leading as version 1")
    second, old, third = queue(start_new, 1), queue(start_old, 2), queue(start_new, 3)
    stop(first)
    second.wait_for("leading as version 2")
    stop(second)
    third.wait_for("leading as version 2")
    assert old.result() == "a newer version has led\n"

    assert "only its holder can change the record" in reset().result(status=75)
    stop(third)
    assert start_old().result() == "a newer version has led\n"
    reset().result()
    start_old().wait_for("leading as version 1")


@runs("leader-systemd")
def test_command_of_the_unit_waits_for_its_lease(start, line):
    claim = line.value(None, "acquire", "jobs/mailer", "--ttl", "10m")["claim"]
    standby = start()
    await_waiter(line, "jobs/mailer")
    line.value(None, "release", "jobs/mailer", "--claim", claim)
    assert standby.result().endswith("mailer\n")


@runs("job")
def test_second_run_of_a_job_is_skipped(start, line):
    avoid_midnight()
    first, second = (without_late_warning(start().result()) for _ in range(2))
    [job] = line.value(None, "job", "list")
    assert first == f"writing the report for {job['done'][0]}\n"
    assert second == ("" if start.is_shell else f"already done by {job['last_success']['holder']}\n")


@runs("partitions", "partitions-show")
def test_partitions_move_with_their_offsets(starters, line):
    start, show = starters
    first = start()
    for number in range(4):
        first.wait_for(f"partition {number} at offset 1")
    second = start()
    for number in 2, 3:
        second.wait_for(f"partition {number} at offset")
    assert re.findall(r" (\d-\d)\n", show().result()) == ["0-1", "2-3"]
    offsets = [int(offset) for offset in re.findall(r"partition 3 at offset (\d+)", first.stop() + second.stop())]
    saved = int(line.value(None, "record", "get", "orders/3")["content"])
    if start.is_shell:
        # A stop can interrupt the batch of a script, which then does not count.
        assert offsets == sorted(offsets) and set(offsets) - {saved} == set(range(saved))
    else:
        assert offsets == list(range(saved))


@runs("semaphore")
def test_third_export_waits_for_a_free_place(start, line):
    claim = line.value(None, "acquire", "exports", "--capacity", "5", "--ttl", "10m")["claim"]
    second = start()
    second.wait_for("exporting")
    third = start()
    await_waiter(line, "exports")
    assert "exporting" not in third.output
    line.value(None, "release", "exports", "--claim", claim)
    third.wait_for("exporting")
    assert [holder["capacity"] for holder in holders(line, "exports")] == [2, 2]
    for export in second, third:
        export.process.terminate()
        export.process.wait(TIMEOUT)
    assert not holders(line, "exports")


@runs("service-register", "service-find")
def test_member_is_found_until_it_stops(starters, line):
    member, observer = (start() for start in starters)
    observer.wait_for("10.0.0.7:8080")
    member.stop()
    assert not holders(line, "services/api")
    observer.wait_for(r"10.0.0.7:8080.*\n(?!.*10\.0\.0\.7).+\n")


@runs("service-upgrade", "service-register")
def test_upgrade_waits_for_another_one(starters, line):
    start_upgrade, register = starters
    register()
    wait_for(lambda: holders(line, "services/api"), TIMEOUT, "the member")
    other = line.value(None, *"acquire drains/host-8 --ttl 10m --budget-of services/api --max-unavailable 1".split())
    upgrade = start_upgrade()
    await_waiter(line, "drains/host-7")
    line.value(None, "release", "drains/host-8", "--claim", other["claim"])
    assert upgrade.result().endswith("upgrading\n")


@runs("several-leases")
def test_several_leases_are_acquired_in_byte_order(start, line):
    claim = line.value(None, "acquire", "volumes/new", "--ttl", "10m")["claim"]
    copy = start()
    await_waiter(line, "volumes/new")
    assert holders(line, "volumes/main")
    line.value(None, "release", "volumes/new", "--claim", claim)
    assert "from volumes/new to volumes/main" in copy.result()
    assert line.value(None, "list", "volumes/") == []


@runs("record", "record-reset")
def test_each_run_continues_the_last_until_a_reset(starters):
    start, reset = starters
    assert [start().result().split()[-1] for _ in range(2)] == ["0", "100"]
    reset().result()
    assert start().result() == "importing 100 orders from 0\n"


@runs("record-http")
def test_curl_saves_a_record_and_releases(start, line):
    assert re.search(r"(?s)ETag: .*4711", start().result())
    assert not holders(line, "imports/users")


@runs("fence-memory")
def test_fenced_resource_accepts_the_holder(start):
    assert start().result() == '["paid"]\n'


@runs("fence-check")
def test_check_accepts_only_the_current_token(start):
    assert re.search(r"(?s)\naccepted\n.*stale_token.*\nrefused\n", start().result())


@runs("lock-delay")
def test_lease_with_a_lock_delay_is_granted(start, line):
    start().result()
    assert holders(line, "mail/sender") or "expired" in line.table("history", "mail/sender")


@runs("run-background")
def test_script_waits_for_its_compressor(start):
    start().result()


@runs("run-script")
def test_script_works_only_with_the_lease(start, line):
    assert "importing" in start().result()
    line.value(None, "acquire", "jobs/import", "--ttl", "10m")
    assert "importing" not in start().result(status=75)


@runs("http-wait", "http-retry", "http-watch")
def test_curl_waits_retries_and_watches(starters, line):
    wait, retry, watch = starters
    watcher = watch()
    [grant] = responses(wait().result())
    assert grant["token"]
    first, second = responses(retry().result())
    assert first["claim"] == second["claim"]
    # The watch reports only changes after its start.
    wait_for(lambda: line.run("run", "jobs/other", "--", "true") and "jobs/other" in watcher.output, TIMEOUT, "an event")


def check_acquire(start, line):
    assert re.search("is current(: true)?\n", start().result())
    assert line.value(None, "list") == []


def check_watch(start, line):
    line.value(None, "acquire", "deploys/old", "--ttl", "10m")
    watcher = start()
    watcher.wait_for("deploys/old is held")
    line.value(None, "acquire", "deploys/new")
    watcher.wait_for("granted deploys/new")
    watcher.process.terminate()
    watcher.result()


@runs("go-acquire", "go-watch")
def test_go_acquires_and_watches(starters, line):
    check_acquire(starters[0], line)
    check_watch(starters[1], line)


@runs("typescript-acquire", "typescript-watch")
def test_typescript_acquires_and_watches(starters, line):
    check_acquire(starters[0], line)
    check_watch(starters[1], line)


def test_tests_in_go_pass_with_the_fake_and_the_real_server(binary, tmp_path):
    manual.build("go", example("partitions.go"), tmp_path, binary)
    (tmp_path / "main_test.go").write_text(example("go-test"))
    path = f"{os.path.dirname(binary)}:{libraries.tool_environment()['PATH']}"
    tested = [".", "leasehold.invalid/leasehold/leaseholdtest"]
    output = run_tool(["go", "test", "-v", "-vet=off", "-count=1", "-tags=server", *tested], tmp_path, PATH=path)
    assert "PASS: TestConsumerReturnsAfterALoss" in output and "PASS: TestRealLeaseFollowsTheRules" in output


@runs("typescript-test-fake", "typescript-test-server")
def test_tests_in_typescript_pass_with_the_fake_and_the_real_server(starters):
    for start in starters:
        assert "pass 1" in start().result()


@pytest.mark.nightly
def test_example_functions_of_go_print_their_output(cluster):
    output = run_tool(
        ["go", "test", "-v", "-count=1", "-run", "Example"], LIBRARIES / "go", LEASEHOLD_ENDPOINTS=cluster.endpoints
    )
    assert output.count("--- PASS: Example") == (LIBRARIES / "go/example_test.go").read_text().count("func Example")


@pytest.mark.nightly
def test_examples_are_strict_typescript(tmp_path):
    shutil.copytree(libraries.node_modules(), tmp_path / "node_modules")
    # The consumer needs the types of its database driver, and the two others have functions without annotations.
    untyped = ("consumer.js", "tutorial-worker.js", "node-scheduler")
    sources = [each.code for each in all_examples() if each.language == "js" and each.id and each.id not in untyped]
    for number, source in enumerate(sources):
        (tmp_path / f"example-{number}.mts").write_text(source)
    names = list(tmp_path.glob("*.mts"))
    compiler = ["tsc", "--strict", "--noUncheckedIndexedAccess", "--noEmit", "--module", "nodenext", "--target", "es2022"]
    run_tool([*compiler, "--skipLibCheck", "--typeRoots", BUILD / "node-types", "--types", "node", *names], tmp_path)
    # The declarations need no types of Node.js.
    run_tool([*compiler, "node_modules/leasehold/dist/index.d.ts"], tmp_path)

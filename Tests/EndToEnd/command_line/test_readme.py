"""The shell examples of the README and of pages of the manual, as printed. They need the default ports of `dev`."""

import json
import os
import pathlib
import re
import shlex

import pytest

from harness import cron, crontabs, first_session, processes
from harness.command_line import Dev
from harness.deployment import session, succeed
from harness.examples import example
from harness.paths import TOP
from harness.timing import wait_for

PATH = session(example("readme-session"))[0].splitlines(keepends=True)[0]
#: A person reads and types between two commands.
MINIMUM_TTL_MS = 600_000


@pytest.fixture
def home(namespace, stage):
    """The home of a user who runs `dev`. Its folder `leasehold` stands for the repository after the build."""
    home = pathlib.Path(stage.directory)
    (home / "leasehold/.build/debug").mkdir(parents=True)
    (home / "leasehold/.build/debug/leasehold").symlink_to(stage.binary)
    Dev(stage.binary, 3, 7400, str(home))
    for port in (7601, 7602):
        probe = ["curl", "--fail", "--noproxy", "*", f"127.0.0.1:{port}/readyz"]
        wait_for(lambda probe=probe: processes.run(probe, 10)[0] == 0, 30, "a node that is ready", interval=0.1)
    return home


def terminal(home, script):
    """Runs commands in a new shell in the repository. The last one must succeed. Returns all that they print."""
    environment = {"HOME": str(home), "PATH": os.defpath}
    status, output, _ = processes.run(["bash", "-c", f"exec 2>&1\n{script}"], 60, env=environment, cwd=home / "leasehold")
    assert status == 0, output
    return output


@pytest.mark.nightly
def test_first_session_survives_the_kill_of_the_holder_and_of_the_leader(dev):
    first_session.play(dev, dev.line)


def test_session_of_the_readme_prints_what_it_shows(home):
    def shape(text):
        """A duration can have another unit or several parts, and the width of a column depends on it."""
        return re.sub(r"(N(ms|s|m) ?)+", "N ", re.sub(r"[\d.]+", "N", text)).split()

    commands, shown = session(example("readme-session"))
    output = terminal(home, f"set -e\n{commands}")
    assert shape(output) == shape(shown)
    first, second = map(int, re.findall(r"token +(\d+)", output))
    assert first < second


def test_scenario_of_the_readme_has_its_stored_story():
    """CI compares the stored story with the output of the simulator."""
    command, shown = session(example("readme-scenario"))
    scenario = TOP / command.strip().removeprefix("swift run simulate scenario ")
    assert shown == scenario.with_suffix(".txt").read_text() and scenario.exists()


def test_curl_lines_acquire_renew_and_release(home):
    for _ in range(2):
        renewed, released = responses(terminal(home, example("http-acquire")))
        assert renewed["ttl_ms"] >= MINIMUM_TTL_MS
        assert (released["claim"], released["released"]) == (renewed["claim"], True)


def responses(output):
    """The JSON objects between the progress meters, which curl prints if its output is no terminal."""
    return [json.loads(text) for text in re.findall(r"\{.*\}", output)]


def test_curl_lines_renew_the_claim_of_an_acquire_that_does_not_block(home):
    [renewed] = responses(terminal(home, example("http-poll")))
    assert renewed["token"] and renewed["ttl_ms"] >= MINIMUM_TTL_MS


def test_example_of_the_home_page_takes_turns(home):
    command = example("take-turns").strip().replace("sleep 5", "sleep 0.2")
    output = terminal(home, f"{PATH}{command} & {command} && wait $!")
    first, second = map(int, re.findall(r"token (\d+)", output))
    assert first < second


def test_console_sessions_print_what_the_pages_show(home):
    terminal(home, PATH + "leasehold acquire jobs/nightly --holder worker-1 --ttl 59s")
    for text in (example("error-held"), example("quota"), example("json-output")):
        commands, shown = session(text)
        assert re.sub(r"\d+", "N", terminal(home, f"{PATH}{commands}true")) == re.sub(r"\d+", "N", shown)


def test_maintenance_example_stops_the_holders_and_lets_them_return(home):
    *stop, resume = example("pause-leases").splitlines()
    acquire = PATH + "leasehold acquire billing/invoices --ttl 10m"
    terminal(home, acquire)
    terminal(home, PATH + "set -e\n" + "\n".join(stop))
    [holder] = json.loads(terminal(home, PATH + "leasehold get billing/invoices -o json"))["holders"]
    assert holder["revocation"]["note"] == "database upgrade"
    terminal(home, f"{PATH}leasehold release billing/invoices --claim {holder['claim']}")
    assert "database upgrade" in terminal(home, f"{acquire}; test $? = 75")
    terminal(home, PATH + resume)
    terminal(home, acquire)


def test_examples_change_settings_and_save_backups(home):
    def follow(script):
        return terminal(home, f"set -e\n{PATH}{script}")

    pause, resume = example("automation-pause").splitlines()
    for script, setting in (
        (example("settings"), "tenures-per-lease +32"),
        (pause, "automation +off"),
        (resume, "automation +on"),
    ):
        follow(script)
        assert re.search(setting, follow("leasehold settings list"))
    cluster = json.loads(follow("leasehold status -o json"))["cluster"]
    follow(example("backup-save"))
    assert cluster in follow("leasehold backup inspect leases-*.backup")
    assert cluster in follow(example("backup-pipe"))


@pytest.mark.nightly
@pytest.mark.alone
def test_examples_of_benchmarks_report_their_figures(home):
    assert re.search(r"lost leases +0\n", terminal(home, PATH + example("bench-fleet")))
    assert re.search(r"per second +[1-9]", terminal(home, f"set -e\n{PATH}" + example("bench-acquire")))


@pytest.mark.nightly
@pytest.mark.timeout(1500)
def test_build_from_source_puts_the_program_on_the_path():
    script = example("install-from-source") + "cd /; leasehold version; command -v leasehold"
    assert succeed(["bash", "-ec", script], 1400, cwd=TOP).endswith(f"{TOP}/.build/release/leasehold\n")


@pytest.mark.parametrize(
    ("source", "program", "hour"),
    [(example("readme-crontab"), "digest", "03"), (example("job-crontab"), "report", "09")],
    ids=["readme", "manual"],
)
def test_crontab_runs_its_command_once_in_the_environment_of_cron(home, stage, source, program, hour):
    """The cluster of `dev` needs no certificate. deployment/test_systemd.py uses the settings of the manual."""
    crontabs.write_program(home / program, "echo ran >>runs; echo result")
    (home / "jobs.cron").write_text(crontabs.adapted(source, "localhost", home, crontabs.ZONE))
    job = crontabs.jobs_of(terminal(home, f"{PATH}leasehold crontab ~/jobs.cron"))[0]
    clock = cron.clock_at(cron.build_step_clock(stage), crontabs.local_second(f"2026-07-03T{hour}:00:01"))
    for _ in range(2):
        # cron would send any output as mail.
        assert job.fire(home, **clock) == (0, "", "")
    assert (home / "runs").read_text() == "ran\n"
    assert [path.read_text() for path in home.glob(f"{program}.*")] == ["result\n"]


def test_command_of_the_cronjob_runs_once_for_each_day(home, stage):
    manifest = example("k8s-cronjob")
    assert 'schedule: &schedule "0 3 * * *"\n  timeZone: &zone UTC\n' in manifest
    assert '"--schedule", *schedule, "--zone", *zone,' in manifest
    clock = cron.clock_at(cron.build_step_clock(stage), cron.unix_time("2026-07-03T03:00:05Z"))
    run = shlex.join(["env", *map("=".join, clock.items()), *cron.cronjob_command(manifest)[:-1], "echo", "report"])
    assert terminal(home, f"{PATH}{run} && {run}") == "report\n"


def test_examples_of_several_leases_acquire_in_byte_order_and_release(home):
    script = example("several-leases-http")
    output = terminal(home, script)
    claims = {release["name"]: int(release["claim"][1:]) for release in responses(output) if release["released"]}
    assert "holding 2 leases" in output and claims["volumes/main"] < claims["volumes/new"]
    terminal(home, PATH + "leasehold acquire volumes/new --ttl 10m")
    output = terminal(home, f"({script.replace('SECONDS + 30', 'SECONDS + 0')}); [ $? = 75 ]")
    assert [(release["name"], release["released"]) for release in responses(output)] == [("volumes/main", True)]

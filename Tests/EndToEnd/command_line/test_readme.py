"""The shell examples of the README and of pages of the manual, as printed. They need the default ports of `dev`."""

import json
import os
import pathlib
import re

import pytest

from harness import first_session, processes
from harness.command_line import Dev
from harness.paths import TOP
from harness.timing import avoid_midnight, wait_for

README, HTTP_PAGE = TOP / "README.md", TOP / "Tools/manual/clients/http.md"
#: A person reads and types between two commands.
MINIMUM_TTL_MS = 600_000
#: All that Debian's cron sets, apart from HOME and the variables of the crontab.
CRON_ENVIRONMENT = {"LOGNAME": "ana", "PATH": "/usr/bin:/bin", "SHELL": "/bin/sh"}


@pytest.fixture
def home(namespace, stage):
    """The home of a user who runs `dev`. Its folder `leasehold` stands for the repository after the build."""
    home = pathlib.Path(stage.directory)
    (home / "leasehold/.build/release").mkdir(parents=True)
    (home / "leasehold/.build/release/leasehold").symlink_to(stage.binary)
    Dev(stage.binary, 3, 7400, str(home))
    for port in (7601, 7602):
        probe = ["curl", "--fail", "--noproxy", "*", f"127.0.0.1:{port}/readyz"]
        wait_for(lambda probe=probe: processes.run(probe, 10)[0] == 0, 30, "a node that is ready", interval=0.1)
    return home


def block(page, words):
    """The only block of code on the page that contains the words."""
    [found] = [text for text in re.findall(r"```\w+\n(.*?)```", page.read_text(encoding="utf-8"), re.DOTALL) if words in text]
    return found


def terminal(home, script):
    """Runs commands in a new shell in the repository. The last one must succeed. Returns all that they print."""
    environment = {"HOME": str(home), "PATH": os.defpath}
    status, output, _ = processes.run(["bash", "-c", f"exec 2>&1\n{script}"], 60, env=environment, cwd=home / "leasehold")
    assert status == 0, output
    return output


@pytest.mark.nightly
def test_first_session_survives_the_kill_of_the_holder_and_of_the_leader(dev):
    first_session.play(dev, dev.line)


@pytest.mark.parametrize("page", [README, HTTP_PAGE], ids=["readme", "http"])
def test_curl_lines_acquire_renew_and_release(home, page):
    for _ in range(2):
        renewed, released = responses(terminal(home, block(page, "$api/acquire")))
        assert renewed["ttl_ms"] >= MINIMUM_TTL_MS
        assert (released["claim"], released["released"]) == (renewed["claim"], True)


def responses(output):
    """The JSON objects between the progress meters, which curl prints if its output is no terminal."""
    return [json.loads(text) for text in re.findall(r"\{.*\}", output)]


def test_curl_lines_renew_the_claim_of_an_acquire_that_does_not_block(home):
    [renewed] = responses(terminal(home, block(HTTP_PAGE, '"block": false')))
    assert renewed["token"] and renewed["ttl_ms"] >= MINIMUM_TTL_MS


def test_example_of_the_home_page_takes_turns(home):
    command = block(TOP / "Tools/manual/README.md", "leasehold run").strip().replace("sleep 5", "sleep 0.2")
    output = terminal(home, f"PATH=$PWD/.build/release:$PATH\n{command} & {command} && wait $!")
    first, second = map(int, re.findall(r"token (\d+)", output))
    assert first < second


def test_example_of_json_output_prints_what_the_page_shows(home):
    command, shown = block(TOP / "Tools/manual/reference/json-output.md", "$ leasehold").removeprefix("$ ").split("\n", 1)
    output = terminal(home, f"PATH=$PWD/.build/release:$PATH\n{command}")
    assert re.sub(r"\d+", "N", output) == re.sub(r"\d+", "N", shown)


def test_crontab_runs_its_command_once_in_the_environment_of_cron(home):
    terminal(home, block(README, "install -D"))
    *settings, entry = block(README, "* * *").splitlines()
    environment = CRON_ENVIRONMENT | {"HOME": str(home)} | dict(setting.split("=", 1) for setting in settings)
    command = entry.split(maxsplit=5)[5]
    assert "%" not in command, "cron ends a command at a percent sign"
    avoid_midnight()
    for _ in range(2):
        # cron would send any output as mail.
        assert processes.run(["/bin/sh", "-c", command], 60, env=environment, cwd=home) == (0, "", "")
    assert len((home / "report.log").read_text().splitlines()) == 1, "runs of the command"


def test_examples_of_several_leases_acquire_in_byte_order_and_release(home):
    page = TOP / "Tools/manual/use/several-leases.md"
    path = "PATH=$PWD/.build/release:$PATH\n"
    script = block(page, "release_all")
    output = terminal(home, script)
    claims = {release["name"]: int(release["claim"][1:]) for release in responses(output) if release["released"]}
    assert "holding 2 leases" in output and claims["volumes/main"] < claims["volumes/new"]
    terminal(home, path + "leasehold acquire volumes/new --ttl 10m")
    output = terminal(home, f"({script.replace('SECONDS + 30', 'SECONDS + 0')}); [ $? = 75 ]")
    assert [(release["name"], release["released"]) for release in responses(output)] == [("volumes/main", True)]

"""The scripts that run the checks must never report a pass that they did not see."""

import runpy
import subprocess

import pytest

from harness.paths import TOP


@pytest.fixture
def nightly(tmp_path, capsys):
    """Runs the nightly script with other steps. Returns its exit status, and the results in its table."""
    main = runpy.run_path(TOP / "Tools/scripts/nightly")["main"]

    def run(steps, *words, limit=60):
        main.__globals__.update(STEPS=steps, LIMIT_SECONDS=limit, GRACE_SECONDS=1)
        status = main([*words, "--folder", str(tmp_path)])
        return status, [row[32:44].strip() for row in capsys.readouterr().out.partition("COMMIT\n")[2].splitlines()]

    return run


@pytest.mark.parametrize(
    ("command", "result"),
    [("false; true", "failed"), ("no-such-program", "failed"), ('echo "<a><skipped/></a>" >"$REPORT"', "incomplete")],
)
def test_nightly_continues_after_a_step_that_does_not_pass(nightly, command, result):
    assert nightly({"a": command, "b": "true"}) == (1, [result, "passed"])


def test_nightly_ends_a_step_at_its_time_limit(nightly):
    assert nightly({"a": "sleep 600"}, limit=0.2) == (1, ["timed out"])


def test_nightly_resumes_with_the_steps_that_have_not_passed(nightly):
    assert nightly({"a": "true", "b": "true"}, "a") == (0, ["passed"])
    steps = {"a": "false", "b": "true"}
    assert nightly(steps, "--table") == (1, ["passed", "not run"])
    assert nightly(steps, "--resume") == (0, ["passed", "passed"])
    assert nightly(steps) == (1, ["failed", "passed"])


@pytest.mark.parametrize("words", [["unti"], ["--since"], ["--since", "no-such-commit"]])
def test_ci_refuses_a_wrong_selection(words):
    assert subprocess.run([TOP / ".ci/run", *words], capture_output=True).returncode == 64


def test_workflow_has_a_job_for_each_stage():
    stages = subprocess.check_output([TOP / ".ci/run", "--list"], text=True).split()
    matrix = (TOP / ".github/workflows/ci.yml").read_text().partition("stages: [")[2].partition("]")[0]
    assert matrix.replace(",", "").split() == stages

"""The scripts that run the checks must never report a pass that they did not see."""

import os
import runpy
import subprocess

import pytest

from harness.paths import TESTS, TOP


@pytest.fixture
def nightly(tmp_path, capsys):
    """Runs the nightly script with other steps. Returns its exit status, and the results in its table."""
    main = runpy.run_path(TOP / "Tools/scripts/nightly")["main"]

    def run(steps, *words, limit=60, commit="first", release=()):
        main.__globals__.update(STEPS=steps, NIGHTLY=[name for name in steps if name not in release], BEFORE_A_RELEASE=release)
        main.__globals__.update(LIMIT_SECONDS=limit, GRACE_SECONDS=1, current_commit=lambda: commit)
        status = main([*words, "--folder", str(tmp_path)])
        *rows, total = capsys.readouterr().out.partition("COMMIT\n")[2].splitlines()
        assert total.startswith("total ")
        return status, [row[32:44].strip() + (", stale" if row.endswith(" stale") else "") for row in rows]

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


def test_nightly_accepts_no_pass_of_another_commit(nightly):
    assert nightly({"a": "true"}) == (0, ["passed"])
    assert nightly({"a": "false"}, "--table", commit="second") == (1, ["passed, stale"])
    assert nightly({"a": "false"}, "--resume", commit="second") == (1, ["failed"])


def test_nightly_runs_one_of_its_two_lists(nightly):
    steps = {"a": "true", "b": "false"}
    assert nightly(steps, release=["b"]) == (0, ["passed"])
    assert nightly(steps, "--release", release=["b"]) == (1, ["failed"])


COMPLETE_SEARCH = "reached transfer\nFull statespace search for:\nState-vector 92 byte, depth reached 99, errors: 0\n"


@pytest.mark.parametrize(
    "output, verdict",
    [
        (COMPLETE_SEARCH, "no violation"),
        ("error: max search depth too small\n" + COMPLETE_SEARCH, "cut short"),
        ("pan: reached -DMEMLIM bound\nWarning: Search not completed\n" + COMPLETE_SEARCH, "cut short"),
        (COMPLETE_SEARCH.replace("Full", "Bit"), "no exhaustive search"),
        (COMPLETE_SEARCH.replace("transfer", "release"), "never reaches transfer"),
        ("pan:1: assertion violated  !(validitiesOverlap) (at depth 9)\n", "validities overlap"),
        ("pan:1: assertion violated - invalid array index (at depth 9)\n", "assertion violated - invalid array index"),
    ],
    ids=["complete", "depth", "memory", "bitstate", "event", "overlap", "other-error"],
)
def test_model_passes_only_after_a_complete_search(output, verdict):
    assert runpy.run_path(TOP / "Tools/scripts/check-model")["verdict"](output, {"transfer"}).startswith(verdict)


def test_model_names_only_code_that_exists():
    dead_links = runpy.run_path(TOP / "Tools/scripts/check-model")["dead_links"]
    assert dead_links("/* Code: Raft/Log/LogClock.swift LogClock rewind\n * Code: Raft/Gone.swift advance */") == [
        "Sources/Raft/Log/LogClock.swift does not declare rewind",
        "Sources/Raft/Gone.swift does not exist",
    ]


def test_each_group_of_nightly_tests_has_a_step():
    script = runpy.run_path(TOP / "Tools/scripts/nightly")
    for step, paths in script["TESTS_OF_STEP"].items():
        assert all((TESTS / path).exists() and f" {path} " in script["STEPS"][step] for path in paths), step


@pytest.mark.parametrize("words", [["unti"], ["--since"], ["--since", "no-such-commit"], ["--part"], ["--part", "2"]])
def test_ci_refuses_a_wrong_selection(words):
    assert subprocess.run([TOP / ".ci/run", *words], capture_output=True).returncode == 64


def matrix(key):
    return (TOP / ".github/workflows/ci.yml").read_text().partition(f" {key}: [")[2].partition("]")[0].split(", ")


def test_workflow_has_a_job_for_each_stage_and_part():
    stages, parts = subprocess.check_output([TOP / ".ci/run", "--list"], text=True).split(), matrix("part")
    assert sorted([*matrix("stages"), "end-to-end"]) == sorted(stages)
    assert parts == [f"{number + 1}/{len(parts)}" for number in range(len(parts))]


@pytest.mark.nightly
@pytest.mark.timeout(600)
def test_each_test_runs_in_exactly_one_job():
    """Only collects the tests."""

    def collect(part):
        environment = os.environ | {"END_TO_END_PART": part}
        output = subprocess.check_output([TESTS / "run", "--collect-only", "-q"], env=environment, text=True)
        return [line for line in output.splitlines() if "::" in line]

    parts = [collect(part) for part in matrix("part")]
    print("tests in each part:", *map(len, parts))
    assert all(parts) and sorted(name for part in parts for name in part) == sorted(collect(""))

"""The TypeScript library in the tools of its users: test runners, module loaders, a bundler and the compiler."""

import json
import re
import shutil
import tarfile

import pytest

from harness import libraries, packages, processes
from harness.paths import BUILD, TESTS, TOP

USER_TESTS = TESTS / "programs/typescript-tests.cjs"
TEST_COUNT = sum(line.startswith(("test(", "testWithServer(")) for line in USER_TESTS.read_text().splitlines())
pytestmark = pytest.mark.timeout(600)

TYPED_PROGRAM = """
import { Client, type LeaseholdError, type Partition } from "leasehold";
import { FakeLease } from "leasehold/testing";

declare const methods: { [Name in keyof Client]: Client[Name] };
export const fake: Client = { ...methods, acquire: async () => new FakeLease() };
export const partition: Partition = new FakeLease();
export const real: Client = new Client({ onWarning: ({ kind }) => kind === "work_failed" });
// @ts-expect-error
export const isMisspelled = (error: LeaseholdError) => error.code === "unreachble";
"""


@pytest.fixture
def project(tmp_path):
    shutil.copytree(libraries.node_modules(), tmp_path / "node_modules")
    return tmp_path


@pytest.mark.parametrize("has_types", [True, False])
@pytest.mark.nightly
def test_npm_pack_builds_the_code_or_fails(tmp_path, has_types):
    folder = tmp_path / "clients/typescript"
    shutil.copytree(TOP / "Tools/clients/typescript", folder, ignore=shutil.ignore_patterns("dist", "node_modules"))
    if has_types:
        (folder / "node_modules").mkdir()
        (folder / "node_modules/@types").symlink_to(BUILD / "node-types")
    variables = libraries.tool_environment() | {"npm_config_cache": str(tmp_path / "cache")}
    status, _, error = processes.run(["npm", "pack", "--offline"], 300, env=variables, cwd=folder)
    archives = list(folder.glob("*.tgz"))
    assert (status == 0, len(archives)) == (has_types, int(has_types)), error
    for path in archives:
        with tarfile.open(path) as archive:
            assert {"package/dist/index.js", "package/dist/esm/index.js"} <= set(archive.getnames())


def node(*arguments, **variables):
    status, output = libraries.run_node(*arguments, **variables)
    assert status == 0, output
    return output


def test_node_runs_tests_with_the_real_server(binary):
    # The flag gives `require` its behaviour before Node.js 20.19. The variable of a real cluster must have no effect.
    output = node(
        "--no-experimental-require-module", "--test-reporter=tap", USER_TESTS, LEASEHOLD=binary, LEASEHOLD_TLS="/missing"
    )
    assert f"# pass {TEST_COUNT}\n" in output


@pytest.mark.nightly
@pytest.mark.parametrize("settings", [{}, {"fakeTimers": {"enableGlobally": True}}], ids=["defaults", "fake_timers"])
def test_jest_runs_tests_with_the_real_server(binary, project, settings):
    shutil.copy(USER_TESTS, project / "user.test.js")
    (project / "package.json").write_text(json.dumps({"jest": settings | {"testTimeout": 60_000, "cacheDirectory": "cache"}}))
    output = node(packages.node_modules("jest") / "jest/bin/jest.js", "--config", project / "package.json", LEASEHOLD=binary)
    assert f"{TEST_COUNT} passed, {TEST_COUNT} total" in output and "did not exit" not in output, output


@pytest.mark.nightly
@pytest.mark.parametrize(("form", "bundle"), [("esm", "bundle.mjs"), ("cjs", "bundle.cjs")])
def test_bundle_has_one_copy_of_the_classes(project, form, bundle):
    program = 'import { Client } from "leasehold"; console.log(new Client() instanceof require("leasehold").Client);'
    (project / "main.js").write_text(program)
    flags = ["--bundle", "--platform=node", f"--format={form}", f"--outfile={bundle}"]
    status, _, error = processes.run([packages.system_program("esbuild", "esbuild"), "main.js", *flags], 60, cwd=project)
    assert status == 0, error
    assert node(project / bundle) == "true\n"


@pytest.mark.nightly
@pytest.mark.parametrize("module", ["nodenext", "commonjs"])
def test_fakes_need_no_cast_and_codes_are_checked(project, module):
    (project / "main.ts").write_text(TYPED_PROGRAM)
    compiler = packages.installed("languages") / "lib/node_modules/typescript/bin/tsc"
    node(compiler, "--strict", "--noEmit", "--module", module, "--target", "es2022", project / "main.ts")


def test_type_of_codes_has_all_codes_of_http():
    declared = re.search(r"type ErrorCode =(.*?);", (TOP / "Tools/clients/typescript/src/codes.ts").read_text(), re.DOTALL)[1]
    codes = {row["code"] for row in json.loads((TESTS / "conformance/errors.json").read_text()) if row["http_status"]}
    assert codes <= set(re.findall(r"\w+", declared))

"""Every example of the documentation has a test. This reads the tests as text, because CI does not run the nightly ones."""

import ast
import re

from harness.examples import MANUAL, all_examples, examples_on, parse
from harness.paths import TESTS, TOP

#: The examples that no test runs as printed, with the reason.
NOT_RUN = {
    "readme-build": "CI runs the tests itself, and other tests start `dev`",
    "tutorial-cluster": "the tutorial's tests start a cluster of their own",
    "image-load": "needs Docker; skopeo reads the archive",
    "image-build": "needs Docker; hadolint checks the file",
    "k8s-cert-manager": "needs the images of cert-manager; test_chart.py checks it against the schema",
    "verify-signer": "only GitHub can sign with this identity",
    "verify-attestation": "only GitHub can attest a build",
    "macos-setup": "needs a Mac",
    "bench-calls": "takes minutes; the long check `comparison` runs short rounds",
    "bench-compare": "rewrites its page; the long check `comparison` runs short rounds",
}
#: test_help_examples.py runs the examples of the help, from which this page is generated.
GENERATED = "Tools/manual/reference/commands.md"
OUTPUT = ("json", "text")
#: The pages that use the lease of another page on purpose.
REPEATED_LEASES = {"python.md": "jobs/scheduler", "go.md": "orders"}


def names_in(source):
    """Yields each ID that a source looks up, and whether the call takes all its languages."""
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Call(ast.Name("example" | "runs" as function), arguments):
                for each in arguments:
                    assert isinstance(each, ast.Constant), f"write the ID in {ast.unparse(node)} as a literal"
                    yield each.value, function == "runs"


def problems(examples, names):
    found, used, places = [], set(), {}
    for name, takes_languages in names:
        ids = {each.id for each in examples if each.id == name or takes_languages and each.id.partition(".")[0] == name}
        used |= ids
        if not ids:
            found.append(f"a test names {name}, which no page has")
    tested = {each.code for each in examples if each.id in used}
    for each in examples:
        if not each.id:
            if each.language not in OUTPUT and each.code not in tested:
                found.append(f"{each.place}: this example needs an ID and a test")
        elif places.setdefault(each.id, each.place) != each.place:
            found.append(f"{each.place}: {each.id} is also at {places[each.id]}")
        elif each.id not in used:
            found.append(f"{each.place}: no test runs {each.id}")
    return found


def test_every_example_has_one_id_and_a_test():
    names = {name for file in TESTS.glob("*/*.py") for name in names_in(file.read_text())}
    examples = [each for each in all_examples() if not each.place.startswith(GENERATED)]
    found = problems(examples, sorted(names | {(name, False) for name in NOT_RUN}))
    assert not found, "\n".join(found)


def test_each_kind_of_problem_is_found():
    blocks = [("sh id=a", 1), ("sh id=a", 2), ("go id=b.go", 3), ("go id=c.go", 4), ("sh", 3), ("sh", 5), ("text", 6)]
    page = "".join(f"```{label}\n{code}\n```\n" for label, code in blocks)
    assert problems(parse(page, "page"), names_in('example("a"); runs("b"); example("c")')) == [
        "a test names c, which no page has",
        "page:4: a is also at page:1",
        "page:10: no test runs c.go",
        "page:16: this example needs an ID and a test",
    ]


def test_procedure_ends_at_the_next_heading_and_can_contain_examples():
    steps = "\n1. Run:\n   ```sh id=b\n   true\n   ```\n```text\n# comment\n```\n"
    procedure, block, _ = parse(f"<!-- id=a -->{steps}## Next\n", "page")
    assert (procedure.id, procedure.code, block.id, block.code) == ("a", steps, "b", "true\n")


def lease_names(text):
    """The names that commands, requests and calls acquire. A numbered lease counts as its group."""
    verbs = "(?:with)?lease|acquire|lead|run_?job|run_?partitions|register"
    start = rf'leasehold (?:acquire|run) |\) acquire |name\\?": \\?"|\.(?:{verbs})\(\s*(?:[\w.()]+, )?f?"'
    return {re.sub(r"/(\d*|workers)$", "", name) for name in re.findall(rf"(?i)(?:{start})([a-z][\w/-]*)", text)}


def test_examples_of_different_pages_use_different_leases():
    """Otherwise a reader meets a lease that an earlier example has left held, or a job that it has done."""
    suggested = lease_names((TOP / "Sources/LeaseholdCommand/Dev/DevCluster.swift").read_text())
    assert "jobs/nightly" in suggested
    owners = dict.fromkeys(suggested, "leasehold dev")
    for page in (TOP / "README.md", *sorted(MANUAL.rglob("*.md"))):
        # Deployments have clusters of their own. The other two pages show the program's help and the error `held`.
        if page.parent.name != "deploy" and page.name not in ("commands.md", "error-codes.md"):
            code = "".join(each.code for each in examples_on(page) if each.language not in ("json", "markdown"))
            for name in lease_names(code) - {REPEATED_LEASES.get(page.name)}:
                assert owners.setdefault(name, page) == page, name

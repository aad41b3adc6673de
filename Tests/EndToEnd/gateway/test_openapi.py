"""Schemathesis generates requests from the OpenAPI description, and checks the responses against it."""

import os
import pathlib
import re
import sys

import pytest

from harness import packages, processes
from harness.cluster import Cluster
from harness.gateway import API, Caller
from harness.timing import say

PACKAGES = ["schemathesis==4.32.5"]

#: Shortens valid waits, because an acquire of a held lease would otherwise get no response.
HOOKS = """
import re, schemathesis

@schemathesis.hook
def before_call(context, case, kwargs):
    for values in (case.body, case.query):
        if isinstance(values, dict) and re.fullmatch(r"forever|([0-9.]+[a-zµ]+)+", str(values.get("wait"))):
            values["wait"] = "20ms"

# With allowEmptyValue, Schemathesis takes the text "true" for an invalid Boolean, although a query has only texts.
@schemathesis.hook
def before_load_schema(context, description):
    for operations in description["paths"].values():
        for parameter in (each for operation in operations.values() for each in operation.get("parameters", [])):
            if parameter.pop("allowEmptyValue", False):
                parameter["schema"] = {"type": "string", "enum": ["true", "false", ""]}
"""

#: Many requests name a lease that has a holder, a record and a history.
CONFIGURATION = """
[dictionaries.names]
values = ["known"]

[dictionaries.claims]
values = ["%s"]

[parameters]
"path.name" = { dictionary = "names", probability = 0.5 }
"query.name" = { dictionary = "names", probability = 0.5 }
"body.name" = { dictionary = "names", probability = 0.5 }
"body.claim" = { dictionary = "claims", probability = 0.5 }
"header.Leasehold-Claim" = { dictionary = "claims", probability = 0.5 }

# A list with too many items can exceed the size of a body, and gets 413. The default lacks this status.
[checks.negative_data_rejection]
expected-statuses = [400, 401, 403, 404, 405, 406, 409, 413, 415, 422, 428, 429]
"""

EXCLUSIONS = [
    # The response never ends.
    "--exclude-operation-id",
    "watch",
    # JSON Schema cannot express all rules for requests: limits in bytes, ranges of durations such as "15s", and
    # conditions between header and query. So some requests that fit the schema rightly get 400, 410, 412 or 428.
    "--exclude-checks",
    "positive_data_acceptance",
]


@pytest.mark.timeout(900)
@pytest.mark.nightly
def test_responses_match_the_openapi_description(stage):
    folder = packages.install("schemathesis", PACKAGES)
    cluster = Cluster(stage, "openapi", http=True)
    address = cluster.start().http_address
    caller = Caller(address)
    caller.ask("PUT", API + "record/known", "content", If_Match="0")
    caller.post("release", name="known", claim=caller.post("acquire", name="known")["claim"])
    for succeeded in (False, True):
        claim = caller.post("acquire", name="job", occurrence="Q4")["claim"]
        caller.post("release", name="job", claim=claim, succeeded=succeeded)
    claim = caller.post("acquire", name="known", ttl="1h")["claim"]
    pathlib.Path(stage.directory, "hooks.py").write_text(HOOKS)
    pathlib.Path(stage.directory, "schemathesis.toml").write_text(CONFIGURATION % claim)
    status, output, error = processes.run(
        [
            sys.executable,
            f"{folder}/bin/schemathesis",
            "run",
            f"http://{address}{API}openapi.json",
            "--checks",
            "all",
            "--max-examples",
            "100",
            "--continue-on-failure",
            "--no-color",
            *EXCLUSIONS,
        ],
        800,
        cwd=stage.directory,
        env=dict(os.environ, PYTHONPATH=str(folder), SCHEMATHESIS_HOOKS="hooks"),
    )
    report = "\n".join(line[:400] for line in (output + error).splitlines() if line)
    assert status == 0, f"Schemathesis has exited with {status}:\n{report}"
    count = int(re.search(r"(\d+) generated", output)[1])
    assert count > 1_000, f"Schemathesis has generated only {count} requests"
    say(f"Schemathesis found nothing in {count} requests")

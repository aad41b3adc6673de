"""The OpenAPI description fits the real responses, and other projects can generate requests and clients from it."""

import contextlib
import json
import os
import pathlib
import re
import site
import sys
import urllib.parse

import pytest

from harness import packages, processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import API, Caller, events_of
from harness.paths import TESTS
from harness.timing import say, wait_for

PACKAGES = ["schemathesis==4.32.5"]

#: Shortens valid waits, because an acquire of a held lease would otherwise get no response.
HOOKS = """
import re, schemathesis

@schemathesis.hook
def before_call(context, case, kwargs):
    for values in (case.body, case.query):
        if isinstance(values, dict) and re.fullmatch(r"forever|([0-9.]+[a-zµ]+)+", str(values.get("wait"))):
            values["wait"] = "20ms"
        if isinstance(values, dict) and re.fullmatch(r"[0-9]{3,13}", str(values.get("wait_ms"))):
            if int(values["wait_ms"]) < 2**63 / 10**6:
                values["wait_ms"] = 20
        # A read waits for an index that the log has not reached, and then rightly gets 503.
        if isinstance(values, dict) and re.fullmatch(r"c?[0-9]{16,}", index := str(values.get("min_index"))):
            if int(index.lstrip("c")) < 2**64:
                values["min_index"] = "1"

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


def closed(schema):
    """The description allows the keys and words of later versions. This version must send only those that it lists."""
    if isinstance(schema, list):
        return [closed(each) for each in schema]
    if not isinstance(schema, dict):
        return schema
    result = {key.removeprefix("x-extensible-"): closed(value) for key, value in schema.items()}
    return result | {"additionalProperties": False} if "properties" in schema else result


class CheckedClient:
    """Calls operations by their IDs, and validates each request body and each response."""

    def __init__(self, address):
        site.addsitedir(str(packages.installed("jsonschema")))
        from jsonschema import Draft202012Validator

        description = closed(Caller(address).get(API + "openapi.json"))
        self._address, self._validator = address, Draft202012Validator({"components": description["components"]})
        self._schemas = description["components"]["schemas"]
        routes = [
            (method.upper(), path, each) for path, methods in description["paths"].items() for method, each in methods.items()
        ]
        self._routes = {route[2]["operationId"]: route for route in routes}
        assert len(self._routes) == len(routes), "two operations have one ID"
        #: The successful responses, and the keys of named schemas, that have not occurred yet.
        self.unseen = {
            (name, status) for name, route in self._routes.items() for status in route[2]["responses"] if status != "default"
        }
        for name, schema in self._schemas.items():
            if not name.endswith("Request"):
                self.unseen |= {(name, key) for key in schema.get("properties", [])}

    def __call__(self, operation_id, status=200, fields=None, body=None, **arguments):
        method, path, operation = self._routes[operation_id]
        if method == "POST":
            body = json.dumps(self._check(arguments, operation["requestBody"]["content"]["application/json"]["schema"]))
        elif arguments:
            assert set(arguments) <= {parameter.get("name") for parameter in operation["parameters"]}
            path += "?" + urllib.parse.urlencode(arguments)
        connection = Caller(self._address).connection
        connection.request(method, path, body, fields or {})
        response = connection.getresponse()
        assert response.status == status, f"{operation_id} {arguments}: {response.read()}"
        self.unseen.discard((operation_id, str(status)))
        media_type = response.headers.get_content_type()
        schema = operation["responses"][str(status) if status < 300 else "default"]["content"][media_type]["schema"]
        if media_type == "application/x-ndjson":
            return self._stream(connection, response, schema)
        return self._check(json.load(response) if media_type == "application/json" else response.read().decode("latin-1"), schema)

    def _stream(self, connection, response, schema):
        with contextlib.closing(connection):
            yield from (self._check(event, schema) for event in events_of(response))

    def _check(self, value, schema):
        self._validator.evolve(schema=schema).validate(value)
        self._mark(value, schema)
        return value

    def _mark(self, value, schema):
        name = schema.get("$ref", "").rpartition("/")[2]
        schema = self._schemas.get(name, schema)
        for choice in schema.get("anyOf", []):
            if self._validator.evolve(schema=choice).is_valid(value):
                self._mark(value, choice)
        for element in value if "items" in schema else []:
            self._mark(element, schema["items"])
        for key in value if "properties" in schema else []:
            self.unseen.discard((name, key))
            self._mark(value[key], schema["properties"][key])


def reference(claim):
    return {"name": claim["name"], "claim": claim["claim"]}


def use_claims(call):
    events = call("watch", name="a", after=call("listLeases")["leases"][0]["index"])
    grant = call("acquire", name="a", ttl="10m")
    holder = reference(grant)
    waiter = reference(call("acquire", 202, name="a", ttl_ms=600_000, wait="forever", block=False))
    call("acquire", 409, name="a", ttl="15s")
    call("renew", **holder, wait_ms=1)
    call("renew", 202, **waiter)
    call("renewBatch", claims=[holder, waiter, holder | {"claim": "c1"}])
    call("update", **holder, value_base64="/w==")
    call("getLease", name="a", details="true")
    call("check", name="a", token=grant["token"])
    call("transfer", **holder, to=waiter["claim"])
    call("check", 409, name="a", token=grant["token"])
    call("release", **holder)
    call("revoke", **waiter, note="why", grace_ms=1000)
    call("renew", 410, **waiter)
    call("getLease", name="a")
    call("revoke", **waiter, now=True)
    call("cancel", name="a", request="00000000000000ff-1")
    call("getHistory", name="a")
    assert any(event["event"] == "revoked" for event in events)
    call("acquire", name="delayed", ttl="1s", lock_delay="1h")
    wait_for(lambda: call("getLease", name="delayed")["lock_delays"], 30, "the lock-delay", 0.2)


def use_records(call):
    version = call("putRecord", name="a", ttl="1h", body=b"\xff", fields={"If-None-Match": "*"})["version"]
    events = call("watch", name="a", records="true", content="true", after=int(version) - 1)
    call("putRecord", 412, name="a", fields={"If-None-Match": "*"})
    call("release", **reference(call("acquire", name="a", ttl="10m", capacity="shared")))
    call("getRecord", name="a")
    call("listRecords", content="true")
    call("deleteRecord", name="a", fields={"If-Match": version})
    call("getRecord", 404, name="a")
    assert any(event["event"] == "record_deleted" for event in events)


def use_jobs(call):
    for succeeded in (False, True):
        run = call("acquire", name="job", ttl="10m", occurrence="Q4", period="1d")
        call("listJobs")
        call("release", **reference(run), succeeded=succeeded)
        call("acquire", 409, name="job", ttl="15s", occurrence="Q4", max_attempts=1)
        call("listJobs")
    call("getMetricsByName", jobs="job", leases="job")
    call("getLease", name="job")
    call("forgetJob", name="job")


def use_groups(call):
    terms = {"worker": "7", "partition_count": 2, "ttl": "10m"}
    call("acquire", name="g/workers", capacity="unlimited", value_base64="/w==", **terms)
    claim = call("acquire", name="g/0", **terms)["claim"]
    call("acquire", 409, name="g/workers", ttl="15s", capacity="unlimited", worker="8", partition_count=3)
    call("getPartitions", name="g", min_index=claim)
    call("getAssignment", name="g", worker="7", min_index=claim)
    wait_for(lambda: call("listMembers", name="g/workers", stale="true")["members"], 30, "the member")
    wait_for(lambda: call("listLeases", stale="true", limit=1)["next"], 30, "both leases")
    call("getLease", name="g/workers", stale="true")


def test_every_operation_responds_exactly_as_described(stage):
    cluster = Cluster(stage, "described", http=True)
    leader = cluster.start()
    call = CheckedClient(leader.http_address)
    for use in (use_groups, use_claims, use_records, use_jobs):
        use(call)
    line = CommandLine(stage.binary, cluster.endpoints)
    line.value(None, "pause", "stopped/", "--for", "1h")
    call("acquire", 409, name="stopped/a", ttl="15s")
    line.value(None, "settings", "set", "jobs", "1")
    call("acquire", name="first-job", ttl="15s", occurrence="1")
    call("acquire", 429, name="second-job", ttl="15s", occurrence="1")
    for operation in ("getCluster", "getStatus", "getDescription", "getLiveness", "getReadiness", "getMetrics", "getPage"):
        call(operation)
    call("getCluster", 409, {"Leasehold-Cluster": "1" * 32})
    next(node for node in cluster.running if node is not leader).kill()
    wait_for(lambda: call("getStatus")["problems"], 60, "a problem", 0.2)
    assert call.unseen == set(), "the description has responses or keys that never occurred"


def test_responses_can_grow_without_breaking_a_generated_client(caller):
    for name, schema in caller.get(API + "openapi.json")["components"]["schemas"].items():
        if not name.endswith("Request") and name != "ClaimReference":
            assert not re.search('"(enum|const|additionalProperties)"', json.dumps(schema)), name


@pytest.mark.nightly
def test_generated_client_acquires_renews_and_releases(stage, address):
    folder, work = packages.installed("openapi-generator"), pathlib.Path(stage.directory)
    options = {"cwd": work, "env": os.environ | {"PYTHONPATH": f"{folder}:{work}", "PATH": f"{folder}/bin:{os.environ['PATH']}"}}
    (work / "openapi.json").write_text(json.dumps(Caller(address).get(API + "openapi.json")))
    generate = ["-m", "openapi_python_client", "generate", "--path", "openapi.json", "--meta", "none", "--fail-on-warning"]
    for arguments in (generate, [str(TESTS / "programs/generated_client.py"), f"http://{address}"]):
        status, output, error = processes.run([sys.executable, *arguments], 120, **options)
        assert status == 0, output + error
    assert [tenure["reason"] for tenure in Caller(address).get(API + "history/generated//a")["tenures"]] == ["released"]


@pytest.mark.timeout(900)
@pytest.mark.nightly
def test_responses_match_the_openapi_description(stage):
    folder = packages.install("schemathesis", PACKAGES)
    cluster = Cluster(stage, "openapi", http=True)
    address = cluster.start().http_address
    caller = Caller(address)
    caller.ask("PUT", API + "record/known", "content", If_Match="0")
    caller.post("release", name="known", claim=caller.post("acquire", name="known", ttl="15s")["claim"])
    for succeeded in (False, True):
        claim = caller.post("acquire", name="job", ttl="15s", occurrence="Q4")["claim"]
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

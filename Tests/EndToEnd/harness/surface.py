"""Lists what scripts can see of the program. Each function takes a cluster of one node with TLS, and yields lines."""

import json
import re
import subprocess

from harness import processes
from harness.access import write_rules
from harness.gateway import API, Caller
from harness.paths import TESTS, TOP
from harness.timing import wait_for

#: Each command with a complete result. A name in braces is a value of an earlier result. A command with & keeps running.
SESSION = """
version
init
status
dev --temporary --port 0 &
acquire a --ttl 10m --value x
renew a --claim {claim}
update a --claim {claim} --value y
check a --token {token}
record put a text --claim {claim}
record get a
record list --wide
list --stale
watch a --after 1 --count 1
watch a --after 1 --count 1 --records --wide
watch a --count 1 --holders
release a --claim {claim}
history a
acquire a --ttl 10m
record delete a --claim {claim}
revoke a --now
cancel a 00000000000000aa-1
run job --once-for done -- true
job list
get job --stale
get job --wide
transfer job --claim {first} --to {second}
job forget job
partitions group
service register api --ttl 10m --value x &
service members api --stale
acquire stopped/a --ttl 10m
pause stopped/ --for 1h --note maintenance
get stopped/a
resume stopped/
quota set limited/ 5
quota list
rule set rules
rule add client/worker read
rule check client/worker hold a
rule block client/worker
rule list
rule unblock client/worker
credential create client/worker
credential list
credential revoke {id}
node list
node health {address}
node raise-level
node transfer-leader 1
backup save saved
backup inspect saved
backup restore saved --data restored --nodes 127.0.0.1 --tls certs/node-127.0.0.1
backup end-quarantine --force
journal inspect restored
bench cycle --connections 1 --count 2
bench fleet --connections 1 --duration 1s
cert create new --nodes a.example
cert node new b.example
cert client new worker
cert admin new ben
cert kubernetes-secret new/client-worker worker
cert list new
cert add-ca new
cert renew new
cert drop-old-ca new
"""
#: The commands that write no JSON, the settings, or the result of `node list`.
WITHOUT_OWN_KEYS = {
    "serve",
    "gateway",
    "completion",
    "crontab",
    "settings list",
    "settings set",
    "node promote",
    "node remove",
    "node replace",
}


def sources(*patterns):
    return "\n".join(path.read_text() for pattern in patterns for path in TOP.glob(pattern) if not path.stem.endswith("_test"))


FLAG_HEADING = re.compile(r"(?:Flags|(\w+) flags):$", re.MULTILINE)


def rows(text):
    """The pairs in the lists of a help text. A further line of a pair is indented to its second column."""
    return re.findall(r"^  (\S+(?: \S+)*)  +(\S.*)", re.sub(r"\n {8,}", " ", text), re.MULTILINE)


def command_names(cluster):
    return [name for name, _ in rows(cluster.admin.table("help"))]


def flags_of(help_text):
    return [row for paragraph in help_text.split("\n\n") if FLAG_HEADING.match(paragraph) for row in rows(paragraph)]


def commands(cluster):
    for name in command_names(cluster):
        text = cluster.admin.table(*name.split(), "--help")
        yield f"{name}: {text.splitlines()[0].removeprefix('Usage: ')}"
        for flag, meaning in flags_of(text):
            yield f"{name}: {flag}{''.join(re.findall(r' [(]default.*[)]', meaning))}"


def variables(cluster):
    """A program cannot be asked which variables it reads, so most come from the strings in the code."""
    code = sources(
        "Sources/**/*.swift", "Tools/clients/go/*.go", "Tools/clients/*/leasehold/**/*.py", "Tools/clients/*/src/**/*.ts"
    )
    yield from (name for name in re.findall(r'[".](LEASE(?:HOLD)?_[A-Z_]*[A-Z])\b', code) if not name.endswith("_FOR_TESTS"))
    for name in ("serve", "gateway"):
        flags = {flag.split()[0][2:] for flag, _ in flags_of(cluster.admin.table(name, "--help"))}
        yield from (f"LEASEHOLD_SERVE_{flag.upper().replace('-', '_')}" for flag in flags - {"check", "help", "output"})


def settings(cluster):
    for name, value in cluster.admin.value(None, "settings", "list").items():
        yield f"{name} = {value}"


def error_table():
    """A unit test keeps this file equal to `ErrorCode`."""
    return json.loads((TESTS / "conformance/errors.json").read_text())


def error_codes(_):
    for error in error_table():
        yield f"{error.pop('code')} ({', '.join(f'{key} {value}' for key, value in error.items() if value)})"


def exit_statuses(_):
    """The manual also has those that belong to no error code."""
    yield from (str(error["exit_status"]) for error in error_table() if error["exit_status"])
    yield from re.findall(r"^\| (\d+) \|", (TOP / "Tools/manual/reference/error-codes.md").read_text(), re.MULTILINE)


def get(cluster, path):
    return Caller(cluster.leader().http_address, tls=cluster.identity).get(path)


def metrics(cluster):
    """A node serves some metrics and labels only after an event, such as a snapshot. The code has them all."""
    wait_for(lambda: "leasehold_raft_term" in get(cluster, "/metrics"), 30, "the metrics of the replica")
    found = dict(re.findall(r"# TYPE (\w+) (\w+)", get(cluster, "/metrics")))
    call = r'\badd(Gauge|Counter|Histogram)s?\(\s*"(\w+)",(?:\s*"[^"]*",\s*(?:by: |\w+, label: \()"(\w+)")?'
    for kind, name, label in re.findall(call, sources("Sources/**/*.swift")):
        found[name] = kind.lower() + (f" by {label}" if label else "")
    for name, label in re.findall(r"^(\w+)(?<!_bucket)\{(\w+)=", get(cluster, "/metrics"), re.MULTILINE):
        assert found[name].endswith(f" by {label}"), f"the label {label} of {name} was not found in the code"
    return (f"{name} ({kind})" for name, kind in found.items())


def key_paths(value, path=""):
    if isinstance(value, list):
        yield from (found for element in value for found in key_paths(element, f"{path}[]"))
    elif isinstance(value, dict):
        for key, member in value.items():
            yield f"{path}.{key}"
            # Whether there are any depends on the machine. The schemas of HTTP have their keys.
            if key != "problems":
                yield from key_paths(member, f"{path}.{key}")


def prepare_session(cluster):
    """Creates a group, and a job with a success, a failure, a holder and a waiter. Returns the values for the commands."""
    line, node = cluster.admin, cluster.leader()
    write_rules(cluster.stage, "client/* hold\n")
    processes.start([line.binary, *"run group --partitions 1 --ttl 10m -- sleep 600".split()], env=line.environment)
    wait_for(lambda: line.value(None, "list", "group/0"), 30, "an owner of the partition")
    wait_for(lambda: line.value(None, "status")["automation"], 30, "a state of the automation")
    for occurrence, program in (("done", "true"), ("failed", "false")):
        line.run("run", "job", "--once-for", occurrence, "--", program)
    caller = Caller(node.http_address, tls=cluster.identity)
    first, second = (caller.post("acquire", status, name="job", ttl="10m", wait="10m", block=False) for status in (200, 202))
    return {"first": first["claim"], "second": second["claim"], "address": node.client_address}


def command_results(cluster):
    names, values = command_names(cluster), prepare_session(cluster)
    missing = set(names) - WITHOUT_OWN_KEYS
    for command in SESSION.strip().splitlines():
        (name,) = (name for name in names if f"{command} ".startswith(f"{name} "))
        missing.discard(name)
        words = [cluster.binary, "-o", "json", *command.removesuffix("&").format(**values).split()]
        process = processes.start(words, stdout=subprocess.PIPE, env=cluster.admin.environment, cwd=cluster.stage.directory)
        output = process.stdout.readline() if command.endswith("&") else process.communicate()[0]
        assert output and not process.returncode, f"{command} has failed"
        result = json.loads(output)
        if name in ("acquire", "credential create"):
            values |= result
        if name == "dev":
            process.terminate()
            process.communicate()
        name += "".join(re.findall(" --records| --holders", command))
        yield from (f"{name}: {path}" for path in key_paths(result))
    assert not missing, "add these commands to SESSION"


def schema_lines(subject, schema, note=""):
    """Yields a line for the schema, and one for each of its keys and values."""
    rest = {key: value for key, value in schema.items() if key not in ("description", "title", "example", "examples")}
    required = rest.pop("required", []) if "properties" in rest else []
    for key, member in rest.pop("properties", {}).items():
        yield from schema_lines(f"{subject}.{key}", member, "" if key in required else " (optional)")
    for key in ("oneOf", "anyOf", "allOf"):
        alternatives, null = rest.pop(key, []), {"type": "null"}
        for alternative in (each for each in alternatives if each != null):
            yield from schema_lines(subject, alternative, " or null" * (null in alternatives) + note)
    if "items" in rest:
        yield from schema_lines(f"{subject}[]", rest.pop("items"))
    yield from (f"{subject} = {json.dumps(value)}" for value in rest.pop("enum", []) + rest.pop("x-extensible-enum", []))
    kind = rest.pop("type", None) or rest.pop("$ref", "").split("/")[-1]
    traits = [kind if isinstance(kind, str) else " or ".join(kind), *(f"{key} {json.dumps(rest[key])}" for key in sorted(rest))]
    if any(traits):
        yield f"{subject} {', '.join(filter(None, traits))}{note}"


def message_lines(subject, message):
    """The lines of a request's body, or of a response."""
    if "content" not in message:
        yield f"{subject} {message.get('$ref', 'empty').split('/')[-1]}"
    for media_type, content in message.get("content", {}).items():
        yield from schema_lines(
            f"{subject} {media_type}".removesuffix(" application/json"), content.get("schema") or {"type": "any"}
        )
    yield from (f"{subject} header {name}" for name in message.get("headers", {}))


def routes(cluster):
    description = get(cluster, API + "openapi.json")
    for path, operations in description["paths"].items():
        for method, operation in operations.items():
            route = f"{method.upper()} {path}"
            yield f"{route}: operation {operation['operationId']}"
            for parameter in operation.get("parameters", []):
                if "$ref" in parameter:
                    parameter = description["components"]["parameters"][parameter["$ref"].split("/")[-1]]
                note = "" if parameter.get("required") else " (optional)"
                yield from schema_lines(f"{route}: {parameter['in']} {parameter['name']}", parameter["schema"], note)
            if "requestBody" in operation:
                yield from message_lines(f"{route}: body", operation["requestBody"])
            for status, response in operation["responses"].items():
                yield from message_lines(f"{route}: response {status}", response)


def schemas(cluster):
    for name, schema in get(cluster, API + "openapi.json")["components"]["schemas"].items():
        yield from schema_lines(f"{name}: ", schema)

"""Input as people give it: the same result as clean input, or an error that names the cause and changes nothing."""

import gzip
import os
import pathlib
import select
import shutil
import subprocess

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import API, Caller, start_http
from harness.secure_cluster import SecureCluster
from harness.timing import wait_for
from harness.tls import create

CHECK = ("serve", "--check", "--nodes", "127.0.0.1")


@pytest.fixture(scope="module")
def admin(module_stage):
    cluster = SecureCluster(module_stage, nodes=1)
    cluster.start()
    return cluster.admin


def shell(line, script, directory=None):
    """Runs a script of Bash in which `leasehold` is the command line."""
    words = ["bash", "-c", f'leasehold() {{ "$0" "$@"; }}; {script}', line.binary]
    return subprocess.run(words, env=line.environment, cwd=directory, capture_output=True, text=True, timeout=60, check=False)


def refusal(line, *words):
    return line.failure(64, "usage", *words)["message"]


def prefixes(admin):
    return [rule["prefix"] for rule in admin.value(None, "rule", "list")["rules"]]


PIPES = {"dash": "{0} | {1} -", "stdin": "{0} | {1} /dev/stdin", "substitution": "{1} <({0})"}


@pytest.mark.parametrize("form", PIPES)
def test_rules_and_records_are_read_from_a_pipe(admin, form):
    rules = f"{{ echo client/a hold first/; echo client/a hold {form}/; }}"
    assert shell(admin, PIPES[form].format(rules, "leasehold rule set")).returncode == 0
    assert prefixes(admin) == ["first/", f"{form}/"]
    assert shell(admin, PIPES[form].format("printf 4712", f"leasehold record put {form} --if-version 0 --file")).returncode == 0
    assert admin.run("record", "get", form, "--raw")[1] == "4712"


def test_mistakes_leave_the_rules_as_they_are(admin):
    assert shell(admin, "echo client/a hold kept/ | leasehold rule set -").returncode == 0
    for script, status, cause in [
        ("false | leasehold rule set -", 69, "standard input contains no rules"),
        ("echo 'client/a hold a/ # billing' | leasehold rule set -", 64, "line 1: a comment needs a line of its own"),
        ('leasehold rule add client/b hold "$UNSET"', 64, "PREFIX is empty"),
        ("leasehold rule set /dev/zero", 64, "limit of 1 MiB"),
    ]:
        result = shell(admin, script)
        assert result.returncode == status and cause in result.stderr, result
        assert prefixes(admin) == ["kept/"]
    assert "one rule each" in shell(admin, "echo client/a hold a/ b/ | leasehold rule set -").stderr
    assert shell(admin, "leasehold rule set --force /dev/null").returncode == 0
    assert prefixes(admin) == []


@pytest.mark.parametrize("form", PIPES)
def test_empty_pipe_leaves_the_record_as_it_is(admin, form):
    name = f"kept-{form}"
    version = admin.value(None, "record", "put", name, "4711", "--if-version", "0")["version"]
    result = shell(admin, PIPES[form].format("false", f"leasehold record put {name} --if-version {version} --file"))
    assert result.returncode == 64 and 'give "" as TEXT' in result.stderr, result
    assert admin.run("record", "get", name, "--raw")[1] == "4711"
    admin.value(None, "record", "put", name, "", "--if-version", version)
    assert admin.run("record", "get", name, "--raw")[:2] == (0, "")


def test_dash_as_text_leaves_the_record_as_it_is(admin):
    version = admin.value(None, "record", "put", "checkpoint", "4711", "--if-version", "0")["version"]
    assert "--file -" in refusal(admin, "record", "put", "checkpoint", "-", "--if-version", version)
    assert admin.run("record", "get", "checkpoint", "--raw")[1] == "4711"


def test_nonblocking_pipe_is_read_to_its_end(admin):
    reader, writer = os.pipe()
    os.set_blocking(reader, False)
    words = [admin.binary, "record", "put", "slow", "--if-version", "0", "--file", "-"]
    process = processes.start(words, env=admin.environment, stdin=reader)
    os.write(writer, b"47")
    wait_for(lambda: not select.select([reader], [], [], 0)[0], 30, "the first read")
    with pytest.raises(subprocess.TimeoutExpired):
        process.wait(0.2)
    os.write(writer, b"12")
    os.close(writer)
    os.close(reader)
    assert process.wait(30) == 0
    assert admin.run("record", "get", "slow", "--raw")[1] == "4712"


@pytest.mark.parametrize("form", PIPES)
def test_backup_is_read_from_a_pipe(stage, admin, form):
    admin.value(None, "backup", "save", f"{stage.directory}/saved")
    restore = f"leasehold backup restore --data new --nodes {Cluster(stage, 'new', nodes=1).endpoints} --drop rules"
    for command in ("leasehold backup inspect", restore):
        result = shell(admin, PIPES[form].format("cat saved", command), stage.directory)
        assert result.returncode == 0 and "cluster" in result.stdout, result


@pytest.mark.parametrize("form", ["{}", "{}\r", '"{}"', "\ufeff{}"])
def test_secret_in_place_of_a_path_is_not_repeated(admin, form):
    secret = "x" * 43
    value = form.format(f"leasehold_{secret}")
    with_variable = CommandLine(admin.binary, admin.environment["LEASEHOLD_ENDPOINTS"], LEASEHOLD_CREDENTIAL_FILE=value)
    for status, _, error in (admin.run("list", "--credential-file", value), with_variable.run("list")):
        assert status != 0 and "looks like a credential" in error and secret not in error, error


@pytest.mark.parametrize(
    ("name", "value", "cause"),
    [
        ("audit", "no", "to turn this off"),
        ("audit", "OFF", "to turn this off"),
        ("audit", "true", "to turn this on"),
        ("audit", "-", "not as standard output"),
        ("backup-dir", "no", "to turn this off"),
        ("backup-dir", "s3://bucket/x", "is a URL"),
        ("tls", "/x/https://a", "is a URL"),
        ("listen-client", "unix:~/s", "tilde"),
        ("data", "/x/$USER/y", "variable"),
        ("data", "/x/a-${user}", "variable"),
        ("data", "/x/a-$USER", "variable"),
    ],
)
def test_value_that_is_not_meant_as_a_path_is_refused(stage, name, value, cause):
    line, file = CommandLine(stage.binary, ""), pathlib.Path(stage.directory, "conf")
    file.write_text(f"{name} = {value}")
    assert cause in refusal(line, *CHECK, f"--{name}={value}")
    assert cause in refusal(line, *CHECK, "--config", str(file))


@pytest.mark.parametrize(("name", "value"), [("backup-dir", "nas:/export"), ("audit", "stdout"), ("data", "%S/leasehold")])
def test_setting_with_a_relative_path_needs_its_dot(stage, name, value):
    file, variable = pathlib.Path(stage.directory, "conf"), "LEASEHOLD_SERVE_" + name.upper().replace("-", "_")
    file.write_text(f"{name} = {value}")
    advice = f"begins with /, ./ or ../, not <{value}>"
    assert advice in refusal(CommandLine(stage.binary, ""), *CHECK, "--config", str(file))
    assert advice in refusal(CommandLine(stage.binary, "", **{variable: value}), *CHECK)
    result = shell(CommandLine(stage.binary, "", **{variable: f"./{value}"}), f"leasehold {' '.join(CHECK)}", stage.directory)
    assert result.returncode == 0, result


def test_backup_is_not_saved_to_a_url(stage, admin):
    os.makedirs(f"{stage.directory}/s3:/bucket")
    result = shell(admin, "leasehold backup save s3://bucket/x", stage.directory)
    assert result.returncode == 64 and "is a URL" in result.stderr, result


def test_path_may_resemble_a_mistake(stage):
    words = "leasehold serve --check --nodes 127.0.0.1 --data 'c$/a~' --audit ./no --listen-http off"
    result = shell(CommandLine(stage.binary, ""), words, stage.directory)
    assert result.returncode == 0, result


def test_endless_record_is_refused(admin):
    assert "(too_large)" in shell(admin, "yes | leasehold record put a --if-version 0 --file -").stderr


def test_only_a_node_refuses_its_configuration_from_a_pipe(admin):
    settings = "<(echo nodes = $LEASEHOLD_ENDPOINTS)"
    assert "cannot be a pipe" in shell(admin, f"leasehold serve --check --config {settings}").stderr
    result = shell(admin, f"leasehold status --config {settings}")
    assert "leader" in result.stdout, result


@pytest.mark.parametrize("setting", ["data = '/srv/a'", "data = ~/a", "backup-dir = ~/a", "audit = off"])
def test_node_creates_nothing_for_a_mistyped_path(stage, setting):
    directory = pathlib.Path(stage.directory, "working")
    directory.mkdir()
    pathlib.Path(stage.directory, "conf").write_text(setting)
    for flag in ("--check", ""):
        result = shell(CommandLine(stage.binary, ""), f"leasehold serve {flag} --nodes 127.0.0.1 --config ../conf", directory)
        assert result.returncode == 64 and f"<{setting.split(' = ')[1]}>" in result.stderr, result
    assert list(directory.iterdir()) == []


def test_tilde_that_the_shell_leaves_is_refused(stage):
    for words in ("serve --check --nodes 127.0.0.1 --data=~/a", "cert create '~/certs' --nodes a"):
        result = shell(CommandLine(stage.binary, ""), f"leasehold {words}", stage.directory)
        assert result.returncode == 64 and "tilde" in result.stderr, result
    assert not os.path.exists(f"{stage.directory}/~")


@pytest.mark.parametrize("name", ["DATA_DIR", "STORAGE", "HTTP_PORT"])
def test_unknown_variable_of_a_node_is_refused(binary, name):
    message = refusal(CommandLine(binary, "", **{f"LEASEHOLD_SERVE_{name}": "1"}), *CHECK, "--data", "a")
    assert f"unknown variable LEASEHOLD_SERVE_{name}" in message and "/var/lib/leasehold" in message


def test_variables_of_a_kubernetes_service_are_no_mistake(stage):
    values = {"PORT": "tcp://10.0.0.1:80", "PORT_80_TCP_PORT": "80", "SERVICE_HOST": "10.0.0.1", "SERVICE_PORT": "80"}
    line = CommandLine(stage.binary, "", **{f"LEASEHOLD_SERVE_{name}": value for name, value in values.items()})
    assert line.run(*CHECK, "--data", stage.directory)[0] == 0


def test_lists_of_hosts_may_have_spaces(stage):
    cluster = start_http(stage, http_host="a.example, b.example.")
    for host, status in [("a.example.", 200), ("b.example", 200), ("c.example", 421)]:
        assert Caller(cluster.nodes[1].http_address).ask("GET", API + "leases", Host=host)[0] == status
    folder = create(stage, "certs", "--nodes", "a.example, b.example", "--host", "c.example, d.example")
    assert "DNS:d.example" in processes.run(f"openssl x509 -text -in {folder}/node-b.example/tls.crt".split(), 10)[1]


@pytest.mark.parametrize("entry", ["http://b.example", "b.example:80", "b c", "*.example", ""])
def test_http_host_that_cannot_match_is_refused(binary, entry):
    assert f"not '{entry}'" in refusal(CommandLine(binary, ""), *CHECK, "--http-host", f"a.example,{entry}")


def test_node_accepts_64_authorities(stage):
    folder = f"{create(stage, 'certs')}/node-127.0.0.1"
    path, line = pathlib.Path(folder, "ca.crt"), CommandLine(stage.binary, "")
    own, other = path.read_text(), pathlib.Path(create(stage, "other"), "ca.crt").read_text()
    words = (*CHECK, "--data", stage.directory, "--tls", folder)
    path.write_text(other * 63 + own)
    assert line.run(*words)[0] == 0
    path.write_text(other * 64 + own)
    assert "65 certificates, and a server accepts at most 64" in line.failure(78, "certificate_invalid", *words)["message"]


def test_json_body_may_have_a_byte_order_mark(stage):
    url = f"http://{start_http(stage).nodes[1].http_address}{API}acquire"
    body = '\ufeff{"name": "a", "ttl": "15s"}'
    assert '"token"' in processes.run(["curl", "-s", "--noproxy", "*", "--data-binary", body, url], 10)[1]


def test_empty_path_of_the_audit_log_is_refused(binary):
    assert "--audit needs a file" in refusal(CommandLine(binary, ""), *CHECK, "--audit", "")


def test_system_error_names_its_path(admin):
    assert "/proc/leasehold-" in shell(admin, "TMPDIR=/proc leasehold run a --record -- true").stderr


def test_compressed_backup_and_encrypted_key_are_explained(stage, admin):
    path = pathlib.Path(stage.directory, "backup")
    admin.value(None, "backup", "save", str(path))
    path.write_bytes(gzip.compress(path.read_bytes()))
    assert "compressed" in admin.failure(65, "corrupt", "backup", "inspect", str(path))["message"]
    folder = create(stage, "locked")
    assert processes.run(f"openssl pkcs8 -topk8 -passout pass:abcd -in {folder}/ca.key -out {folder}/key".split(), 10)[0] == 0
    shutil.move(f"{folder}/key", f"{folder}/ca.key")
    message = admin.failure(78, "certificate_invalid", "cert", "client", folder, "worker")["message"]
    assert f"{folder}/ca.key" in message and "encrypted" in message


@pytest.mark.parametrize("key", ["note", "by"])
def test_revocation_with_a_line_break_names_the_text(stage, key):
    cluster = start_http(stage)
    line = CommandLine(stage.binary, cluster.endpoints)
    line.value(None, "acquire", "a")
    assert f"--{key} takes up to 255 bytes without line breaks" in refusal(line, "revoke", "a", f"--{key}", "a\nb")
    body = f'{{"name": "a", "{key}": "a\\tb"}}'
    url = f"http://{cluster.nodes[1].http_address}{API}revoke"
    assert f"'{key}' takes up to 255 bytes" in processes.run(["curl", "-s", "--noproxy", "*", "-d", body, url], 10)[1]


def test_quota_beyond_the_limit_is_refused_without_waiting(stage):
    cluster = Cluster(stage, "quotas", nodes=1)
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    for number in range(64):
        line.value(None, "quota", "set", f"{number}/", "1")
    assert "already 64 quotas" in line.run("quota", "set", "last/", "1", "--timeout", "1h")[2]
    line.value(None, "quota", "set", "0/", "2")

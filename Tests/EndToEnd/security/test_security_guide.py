"""The commands that the page "Secure a cluster" and `dev --tls` print."""

import os
import re
import shlex
import shutil

import pytest

from harness import processes
from harness.access import set_rules
from harness.certificates import AUTHORITY, issue, refusal_of_proxy
from harness.cluster import Cluster
from harness.command_line import CommandLine, Dev
from harness.declared import DeclaredCluster
from harness.examples import example
from harness.ports import free_base
from harness.secure_cluster import SecureCluster
from harness.timing import wait_for
from harness.tls import create, log_lines, reload_files


@pytest.fixture(autouse=True)
def installed_program(stage):
    os.makedirs(f"{stage.directory}/bin")
    os.symlink(stage.binary, f"{stage.directory}/bin/leasehold")


def shell(stage, script, **variables):
    """Runs commands in the directory of the test. All must succeed. Returns their output."""
    environment = os.environ | {"PATH": f"{stage.directory}/bin:{os.environ['PATH']}", "LEASEHOLD_TLS": ""} | variables
    status, output, error = processes.run(["bash", "-ec", script], 30, env=environment, cwd=stage.directory)
    assert status == 0, f"exit status of {script!r} ({error.strip()})"
    return output


def test_guide_secures_a_cluster_and_gives_a_client_a_rule_and_a_credential(stage):
    """A folder stands for each machine."""
    certify, copy, serve, init = (line.split("#")[0].strip() for line in example("tls-setup").splitlines())
    cluster = DeclaredCluster(stage, machines=3)
    hosts = {f"{letter}.example": node.host for letter, node in zip("abc", cluster.declared)}
    shell(stage, certify.replace(",".join(hosts), ",".join(hosts.values())))
    cluster.identity = f"{stage.directory}/certs/admin-ana"
    for node in cluster.nodes.values():
        machine = f"{stage.directory}/machine-{node.id}"
        os.makedirs(f"{machine}/etc/leasehold")
        # Without a host, scp copies like cp.
        shell(stage, re.sub(r"^scp(.*) \S+:", rf"cp\1 {machine}", copy.replace("a.example", node.host)))
        found = re.fullmatch(rf"leasehold serve --nodes {','.join(hosts)} --tls (\S+)", serve)
        assert found, f"unexpected command that starts a node: {serve}"
        node.start(tls=machine + found[1])
    shell(stage, init.replace(",".join(hosts), cluster.endpoints))
    cluster.ready()
    script = example("tls-admin") + example("rule-set")
    script += example("credential-create") + example("credential-use")
    shell(stage, script, LEASEHOLD_ENDPOINTS=cluster.endpoints)
    worker = CommandLine(stage.binary, cluster.endpoints, LEASEHOLD_TLS=f"{stage.directory}/certs/client-worker")
    claim = worker.value(None, "get", "jobs/nightly")["holders"][0]["claim"]
    assert worker.value(None, "release", "jobs/nightly", "--claim", claim)["released"] is True, "release by its owner"
    worker.failure(77, "denied", "acquire", "services/a")


def test_guide_grants_rights_and_blocks_a_client(stage):
    cluster = SecureCluster(stage, nodes=1, rule=None)
    cluster.start()
    variables = {"LEASEHOLD_ENDPOINTS": cluster.endpoints, "LEASEHOLD_TLS": cluster.identity}
    worker, web, tenant = (cluster.line(cluster.client_identity(name)) for name in ("worker", "web-1", "tenant"))
    shell(stage, example("rule-add"), **variables)
    worker.table("acquire", "jobs/a")

    set_rules(stage, cluster.admin, example("rules-file") + "client/tenant read\n")
    web.table("get", "services/a")
    web.failure(77, "denied", "acquire", "services/a")

    tenant.table("get", "a")
    shell(stage, example("rule-block"), **variables)
    assert tenant.run("get", "a")[0] == 77


def test_guide_creates_certificates_with_openssl(stage):
    create(stage, "certs")
    root = issue(stage, "company", None, AUTHORITY)
    shell(stage, f"cp {root}/tls.crt root.crt; cp {root}/tls.key root.key")
    shell(stage, example("company-ca").replace("10.0.0.1", "127.0.0.1"))
    # OpenSSL 3 adds key identifiers unasked, so only the text shows that OpenSSL 4 would add them.
    assert example("company-ca").count("authorityKeyIdentifier=") == 2 and "subjectKeyIdentifier=" in example("company-ca")
    shell(stage, "openssl verify -x509_strict -partial_chain -CAfile ca.crt node-127.0.0.1/tls.crt client-worker/tls.crt")
    cluster = Cluster(stage, "own", nodes=1, identity=f"{stage.directory}/admin-ana", tls=f"{stage.directory}/node-{{host}}")
    cluster.start()
    shell(stage, "leasehold acquire a --ttl 15s --tls client-worker", LEASEHOLD_ENDPOINTS=cluster.endpoints)


def test_guide_creates_certificates_for_names(stage):
    shell(stage, example("cert-per-name"))
    assert all(os.path.exists(f"{stage.directory}/certs/node-{name}.example/tls.key") for name in "abcd"), "a folder is missing"


def test_guide_revokes_the_certificate_for_any_node(stage):
    """The node reads the folder that the Secret is made of."""

    def run(script):
        assert "kind: Secret" in shell(stage, script.replace("| kubectl apply -f -", "")), f"output of {script}"

    run(example("cert-shared"))
    certs = f"{stage.directory}/certs"
    node = Cluster(stage, "any", nodes=1, identity=f"{certs}/admin-ana", tls=f"{certs}/node-any").start()
    kept = shutil.copytree(f"{certs}/node-any", f"{stage.directory}/kept")
    _, *lines = example("cert-shared-replace-ca").splitlines()
    for step in range(0, len(lines), 2):
        assert refusal_of_proxy(node, kept) is None, f"refusal of the old certificate before {lines[step]}"
        known = len(log_lines(node, "certificate_loaded"))
        run("\n".join(lines[step : step + 2]))
        reload_files(node, "certificate_loaded", known)
        shutil.copy(f"{certs}/ca.crt", kept)
    assert refusal_of_proxy(node, kept) == "authentication", "refusal of the old certificate"
    assert refusal_of_proxy(node, f"{certs}/node-any") is None, "refusal of the new certificate"


def test_dev_with_tls_prints_commands_that_work(stage):
    if not shutil.which("curl"):
        pytest.skip("needs curl")
    base = free_base()
    dev = Dev(stage.binary, 3, base, stage.directory, "--port", str(base + 1), "--tls", f"{stage.directory}/dev-certs")
    wait_for(lambda: dev.find("^Ctrl-C"), 20, "the commands that dev prints")
    commands = [line.strip() for line in dev.lines if line.startswith("  ")]
    assert commands[0].startswith("export LEASEHOLD_TLS="), f"dev does not print the variable: {dev.lines}"
    # The path of the program is relative to the directory in which dev was started.
    shell(stage, "\n".join([f"cd {shlex.quote(os.getcwd())}", *commands]))
    output = shell(stage, f"{commands[0]}\nleasehold list", LEASEHOLD_ENDPOINTS=dev.endpoints)
    assert "jobs/nightly" in output and "jobs/http" in output, f"the commands have acquired only {output}"
    script = "leasehold cert client dev-certs worker; leasehold acquire a --ttl 15s --tls dev-certs/client-worker"
    shell(stage, script, LEASEHOLD_ENDPOINTS=dev.endpoints)
    CommandLine(stage.binary, dev.endpoints, LEASEHOLD_TLS="").failure(78, "tls_required", "list")
    dev.stop()

"""The examples of the pages about HTTP, Consul and the Kubernetes Lease API, as printed. They need the default ports."""

import os
import pathlib
import re
import sys

import pytest

from harness import packages, processes
from harness.command_line import Dev
from harness.deployment import succeed
from harness.examples import example
from harness.timing import wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(600)]


@pytest.fixture(scope="module")
def tools(binary):
    """The variables that find the programs and libraries. A download must happen outside the network namespace."""
    programs = [os.path.dirname(binary), os.path.dirname(packages.consul_program()), f"{packages.installed('kubectl')}/bin"]
    modules = [str(packages.installed(name)) for name in ("kubectl", "py-consul", "kubernetes-python")]
    return {"PATH": ":".join([*programs, os.defpath]), "PYTHONPATH": ":".join(modules)}


class Terminal:
    """The shell of a reader who runs `dev`, and is its administrator."""

    def __init__(self, stage, tools, tls=False):
        self.home = pathlib.Path(stage.directory)
        Dev(stage.binary, 3, 7400, stage.directory, *(["--tls", f"{self.home}/certs"] if tls else []))
        self.options = {"cwd": self.home, "env": tools | {"HOME": stage.directory}}
        if tls:
            self.run("leasehold cert admin certs ana")
            self.options["env"]["LEASEHOLD_TLS"] = "certs/admin-ana"

    def run(self, script):
        return succeed(["bash", "-ec", script], **self.options)

    def run_with_gateway(self, script):
        """Leaves the gateway of a script running. A person types the next command when it is ready."""
        before, gateway, after = re.split(r"(leasehold gateway .*) &\n", script)
        self.run(before)
        processes.start(gateway.split(), **self.options)
        probe = f"curl -fsk {'https' if '--tls' in gateway else 'http'}://127.0.0.1:8500/readyz || true"
        wait_for(lambda: self.run(probe), 60, "the gateway", interval=0.1)
        return self.run(after)


def test_consul_clients_hold_locks(tools, namespace, stage):
    terminal = Terminal(stage, tools)
    assert "I hold the lock\nI hold a slot\n" in terminal.run_with_gateway(example("consul-lock"))
    assert terminal.run(example("consul-curl")).count("true") == 2
    assert "leading with token" in succeed([sys.executable, "-Bc", example("consul-python")], **terminal.options)
    assert re.search(r"LockIndex +\d{16}", terminal.run(example("consul-token")))
    holder = processes.start(["consul", "lock", "jobs/nightly", "touch held; exec sleep 600"], **terminal.options)
    wait_for((terminal.home / "held").exists, 60, "the lock")
    assert "consul-session/" in terminal.run(example("consul-revoke"))
    wait_for(lambda: holder.poll() is not None, 60, "the end of the holder")


def test_kubernetes_clients_hold_leases(tools, namespace, stage):
    terminal = Terminal(stage, tools)
    setup = example("lease-api-context")
    output = terminal.run(setup + example("lease-api-apply") + example("lease-api-token"))
    terminal.run(f"leasehold check k8s/default/nightly --token {output.split()[-1]}")
    terminal.run(example("lease-api-revoke"))
    assert "worker-1" not in terminal.run(setup + "kubectl get lease nightly")
    log = terminal.home / "elector.log"
    with open(log, "wb") as file:
        processes.start([sys.executable, "-Buc", example("lease-api-python")], stdout=file, **terminal.options)
    token = wait_for(lambda: re.search(r"token (\d+)\n", log.read_text()), 120, "the leader")[1]
    terminal.run(f"leasehold check k8s/default/reports --token {token}")


def test_clients_are_accepted_with_their_credentials(tools, namespace, stage):
    terminal = Terminal(stage, tools, tls=True)
    (terminal.home / "rules").write_text(example("consul-rules"))
    assert "I hold the lock" in terminal.run_with_gateway(example("consul-credential"))
    assert re.search(r'"leases": \[.*"jobs/cleanup"', terminal.run(example("http-credential")))
    script = example("lease-api-context") + example("lease-api-tls") + example("lease-api-apply")
    assert "worker-1" in terminal.run(script)

"""Rule 4 in Node.js: a thread renews the leases of work that blocks the event loop, and never lets two holders overlap."""

import json
import os
import pathlib
import shutil
import signal
import sys
import time

import pytest

from harness import libraries, packages, processes
from harness.access import new_credential
from harness.conformance import Lab
from harness.driver import TIMEOUT
from harness.gateway import SecureCluster, start_http
from harness.paths import PROGRAMS
from harness.shifted_clocks import ShiftedClocks
from harness.timing import wait_for
from harness.tls import create

TTL = 3
#: More steps than any test has time for.
ENDLESS = 100_000
nightly = pytest.mark.nightly


class Program:
    """A run of typescript-blocking.mjs. `command` replaces the arguments of `node` that name the program."""

    def __init__(self, lab, addresses=None, command=("main.mjs",), prefix=(), variables=None, nodejs=20, **options):
        variables = variables or {}
        scheme = "https" if "LEASEHOLD_TLS" in variables else "http"
        endpoints = ",".join(f"{scheme}://{address}" for address in addresses or lab.addresses())
        settings = {"name": lab.name, "steps": ENDLESS, "stepSeconds": 0.05, "verb": "withLease", "ttlMs": TTL * 1000} | options
        self._output = pathlib.Path(lab.stage.directory, f"events-{time.monotonic_ns()}")
        with self._output.open("wb") as output:
            self.process = processes.start(
                [*prefix, packages.nodejs_program(nodejs), *command, json.dumps(settings)],
                stdout=output,
                cwd=lab.stage.directory,
                env=os.environ | {"LEASEHOLD_ENDPOINTS": endpoints} | variables,
            )

    def events(self, kind):
        # The last line can be incomplete.
        return [event for event in map(json.loads, self._output.read_text().split("\n")[:-1]) if event["event"] == kind]

    def wait_for(self, kind):
        return wait_for(lambda: self.events(kind), TIMEOUT, f"the event {kind}", interval=0.05)[0]

    @property
    def valid_at(self):
        return max((event["time"] for event in self.events("valid")), default=0)

    def check_held(self, seconds):
        end = time.monotonic() + seconds
        wait_for(lambda: self.valid_at > end or self.events("done"), seconds + TIMEOUT, "a step", interval=0.05)
        assert not self.events("done"), f"the work has ended: {self.events('done')}"

    def error(self):
        """Waits until the process has ended by itself, and returns the reason of its loss, or None."""
        assert self.process.wait(TIMEOUT) == 0
        return self.wait_for("done").get("error")

    def check_succeeded(self):
        assert (self.error(), self.events("warning")) == (None, [])


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_http(module_stage)


@pytest.fixture
def lab(stage, shared_cluster):
    shutil.copytree(libraries.node_modules(), f"{stage.directory}/node_modules")
    shutil.copy(PROGRAMS / "typescript-blocking.mjs", f"{stage.directory}/main.mjs")
    lab = Lab(stage, libraries.library("typescript"), lambda: shared_cluster)
    yield lab
    lab.close()


def start_with_rival(lab, *arguments, **options):
    """Returns a holder whose lease has outlived its first validity in a blocked event loop, and the next holder."""
    holder = Program(lab, *arguments, **options)
    holder.wait_for("started")
    rival = Program(lab, steps=0)
    holder.check_held(TTL + 0.5)
    lab.wait_for_claims(1, 1)
    return holder, rival


def check_handover(holder, rival):
    started_at = rival.wait_for("started")["time"]
    holder.process.wait(TIMEOUT)
    assert holder.valid_at < started_at, "a check has succeeded after the next holder had started"


@pytest.mark.parametrize("verb", ["runJob", pytest.param("acquire", marks=nightly)])
def test_step_longer_than_the_ttl_keeps_the_lease(lab, verb):
    Program(lab, verb=verb, steps=1, stepSeconds=TTL + 0.5).check_succeeded()
    assert lab.end_reasons() == ["released"]


@nightly
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces ulimit -v")
def test_thread_starts_in_a_limited_address_space(lab):
    prefix = ["sh", "-c", 'ulimit -v 1200000 && exec "$@"', "sh"]
    Program(lab, prefix=prefix, steps=1, stepSeconds=TTL + 1).check_succeeded()


@nightly
def test_thread_uses_the_certificate_of_the_client(lab):
    lab.cluster = SecureCluster(lab.stage)
    identity = shutil.copytree(lab.cluster.identity, f"{lab.stage.directory}/identity")
    holder = Program(lab, variables={"LEASEHOLD_TLS": identity}, steps=1, stepSeconds=2 * TTL)
    holder.wait_for("started")
    # The thread has not connected yet, so it needs the files that the event loop has last read.
    os.remove(f"{identity}/tls.key")
    assert holder.error() is None


@nightly
def test_thread_uses_the_current_credential(lab):
    lab.cluster = SecureCluster(lab.stage)
    file = pathlib.Path(lab.stage.directory, "credential")
    old, secret = new_credential(lab.cluster.admin)
    file.write_text(secret)
    holder = Program(lab, variables={"LEASEHOLD_TLS": lab.cluster.trust, "LEASEHOLD_CREDENTIAL_FILE": str(file)})
    holder.check_held(TTL)
    file.write_text(new_credential(lab.cluster.admin)[1])
    lab.cluster.admin.value(None, "credential", "revoke", old)
    holder.check_held(2 * TTL)


#: The ways to trust a CA: the oldest tested Node.js, its flags, variables and options. SSL_CERT_FILE is the system's store.
WAYS_TO_TRUST = {
    "extra": (20, [], {"NODE_EXTRA_CA_CERTS": "trust/ca.crt"}, {}),
    "openssl": (20, ["--use-openssl-ca"], {}, {}),
    "openssl_and_extra": (24, [], {"NODE_OPTIONS": "--use-openssl-ca", "NODE_EXTRA_CA_CERTS": "other/ca.crt"}, {}),
    "system_flag": (24, ["--use-system-ca"], {}, {}),
    "system_in_node_options": (24, [], {"NODE_OPTIONS": "--use-system-ca"}, {}),
    "system_variable": (24, [], {"NODE_USE_SYSTEM_CA": "1"}, {}),
    "replaced_before_client": (24, [], {}, {"caBeforeClient": "trust/ca.crt"}),
    "replaced_after_client": (24, [], {}, {"caAfterClient": "trust/ca.crt"}),
}


@nightly
@pytest.mark.parametrize(
    ("way", "nodejs"),
    [(way, nodejs) for way, (oldest, *_) in WAYS_TO_TRUST.items() for nodejs in (20, *packages.NEWER_NODEJS) if nodejs >= oldest],
)
def test_thread_trusts_the_cas_of_the_program(lab: Lab, way: str, nodejs: int) -> None:
    _, flags, settings, options = WAYS_TO_TRUST[way]
    lab.cluster = SecureCluster(lab.stage)
    create(lab.stage, "other", "--nodes", lab.cluster.endpoints)
    pathlib.Path(lab.stage.directory, "credential").write_text(new_credential(lab.cluster.admin)[1])
    variables = {
        "LEASEHOLD_ENDPOINTS": f"https://{lab.addresses()[0]}",
        "LEASEHOLD_CREDENTIAL_FILE": "credential",
        "NODE_EXTRA_CA_CERTS": "",
        "SSL_CERT_FILE": "trust/ca.crt",
    }
    program = Program(
        lab, command=[*flags, "main.mjs"], variables=variables | settings, nodejs=nodejs, steps=1, stepSeconds=TTL + 1, **options
    )
    program.check_succeeded()


@nightly
def test_thread_passes_dead_and_silent_endpoints(lab):
    proxies = [lab.proxy() for _ in range(3)]
    holder = Program(lab, [proxy.addresses[0] for proxy in proxies], ttlMs=2000 * TTL)
    holder.wait_for("started")
    # Each endpoint is the only good one in turn, so the thread's first choice fails at least twice.
    for _ in proxies:
        proxies[0].heal()
        proxies[1].refuse()
        proxies[2].silence()
        holder.check_held(2 * TTL + 0.5)
        proxies.append(proxies.pop(0))
    renewals = [request for proxy in proxies for request in proxy.requests if request.is_command("renew")]
    assert all(request.mentions("Leasehold-Cluster: ") for request in renewals)


@nightly
def test_next_holder_follows_a_killed_program(lab):
    holder, rival = start_with_rival(lab)
    holder.process.kill()
    check_handover(holder, rival)


@nightly
def test_frozen_program_does_not_continue(lab):
    holder, rival = start_with_rival(lab)
    holder.process.send_signal(signal.SIGSTOP)
    rival.wait_for("started")
    holder.process.send_signal(signal.SIGCONT)
    check_handover(holder, rival)
    assert holder.error() == "process_paused"


@nightly
def test_program_that_is_cut_off_stops_before_the_next_holder(lab):
    proxy = lab.proxy()
    holder, rival = start_with_rival(lab, proxy.addresses)
    proxy.silence()
    check_handover(holder, rival)
    assert holder.error() == "expired_locally"


@nightly
def test_both_threads_count_a_suspension_once(lab):
    clocks, proxy = ShiftedClocks(lab.stage), lab.proxy()
    holder = Program(lab, proxy.addresses, prefix=clocks.prefix, ttlMs=600_000)
    holder.wait_for("started")
    clocks.set(400)
    wait_for(lambda: any(request.is_command("renew") for request in proxy.requests), TIMEOUT, "the renewal")
    holder.check_held(1)
    proxy.silence()
    clocks.set(900)
    holder.check_held(1)
    clocks.set(1000)
    resumed_at = time.monotonic()
    assert holder.error() and holder.valid_at < resumed_at


@nightly
def test_endless_step_loses_its_lease_after_the_progress_timeout(lab):
    holder = Program(lab, steps=1, stepSeconds=4 * TTL, progressTimeoutMs=1000 * TTL)
    began = holder.wait_for("started")["time"]
    seconds = Program(lab, steps=0).wait_for("started")["time"] - began
    assert TTL < seconds < 3 * TTL
    assert holder.error() == "hung"


@nightly
def test_blocking_work_gets_the_added_time_of_a_revocation(lab):
    holder, rival = start_with_rival(lab)
    began = time.monotonic()
    lab.line.value(None, "revoke", lab.name, "--grace", "10s")
    assert holder.wait_for("stopping")["time"] - began < TTL
    check_handover(holder, rival)
    assert holder.error() == "revoked" and 10 - TTL - 0.5 < holder.valid_at - began < 9.5


@nightly
def test_revocation_at_once_reaches_blocking_work_in_its_added_time(lab):
    holder = Program(lab)
    holder.wait_for("started")
    lab.line.value(None, "revoke", lab.name, "--grace", "10m")
    holder.check_held(TTL + 1)
    lab.line.value(None, "revoke", lab.name, "--now")
    began = time.monotonic()
    assert holder.error() == "revoked" and holder.valid_at - began < TTL * 2 / 3


@nightly
@pytest.mark.parametrize("flags", [[], ["--minify", "--keep-names"]], ids=["plain", "minified"])
@pytest.mark.parametrize(("form", "bundle"), [("esm", "bundle.mjs"), ("cjs", "bundle.cjs")])
def test_thread_runs_in_a_bundle(lab, form, bundle, flags):
    command = [packages.system_program("esbuild", "esbuild"), "main.mjs", "--bundle", "--platform=node", f"--format={form}"]
    status, _, error = processes.run([*command, f"--outfile={bundle}", *flags], 60, cwd=lab.stage.directory)
    assert status == 0, error
    shutil.rmtree(f"{lab.stage.directory}/node_modules")
    program = Program(lab, command=[bundle], steps=1, stepSeconds=TTL + 1)
    program.check_succeeded()
    assert len(program.events("started")) == 1


@nightly
def test_thread_runs_no_preload_of_the_program(lab):
    directory = pathlib.Path(lab.stage.directory)
    preloads = ["flag.cjs", "flag.mjs", "variable.cjs", "variable.mjs"]
    for name in preloads:
        module = 'import fs from "node:fs"' if name.endswith(".mjs") else 'const fs = require("node:fs")'
        (directory / name).write_text(f'{module}; fs.appendFileSync("loaded", "{name} ");')
    command = ["--require", "./flag.cjs", "--import", "./flag.mjs", "main.mjs"]
    variables = {"NODE_OPTIONS": "--require ./variable.cjs --import ./variable.mjs"}
    Program(lab, command=command, variables=variables, steps=1, stepSeconds=TTL + 1).check_succeeded()
    assert sorted((directory / "loaded").read_text().split()) == preloads

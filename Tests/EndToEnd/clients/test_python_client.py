"""The Python client under signals, forks, full pipes and web servers. `programs/python_programs.py` has the programs."""

import concurrent.futures
import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import urllib.request

import pytest

from harness import packages, paths, processes
from harness.access import new_credential, set_rules
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import Caller, metrics_of, queue_length
from harness.ports import free_base
from harness.python_client import environment
from harness.timing import say, wait_for
from harness.tls import create

PROGRAMS = paths.PROGRAMS / "python_programs.py"
SERVERS = ["gevent==26.9.0", "gunicorn==27.0.1", "uwsgi==2.0.31"]
PAIRS = 100_000


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "plain", nodes=1, http=True)
    cluster.start()
    return cluster


@pytest.fixture
def endpoint(stage, cluster):
    """The URL of the shared node. The stage ends the programs of the test."""
    return f"http://{cluster.nodes[1].http_address}"


@pytest.fixture
def caller(cluster):
    return Caller(cluster.nodes[1].http_address)


def program(*words, before=()):
    """The command for a function of `python_programs.py`."""
    return [*before, sys.executable, "-B", str(PROGRAMS), *words]


def expect_success(process, seconds=60):
    """Waits for the end of a program that checks its own results. Returns its output."""
    output, errors = process.communicate(timeout=seconds)
    assert process.returncode == 0, f"exit status of {process.args[3:]} ({errors})"
    return output


def start_program(*words, folders=(), before=(), stderr=subprocess.PIPE):
    return processes.start(
        program(*words, before=before), stdout=subprocess.PIPE, stderr=stderr, text=True, env=environment(*folders)
    )


@contextlib.contextmanager
def pipe(state):
    """Yields the writing end of a pipe that is `full` because its reader has stalled, or `closed`."""
    reader, writer = os.pipe()
    with open(reader, "rb") as reading, open(writer, "wb"):
        if state == "closed":
            reading.close()
        else:
            os.set_blocking(writer, False)
            with contextlib.suppress(BlockingIOError):
                while True:
                    os.write(writer, bytes(4096))
            os.set_blocking(writer, True)
        yield writer


def expect_end_before_successor(cluster, name, process, statuses):
    """Waits for a lease, and expects its holder to have ended by then."""
    command = [cluster.binary, "acquire", name, "--ttl", "15s", "--wait", "20s", "--endpoints", cluster.endpoints]
    assert processes.run(command, 30)[0] == 0, f"exit status of the successor of {name}"
    assert process.poll() in statuses, f"the holder of {name} has the status {process.poll()} at the next grant"


def start_tls_node(stage):
    """Returns the cluster, its certificates and its endpoint."""
    folder = create(stage, "certs")
    cluster = Cluster(stage, "tls", nodes=1, identity=f"{folder}/admin-ana", http=True, tls=f"{folder}/node-{{host}}")
    cluster.start()
    return cluster, folder, f"https://{cluster.nodes[1].http_address}"


#: The exit statuses of `exit_process`. On a busy machine, its second timer can overtake the first.
EXITED = [79, -signal.SIGKILL]


def lose_lease(cluster, name, function, *words, stderr=None, statuses=EXITED):
    """Starts a holder, lets it lose its lease, and expects it to end before the next grant. Returns its standard error."""
    address = cluster.nodes[1].http_address
    with pipe(stderr) if stderr else contextlib.nullcontext(subprocess.PIPE) as errors:
        process = start_program(function, f"http://{address}", name, *words, stderr=errors)
        assert process.stdout.readline() == "holds\n", f"output of the holder of {name}"
        if name == "stopped":
            process.send_signal(signal.SIGSTOP)
        elif stderr:
            Caller(address).post("revoke", name=name)
        expect_end_before_successor(cluster, name, process, statuses)
        return process.stderr and process.stderr.read()


@pytest.fixture(scope="module")
def holders(cluster):
    """The futures of holders that each wait for a TTL, so they run at the same time."""
    with concurrent.futures.ThreadPoolExecutor(7) as pool:
        outliving = start_program("outlive", f"http://{cluster.nodes[1].http_address}")
        return {
            "native_call": pool.submit(lose_lease, cluster, "gil", "uninterruptible", "native"),
            "native_call_and_full_stderr": pool.submit(lose_lease, cluster, "both", "uninterruptible", "native", stderr="full"),
            "stopped": pool.submit(lose_lease, cluster, "stopped", "uninterruptible", "sleep"),
            "full_stderr": pool.submit(lose_lease, cluster, "full", "uninterruptible", "print", stderr="full"),
            "closed_stderr": pool.submit(lose_lease, cluster, "closed", "uninterruptible", "sleep", stderr="closed"),
            "sleeper": pool.submit(lose_lease, cluster, "sleeper", "sleeper", stderr="full", statuses=[0]),
            "outliving": pool.submit(expect_success, outliving),
        }


@pytest.mark.parametrize("obstacle", ["native_call", "native_call_and_full_stderr", "stopped", "full_stderr", "closed_stderr"])
def test_exit_process_ends_a_holder_before_the_next_grant(holders, obstacle):
    holders[obstacle].result()


def test_exit_process_says_why_during_a_native_call(holders):
    assert "a call kept the GIL; this process ends now" in holders["native_call"].result()


def test_holder_learns_of_its_loss_although_stderr_is_full(holders):
    holders["sleeper"].result()


def test_exit_process_spares_a_holder_that_renews_and_releases(holders):
    holders["outliving"].result()


def test_signal_handler_can_use_the_client_that_it_interrupts(endpoint):
    expect_success(start_program("signal-handlers", endpoint))


def test_keyboard_interrupts_leave_no_claim_behind(endpoint):
    expect_success(start_program("interrupts", endpoint))


def test_forked_child_neither_holds_nor_releases_the_lease_of_its_parent(endpoint):
    expect_success(start_program("forks", endpoint))


def test_records_pass_from_one_holder_to_the_next(endpoint):
    expect_success(start_program("records", endpoint))


@pytest.mark.parametrize("thread", ["main", "daemon"])
def test_standby_leaves_the_queue_when_its_process_exits(endpoint, caller, thread):
    name = f"standby/{thread}"
    caller.post("acquire", name=name, ttl="10m")
    process = start_program("standby", endpoint, name, thread)
    wait_for(lambda: queue_length(caller, name) == 1, 30, "a standby")
    process.terminate()
    expect_success(process)
    # The TTL of the standby is 60 s, so it has not expired by then.
    wait_for(lambda: queue_length(caller, name) == 0, 20, "an empty queue after the end of the standbys")


def test_client_connects_with_tls_and_names_each_mistake(stage, endpoint):
    cluster, folder, secure_endpoint = start_tls_node(stage)
    admin = CommandLine(stage.binary, cluster.endpoints, LEASEHOLD_TLS=cluster.identity)
    set_rules(stage, admin, "client/worker hold python/\n")
    credential = pathlib.Path(stage.directory, "credential")
    credential.write_text(new_credential(admin)[1])
    expect_success(start_program("identities", secure_endpoint, folder, str(credential), create(stage, "other-certs"), endpoint))


@pytest.fixture(scope="module")
def installed():
    """The folder with the web servers and gevent."""
    return packages.install("python-servers", SERVERS)


@pytest.mark.timeout(600)
@pytest.mark.nightly
@pytest.mark.parametrize("name", ["uwsgi", "gunicorn-preload", "gunicorn"])
def test_web_worker_keeps_its_own_leases_and_inherits_none_from_its_master(stage, installed, name):
    secure, _, secure_endpoint = start_tls_node(stage)
    variables = environment(installed, PROGRAMS.parent, ENDPOINTS=secure_endpoint, TLS=secure.identity)
    variables["PYTHONDONTWRITEBYTECODE"] = "1"
    address = f"127.0.0.1:{free_base()}"
    gunicorn = [sys.executable, "-m", "gunicorn", "--bind", address, "--worker-class", "gevent"]
    uwsgi = [f"{installed}/bin/uwsgi", "--master", "--enable-threads", "--die-on-term", "--http-socket", address]

    def get(path):
        try:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(f"http://{address}{path}", timeout=10) as response:
                return response.read().decode()
        except OSError:
            return None

    command, leads = {
        "uwsgi": ([*uwsgi, "--module", "python_programs"], "False"),
        "gunicorn-preload": ([*gunicorn, "--preload", "python_programs"], "False"),
        "gunicorn": ([*gunicorn, "python_programs"], "True"),
    }[name]
    with open(f"{stage.directory}/{name}.log", "wb") as log:
        server = processes.start(command, stdout=log, stderr=log, env=variables)
    assert wait_for(lambda: get("/leads"), 30, name) == leads, f"validity of the imported lease under {name}"
    assert get("/order") == "kept", f"the lease of a request under {name}"
    server.terminate()
    server.wait(timeout=40)


@pytest.mark.timeout(600)
@pytest.mark.nightly
@pytest.mark.parametrize("threads", ["patched", "native"])
@pytest.mark.parametrize("when", ["before-use", "after-use"])
def test_greenlets_take_turns_whenever_gevent_patches_the_process(endpoint, installed, when, threads):
    expect_success(start_program("greenlets", endpoint, when, threads, folders=[installed]))


@pytest.mark.nightly
def test_exit_process_ends_the_first_process_of_a_container(cluster, endpoint):
    first = start_program("uninterruptible", endpoint, "first", "native", before=["unshare", "--pid", "--kill-child"])
    assert first.stdout.readline() == "holds\n", "output of the process with ID 1"
    expect_end_before_successor(cluster, "first", first, [79])


@pytest.mark.timeout(1800)
@pytest.mark.alone
@pytest.mark.nightly
def test_throughput_of_one_process_causes_no_refusal(stage):
    cluster = Cluster(stage, "pairs", http=True)
    cluster.start()
    endpoints = ",".join(f"http://{node.http_address}" for node in cluster.running)
    seconds = float(expect_success(start_program("pairs", endpoints, str(PAIRS)), 1700))
    # The client would hide a refusal by a retry.
    refused = {
        series: value
        for node in cluster.running
        for series, value in metrics_of(Caller(node.http_address)).items()
        if value and ("overloaded" in series or '"429"' in series)
    }
    assert refused == {}, "refusals in the metrics of the nodes"
    say(f"{PAIRS:,} pairs of acquire and release in {seconds:.0f} s: {PAIRS / seconds:.0f} a second")

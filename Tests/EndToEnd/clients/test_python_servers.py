"""The Python library in FastAPI under uvicorn, and in Celery. test_python_client.py has gunicorn and uWSGI."""

import concurrent.futures
import json
import pathlib
import signal
import sys
import urllib.request

import pytest

from harness import packages, processes
from harness.gateway import API, Caller, paused, queue_length, start_http
from harness.manual import examples
from harness.ports import free_base
from harness.python_client import environment
from harness.timing import boot_time, in_time, wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(600)]

FRAMEWORKS = ["fastapi==0.168.5", "uvicorn==0.58.0", "celery==5.7.0"]
WEB_SERVER = examples("clients/python.md")["Lead in a web server", "python", 0]
SCHEDULER = "services/web-scheduler"

#: The parent uses the client before it forks its workers. Each task holds the lease for longer than its TTL.
TASKS = """
import os, time
import celery, leasehold

app = celery.Celery(broker="filesystem://")
app.conf.broker_transport_options = {"data_folder_in": "queue", "data_folder_out": "queue"}
client = leasehold.Client()
client.get("celery/counter")

@app.task(name="count")
def count():
    with client.lease("celery/counter", ttl=2, wait=leasehold.FOREVER) as lease:
        earlier = lease.record or b""
        time.sleep(2.5)
        lease.save(earlier + b"%d " % os.getpid())
"""


@pytest.fixture(scope="module")
def installed():
    return packages.install("python-frameworks", FRAMEWORKS)


@pytest.fixture
def node(stage):
    return start_http(stage).nodes[1]


@pytest.fixture
def start(stage, installed, node):
    """Starts Python with arguments, in the test's directory. Returns the process and its log."""

    def start(name, *arguments):
        log = pathlib.Path(stage.directory, f"{name}.log")
        variables = environment(installed, LEASEHOLD_ENDPOINTS=node.client_address)
        with open(log, "wb") as file:
            command = [sys.executable, "-B", *arguments]
            return processes.start(command, stdout=file, stderr=file, cwd=stage.directory, env=variables), log

    return start


def request(port, path, method="GET"):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(urllib.request.Request(f"http://127.0.0.1:{port}{path}", method=method), timeout=60) as response:
        return json.load(response)


def start_uvicorn(stage, start, port, program=WEB_SERVER):
    pathlib.Path(stage.directory, "web.py").write_text(program)
    server, log = start(f"uvicorn-{port}", "-m", "uvicorn", "web:app", "--port", str(port))
    wait_for(lambda: "Uvicorn running" in log.read_text(), 60, "the start of uvicorn")
    return server, log


def stop_uvicorn(server, log):
    server.terminate()
    # uvicorn raises the signal again after its shutdown.
    assert server.wait(timeout=30) in (0, -signal.SIGTERM)
    assert "Application shutdown complete" in log.read_text() and "Traceback" not in log.read_text()


def test_fastapi_answers_while_handlers_wait_for_a_lease(stage, start, node):
    caller, port = Caller(node.http_address), free_base()
    server = start_uvicorn(stage, start, port)
    claim = caller.post("acquire", name="orders/1", ttl="10m")["claim"]
    # More waiters than have a connection of their own.
    with concurrent.futures.ThreadPoolExecutor(100) as pool:
        waiting = [pool.submit(request, port, "/orders/1", "POST") for _ in range(100)]
        wait_for(lambda: queue_length(caller, "orders/1") == 100, 20, "the waiting handlers")
        began = boot_time()
        request(port, "/orders/2", "POST")
        in_time(began, 2, "another request")
        assert not any(future.done() for future in waiting)
        caller.post("release", name="orders/1", claim=claim)
        assert len({future.result()["token"] for future in waiting}) == 100
    stop_uvicorn(*server)


def test_leader_in_a_lifespan_hands_over_at_sigterm_and_stops_during_an_outage(stage, start, node):
    caller, port = Caller(node.http_address), free_base()
    first, first_log = start_uvicorn(stage, start, port)
    wait_for(lambda: "leading" in first_log.read_text(), 30, "the first leader")
    second, second_log = start_uvicorn(stage, start, port + 1)
    wait_for(lambda: queue_length(caller, SCHEDULER) == 1, 30, "the standby")
    assert "leading" not in second_log.read_text()
    stop_uvicorn(first, first_log)
    wait_for(lambda: "leading" in second_log.read_text(), 30, "the second leader")
    assert [tenure["reason"] for tenure in caller.get(f"{API}history/{SCHEDULER}")["tenures"]] == ["released"]
    with paused(node.process):
        began = boot_time()
        stop_uvicorn(second, second_log)
        in_time(began, 4, "the shutdown during an outage")


def test_leader_in_a_lifespan_logs_its_failures_and_leads_again(stage, start):
    server, log = start_uvicorn(stage, start, free_base(), WEB_SERVER.replace("asyncio.sleep(1)", "asyncio.sleep(1 / 0)"))
    wait_for(lambda: log.read_text().count(f"the work of {SCHEDULER} failed") >= 3, 30, "three attempts")
    assert server.poll() is None


def test_web_server_that_cannot_lead_ends(stage, start):
    pathlib.Path(stage.directory, "web.py").write_text(WEB_SERVER.replace(SCHEDULER, "n" * 2000))
    server, log = start("uvicorn", "-m", "uvicorn", "web:app", "--port", str(free_base()))
    server.wait(timeout=60)
    assert "this process cannot lead" in log.read_text()


def test_forked_workers_of_celery_take_turns(stage, start, node):
    pathlib.Path(stage.directory, "tasks.py").write_text(TASKS)
    pathlib.Path(stage.directory, "queue").mkdir()
    sender, _ = start("sender", "-c", "import tasks\nfor _ in range(4): tasks.count.delay()")
    assert sender.wait(timeout=60) == 0
    worker, log = start("celery", "-m", "celery", "-A", "tasks", "worker", "--pool", "prefork", "--concurrency", "2")

    def writers():
        records = Caller(node.http_address).get(API + "records?content=true")["records"]
        return records[0]["content"].split() if records else []

    wait_for(lambda: len(writers()) == 4, 90, "four tasks")
    worker.terminate()
    assert (worker.wait(timeout=60), len(set(writers()))) == (0, 2), "exit status and number of processes"
    assert "Traceback" not in log.read_text()

"""Runs the recipes for frameworks as printed, through reloads, deployments and lost leases.

test_swift_server.py runs Hummingbird. test_python_client.py has forks under gunicorn and uWSGI.
"""

import concurrent.futures
import contextlib
import http.client
import itertools
import os
import pathlib
import re
import signal
import socket
import sys
import time

import pytest

from harness import manual, packages, postgres, processes
from harness.command_line import CommandLine
from harness.deployment import succeed
from harness.examples import example, pages
from harness.gateway import API, Caller, paused, queue_length, start_http
from harness.ports import free_base
from harness.python_client import environment
from harness.timing import boot_time, in_time, wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.alone, pytest.mark.timeout(600)]

WEB_SERVER = example("fastapi")
SCHEDULER = "services/web-scheduler"
#: The work of each recipe takes 2 s. With this limit in seconds, a successor cannot have waited for the TTL of 15 s.
TAKEOVER = 7

#: The rest of a Django project. Its database must be PostgreSQL, because SQLite refuses the writes that lose an update.
DJANGO_PROJECT = {
    "mysite/__init__.py": "",
    "mysite/settings.py": """
import os
SECRET_KEY, ALLOWED_HOSTS, ROOT_URLCONF, INSTALLED_APPS = "test", ["*"], "mysite.urls", ["mysite"]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "postgres"}}
DATABASES["default"] |= {"HOST": "127.0.0.1", "PORT": os.environ["PGPORT"], "ATOMIC_REQUESTS": True}
""",
    "mysite/models.py": "from django.db import models\nclass Account(models.Model): balance = models.IntegerField()",
    "mysite/urls.py": "from django.urls import path\nfrom . import views\nurlpatterns = [path('<int:number>', views.deposit)]",
    "mysite/wsgi.py": "from django.core.wsgi import get_wsgi_application\napplication = get_wsgi_application()",
}
#: A broker in a folder, so that a test decides which worker gets a task.
CELERY_SETTINGS = """
import os
broker_transport_options = dict.fromkeys(["data_folder_in", "data_folder_out", "control_folder"], os.environ["QUEUE"])
worker_concurrency = 1
"""

#: Follows the functions of the recipe for APScheduler. It advances a trigger as the scheduler does, and starts each run late.
LATE_FIRINGS = """
for zone, day in [
    ("Europe/Berlin", "2026-03-28"), ("Europe/Berlin", "2026-10-24"),
    ("America/Santiago", "2026-04-04"), ("America/Santiago", "2026-09-05"),
    ("Australia/Lord_Howe", "2026-04-03"), ("Australia/Lord_Howe", "2026-10-02"),
]:
    start = datetime.fromisoformat(day).replace(tzinfo=timezone.utc)
    for expression in "*/10 * * * *", "30 2 * * *", "15 2 * * sun", "0 0 * * *", "45 1,2,3,23 * * *", "0 9 * * 0-4", "0 0 1 1 *":
        trigger = CronTrigger.from_crontab(expression, zone)
        firing = trigger.get_next_fire_time(None, start)
        while True:
            following = trigger.get_next_fire_time(firing, firing)
            assert following.timestamp() > firing.timestamp()
            for delay in 0, 0.3, 59:
                found = latest_and_next_firing(trigger, firing.astimezone(timezone.utc) + timedelta(seconds=delay))
                assert [each.timestamp() for each in found] == [firing.timestamp(), following.timestamp()], (trigger, firing)
            if firing > start + timedelta(days=3):
                break
            firing = following
last = CronTrigger(year=2026, timezone="UTC")
assert latest_and_next_firing(last, datetime(2026, 1, 1, 0, 0, 5, tzinfo=timezone.utc))[1] is None
"""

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


class Site:
    """A folder with a recipe, its processes, and their cluster."""

    def __init__(self, stage):
        self.folder, self.node = pathlib.Path(stage.directory), start_http(stage).nodes[1]
        self.line = CommandLine(stage.binary, self.node.client_address)
        self.pool, self.started = concurrent.futures.ThreadPoolExecutor(101), []
        frameworks = packages.installed("python-frameworks")
        self.variables = environment(
            frameworks,
            packages.installed("psycopg"),
            self.folder,
            PATH=f"{frameworks}/bin:{os.path.dirname(stage.binary)}:{os.environ['PATH']}",
            HOME=stage.directory,
            LEASEHOLD_ENDPOINTS=self.node.client_address,
        )

    def write(self, files):
        for name, text in files.items():
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_text(text)

    def start(self, command, **variables):
        """Returns the process, with its `port` and its `log`."""
        port, log = free_base() + 1, self.folder / f"process-{len(self.started)}.log"
        variables |= {"PORT": str(port), "UVICORN_PORT": str(port), "GUNICORN_CMD_ARGS": f"--bind 127.0.0.1:{port}"}
        with open(log, "ab") as file:
            options = {"cwd": self.folder, "env": self.variables | variables, "start_new_session": True}
            process = processes.start(command, stdout=file, stderr=file, **options)
        process.port, process.log = port, log
        self.started.append(process)
        return process

    def close(self):
        for process in self.started:
            print(f"== {process.args}\n{process.log.read_text()[-3000:]}")
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
        self.pool.shutdown()

    def post(self, server, path):
        """Returns a future with the status and the text of the response."""

        def send():
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", server.port, timeout=60)) as connection:
                connection.request("POST", path)
                response = connection.getresponse()
                return response.status, response.read().decode()

        return self.pool.submit(send)

    def get(self, path):
        return Caller(self.node.http_address).get(API + path)

    def holder(self, name):
        """The process ID of the holder, or None."""
        return next((int(each["holder"].rsplit(":", 1)[1]) for each in self.get(f"lease/{name}")["holders"]), None)

    def record(self, name):
        return next((each["content"] for each in self.get("records?content=true")["records"] if each["name"] == name), "")

    def end_reasons(self, name):
        return [tenure["reason"] for tenure in self.get(f"history/{name}")["tenures"]]

    def wait_for_waiters(self, name, count):
        wait_for(lambda: self.get(f"lease/{name}")["waiter_count"] == count, 90, f"{count} waiters for {name}", interval=0.1)

    def queue(self, name, *senders):
        """Calls functions that each cause a wait for the lease. Returns their results during the work of the first."""
        claim, results = self.line.value(None, "acquire", name, "--ttl", "10m")["claim"], []
        for send in senders:
            results.append(send())
            self.wait_for_waiters(name, len(results))
        self.line.value(None, "release", name, "--claim", claim)
        time.sleep(0.5)
        return results


@pytest.fixture
def site(stage):
    with contextlib.closing(Site(stage)) as site:
        yield site


def printed(command):
    """The words of a command that the text of a page names."""
    assert any(f"`{command}`" in page.read_text() for page in pages())
    return command.split()


def wait_for_output(process, text, count=1):
    wait_for(lambda: process.log.read_text().count(text) >= count, 90, f"{count} times {text!r} in {process.log}", interval=0.1)


def listening(server):
    def accepts():
        assert server.poll() is None, "the server has ended"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", server.port)) == 0

    wait_for(accepts, 90, "the port of the server", interval=0.1)
    return server


def expect_clean_exit(process):
    # uvicorn raises the signal again after its shutdown.
    statuses = (0, -signal.SIGTERM) if "Application shutdown complete" in wait_and_read(process) else (0,)
    assert process.returncode in statuses and "Traceback" not in process.log.read_text()


def wait_and_read(process):
    process.wait(timeout=60)
    return process.log.read_text()


def stop(process):
    process.terminate()
    expect_clean_exit(process)


# Servers that count requests under a lease. Each fixture returns a command, a path and the name of the lease.


@pytest.fixture
def fastapi(site):
    site.write({"app.py": WEB_SERVER})
    return printed("uvicorn app:app --workers 2"), "/carts/1", "carts/1"


@pytest.fixture
def django(stage, site):
    port = str(free_base() + 1)
    site.write(DJANGO_PROJECT | {"mysite/views.py": example("django")})
    site.variables |= {"DJANGO_SETTINGS_MODULE": "mysite.settings", "PGPORT": port}
    table = "CREATE TABLE mysite_account (id int PRIMARY KEY, balance int); INSERT INTO mysite_account VALUES (1, 0)"
    with postgres.running_postgres(stage, port) as host:
        succeed([f"{postgres.program_folder()}/psql", "-h", host, "-p", port, "-U", "postgres", "-c", table])
        yield printed("gunicorn mysite.wsgi"), "/1", "accounts/1"


@pytest.fixture(scope="module")
def nodejs(tmp_path_factory, binary):
    return manual.build("js", example("node-server"), tmp_path_factory.mktemp("js"), binary), "/", "tickets/next"


@pytest.fixture(scope="module")
def golang(tmp_path_factory, binary):
    return manual.build("go", example("go-server"), tmp_path_factory.mktemp("go"), binary), "/receipts", "receipts/next"


@pytest.mark.parametrize("recipe", ["fastapi", "django", "nodejs", "golang"])
def test_server_counts_each_request_once_through_a_loss_a_reload_and_a_deployment(request, site, recipe):
    command, path, name = request.getfixturevalue(recipe)
    old, new = map(listening, [site.start(command), site.start(command)])
    senders = (lambda: site.post(old, path), lambda: site.post(new, path))

    first, second = site.queue(name, *senders)
    if recipe == "django":
        # Its database checks no token, so only an expiry is safe.
        worker = site.holder(name)
        os.kill(worker, signal.SIGSTOP)
        second.result()
        os.kill(worker, signal.SIGCONT)
    else:
        site.line.value(None, "revoke", name, "--now")
    assert first.result()[0] in (500, 503) and second.result() == (200, "1"), "responses after a loss"
    # The loss has left a traceback.
    old.log.write_text("")

    counts = itertools.count(2)

    def signal_during_request(number):
        """Returns the ID of the process that had the request."""
        responses = site.queue(name, *senders)
        worker, began = site.holder(name), boot_time()
        old.send_signal(number)
        assert [each.result() for each in responses] == [(200, str(next(counts))) for _ in responses], number.name
        in_time(began, TAKEOVER + 2, f"both requests after {number.name}")
        return worker

    if recipe in ("fastapi", "django"):
        worker = signal_during_request(signal.SIGHUP)
        wait_for(lambda: worker not in processes.children_of(old.pid), 90, "the end of the old worker", interval=0.2)
        if recipe == "fastapi":
            wait_for_output(old, "Finished server process", 2)
            wait_for_output(old, "Application startup complete", 2)
    signal_during_request(signal.SIGTERM)
    expect_clean_exit(old)
    stop(new)
    assert site.get("leases")["leases"] == []


def start_uvicorn(site, program=WEB_SERVER):
    site.write({"app.py": program})
    return site.start(printed("uvicorn app:app"))


def test_printed_test_of_fastapi_leaves_the_real_cluster_alone(site):
    test = example("fastapi-test")
    site.write({"app.py": WEB_SERVER, "test_first.py": test, "test_second.py": test})
    command = [sys.executable, "-m", "pytest", "-q", "-p", "leasehold.testing.fixtures", "test_first.py", "test_second.py"]
    tests = site.start(command, PYTHONPATH=f"{site.variables['PYTHONPATH']}:{packages.installed('pytest')}")
    assert "2 passed" in wait_and_read(tests)
    assert site.end_reasons("carts/1") == site.end_reasons(SCHEDULER) == []


def test_fastapi_answers_while_handlers_wait_for_a_lease(site):
    caller = Caller(site.node.http_address)
    server = listening(start_uvicorn(site, WEB_SERVER.replace("asyncio.sleep(2)", "asyncio.sleep(0)")))
    claim = caller.post("acquire", name="carts/1", ttl="10m")["claim"]
    # More waiters than have a connection of their own.
    waiting = [site.post(server, "/carts/1") for _ in range(100)]
    wait_for(lambda: queue_length(caller, "carts/1") == 100, 20, "the waiting handlers")
    began = boot_time()
    assert site.post(server, "/carts/2").result() == (200, "1")
    in_time(began, 2, "another request")
    assert not any(future.done() for future in waiting)
    caller.post("release", name="carts/1", claim=claim)
    assert {future.result() for future in waiting} == {(200, str(count + 1)) for count in range(100)}
    stop(server)


def test_leader_in_a_lifespan_hands_over_at_a_loss_and_at_sigterm_and_stops_during_an_outage(site):
    first = start_uvicorn(site)
    wait_for_output(first, "leading")
    second = start_uvicorn(site)
    site.wait_for_waiters(SCHEDULER, 1)
    assert "leading" not in second.log.read_text()
    site.line.value(None, "revoke", SCHEDULER)
    wait_for_output(second, "leading")
    turns = first.log.read_text().count("leading")
    site.wait_for_waiters(SCHEDULER, 1)
    wait_for_output(second, "leading", 3)
    assert first.log.read_text().count("leading") == turns, "work of the former leader"
    stop(second)
    wait_for_output(first, "leading", turns + 1)
    assert site.end_reasons(SCHEDULER) == ["released", "revoked"]
    with paused(site.node.process):
        began = boot_time()
        stop(first)
        in_time(began, 4, "the shutdown during an outage")


def test_leader_in_a_lifespan_logs_its_failures_and_leads_again(site):
    server = start_uvicorn(site, WEB_SERVER.replace("stopping.wait(1)", "stopping.wait(1 / 0)"))
    wait_for_output(server, f"the work of {SCHEDULER} failed", 3)
    assert server.poll() is None


def test_web_server_that_cannot_lead_ends(site):
    assert "this process cannot lead" in wait_and_read(start_uvicorn(site, WEB_SERVER.replace(SCHEDULER, "n" * 2000)))


def test_lease_around_a_lifespan_outlasts_the_last_request_and_its_loss_ends_the_server(site):
    name, program = "services/ledger", example("fastapi-single")
    old = listening(start_uvicorn(site, program))
    new = start_uvicorn(site, program)
    site.wait_for_waiters(name, 1)
    response = site.post(old, "/entries")
    time.sleep(0.5)
    began = boot_time()
    old.terminate()
    listening(new)
    in_time(began, TAKEOVER, "the takeover")
    assert response.done() and response.result()[0] == 200, "the last request of the old server"
    expect_clean_exit(old)
    site.line.value(None, "revoke", name)
    assert new.wait(timeout=30) == 79


class Celery:
    """Workers with a queue each."""

    def __init__(self, site):
        self.site = site
        site.write({"tasks.py": example("celery-task"), "settings.py": CELERY_SETTINGS})
        site.variables |= {"CELERY_BROKER_URL": "filesystem://", "CELERY_CONFIG_MODULE": "settings"}

    def start(self, command, queue):
        (self.site.folder / queue).mkdir()
        return self.site.start(command, QUEUE=queue)

    def sender(self, queue):
        command = [sys.executable, "-c", "import tasks; tasks.bill.delay(1)"]
        return lambda: expect_clean_exit(self.site.start(command, QUEUE=queue))

    def wait_for_restart(self, worker):
        wait_for_output(worker, "[queues]", 2)

    def expect_count(self, count):
        site, name = self.site, "customers/1"
        wait_for(lambda: site.record(name) == str(count) and not site.holder(name), 60, f"{count} finished tasks", interval=0.1)


def test_celery_runs_each_task_once_through_a_loss_a_reload_and_a_deployment(site):
    celery, name = Celery(site), "customers/1"
    old, new = (celery.start(printed("celery -A tasks worker"), queue) for queue in ("old", "new"))
    site.queue(name, celery.sender("old"), celery.sender("new"))
    site.line.value(None, "revoke", name, "--now")
    celery.expect_count(2)
    assert sorted(site.end_reasons(name)) == ["released"] * 3 + ["revoked"], "the test, both tasks, and a retry"
    for number, count in (signal.SIGHUP, 4), (signal.SIGTERM, 6):
        site.queue(name, celery.sender("old"), celery.sender("new"))
        began = boot_time()
        old.send_signal(number)
        celery.expect_count(count)
        in_time(began, TAKEOVER + 2, f"both tasks after {number.name}")
        celery.wait_for_restart(old)
    expect_clean_exit(old)
    stop(new)


def test_celery_under_run_finishes_its_task_at_a_reload_and_a_deployment_and_ends_at_a_loss(site):
    celery, name, command = Celery(site), "services/billing-worker", ["sh", "-c", example("celery-worker")]
    old = celery.start(command, "old")
    wait_for(lambda: site.holder(name), 30, "the first worker")
    new = celery.start(command, "new")
    site.wait_for_waiters(name, 1)
    site.queue("customers/1", celery.sender("old"))
    old.send_signal(signal.SIGHUP)
    celery.expect_count(1)
    celery.wait_for_restart(old)

    site.queue("customers/1", celery.sender("old"))
    began = boot_time()
    old.terminate()
    wait_for(lambda: site.holder(name) == new.pid, 30, "the second worker")
    assert site.record("customers/1") == "2", "the last task of the first worker"
    in_time(began, TAKEOVER + 2, "the takeover")
    expect_clean_exit(old)
    assert site.end_reasons(name) == ["released"]

    celery.sender("new")()
    celery.expect_count(3)
    site.line.value(None, "revoke", name)
    assert new.wait(timeout=30) == 79


def test_forked_workers_of_celery_take_turns(site):
    site.write({"tasks.py": TASKS})
    (site.folder / "queue").mkdir()
    expect_clean_exit(site.start([sys.executable, "-c", "import tasks\nfor _ in range(4): tasks.count.delay()"]))
    worker = site.start("celery -A tasks worker --pool prefork --concurrency 2".split())
    wait_for(lambda: len(site.record("celery/counter").split()) == 4, 90, "four tasks")
    stop(worker)
    assert len(set(site.record("celery/counter").split())) == 2, "number of processes"


def test_gunicorn_runs_one_scheduler_through_a_reload_a_deployment_and_a_loss(site):
    name, command = "services/reminders", printed("gunicorn mysite.wsgi --workers 2")
    application = "from wsgiref.simple_server import demo_app as application"
    site.write({"gunicorn.conf.py": example("gunicorn-scheduler"), "mysite/wsgi.py": application})

    def reminders():
        output = "".join(server.log.read_text() for server in site.started)
        return sorted(map(int, re.findall(r"sending reminder (\d+)", output)))

    def wait_for_job():
        count = len(reminders())
        wait_for(lambda: len(reminders()) > count, 60, "the start of a job")

    def hand_over(server, number):
        wait_for_job()
        leader, began = site.holder(name), boot_time()
        server.send_signal(number)
        wait_for(lambda: site.holder(name) not in (None, leader), 30, "the next leader")
        in_time(began, TAKEOVER, f"the takeover after {number.name}")

    old = site.start(command)
    site.wait_for_waiters(name, 1)
    hand_over(old, signal.SIGHUP)
    wait_for_job()
    new = site.start(command)
    site.wait_for_waiters(name, 3)
    hand_over(old, signal.SIGTERM)
    expect_clean_exit(old)
    wait_for_job()
    sent = reminders()
    assert sent == list(range(1, len(sent) + 1)), "an overlap or an interruption repeats a number"
    assert set(site.end_reasons(name)) == {"released"}

    site.line.value(None, "revoke", name, "--now")
    for _ in range(3):
        wait_for_job()
    new.terminate()
    assert new.wait(timeout=60) == 0
    # Only the job that lost its lease runs again.
    assert reminders() == [*sent, *range(sent[-1], int(site.record(name)) + 1)]
    assert site.holder(name) is None


def test_recipe_for_apscheduler_finds_its_firing_after_a_late_start_and_across_daylight_saving(site: Site) -> None:
    functions = example("apscheduler-job").partition("signal.signal(")[0]
    expect_clean_exit(site.start([sys.executable, "-c", functions + LATE_FIRINGS]))


def test_schedulers_in_two_instances_run_each_firing_once(stage, tmp_path_factory):
    def start_twice(language, source):
        command = manual.build(language, source, tmp_path_factory.mktemp(language), stage.binary, packages.go_schedulers())
        if language == "python":
            command = ["env", f"PYTHONPATH={environment(packages.installed('python-frameworks'))['PYTHONPATH']}", *command]
        return [manual.Program(command, stage, cluster) for _ in range(2)]

    def has_run_twice_and_skipped(instances):
        output = "".join(instance.output for instance in instances)
        return output.count("sending the digest") >= 2 and "already done by" in output

    cluster = start_http(stage)
    # The recipes run together, because each firing takes a minute.
    recipes = [
        start_twice("python", example("apscheduler-job")),
        start_twice("go", example("go-robfig-cron")),
        start_twice("go", example("go-gocron")),
        start_twice("js", example("node-scheduler")),
    ]
    wait_for(lambda: all(map(has_run_twice_and_skipped, recipes)), 200, "two firings of each scheduler", interval=1)
    for instances in recipes:
        for instance in instances:
            instance.process.terminate()
        occurrences = re.findall(r"sending the digest for (\S+)", "".join(instance.result() for instance in instances))
        assert len(set(occurrences)) == len(occurrences), "a firing has run twice"
    jobs = Caller(cluster.nodes[1].http_address).get(API + "jobs")["jobs"]
    # A timer of Node.js can fire a millisecond early.
    assert [job["period_ms"] for job in jobs] == pytest.approx([60_000] * len(recipes), abs=100)
    assert [job["name"] for job in jobs if job["next_run_at_ms"] is None] == ["jobs/digest-gocron"]
    assert Caller(cluster.nodes[1].http_address).get(API + "leases")["leases"] == []

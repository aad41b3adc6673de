"""The consumers of the manual, in all languages, share one group on PostgreSQL while work and machines fail."""

import contextlib
import json
import os
import pathlib
import random
import sys
import time

import pytest

from harness import libraries, packages, postgres, processes, swift_package
from harness.deployment import succeed
from harness.examples import example
from harness.gateway import start_http
from harness.paths import BUILD, TOP
from harness.ports import free_base
from harness.python_client import environment
from harness.timing import say, wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.alone, pytest.mark.timeout(1700)]

SECONDS, PARTITIONS, POISONED, POISON_POSITION = 600, 18, 7, 10
HEALTHY = set(range(PARTITIONS)) - {POISONED}
HANG_SECONDS = 70
#: `bookings` has every commit. Each sequence `hang_NAME` lets one update of that consumer sleep before it locks its row.
INSTRUMENTS = f"""
CREATE TABLE bookings (number SERIAL, partition INT, position INT, consumer TEXT, at TIMESTAMPTZ);
CREATE FUNCTION record_booking() RETURNS TRIGGER LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO bookings VALUES (DEFAULT, NEW.partition, NEW.position - 1, current_setting('application_name'), now());
    RETURN NULL;
END $$;
CREATE TRIGGER record AFTER UPDATE OF position ON totals FOR EACH ROW EXECUTE FUNCTION record_booking();
CREATE FUNCTION hang() RETURNS TRIGGER LANGUAGE plpgsql AS $$ BEGIN
    IF nextval(to_regclass('hang_' || current_setting('application_name'))) = 1 THEN PERFORM pg_sleep({HANG_SECONDS}); END IF;
    RETURN NULL;
END $$;
CREATE TRIGGER hang BEFORE UPDATE OF position ON totals EXECUTE FUNCTION hang();
"""
PRODUCE = f"""
INSERT INTO messages SELECT partition, next,
    CASE WHEN (partition, next) = ({POISONED}, {POISON_POSITION}) THEN 'poison' ELSE ceil(random() * 1000)::TEXT END
FROM totals, (SELECT count(*) / {PARTITIONS} AS next FROM messages) AS produced
"""
GO_MODULE = f"""module consumer
go 1.23
require (
    github.com/lib/pq v1.10.7
    leasehold.invalid/leasehold v0.4.0
)
replace github.com/lib/pq => /usr/share/gocode/src/github.com/lib/pq
replace leasehold.invalid/leasehold => {TOP}/Tools/clients/go
"""


def build_consumers():
    """Returns the command of each consumer."""
    folder, tools = BUILD / "consumers", libraries.tool_environment()
    for path, text in {
        "main.go": example("consumer.go"),
        "go.mod": GO_MODULE,
        "consumer.mjs": example("consumer.js"),
        "Sources/billing/main.swift": example("consumer.swift"),
        "Package.swift": swift_package.first_package(),
    }.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text)
    succeed(["go", "build", "-buildvcs=false"], 600, cwd=folder, env=tools)
    succeed([TOP / "Tools/clients/typescript/build", folder / "node_modules/leasehold"], 600, env=tools)
    succeed(["ln", "-sfn", packages.node_modules("node-pg") / "pg", folder / "node_modules/pg"])
    succeed(["swift", "build", "--product", "billing"], 900, cwd=folder)
    return {
        "threads": [sys.executable, "-Bc", example("consumer.python")],
        "asyncio": [sys.executable, "-Bc", example("consumer.asyncio")],
        "golang": [folder / "consumer"],
        "typescript": [packages.installed("languages") / "bin/node", folder / "consumer.mjs"],
        "swift": [folder / ".build/debug/billing"],
        "shell": ["sh", "-c", example("consumer.sh")],
    }


class Group:
    """The cluster, the database and one consumer in each language."""

    def __init__(self, stage, database):
        self.stage, self.database, self.commands = stage, database, build_consumers()
        self.cluster, self.port = start_http(stage, nodes=3), free_base() + 1
        self.variables = environment(
            packages.installed("psycopg"),
            PATH=f"{os.path.dirname(stage.binary)}:{postgres.program_folder()}:{os.environ['PATH']}",
            LEASEHOLD_ENDPOINTS=self.cluster.endpoints,
            PGHOST="127.0.0.1",
            PGPORT=str(self.port),
            PGUSER="postgres",
            PGSSLMODE="disable",
        )
        self.start_database()
        self.query(example("consumer-tables") + INSTRUMENTS)
        self.consumers = {name: self.start(name) for name in self.commands}

    def start_database(self):
        self.database.enter_context(postgres.running_postgres(self.stage, self.port))

    def query(self, statement):
        return succeed(["psql", "-XAtc", statement], env=self.variables).split()

    def log(self, name):
        return pathlib.Path(self.cluster.directory, f"{name}.log")

    def start(self, name, label=None):
        with self.log(name).open("ab") as log:
            return processes.start(self.commands[name], stdout=log, stderr=log, env=self.variables | {"PGAPPNAME": label or name})

    def recent(self, column, seconds=3):
        return set(self.query(f"SELECT {column} FROM bookings WHERE at > now() - interval '{seconds} s'"))

    def step(self):
        """Adds a message to each partition, and waits for a second. Returns the healthy partitions that do not work."""
        self.query(PRODUCE)
        time.sleep(1)
        for name, process in self.consumers.items():
            assert process.poll() is None, f"{name} has exited:\n{self.log(name).read_text()[-2000:]}"
        return HEALTHY - set(map(int, self.recent("partition")))

    def run(self, seconds):
        """Returns the result of each step."""
        end, idle = time.monotonic() + seconds, []
        while time.monotonic() < end:
            idle.append(self.step())
        return idle

    def expect_recovery(self, fault, seconds=75):
        start = time.monotonic()
        wait_for(lambda: not self.step(), seconds, f"work in all healthy partitions after {fault}")
        say(f"all partitions worked {time.monotonic() - start:.0f} s after {fault}")


def meet_poison(group):
    def view():
        status, output, error = processes.run(["leasehold", "partitions", "payments", "-o", "json"], 60, env=group.variables)
        assert status in (0, 66), error
        return json.loads(output) if status == 0 else {"workers": [], "partitions": []}

    def failing():
        return [number for number, partition in enumerate(view()["partitions"]) if partition["state"] == "failing"]

    def is_balanced():
        workers = view()["workers"]
        return len(workers) == len(group.commands) and all(partition["state"] == "owned" for partition in view()["partitions"])

    wait_for(is_balanced, 60, "even shares", 1)
    group.run(POISON_POSITION - 3)
    tokens = f"SELECT token FROM totals WHERE partition <> {POISONED} ORDER BY partition"
    before = group.query(tokens)
    group.run(40)
    assert group.query(tokens) == before, "tokens of the healthy partitions"
    wait_for(lambda: failing() == [POISONED], 60, "one failing partition", 1)
    assert group.recent("consumer", 80) == set(group.commands), "consumers that work"


def hang(group):
    for name in group.commands:
        group.query(f"CREATE SEQUENCE hang_{name}")
    start = time.monotonic()
    assert len(group.run(9)[-1]) == len(group.commands), "partitions that hang"
    group.expect_recovery("the hangs", HANG_SECONDS - 20)
    group.run(start + HANG_SECONDS + 5 - time.monotonic())
    assert "newer owner" in postgres.log(group.stage).read_text(), "no write was fenced"


def crash_again_and_again(group):
    # The first process dies with partitions. It is not `run`, whose guardian would release them.
    first = group.start(random.choice([name for name in group.commands if name != "shell"]), label="first")
    wait_for(lambda: not group.step() and "first" in group.recent("consumer"), 60, "work of a further consumer")
    first.kill()
    first.wait()
    idle = []
    for seconds in [6, 2, 2, 1, 4, 2] * 4:
        process = group.start(random.choice(list(group.commands)))
        idle += group.run(seconds)
        process.kill()
        process.wait()
    shares = sum(map(len, idle)) / len(idle) / (PARTITIONS / (len(group.commands) + 1))
    say(f"the crash loop has cost {shares:.2f} shares")
    assert 0 < shares < 1.5
    group.expect_recovery("the crash loop")


def restart_database(group):
    group.database.close()
    time.sleep(15)
    group.start_database()
    group.expect_recovery("the restart of the database")


def stop_cluster(group):
    for node in group.cluster.nodes.values():
        node.kill()
    assert group.run(30)[-1] == HEALTHY, "partitions that have stopped without a cluster"
    for node in group.cluster.nodes.values():
        node.start()
    group.expect_recovery("the outage")


def deploy(group):
    for name, old in list(group.consumers.items()):
        group.consumers[name] = group.start(name)
        group.run(3)
        old.terminate()
        group.run(3)
        assert old.wait(15) == 0, f"exit status of {name} after SIGTERM:\n{group.log(name).read_text()[-2000:]}"
    # Less than the TTL: no partition waits for an expiration.
    group.expect_recovery("the deployment", 10)


def test_each_message_is_counted_once_and_no_consumer_exits(stage):
    with contextlib.ExitStack() as database:
        group = Group(stage, database)
        end = time.monotonic() + SECONDS
        for fault in (meet_poison, hang, crash_again_and_again, restart_database, stop_cluster, deploy):
            fault(group)
        while time.monotonic() < end:
            random.choice([restart_database, stop_cluster, deploy])(group)
        behind = f"SELECT partition, position FROM totals WHERE position < (SELECT count(*) / {PARTITIONS} FROM messages)"
        wait_for(lambda: group.query(behind) == [f"{POISONED}|{POISON_POSITION}"], 60, "all other messages", 1)
        group.query("UPDATE messages SET body = '1' WHERE body = 'poison'")
        wait_for(lambda: not group.query(behind), 120, "the messages behind the corrected one", 1)
        messages = group.query("SELECT partition, position FROM messages ORDER BY 1, 2")
        assert group.query("SELECT partition, position FROM bookings ORDER BY partition, number") == messages
        sums = group.query("SELECT sum(body::INT) FROM messages GROUP BY partition ORDER BY partition")
        assert group.query("SELECT total FROM totals ORDER BY partition") == sums
        say(f"{len(messages)} messages: {group.query('SELECT consumer, count(*) FROM bookings GROUP BY 1')}")

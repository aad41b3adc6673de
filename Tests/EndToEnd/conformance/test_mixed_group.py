"""Workers in all languages share one partition group, and write to PostgreSQL with fencing."""

import collections
import os
import random
import signal
import time

import pytest

from harness import libraries
from harness.conformance import Lab
from harness.deployment import succeed
from harness.driver import check_exclusion
from harness.examples import example
from harness.gateway import API, paused, start_http
from harness.postgres import program_folder, running_postgres
from harness.timing import say, wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.alone, pytest.mark.timeout(900)]

SECONDS = float(os.environ.get("MIXED_GROUP_SECONDS", 600))
PARTITIONS, TTL = 10, 4
#: `consume` writes one message, behind the fence of the manual. `writes` has every attempt, in the order of the fence.
SCHEMA = """
CREATE TABLE writes (number SERIAL, lease TEXT, token BIGINT, message BIGINT, is_accepted BOOLEAN);
CREATE FUNCTION consume(name TEXT, token BIGINT, message BIGINT) RETURNS BOOLEAN LANGUAGE plpgsql AS $$
DECLARE is_accepted BOOLEAN;
BEGIN
    INSERT INTO fence VALUES (name, token, token)
        ON CONFLICT (lease) DO UPDATE SET highest = token, writer = token WHERE fence.highest <= token;
    is_accepted := FOUND;
    INSERT INTO writes (lease, token, message, is_accepted) VALUES (name, token, message, is_accepted);
    RETURN is_accepted;
END $$;
"""
#: A worker that is paused during the sleep writes under a token that it has checked long ago.
STEP = """sleep 0.4; [ "$({psql} "SELECT consume('$1', $2, $3)")" = t ]"""


def disturb(lab, workers, start_worker):
    """Injects one fault and ends it. Returns its name."""
    fault = random.choice(["kill leader", "pause leader", "kill worker", "pause worker", "pause worker", "stop worker"])
    name, seconds = random.choice(list(workers)), random.uniform(TTL + 2, TTL + 4)
    driver, leader = workers[name].driver, lab.cluster.leader()
    match fault:
        case "kill leader":
            leader.kill()
            time.sleep(2)
            leader.start()
        case "pause leader":
            with paused(leader.process):
                time.sleep(seconds)
        case "pause worker":
            driver.signal(signal.SIGSTOP)
            time.sleep(seconds)
            driver.signal(signal.SIGCONT)
        case _:
            driver.kill() if fault == "kill worker" else driver.terminate()
            time.sleep(random.uniform(0, seconds))
            workers[name] = start_worker(name)
    return fault


def check_writes(writes, saved_offsets):
    highest_tokens, messages = collections.Counter(), collections.defaultdict(set)
    for lease, token, message, is_accepted in writes:
        if is_accepted:
            assert token >= highest_tokens[lease], f"a former owner of {lease} has written message {message}"
            highest_tokens[lease] = token
            messages[lease].add(message)
    assert len(messages) == len(saved_offsets) == PARTITIONS
    for lease, offset in saved_offsets.items():
        assert messages[lease] == set(range(len(messages[lease]))), f"a message of {lease} was skipped"
        assert offset <= len(messages[lease]), f"the record of {lease} counts a message that was not written"
        assert offset > SECONDS / 5, f"{lease} has made little progress"


def test_no_former_owner_writes_and_no_message_is_lost(stage):
    lab = Lab(stage, None, lambda: start_http(stage, nodes=3))
    with running_postgres(stage) as address:
        psql = [f"{program_folder()}/psql", "-h", address, "-U", "postgres", "-XAtc"]
        succeed([*psql, example("fence-table") + SCHEMA])
        step = ["/bin/sh", "-c", STEP.format(psql=" ".join(psql)), "sh"]

        def start_worker(name):
            driver = lab.start(library=libraries.library(name))
            return driver.send("partitions", name=lab.name, count=PARTITIONS, ttl_ms=TTL * 1000, command=step)

        try:
            workers, faults = {name: start_worker(name) for name in libraries.NAMES}, collections.Counter()
            end = time.monotonic() + SECONDS
            while time.monotonic() < end:
                time.sleep(random.uniform(1, 4))
                faults[disturb(lab, workers, start_worker)] += 1
                assert not any(worker.done for worker in workers.values()), [worker.done for worker in workers.values()]
            wait_for(lambda: [len(worker.working) for worker in workers.values()] == [2] * 5, 30, "even shares")
            for worker in workers.values():
                worker.driver.terminate()
        finally:
            lab.close()
        rows = succeed([*psql, "SELECT lease, token, message, is_accepted::int FROM writes ORDER BY number"]).split()
    writes = [(lease, *map(int, numbers)) for lease, *numbers in (row.split("|") for row in rows)]
    records = lab.caller().get(f"{API}records?prefix={lab.name}/&content=true")["records"]
    check_exclusion(lab.drivers)
    check_writes(writes, {record["name"]: int(record["content"]) for record in records})
    writers = {tenure.token: driver.library.name for driver in lab.drivers for call in driver.calls for tenure in call.tenures}
    accepted = collections.Counter(writers[token] for _, token, _, is_accepted in writes if is_accepted)
    refused = len(writes) - accepted.total()
    say(f"faults: {dict(faults)}\n{len(writers)} tenures; accepted writes: {dict(accepted)}; {refused} refused by the fence")
    assert accepted.keys() == set(libraries.NAMES), "a library has written nothing"
    assert refused > 0, "no former owner has tried to write, so the fence was not tested"

"""Patroni with its Consul store and two PostgreSQL servers. It takes minutes, so `Tools/scripts/nightly` runs this."""

import contextlib
import json
import os
import pathlib
import signal
import sys
import threading
import time

import pytest

from harness import packages, processes
from harness.cluster import Cluster
from harness.gateway import API, Caller
from harness.postgres import AS_NOBODY, program_folder
from harness.timing import boot_time, say, wait_for

PACKAGES = [*packages.REQUIRED["py-consul"], "patroni==4.1.5", *packages.NIGHTLY["psycopg"]]
#: Patroni's defaults, in seconds.
TIMING = {"ttl": 30, "loop_wait": 10, "retry_timeout": 10}
#: For each run: what the primary loses, how its Patroni reaches Leasehold, and the seconds from a renewal to the fault.
#: A fault directly after a renewal is the worst case: Patroni notices it only with the next one.
RUNS = [
    ("everything", "gateway", 0),
    ("everything", "gateway", 4),
    ("everything", "gateway", 8),
    ("everything", "node", 0),
    ("everything", "node", 8),
    ("Leasehold", "gateway", 0),
    ("Leasehold", "node", 0),
]
#: Seconds from the last renewal to the first commit of the new primary: the TTL, one loop, and the promotion.
FAILOVER_LIMIT = 50


class Member:
    """A machine with Patroni and PostgreSQL."""

    def __init__(self, cluster, programs, scope, name, route):
        self.name, self.machine = name, cluster.lan.add()
        self.home = pathlib.Path(cluster.directory, f"{scope}-{name}")
        self.home.mkdir()
        modules, postgres = programs
        store = cluster.nodes[1].http_address if route == "node" else "127.0.0.1:8500"
        rest, database = f"{self.machine.address}:8008", f"{self.machine.address}:5432"
        (self.home / "patroni.yml").write_text(
            json.dumps(
                {
                    "scope": scope,
                    "name": name,
                    "restapi": {"listen": rest, "connect_address": rest},
                    "consul": {"url": f"http://{store}"},
                    "bootstrap": {"dcs": TIMING, "initdb": ["no-sync"]},
                    "postgresql": {
                        "listen": database,
                        "connect_address": database,
                        "data_dir": f"{self.home}/data",
                        "bin_dir": postgres,
                        "pgpass": f"{self.home}/pgpass",
                        "basebackup": {"checkpoint": "fast"},
                        "pg_hba": [
                            "local all all trust",
                            "host all all 10.0.0.0/24 trust",
                            "host replication all 10.0.0.0/24 trust",
                        ],
                        "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
                        "parameters": {"unix_socket_directories": str(self.home), "shared_buffers": "16MB", "fsync": "off"},
                    },
                    "watchdog": {"mode": "off"},
                }
            )
        )
        with open(f"{self.home}.log", "ab") as log:
            if route == "gateway":
                processes.start(
                    [*self.machine.prefix, cluster.binary, "gateway", "--endpoints", cluster.endpoints, "--listen-http", store],
                    stdout=log,
                    stderr=log,
                )
            self.process = processes.start(
                [*self.machine.prefix, *AS_NOBODY, sys.executable, "-B", "-m", "patroni", self.home / "patroni.yml"],
                stdout=log,
                stderr=log,
                cwd=self.home,
                env=os.environ | {"PYTHONPATH": str(modules)},
            )
        #: When each committed write was sent, and when it was acknowledged.
        self.commits = []

    def sql(self, text):
        """Runs a statement through the Unix socket, which no fault affects. Returns a false value if it fails."""
        import psycopg

        with (
            contextlib.suppress(psycopg.Error),
            psycopg.connect(host=str(self.home), user="postgres", autocommit=True, connect_timeout=2) as connection,
        ):
            cursor = connection.execute(text)
            return cursor.fetchone()[0] if cursor.description else True
        return None

    def write_until(self, done):
        while not done.wait(0.2):
            sent = boot_time()
            if self.sql(f"insert into orders values ('{self.name}')"):
                self.commits.append((sent, boot_time()))

    def stop(self):
        """PostgreSQL is not a child of Patroni, and would survive it."""
        self.process.kill()
        self.process.wait()
        with contextlib.suppress(OSError, ValueError):
            os.kill(int((self.home / "data/postmaster.pid").read_text().split("\n")[0]), signal.SIGQUIT)


@pytest.fixture
def programs(monkeypatch):
    """The folders of Patroni and PostgreSQL. Name it before `lan`, from where no download is possible."""
    postgres = program_folder()
    modules = packages.install("patroni", PACKAGES)
    monkeypatch.syspath_prepend(modules)
    return modules, postgres


@pytest.mark.timeout(600)
@pytest.mark.nightly
@pytest.mark.alone
def test_primary_that_is_cut_off_commits_nothing_after_the_first_commit_of_its_successor(stage, programs, lan):
    with contextlib.ExitStack() as stack:
        cluster = Cluster(stage, "patroni", http=True, lan=lan, insecure=True)
        cluster.start()

        def start_members(name, statement):
            members = []
            for number, (_, route, _) in enumerate(RUNS):
                members.append(Member(cluster, programs, f"run-{number}", name, route))
                stack.callback(members[-1].stop)
            for member in members:
                wait_for(lambda: member.sql(statement), 240, f"the start of {member.home}", 0.5)
            return members

        primaries = start_members("first", "create table orders (server text)")
        replicas = start_members("second", "select count(*) from pg_stat_wal_receiver where status = 'streaming'")
        # The primary publishes its position, and both learn of each other, in their next loop.
        time.sleep(TIMING["loop_wait"] + 2)
        results, done = {}, threading.Event()
        stack.callback(done.set)

        def run(number):
            results[number] = cut_off(cluster, f"run-{number}", primaries[number], replicas[number], RUNS[number], done)

        threads = [threading.Thread(target=run, args=[number], daemon=True) for number in range(len(RUNS))]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        assert len(results) == len(RUNS), "a run was aborted"
        for number, (lost, route, delay) in enumerate(RUNS):
            last, first = results[number]
            say(
                f"the primary lost {lost} {delay} s after a renewal through a {route}: it committed until {last:.1f} s, "
                f"and its successor from {first:.1f} s after the renewal"
            )
        assert all(last < first for last, first in results.values()), "two primaries committed at the same time"
        assert all(first < FAILOVER_LIMIT for _, first in results.values()), f"no failover within {FAILOVER_LIMIT} s"


def wait_for_renewal(caller, scope):
    """Returns when the session of the primary has just been renewed."""
    session = caller.get(f"/v1/kv/service/{scope}/leader")[0]["Session"]
    times = []

    def is_renewed():
        times.append(caller.get(f"{API}lease/consul-session/{session}")["holders"][0]["remaining_ms"])
        return times[-1] > min(times) + 1000

    wait_for(is_renewed, TIMING["ttl"], f"a renewal in {scope}", 0.2)


def cut_off(cluster, scope, primary, replica, run, done):
    """Returns the seconds from the last renewal to the primary's last commit, and to the replica's first one."""
    lost, _, delay = run
    for member in (primary, replica):
        threading.Thread(target=member.write_until, args=[done], daemon=True).start()
    wait_for_renewal(Caller(cluster.nodes[1].http_address), scope)
    renewed_at = boot_time()
    # Patroni writes its keys directly after the renewal. Its loop must have ended, or it would notice the fault at once.
    time.sleep(delay + 0.5)
    nodes = [node.machine for node in cluster.running]
    cluster.lan.separate([primary.machine], nodes + [replica.machine] if lost == "everything" else nodes)
    cut_at = boot_time()
    time.sleep(renewed_at + FAILOVER_LIMIT + 5 - cut_at)
    assert primary.commits and primary.commits[-1][1] > cut_at, f"the primary of {scope} stopped before the fault"
    return primary.commits[-1][1] - renewed_at, replica.commits[0][0] - renewed_at if replica.commits else float("inf")

"""Endpoints whose names are resolved slowly, or not at all."""

import os
import shutil
import subprocess

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import boot_time, say

#: Lets the lookup of a name that ends in `.example` take LOOKUP_SECONDS. The first label of the name says how it ends.
SLOW_NAME = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef int look_up(const char *, const char *, const struct addrinfo *, struct addrinfo **);

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
    int is_numeric = hints != NULL && (hints->ai_flags & AI_NUMERICHOST) != 0;
    if (!is_numeric && name != NULL && strstr(name, ".example") != NULL) {
        sleep(atoi(getenv("LOOKUP_SECONDS")));
        if (strncmp(name, "unanswered.", 11) == 0) return EAI_AGAIN;
        if (strncmp(name, "gone.", 5) == 0 || strncmp(name, "hidden.", 7) == 0) return EAI_NONAME;
        name = "127.0.0.1";
    }
    return ((look_up *)dlsym(RTLD_NEXT, "getaddrinfo"))(name, service, hints, found);
}

// A later module of nsswitch.conf has hidden the outage of the name server from getaddrinfo.
int res_search(const char *name, int class, int type, unsigned char *answer, int size) {
    h_errno = strncmp(name, "hidden.", 7) == 0 ? TRY_AGAIN : HOST_NOT_FOUND;
    return -1;
}
"""


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    compiler = shutil.which("cc") or shutil.which("clang")
    assert compiler, "this test needs a C compiler"
    # The stage may be on a file system that forbids executable files.
    library = str(tmp_path_factory.mktemp("names") / "slow_name.so")
    subprocess.run([compiler, "-shared", "-fPIC", "-x", "c", "-", "-o", library, "-ldl"], input=SLOW_NAME, text=True, check=True)
    return library


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "names")
    cluster.start()
    return cluster


@pytest.fixture
def ports(cluster):
    return [address.rsplit(":", 1)[1] for address in cluster.endpoints.split(",")]


@pytest.mark.alone
def test_slow_name_of_one_node_does_not_delay_clients(library, cluster, ports):
    endpoints = ",".join([f"unanswered.example:{ports[0]}"] + [f"localhost:{port}" for port in ports[1:]])
    line = CommandLine(cluster.binary, endpoints, LD_PRELOAD=library, LOOKUP_SECONDS="20")
    longest = 0
    for _ in range(12):
        began = boot_time()
        line.value(None, "get", "cases/names", "--timeout", "3s")
        longest = max(longest, boot_time() - began)
    assert longest < 2, f"each of 12 clients reaches a node within 2 s, not after {longest:.1f} s"
    say(f"slow name: 12 of 12 clients reached a node, after at most {longest * 1000:.0f} ms")


#: A node has 0.6 s to connect once another has answered, and a dial has 5 s.
SLOW_LOOKUPS = [1, pytest.param(6, marks=pytest.mark.nightly)]


@pytest.mark.parametrize("seconds", SLOW_LOOKUPS)
@pytest.mark.parametrize("command", [["status"], ["status", "--check"]], ids=["plain", "check"])
def test_status_waits_for_slow_lookups(library, cluster, ports, command, seconds):
    endpoints = ",".join(f"node.example:{port}" for port in ports)
    line = CommandLine(cluster.binary, endpoints, LD_PRELOAD=library, LOOKUP_SECONDS=str(seconds))
    status, output, error = line.run(*command, "--timeout", "30s")
    assert status == 0, output + error


def restore(library, cluster, ports, folder, name, seconds=0):
    """Restores a backup without --force, on a node whose two peers have this name. Returns the status and the errors."""
    backup, data = str(folder / "backup"), str(folder / "data")
    line = CommandLine(cluster.binary, cluster.endpoints, LD_PRELOAD=library, LOOKUP_SECONDS=str(seconds))
    line.value(None, "backup", "save", backup)
    own = "gone.example:7401"
    nodes = ",".join([own] + [f"{name}:{port}" for port in ports[1:]])
    status, _, error = line.run("backup", "restore", backup, "--data", data, "--nodes", nodes, "--node-name", own)
    assert os.path.exists(data) == (status == 0)
    return status, error


@pytest.mark.nightly
def test_restore_finds_the_working_cluster_behind_slow_lookups(library, cluster, ports, tmp_path):
    status, error = restore(library, cluster, ports, tmp_path, "node.example", seconds=6)
    assert status == 64 and "which has a leader" in error, error


@pytest.mark.parametrize("name", ["unanswered.example", "hidden.example"])
def test_restore_needs_force_if_no_name_server_answers(library, cluster, ports, tmp_path, name):
    status, error = restore(library, cluster, ports, tmp_path, name)
    assert status == 69 and name in error and "--force" in error, error


def test_restore_needs_no_force_if_the_names_are_gone(library, cluster, ports, tmp_path):
    status, error = restore(library, cluster, ports, tmp_path, "gone.example")
    assert status == 0, error

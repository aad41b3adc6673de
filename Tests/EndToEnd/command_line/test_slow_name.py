"""An endpoint whose name is resolved slowly."""

import shutil
import subprocess

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import boot_time, say

#: Lets the look-up of names that end in `.example` take 20 seconds.
SLOW_NAME = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>

typedef int look_up(const char *, const char *, const struct addrinfo *, struct addrinfo **);

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
    int is_numeric = hints != NULL && (hints->ai_flags & AI_NUMERICHOST) != 0;
    if (!is_numeric && name != NULL && strstr(name, ".example") != NULL) {
        sleep(20);
        return EAI_AGAIN;
    }
    return ((look_up *)dlsym(RTLD_NEXT, "getaddrinfo"))(name, service, hints, found);
}
"""


@pytest.mark.alone
def test_slow_name_of_one_node_does_not_delay_clients(stage, tmp_path):
    compiler = shutil.which("cc") or shutil.which("clang")
    assert compiler, "this test needs a C compiler"
    # The stage may be on a file system that forbids executable files.
    library = str(tmp_path / "slow_name.so")
    subprocess.run([compiler, "-shared", "-fPIC", "-x", "c", "-", "-o", library, "-ldl"], input=SLOW_NAME, text=True, check=True)
    cluster = Cluster(stage, "names")
    cluster.start()
    ports = [address.rsplit(":", 1)[1] for address in cluster.endpoints.split(",")]
    endpoints = ",".join([f"slow.example:{ports[0]}"] + [f"localhost:{port}" for port in ports[1:]])
    line = CommandLine(cluster.binary, endpoints, LD_PRELOAD=library)
    longest = 0
    for _ in range(12):
        began = boot_time()
        line.value(None, "get", "cases/names", "--timeout", "3s")
        longest = max(longest, boot_time() - began)
    assert longest < 2, f"each of 12 clients reaches a node within 2 s, not after {longest:.1f} s"
    say(f"slow name: 12 of 12 clients reached a node, after at most {longest * 1000:.0f} ms")

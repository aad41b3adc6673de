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


@pytest.mark.timeout(90)
@pytest.mark.disk
def test_slow_name(stage):
    """Clients reach the other nodes at once if the name of one node is resolved slowly."""
    compiler = shutil.which("cc") or shutil.which("clang")
    if not compiler:
        raise AssertionError("this scenario needs a C compiler")
    library = f"{stage.directory}/slow_name.so"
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

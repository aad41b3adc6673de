"""What tests need to start PostgreSQL. `install --nightly` installs it."""

import contextlib
import glob
import os
import pathlib
import signal
import uuid

from harness import processes
from harness.deployment import succeed
from harness.timing import wait_for

#: PostgreSQL refuses to run as root. In a user namespace, it has another user ID and can still read all files.
AS_NOBODY = ["unshare", "--user", "--map-user=65534", "--map-group=65534"]


def program_folder():
    found = glob.glob("/usr/lib/postgresql/*/bin/initdb")
    assert found, "PostgreSQL is missing: install the package postgresql"
    return os.path.dirname(max(found))


def log(stage):
    return pathlib.Path(stage.directory, "postgres.log")


@contextlib.contextmanager
def running_postgres(stage, port=None):
    """Runs the test's database, with the user `postgres`. Yields its `host`. With a port, it also listens at 127.0.0.1."""
    programs, data = program_folder(), f"{stage.directory}/data"
    if not os.path.exists(data):
        succeed([*AS_NOBODY, f"{programs}/initdb", "--no-sync", "--username", "postgres", data])
    # The path of a socket in the test's directory could be too long. An abstract one has no path.
    address = f"@{uuid.uuid4()}"
    host, ports = ("127.0.0.1", ["-p", str(port)]) if port else ("", [])
    with log(stage).open("ab") as output:
        command = [*AS_NOBODY, f"{programs}/postgres", "-D", data, "-F", "-h", host, "-k", address, *ports]
        server = processes.start(command, stderr=output)
    probe = [f"{programs}/pg_isready", "-h", address, "-U", "postgres", *ports]
    try:
        wait_for(lambda: processes.run(probe, 10)[0] == 0, 60, "PostgreSQL")
        yield address
    finally:
        server.send_signal(signal.SIGINT)
        server.wait(30)

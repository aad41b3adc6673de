"""What tests need to start PostgreSQL. `install --nightly` installs it."""

import contextlib
import glob
import os
import signal
import uuid

from harness import processes
from harness.deployment import succeed
from harness.timing import wait_for

DRIVER = ["psycopg==3.3.11", "psycopg-binary==3.3.11"]
#: PostgreSQL refuses to run as root. In a user namespace, it has another user ID and can still read all files.
AS_NOBODY = ["unshare", "--user", "--map-user=65534", "--map-group=65534"]


def program_folder():
    found = glob.glob("/usr/lib/postgresql/*/bin/initdb")
    assert found, "PostgreSQL is missing: install the package postgresql"
    return os.path.dirname(max(found))


@contextlib.contextmanager
def running_postgres(stage):
    """Runs a new database with the user `postgres`. Yields its `host`."""
    programs, data = program_folder(), f"{stage.directory}/data"
    succeed([*AS_NOBODY, f"{programs}/initdb", "--no-sync", "--username", "postgres", data])
    # The path of a socket in the test's directory could be too long. An abstract one has no path.
    address = f"@{uuid.uuid4()}"
    server = processes.start([*AS_NOBODY, f"{programs}/postgres", "-D", data, "-F", "-h", "", "-k", address])
    try:
        wait_for(lambda: processes.run([f"{programs}/pg_isready", "-h", address, "-U", "postgres"], 10)[0] == 0, 60, "PostgreSQL")
        yield address
    finally:
        server.send_signal(signal.SIGINT)
        server.wait(30)

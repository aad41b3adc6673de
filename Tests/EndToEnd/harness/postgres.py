"""What tests need to start PostgreSQL. `install --nightly` installs it."""

import glob
import os

DRIVER = ["psycopg==3.3.11", "psycopg-binary==3.3.11"]
#: PostgreSQL refuses to run as root. In a user namespace, it has another user ID and can still read all files.
AS_NOBODY = ["unshare", "--user", "--map-user=65534", "--map-group=65534"]


def program_folder():
    found = glob.glob("/usr/lib/postgresql/*/bin/initdb")
    assert found, "PostgreSQL is missing: install the package postgresql"
    return os.path.dirname(max(found))

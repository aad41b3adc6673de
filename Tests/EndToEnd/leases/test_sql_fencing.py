"""The SQL recipe of the manual, in SQLite and in PostgreSQL. Only the nightly tests install PostgreSQL."""

import contextlib
import re
import sqlite3

import pytest

from harness import packages
from harness.examples import example
from harness.postgres import running_postgres

#: Tokens have 16 digits.
BASE = 1_800_000_000_000_000
WRITE, READ = example("fence-write"), example("fence-read")


class Database:
    """A database with the table of the recipe, and an account with a balance of 100."""

    def __init__(self, connect, adapt=lambda text: text):
        self.connect, self._adapt = connect, adapt
        connection = connect()
        connection.execute(example("fence-table"))
        connection.execute("CREATE TABLE accounts (id INT PRIMARY KEY, balance INT)")
        connection.execute("INSERT INTO accounts VALUES (7, 100)")

    def begin(self, recipe, token, timeout="15s"):
        """Runs a recipe up to its COMMIT. Returns the connection and the last result, or None if the token is refused."""
        connection, rows = self.connect(), None
        text = re.sub("--.*", "", recipe).replace(":token", str(BASE + token))
        *statements, commit, _ = self._adapt(text.replace("15s", timeout)).split(";")
        assert commit.strip() == "COMMIT"
        for statement in statements:
            cursor = connection.execute(statement)
            rows = cursor.fetchall() if cursor.description else None
            if rows == []:
                connection.execute("ROLLBACK")
                return None
        return connection, rows

    def write(self, token):
        """Whether the write is accepted."""
        begun = self.begin(WRITE, token)
        if begun:
            begun[0].execute("COMMIT")
        return begun is not None

    def read(self, token):
        """The balance, or None if the read is refused."""
        if not (begun := self.begin(READ, token)):
            return None
        connection, [(balance,)] = begun
        # The token must stay recorded even if the reader never commits.
        connection.execute("ROLLBACK")
        return balance


@pytest.fixture
def connections():
    with contextlib.ExitStack() as stack:
        yield lambda connection: stack.enter_context(contextlib.closing(connection))


@pytest.fixture
def sqlite(stage, connections):
    return Database(
        lambda: connections(sqlite3.connect(f"{stage.directory}/accounts", isolation_level=None)),
        lambda text: re.sub("SET LOCAL [^;]*;|ISOLATION LEVEL [^;]*", "", text),
    )


@pytest.fixture
def postgres(stage, monkeypatch, connections):
    monkeypatch.syspath_prepend(packages.installed("psycopg"))
    import psycopg

    with running_postgres(stage) as address:
        # A statement that stays blocked fails the test.
        options = {"host": address, "user": "postgres", "autocommit": True, "options": "-c lock_timeout=30s"}
        yield Database(lambda: connections(psycopg.connect(**options)))


@pytest.fixture(params=["sqlite", pytest.param("postgres", marks=pytest.mark.nightly)])
def database(request):
    return request.getfixturevalue(request.param)


def test_writer_is_refused_after_a_newer_writer(database):
    assert [database.write(token) for token in (1, 1, 2, 1)] == [True, True, True, False]
    assert database.read(2) == 70


def test_readers_refuse_an_older_writer_but_not_each_other(database):
    assert database.write(1)
    assert (database.read(3), database.read(2)) == (90, 90)
    assert (database.write(1), database.write(2), database.read(3)) == (False, False, 90)


def test_reader_is_refused_after_a_newer_writer(database):
    assert (database.read(1), database.write(2), database.read(1), database.read(3)) == (100, True, None, 90)


@pytest.mark.nightly
@pytest.mark.parametrize("successor", ["writer", "reader"])
def test_open_transaction_of_a_paused_writer_is_ended(postgres, successor):
    import psycopg

    paused, _ = postgres.begin(WRITE, 1, timeout="5s")
    if successor == "writer":
        assert postgres.write(2)
    assert postgres.read(2) == (90 if successor == "writer" else 100), "the paused write was rolled back"
    with pytest.raises(psycopg.errors.IdleInTransactionSessionTimeout):
        paused.execute("COMMIT")
    assert not postgres.write(1)


@pytest.mark.nightly
def test_paused_reader_blocks_no_writer_and_does_not_see_its_write(postgres):
    paused, _ = postgres.begin(READ, 1)
    assert postgres.write(2)
    assert paused.execute("SELECT balance FROM accounts").fetchall() == [(100,)]


@pytest.mark.nightly
def test_open_transaction_of_a_paused_reader_is_ended(postgres):
    import psycopg

    paused, _ = postgres.begin(READ, 1, timeout="5s")
    paused.execute("SELECT balance FROM accounts")
    successor, _ = postgres.begin(WRITE, 2)
    successor.execute("TRUNCATE accounts")
    with pytest.raises(psycopg.errors.IdleInTransactionSessionTimeout):
        paused.execute("COMMIT")

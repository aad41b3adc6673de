"""A record of all acknowledged writes, and a load that keeps it exact across outages."""

import contextlib
import copy
import os
import threading

from harness.command_line import CommandLine
from harness.workload import holders

#: How long a client repeats a request, in seconds. It must outlast every outage, so that no outcome stays unknown.
TIMEOUT = 120
WRITERS = 3
#: Large records fill the log quickly, and keep the state small.
RECORD_BYTES = 16_000


class Ledger:
    """What a cluster must contain: exactly these holders and these records."""

    def __init__(self):
        #: By name: a list with the claim and the token. Released leases are absent.
        self.holders = {}
        #: By name: the version and the content.
        self.records = {}
        #: All tokens that were granted.
        self.tokens = []

    def copy(self):
        return copy.deepcopy(self)

    def write(self, cluster):
        """Writes a few grants, releases and records, and returns when they are acknowledged."""
        with contextlib.closing(cluster.client(timeout=TIMEOUT)) as client:
            for releases in (False, True):
                self._write_round(client, "records/0", releases)

    @contextlib.contextmanager
    def load(self, cluster):
        """Writes in the background. The cluster must serve at the end of the block, which awaits the requests in flight."""
        is_over, failures = threading.Event(), []

        def run(record):
            try:
                with contextlib.closing(cluster.client(timeout=TIMEOUT)) as client:
                    while not is_over.is_set():
                        self._write_round(client, record, releases=len(self.tokens) % 8 != 0)
            except Exception as failure:
                failures.append(failure)

        writers = [threading.Thread(target=run, args=[f"records/{number}"], daemon=True) for number in range(WRITERS)]
        for writer in writers:
            writer.start()
        try:
            yield
        finally:
            is_over.set()
        for writer in writers:
            writer.join()
        if failures:
            raise failures[0]

    def _write_round(self, client, record, releases):
        name, highest = f"leases/{os.urandom(8).hex()}", max(self.tokens, default=0)
        claim, token, _ = client.acquire(name, 3600)
        assert token > highest, f"token {token} was granted after token {highest}"
        self.tokens.append(token)
        self.holders[name] = [(claim, token)]
        # The cluster refuses this write if it has lost the previous one.
        content, version = os.urandom(RECORD_BYTES // 2).hex(), self.records.get(record, (0, None))[0]
        self.records[record] = (client.write_record(record, content.encode(), version), content)
        if releases:
            self.release(client, name)

    def release(self, client, name):
        [(claim, _)] = self.holders[name]
        assert client.release(claim, name) == "released", f"the release of {name}"
        del self.holders[name]

    def losses(self, cluster):
        """The names of the acknowledged writes that the cluster does not have, by kind. Empty if it has all."""
        with contextlib.closing(cluster.client(timeout=TIMEOUT)) as client:
            found = holders(client, "leases/")
        line = CommandLine(cluster.binary, cluster.endpoints)

        def read(name):
            if not any(record["name"] == name for record in listed):
                return None
            record = line.value(None, "record", "get", name, "--timeout", "60s", seconds=TIMEOUT)
            return int(record["version"]), record["content"]

        listed = line.value(None, "record", "list", "records/", "--timeout", "60s", seconds=TIMEOUT)
        losses = {
            "grants": [name for name, holder in self.holders.items() if found.get(name) != holder],
            "releases": [name for name in found if name not in self.holders],
            "records": [name for name, record in self.records.items() if read(name) != record],
        }
        return {kind: names for kind, names in losses.items() if names}

    def check(self, cluster):
        """Checks that nothing is lost, and that new grants have higher tokens."""
        assert self.losses(cluster) == {}, "acknowledged writes that are lost"
        self.write(cluster)

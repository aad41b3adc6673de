"""What the client shares with its process: threads, log streams, request IDs and the exit."""
import contextlib
import logging
import os
import pickle
import queue
import threading
from unittest import mock

from test_client import HANG, ClientTest

from leasehold import Client, LeaseholdError, _log, _system


class LogTests(ClientTest):
    def test_message_for_a_full_pipe_waits_without_the_lock_that_the_exit_needs(self):
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)
        os.set_blocking(writer, False)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(writer, bytes(4096))
        # The handler has its lock while it writes.
        events = queue.Queue()
        handler = logging.StreamHandler(mock.Mock(fileno=lambda: writer, write=events.put))
        handler.addFilter(lambda record: record.getMessage() == "lost")
        self.patch(logging.getLogger(), "handlers", [handler])
        log, drained = _log.BackgroundLog(), threading.Event()
        self.addCleanup(drained.set)
        sleeper = mock.Mock(sleep=lambda _: (events.put("waits"), drained.wait()))
        self.patch(_log, "_system", mock.Mock(wraps=_system, Wakeup=lambda: sleeper))
        log.add(logging.ERROR, "lost")
        self.assertEqual(events.get(timeout=HANG), "waits")
        log.flush(self.now + 2)
        os.read(reader, 1 << 20)
        drained.set()
        self.assertIn("lost\n", iter(lambda: events.get(timeout=HANG), None))


class InstanceTests(ClientTest):
    def test_client_for_each_task_does_not_fill_the_table_of_the_cluster(self):
        for client in (self.client, Client(self.endpoint), pickle.loads(pickle.dumps(self.client))):
            with client.lease("a"):
                pass
        ids = [request.headers["Leasehold-Request"] for request in self.requests]
        self.assertEqual(len({text.partition("-")[0] for text in ids if text}), 1)
        self.assertEqual(self.cluster.executed, ["acquire", "release"] * 3)

    def test_request_that_a_fault_has_discarded_does_not_stay_unanswered(self):
        idle = Client(self.endpoint)
        idle.get("a")
        with mock.patch("leasehold._transport.Transport.send", side_effect=MemoryError):
            self.assertRaisesRegex(LeaseholdError, "internal", idle.lead, "a", self.fail)
        with self.client.lease("b"):
            fields = self.requests[-1].headers
        self.assertEqual(fields["Leasehold-Request"].partition("-")[2], fields["Leasehold-Lowest-Unanswered"])

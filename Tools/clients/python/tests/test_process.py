"""What the client shares with its process: threads, log streams, request IDs and the exit."""

import contextlib
import logging
import os
import pathlib
import pickle
import queue
import socket
import subprocess
import sys
import threading
from unittest import mock

from leasehold import Client, LeaseholdError, LeaseLostError, _log, _runtime, _system, _transport

from test_client import HANG, ClientTest

#: Its child process waits on a daemon thread. At the end of the input, only a thread that is no daemon goes on.
FORKING_PROGRAM = """
import multiprocessing, os, sys, threading, leasehold

def work_late():
    threading.main_thread().join()
    client.lead("b", id)

def child():
    threading.Thread(target=client.lead, args=["a", id], kwargs={"ttl": 600}, daemon=True).start()
    threading.Thread(target=work_late).start()
    os.read(lifeline, 1)

client = leasehold.Client(sys.argv[1])
lifeline = os.dup(0)
leasehold._runtime._EXIT_SECONDS = 30
multiprocessing.get_context("fork").Process(target=child).start()
"""

#: Its main thread ends while daemon threads lead, hang, and use a lease without a block.
EXITING_PROGRAM = """
import sys, threading, leasehold

def finish(lease):
    started.release()
    lease.stopping.wait()
    lease.save("last")

def hang(_):
    started.release()
    threading.Event().wait()

client, started = leasehold.Client(sys.argv[1]), threading.Semaphore(0)
for name, work, grace in ("finishing", finish, 0), ("hanging", hang, 0.2):
    options = {"grace": grace, "on_loss": leasehold.exit_process}
    threading.Thread(target=client.lead, args=[name, work], kwargs=options, daemon=True).start()
    started.acquire()
client.acquire("acquired")
block = client.lease("own", grace=600)
block.__enter__()
"""


class LogTests(ClientTest):
    def setUp(self):
        super().setUp()
        self.reader, writer = os.pipe()
        self.addCleanup(os.close, self.reader)
        self.addCleanup(os.close, writer)
        os.set_blocking(writer, False)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(writer, bytes(4096))
        # The handler has its lock while it writes.
        self.events = queue.Queue()
        handler = logging.StreamHandler(mock.Mock(fileno=lambda: writer, write=self.events.put))
        handler.addFilter(lambda record: record.getMessage() == "lost")
        self.patch(logging.getLogger(), "handlers", [handler])
        sleeper = mock.Mock(sleep=lambda _: (self.events.put("waits"), os.sched_yield()))
        self.patch(_log, "_system", mock.Mock(wraps=_system, Wakeup=lambda: sleeper))
        self.log = _log.BackgroundLog()
        self.log.add(logging.ERROR, "lost")

    def test_message_for_a_full_pipe_waits_without_the_lock_that_the_exit_needs(self):
        self.assertEqual(self.events.get(timeout=HANG), "waits")
        os.read(self.reader, 1 << 20)
        self.assertIn("lost\n", iter(lambda: self.events.get(timeout=HANG), None))

    def test_thread_that_waits_for_a_full_pipe_ends_before_the_interpreter(self):
        self.assertEqual(self.events.get(timeout=HANG), "waits")
        self.log.flush(self.now + 2)
        self.assertFalse(self.log._writing.locked())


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


class ThreadLimitTests(ClientTest):
    def test_slow_handler_delays_no_other_lease_when_no_further_thread_can_start(self):
        gate, losses = threading.Event(), queue.Queue()
        with self.client.lease("b", ttl=60) as bystander, self.assertRaises(LeaseLostError):
            block = self.client.lease("a", on_loss=lambda error: (losses.put(error), gate.wait()))
            with block, contextlib.ExitStack() as cleanups:
                cleanups.callback(gate.set)
                self.patch(_system, "start_thread", lambda _: False)
                self.advance(15)
                self.assertEqual(losses.get(timeout=HANG).name, "a")
                bystander.save("the client still works")

    def test_handler_is_refused_if_it_could_get_no_thread(self):
        self.client.get("a")
        self.patch(_runtime.current_runtime(), "_spare_thread", None)
        self.patch(_system, "start_thread", lambda _: False)
        self.assertRaisesRegex(LeaseholdError, "client_limit_reached", self.client.lease("a", on_loss=print)(print))
        with self.client.lease("a"):
            self.assertEqual(self.cluster.executed, ["acquire"])

    def test_known_addresses_replace_a_name_lookup_that_could_hang(self):
        self.patch(_transport, "_MAX_IDLE_CONNECTIONS", 0)
        client = Client(self.endpoint.replace("127.0.0.1", "localhost"))
        client.get("a")
        self.patch(_system, "start_thread", lambda _: False)
        self.patch(socket, "getaddrinfo", mock.Mock(wraps=socket.getaddrinfo))
        client.get("a")
        socket.getaddrinfo.assert_not_called()


class ExitTests(ClientTest):
    def test_daemon_thread_cannot_queue_after_the_waiters_were_stopped(self):
        def work():
            try:
                self.client.lead("a", print)
            except BaseException as error:
                results.put(type(error))
            results.put(None)

        results, runtime = queue.Queue(), _runtime.current_runtime()
        self.addCleanup(setattr, runtime, "exiting_owner", None)
        self.patch(_runtime, "_EXIT_SECONDS", 0)
        self.patch(runtime, "log", _log.BackgroundLog())
        runtime.handle_exit()
        threading.Thread(target=work, daemon=True).start()
        self.assertEqual((results.get(timeout=HANG), self.cluster.executed), (SystemExit, []))
        # A later atexit function can still use leases.
        with self.client.lease("a") as lease:
            lease.check()

    def test_exit_stops_the_work_of_daemon_threads_and_releases_only_work_that_has_returned(self):
        command = [sys.executable, "-B", "-c", EXITING_PROGRAM, self.endpoint]
        subprocess.run(command, cwd=pathlib.Path(__file__).parent.parent, check=True, timeout=HANG)
        self.assertEqual([claim.name for claim in self.cluster.live()], ["hanging", "acquired", "own"])
        self.assertEqual(self.cluster.records["finishing"][0], b"last")

    def test_process_of_multiprocessing_stops_only_its_daemon_waiters(self):
        self.cluster.acquire("a")
        program = subprocess.Popen(
            [sys.executable, "-B", "-c", FORKING_PROGRAM, self.endpoint],
            stdin=subprocess.PIPE,
            cwd=pathlib.Path(__file__).parent.parent,
        )
        with program:
            self.wait_for_claims(2)
        self.assertEqual((program.returncode, len(self.cluster.live("a"))), (0, 1))
        self.assertIn("b", [claim.name for claim in self.cluster.claims.values()])

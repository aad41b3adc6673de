"""The public API with its threads and sockets.

The client's clock stands still unless a test moves it. Real timeouts only end a test that would hang.
"""

import asyncio
import collections.abc
import concurrent.futures
import contextlib
import copy
import dataclasses
import functools
import gc
import http.server
import io
import itertools
import logging
import pathlib
import pickle
import queue
import signal
import socket
import socketserver
import sys
import tempfile
import threading
import unittest
from unittest import mock

import leasehold
from leasehold import (
    FOREVER,
    Client,
    HeldError,
    LeaseholdError,
    LeaseLostError,
    _arguments,
    _identity_files,
    _runtime,
    _session,
    _system,
)

from model import Cluster

HANG = 30
Seen = collections.namedtuple("Seen", "client_address headers")
logging.getLogger("leasehold").addHandler(logging.NullHandler())


class Node(http.server.BaseHTTPRequestHandler):
    """Serves the cluster of the test."""

    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_GET(self):
        test = self.server.test
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path = self.path.partition("/leasehold/v1/")[2]
        with test.lock:
            test.cluster.advance(test.now)
            response = test.cluster.response(*test.cluster.handle(self.command, path, self.headers, body))
            test.requests.append(Seen(self.client_address, self.headers))
            test.lock.notify_all()
        self.send_response(response.status)
        for name, value in {**response.fields, "content-length": len(response.body)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(response.body)

    do_POST = do_PUT = do_GET

    def log_message(self, *_):
        pass


class ClientTest(unittest.TestCase):
    def setUp(self):
        self.cluster, self.requests, self.lock, self.now = Cluster(), [], threading.Condition(), 1000.0
        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Node)
        server.daemon_threads, server.test = True, self
        server.handle_error = lambda *_: None
        threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.005}, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.patch(_system, "now", lambda: self.now)
        self.endpoint = f"http://127.0.0.1:{server.server_address[1]}"
        # A later test can get the same port, with a new cluster.
        self.patch(_runtime.current_runtime(), "instances", {})
        self.client = Client(self.endpoint)
        # With a clock that stands still, the client has no timeout.
        signal.signal(signal.SIGALRM, lambda *_: self.fail("the test hangs"))
        signal.alarm(2 * HANG)
        self.addCleanup(signal.alarm, 0)

    def patch(self, owner, name, value):
        patcher = mock.patch.object(owner, name, value)
        patcher.start()
        self.addCleanup(patcher.stop)

    def advance(self, seconds):
        self.now += seconds
        _runtime.current_runtime()._wake()

    def wait_for_claims(self, count):
        with self.lock:
            self.assertTrue(self.lock.wait_for(lambda: len(self.cluster.live()) == count, HANG))


class BlockTests(ClientTest):
    def test_claims_and_tokens_are_refused_in_place_of_each_other(self):
        with self.client.lease("a") as lease:
            for token in (lease.token, str(lease.token)):
                self.assertRaisesRegex(TypeError, "is a fencing token", lease.transfer, token)
            self.assertRaisesRegex(TypeError, "is a claim ID", self.client.check, "a", lease.claim_id)
            lease.check()

    def test_block_holds_the_lease_and_all_requests_share_a_connection(self):
        with self.client.lease("a//b") as lease:
            lease.check()
            lease.save("é")
            lease.update("here")
            self.assertEqual(
                [(one.claim_id, one.value) for one in self.client.get("a//b").holders], [(lease.claim_id, b"here")]
            )
            self.assertEqual((lease.reload(), lease.lost.wait(0), lease.valid_for > 14), ("é".encode(), False, True))
        self.assertEqual((lease.reason, lease.valid_for, lease.lost.wait()), ("released", 0, True))
        self.assertEqual(self.cluster.live(), [])
        self.assertEqual(len({request.client_address for request in self.requests}), 1)
        self.assertEqual({request.headers["Accept-Encoding"] for request in self.requests}, {"identity"})

    def test_connection_in_use_is_not_replaced(self):
        for pause in (0, 29, 29, 29):
            self.now += pause
            self.client.get("a")
        self.assertEqual(len({request.client_address for request in self.requests}), 1)

    def test_loss_wakes_sleepers_and_calls_each_handler_although_a_log_and_a_handler_block(self):
        gate, losses, logger = threading.Event(), queue.Queue(), logging.getLogger("leasehold")
        self.addCleanup(gate.set)
        self.patch(logger, "filters", [lambda _: gate.wait()])
        with self.assertRaises(LeaseLostError), self.client.lease("a", on_loss=lambda _: gate.wait()):
            with self.client.lease("b", on_loss=losses.put) as lease:
                self.advance(15)
                self.assertTrue(lease.lost.wait())
                self.assertEqual(losses.get(timeout=HANG).reason, "process_paused")
        with self.client.lease("c"):
            self.assertTrue(losses.empty())

    def test_exit_in_a_handler_ends_the_process_not_its_thread(self):
        exits = queue.Queue()
        self.patch(leasehold._exit, "exit_process", exits.put)
        with self.assertRaises(LeaseLostError), self.client.lease("a", on_loss=lambda _: sys.exit(1)):
            self.advance(15)
            self.assertEqual(exits.get(timeout=HANG).name, "a")

    def test_error_of_the_block_does_not_replace_the_loss(self):
        with self.assertRaises(LeaseLostError) as caught, self.client.lease("a"):
            self.advance(15)
            _ = 1 / 0
        self.assertIsInstance(caught.exception.__cause__, ZeroDivisionError)

    def test_interrupted_waiter_has_left_the_queue_when_the_exception_arrives(self):
        def interrupt(*_):
            self.wait_for_claims(2)
            raise KeyboardInterrupt

        self.cluster.acquire("a")
        self.client.get("a")
        sleep = _system.Wakeup.sleep
        sleeps = iter([interrupt])
        self.patch(_session.ThreadTicket, "sleep", lambda *arguments: next(sleeps, sleep)(*arguments))
        with self.assertRaises(KeyboardInterrupt):
            self.client.lead("a", self.fail)
        self.assertEqual(len(self.cluster.live()), 1)

    def test_interrupted_acquire_through_call_is_cancelled(self):
        def respond(*arguments):
            # A blocking acquire gets no response while it waits.
            if self.cluster.executed == ["acquire"]:
                self.lock.notify_all()
                self.lock.wait_for(lambda: "cancel" in self.cluster.executed, HANG)
            return response(*arguments)

        def interrupt(*_):
            self.wait_for_claims(2)
            raise KeyboardInterrupt

        self.cluster.acquire("a")
        response, sleep, sleeps = self.cluster.response, _system.Wakeup.sleep, iter([interrupt])
        self.cluster.response = respond
        self.patch(_session.ThreadTicket, "sleep", lambda *arguments: next(sleeps, sleep)(*arguments))
        self.assertRaises(KeyboardInterrupt, self.client.call, "POST", "acquire", {"name": "a", "wait": "forever"})
        self.wait_for_claims(1)

    def test_interrupt_at_any_line_arrives_and_leaves_no_claim_and_harms_no_other_lease(self):
        def trace(frame, event, _):
            nonlocal lines_left
            # An interrupt cannot arrive at all lines of the caller: `with` prevents it.
            if event == "line" and frame.f_code.co_filename != __file__:
                lines_left -= 1
                if lines_left == 0:
                    raise KeyboardInterrupt
            return trace

        # The garbage of earlier tests has callbacks, which would swallow an interrupt.
        gc.collect()
        with self.client.lease("bystander"):
            for line in range(1, 5000):
                lines_left = line
                try:
                    sys.settrace(trace)
                    with self.client.lease(f"a{line}"):
                        pass
                except KeyboardInterrupt:
                    continue
                finally:
                    sys.settrace(None)
                self.assertGreater(lines_left, 0, "the interrupt was swallowed")
                break
            self.assertIn(line, range(100, 4999))
            self.client.get("a")
            self.wait_for_claims(1)

    def test_lease_ends_if_its_block_is_discarded(self):
        lease = self.client.lease("a").__enter__()
        self.advance(0)
        self.wait_for_claims(0)
        self.assertEqual(lease.reason, "dropped")

    def test_failed_start_leaves_no_lease(self):
        self.patch(leasehold._blocks, "Lease", mock.Mock(side_effect=MemoryError))
        with self.assertRaises(MemoryError), self.client.lease("a"):
            self.fail("the block must not run")
        self.assertEqual((self.cluster.executed, self.cluster.live()), (["acquire", "release"], []))

    def test_exit_process_is_refused_without_its_timers(self):
        self.patch(leasehold._exit, "HAS_KERNEL_TIMERS", True)
        self.patch(leasehold._exit, "ctypes", None)
        with self.assertRaisesRegex(LeaseholdError, "not_supported"):
            self.client.lead("a", self.fail, on_loss=leasehold.exit_process)
        self.assertEqual(self.cluster.executed, [])

    def test_fault_in_the_client_loses_its_leases_and_fails_its_callers(self):
        with self.assertRaisesRegex(LeaseLostError, "the client has failed"), self.client.lease("a"):
            with mock.patch("leasehold._core.calls.CallTable.start", side_effect=MemoryError):
                self.assertRaisesRegex(LeaseholdError, "internal", self.client.get, "a")
        with self.client.lease("b") as lease:
            lease.check()

    def test_thread_cannot_wait_for_itself(self):
        with self.client.lease("a"):
            self.assertRaisesRegex(LeaseholdError, "deadlock", Client(self.endpoint).lead, "a", self.fail)
            self.assertEqual(len(self.cluster.live()), 1)

    def test_lead_continues_after_a_loss_and_ends_with_the_result(self):
        def body(lease):
            tokens.append(lease.token)
            if len(tokens) < 3:
                self.advance(20)
            if len(tokens) == 1:
                raise ValueError("a consequence of the loss")
            return len(tokens)

        tokens = []
        self.assertEqual(self.client.lead("a", body), 3)

    def test_lead_can_pass_on_errors_of_the_work_even_the_loss_of_another_lease(self):
        with self.assertRaises(LeaseLostError):
            self.client.lead("a", mock.Mock(side_effect=[LeaseLostError("b", "revoked"), None]), on_error="stop")
        self.assertEqual(self.cluster.live(), [])

    def test_close_signals_the_work_which_can_still_save_and_refuses_new_calls(self):
        def body(lease):
            self.client.close()
            self.assertEqual((lease.stopping.wait(), lease.lost.is_set()), (True, False))
            lease.save("last")
            return "result"

        self.assertEqual(self.client.lead("a", body), "result")
        self.assertEqual((self.cluster.records["a"][0], self.cluster.live()), (b"last", []))
        self.assertIsNone(self.client.lead("a", self.fail))
        self.assertRaisesRegex(LeaseholdError, "stopped", self.client.get, "a")

    def test_close_ends_the_wait_of_another_thread(self):
        self.cluster.acquire("a")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiter = pool.submit(self.client.lease("a", wait=FOREVER)(self.fail))
            self.wait_for_claims(2)
            self.client.close()
            self.assertEqual((waiter.exception().code, len(self.cluster.live())), ("stopped", 1))

    def test_loss_of_one_lease_stops_the_work_of_all(self):
        with self.assertRaisesRegex(LeaseLostError, "lease a "), self.client.leases(["b", "a", "b"]) as (b, a, again):
            self.assertEqual((a.name, b.name, again), ("a", "b", b))
            self.cluster.live("a")[0].reason = "revoked"
            self.advance(6)
            self.assertEqual((b.stopping.wait(), b.is_held), (True, True))
        self.assertEqual(self.cluster.live(), [])

    def test_error_of_one_partition_can_end_the_worker_after_the_other_threads(self):
        def body(partition):
            barrier.wait(HANG)
            if partition.number == 1:
                raise ZeroDivisionError
            partition.stopping.wait()
            partition.save("last")

        barrier = threading.Barrier(2)
        self.assertRaises(ZeroDivisionError, self.client.run_partitions, "g", 2, body, on_error="stop")
        self.assertEqual((self.cluster.records["g/0"][0], self.cluster.live()), (b"last", []))

    def test_new_process_id_means_lost_leases_and_a_new_instance(self):
        with self.client.lease("a") as lease:
            with mock.patch("os.getpid", return_value=-1):
                self.assertEqual((lease.reason, lease.lost.wait(), lease.valid_for), ("forked", True, 0))
                self.assertRaises(LeaseLostError, lease.save, "child")
                with self.client.lease("b"):
                    self.assertTrue(self.cluster.live("b")[0].holder.endswith(":-1"))
            # This fork is only pretended, so the thread of the parent may have seen it too.
            _runtime.current_runtime().ensure_can_wait()
            lease.check()
        instances = {request.headers.get("Leasehold-Request", "")[:16] for request in self.requests}
        self.assertEqual(len(instances - {""}), 2)


class DeferredWorkTests(ClientTest):
    def deferred_functions(self):
        async def coroutine(*_):
            self.fail("it must not run")

        def generator(*_):
            yield

        async def asynchronous_generator(*_):
            yield

        class Callable:
            __call__ = coroutine

        return [coroutine, generator, asynchronous_generator, functools.partial(coroutine, 1), Callable()]

    def test_deferred_functions_are_refused_before_any_request(self):
        for function in self.deferred_functions():
            with self.subTest(function):
                if not _arguments.is_coroutine_function(function):
                    self.assertRaises(TypeError, self.client.lease("a"), function)
                self.assertRaises(TypeError, self.client.lead, "a", function)
                self.assertRaises(TypeError, self.client.lease, "a", on_loss=function)
        self.assertEqual(self.requests, [])

    def test_hidden_deferred_functions_are_refused_at_the_call(self):
        functions = self.deferred_functions()
        for function in [*functions, contextlib.contextmanager(functions[1])]:
            with self.subTest(function):
                self.assertRaises(TypeError, self.client.lease("a")(lambda: function()))
                self.assertRaises(TypeError, self.client.lead, "a", lambda _: function())
        self.assertEqual(self.cluster.live(), [])

    def test_lazy_iterators_and_unfinished_futures_are_refused(self):
        class CompiledGenerator(collections.abc.Generator):
            send = throw = None

        future, generator = concurrent.futures.Future(), self.deferred_functions()[1]
        for result in (map(self.fail, "a"), enumerate(generator()), itertools.chain(), CompiledGenerator()):
            with self.subTest(result):
                self.assertRaises(TypeError, self.client.lease("a")(lambda: result))
                self.assertRaises(TypeError, self.client.lead, "a", lambda _: result)
        self.assertRaisesRegex(TypeError, "future", self.client.lead, "a", lambda _: future)
        self.assertTrue(future.cancelled())
        for result in (future, [1], io.StringIO()):
            self.assertIs(self.client.lead("a", lambda _: result), result)

    def test_refused_task_does_not_run_without_the_lease(self):
        async def main():
            self.assertRaises(TypeError, self.client.lease("a")(lambda: asyncio.ensure_future(work())))
            await asyncio.sleep(0)

        async def work():
            steps.append("unprotected")

        steps = []
        asyncio.run(main())
        self.assertEqual(steps, [])

    def test_handler_can_pass_the_loss_to_an_event_loop(self):
        async def main():
            loop, stopped = asyncio.get_running_loop(), asyncio.Event()

            async def stop():
                stopped.set()

            with self.client.lease("a", on_loss=lambda _: asyncio.run_coroutine_threadsafe(stop(), loop)):
                self.advance(15)
                await stopped.wait()

        self.assertRaises(LeaseLostError, asyncio.run, main())

    def test_function_that_cannot_take_its_argument_is_refused_before_it_is_needed(self):
        for function in (threading.Event().set, lambda: None, lambda one, two: None):
            self.assertRaisesRegex(TypeError, "^on_loss must take", self.client.lease, "a", on_loss=function)
            self.assertRaisesRegex(TypeError, "must take one argument", self.client.lead, "a", function)
        self.assertEqual(self.requests, [])
        for function in (print, [].append, sys.exit, functools.wraps(lambda: None)(lambda _: None)):
            self.client.lease("a", on_loss=function)

    def test_decorator_holds_the_lease_during_each_call(self):
        async def count():
            return len(self.cluster.live())

        job = self.client.lease("a")(functools.wraps(count)(lambda: asyncio.run(count())))
        self.assertEqual((job(), job(), self.cluster.live()), (1, 1, []))


class ErrorTests(ClientTest):
    def test_errors_and_clients_can_be_pickled_but_leases_cannot(self):
        for error in (LeaseholdError("a", "b", {"c": 1}), HeldError("held", "b"), LeaseLostError("a", "revoked")):
            error.__notes__ = ["note"]
            twin = pickle.loads(pickle.dumps(error))
            self.assertEqual((type(twin), str(twin), vars(twin)), (type(error), str(error), vars(error)))
        with self.client.lease("a") as lease:
            self.assertEqual(len(pickle.loads(pickle.dumps(self.client)).get("a").holders), 1)
            self.assertRaisesRegex(TypeError, "lease.token", copy.copy, lease)

    def test_unsupported_uses_say_what_to_do_instead(self):
        self.assertRaisesRegex(TypeError, "pass the client", pickle.dumps, self.client.lease("a"))
        with self.client.lease("a") as lease:
            self.assertRaisesRegex(TypeError, "lease.token", pickle.dumps, lease.lost)
            self.assertEqual(repr(lease.lost), "<StateEvent 'a' unset>")

    def test_wrong_arguments_are_named(self):
        for options in (
            {"ttl": 0},
            {"ttl": "15s"},
            {"wait": -1},
            {"wait": float("nan")},
            {"wait": True},
            {"wait": None},
            {"grace": -1},
            {"progress_timeout": 0},
            {"value": 1},
            {"value": "\ud800"},
            {"capacity": 1.5},
            {"on_loss": "exit"},
            {"shared": "yes"},
            {"shared": True, "capacity": 2},
        ):
            with self.assertRaisesRegex((TypeError, ValueError), f"^{next(iter(options))} ", msg=ascii(options)):
                self.client.lease("a", **options)

    def test_version_zero_says_how_to_create_a_record(self):
        with self.assertRaisesRegex(ValueError, "pass version=None"):
            self.client.put_record("a", "content", version=0)

    def test_unusable_credentials_are_named(self):
        with tempfile.TemporaryDirectory() as folder:
            credential = pathlib.Path(folder, "credential")
            credential.write_text("two\nlines")
            for client, message in (
                (Client(self.endpoint, credential_file=f"{credential}s"), "credentials does not exist"),
                (Client(self.endpoint, credential_file=credential), "credential does not contain a credential"),
                (Client("https://127.0.0.1:1", tls=folder), "ca.crt does not exist"),
                (Client("http://127.example.com", credential_file=credential), "was not sent.*tls_required"),
            ):
                self.assertRaisesRegex(LeaseholdError, message, client.get, "a")

    def test_credential_is_read_for_each_request(self):
        with tempfile.NamedTemporaryFile() as file:
            client = Client(self.endpoint, credential_file=file.name)
            for secret in ("first", "second"):
                pathlib.Path(file.name).write_text(secret + "\n")
                client.get("a")
                self.assertEqual(self.requests[-1].headers["Authorization"], f"Bearer {secret}")

    def test_results_of_reads_equal_those_of_their_initializers(self):
        with self.client.lease("a"):
            lease = self.client.get("a")
        for result in (lease, *lease.holders):
            self.assertEqual(vars(result), vars(dataclasses.replace(result)))
            self.assertEqual(hash(result), hash(dataclasses.replace(result)))

    def test_credential_is_read_without_a_new_thread(self):
        with tempfile.NamedTemporaryFile() as file:
            pathlib.Path(file.name).write_text("secret")
            client = Client(self.endpoint, credential_file=file.name)
            client.get("a")
            self.patch(_system, "start_thread", mock.Mock(wraps=_system.start_thread))
            for _ in range(20):
                client.get("a")
            _system.start_thread.assert_not_called()

    def test_credential_file_that_hangs_blocks_no_other_file(self):
        def read_credential(path):
            if path.endswith("hung"):
                is_reading.set()
                gate.wait()
            return "secret"

        is_reading, gate = threading.Event(), threading.Event()
        self.addCleanup(gate.set)
        self.patch(_identity_files, "read_credential", read_credential)
        healthy, hung = (Client(self.endpoint, credential_file=path) for path in ("healthy", "hung"))
        healthy.get("a")
        blocked = threading.Thread(target=hung.get, args=["a"])
        blocked.start()
        self.assertTrue(is_reading.wait(HANG))
        self.assertEqual(healthy.get("a").name, "a")
        gate.set()
        blocked.join()

    def test_connection_to_another_cluster_is_not_kept_because_a_load_balancer_would_pin_it(self):
        self.client.get("a")
        self.cluster.id = "two"
        for _ in range(2):
            self.assertRaisesRegex(LeaseholdError, "wrong_cluster", self.client.get, "a")
        with self.lock:
            addresses = [request.client_address for request in self.requests[1:]]
        self.assertEqual(len(set(addresses)), len(addresses))
        # Ends the search for a replacement.
        self.advance(60)

    def test_next_address_of_a_name_is_tried_and_known_addresses_outlast_the_name_server(self):
        port = int(self.endpoint.rpartition(":")[2])
        found = [(socket.AF_INET, 0, 0, "", ("127.0.0.1", number)) for number in (1, port)]
        self.patch(socket, "getaddrinfo", mock.Mock(side_effect=[found, *[socket.gaierror()] * 9]))
        self.patch(leasehold._transport, "_MAX_IDLE_CONNECTIONS", 0)
        client = Client(f"http://node.test:{port}")
        self.assertEqual((client.get("a").name, client.get("b").name), ("a", "b"))

    def test_other_address_family_is_dialed_beside_a_silent_one(self):
        class Socket(socket.socket):
            """Leads IPv6 to a listener whose backlog is full, so that nothing answers."""

            def __init__(self, family=socket.AF_INET, *arguments, **options):
                super().__init__(socket.AF_INET if family == socket.AF_INET6 else family, *arguments, **options)

        with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
            port = int(self.endpoint.rpartition(":")[2])
            found = [(socket.AF_INET6, 0, 0, "", full.getsockname()), (socket.AF_INET, 0, 0, "", ("127.0.0.1", port))]
            self.patch(socket, "getaddrinfo", mock.Mock(return_value=found))
            self.patch(socket, "socket", Socket)
            self.patch(leasehold._transport, "_FALLBACK_DELAY", 0)
            self.assertEqual(Client(f"http://node.test:{port}").get("a").name, "a")
            self.assertEqual(socket.getaddrinfo.call_count, 1, "the first attempt has not connected")

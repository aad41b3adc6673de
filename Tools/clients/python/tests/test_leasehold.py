"""Tests of the Python client: `python3 -m unittest discover Tools/clients/python/tests`. They need no cluster."""
import http.server
import json
import logging
import os
import pathlib
import queue
import signal
import socketserver
import ssl
import sys
import tempfile
import threading
import time
import traceback
import unittest
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))

from leasehold import Client, HeldError, LeaseholdError, LeaseLostError  # noqa: E402

logging.getLogger("leasehold").setLevel(logging.CRITICAL + 1)


class Clock:
    """A clock that moves only when a test says so, or when the client sleeps."""

    def __init__(self):
        self.time = 1000.0

    def now(self):
        return self.time

    def sleep(self, seconds):
        self.time += seconds


class Cluster:
    """Answers the client's requests from memory. Each endpoint is a node."""

    def __init__(self, clock):
        self.clock = clock
        #: Requests as (host, path, body, headers).
        self.requests = []
        #: Errors for the next requests, by path: a code, an exception, or a function.
        self.failures = {}
        self.down = set()
        #: What a broken node answers to every request, by host: a status and a code, or an exception.
        self.broken = {}
        self.token = 0
        self.holder = None
        #: How long each request takes.
        self.delay = 0.0
        #: How long each acquire waits in the queue.
        self.queue_time = 0.0
        self.ended = None

    def __call__(self, endpoint, method, path, headers, body, timeout, is_renewal):
        path = path.removeprefix("/leasehold/v1/")
        body = None if body is None else json.loads(body)
        self.requests.append((endpoint.host, path, body, headers))
        if endpoint.host in self.down:
            self.clock.time += min(timeout, self.delay or timeout)
            raise TimeoutError("timed out")
        self.clock.time += self.delay
        fault = self.broken.get(endpoint.host)
        if isinstance(fault, BaseException):
            raise fault
        if fault:
            return fault[0], json.dumps({"error": fault[1], "message": ""}).encode()
        failures = self.failures.get(path)
        if failures:
            failure = failures.pop(0)
            if isinstance(failure, BaseException):
                raise failure
            return 400, json.dumps(failure).encode()
        return 200, json.dumps(getattr(self, path.split("/")[0])(body)).encode()

    def close(self):
        """The client has no leases any more."""

    def acquire(self, body):
        self.token += 1
        self.holder = str(self.token)
        self.clock.time += self.queue_time
        answer = self.grant(body["name"], int(body["ttl"][:-2]))
        answer["valid_ms_from_request"] += round(self.queue_time * 1000)
        return answer

    def grant(self, name, ttl):
        # The time counts from when the request was sent.
        return {
            "name": name, "claim": self.holder, "token": str(self.token), "ttl_ms": ttl, "valid_ms_from_request": ttl}

    def renew(self, body):
        if "claims" not in body:
            return self.grant(body["name"], 15000)
        return {"claims": [self.ended or self.grant(claim["name"], 15000) for claim in body["claims"]]}

    def release(self, body):
        reason = self.ended and self.ended["reason"]
        return {"name": body["name"], "claim": body["claim"], "released": reason is None, "reason": reason}

    def status(self, _):
        return {"quorum": True}


def client(endpoints="http://a,http://b,http://c", **options):
    """A client without threads, its cluster and its clock."""
    made = Client(endpoints, **options)
    made._clock = Clock()
    made._transport = Cluster(made._clock)
    made._renewals._start = lambda step: None
    return made, made._transport, made._clock


def join_threads():
    """Waits for the end of the client's threads."""
    for thread in threading.enumerate():
        if thread.name.startswith("leasehold "):
            thread.join(5)
            assert not thread.is_alive(), thread


class LeaseTests(unittest.TestCase):
    def test_lease_is_released_at_the_end(self):
        subject, cluster, _ = client()
        with subject.lease("jobs/nightly", value="here") as lease:
            lease.check()
            self.assertEqual((lease.name, lease.token, lease.claim), ("jobs/nightly", 1, "1"))
        self.assertEqual([path for _, path, _, _ in cluster.requests], ["acquire", "release"])
        self.assertEqual(cluster.requests[0][2]["value"], "here")

    def test_validity_counts_from_the_time_of_sending(self):
        subject, cluster, clock = client()
        cluster.delay = 4
        with subject.lease("a") as lease:
            self.assertAlmostEqual(lease.time_left, 11, delta=0.01)
            clock.time += 5
            cluster.delay = 3
            subject._renewals.renew_due()
            self.assertAlmostEqual(lease.time_left, 12, delta=0.01)

    def test_expired_lease_stays_lost(self):
        subject, _, clock = client()
        losses = queue.Queue()
        with self.assertRaises(LeaseLostError) as caught, subject.lease("a", on_lost=losses.put) as lease:
            clock.time += 15
            with self.assertRaises(LeaseLostError):
                lease.check()
            lease._extend(clock.time + 15)
            self.assertFalse(lease.is_valid)
            self.assertTrue(lease.lost.is_set())
            subject._renewals.report_losses()
            subject._renewals.report_losses()
        self.assertEqual(caught.exception.reason, "expired_locally")
        self.assertEqual(losses.get(timeout=5).reason, "expired_locally")
        join_threads()
        self.assertTrue(losses.empty())

    def test_slow_handler_does_not_delay_others(self):
        subject, _, clock = client()
        release, losses = threading.Event(), queue.Queue()
        self.addCleanup(release.set)
        with self.assertRaises(LeaseLostError), subject.lease("a", on_lost=lambda _: release.wait(5)):
            with subject.lease("b", on_lost=losses.put):
                clock.time += 15
                subject._renewals.report_losses()
                self.assertEqual(losses.get(timeout=1).name, "b")

    def test_lease_is_valid_after_hours_in_the_queue(self):
        subject, cluster, _ = client()
        cluster.queue_time = 5 * 3600
        with subject.lease("a", wait=None) as lease:
            self.assertAlmostEqual(lease.time_left, 15)
            lease.check()
        self.assertEqual([path for _, path, _, _ in cluster.requests], ["acquire", "renew", "release"])

    def test_claim_that_ended_after_a_long_wait_is_acquired_again(self):
        for code in ("ended", "claim_unknown"):
            subject, cluster, _ = client()
            cluster.queue_time = 20
            cluster.failures["renew"] = [{"error": code, "message": ""}]
            with subject.lease("a", wait=30) as lease:
                self.assertEqual(lease.token, 2)
            waits = [body["wait"] for _, path, body, _ in cluster.requests if path == "acquire"]
            self.assertEqual(waits, ["30000ms", "10000ms"])

    def test_claim_is_released_if_its_first_renewal_fails(self):
        subject, cluster, _ = client()
        cluster.queue_time = 20
        cluster.failures["renew"] = [KeyboardInterrupt()]
        with self.assertRaises(KeyboardInterrupt), subject.lease("a", wait=30):
            self.fail("the block must not run")
        self.assertEqual(cluster.requests[-1][1], "release")

    def test_deadline_is_noticed_without_a_check(self):
        subject, _, clock = client()
        with self.assertRaises(LeaseLostError), subject.lease("a") as lease:
            self.assertAlmostEqual(subject._renewals.report_losses(), clock.time + 15)
            clock.time += 15
            subject._renewals.report_losses()
            self.assertTrue(lease.lost.is_set())

    def test_administrator_ends_the_lease_with_a_grace_period(self):
        subject, cluster, clock = client()
        cluster.ended = {"error": "ended", "message": "", "reason": "broken", "remaining_ms": 8000}
        with self.assertRaises(LeaseLostError) as caught, subject.lease("a") as lease:
            clock.time += 6
            subject._renewals.renew_due()
            self.assertFalse(lease.is_valid)
            self.assertAlmostEqual(lease.time_left, 8)
        self.assertEqual(caught.exception.reason, "broken")

    def test_loss_that_only_the_release_reports(self):
        subject, cluster, _ = client()
        with self.assertRaises(LeaseLostError) as caught, subject.lease("a"):
            cluster.ended = {"reason": "revoked"}
        self.assertEqual(caught.exception.reason, "revoked")

    def test_lease_is_not_valid_after_its_block(self):
        subject, cluster, clock = client()
        losses = []
        with subject.lease("a", on_lost=losses.append) as lease:
            # The thread for renewals has the lease in its hands when the block ends.
            subject._renewals.remove = lambda lease: None
        self.assertTrue(lease.lost.is_set())
        with self.assertRaises(LeaseLostError):
            lease.check()
        cluster.ended = {"error": "ended", "message": "", "reason": "released"}
        clock.time += 15
        subject._renewals.renew_due()
        subject._renewals.report_losses()
        join_threads()
        self.assertEqual((losses, lease.reason), ([], "released"))

    def test_error_of_the_block_continues(self):
        subject, cluster, clock = client()
        with self.assertRaises(ZeroDivisionError) as caught, subject.lease("a"):
            clock.time += 15
            _ = 1 / 0
        self.assertEqual(cluster.requests[-1][1], "release")
        if sys.version_info >= (3, 11):
            self.assertIn("the lease a was lost", caught.exception.__notes__[0])

    def test_renewal_survives_failures_until_the_deadline(self):
        subject, cluster, clock = client()
        with self.assertRaises(LeaseLostError), subject.lease("a") as lease:
            cluster.down = {"a", "b"}
            clock.time += 5
            subject._renewals.renew_due()
            self.assertEqual(cluster.requests[-1][0], "c")
            self.assertGreater(lease.time_left, 10)
            cluster.down = {"a", "b", "c"}
            attempts = len(cluster.requests)
            while lease.is_valid:
                clock.time = max(clock.time, subject._renewals.renew_due())
            self.assertGreater(len(cluster.requests) - attempts, 5)

    def test_one_request_renews_many_leases(self):
        subject, cluster, clock = client()
        with subject.lease("a"), subject.lease("b"):
            clock.time += 5
            subject._renewals.renew_due()
            self.assertEqual([claim["name"] for claim in cluster.requests[-1][2]["claims"]], ["a", "b"])

    def test_lead_continues_after_a_loss_and_ends_with_the_result(self):
        subject, _, clock = client()
        tokens = []

        def body(lease):
            tokens.append(lease.token)
            if len(tokens) == 1:
                clock.time += 20
                raise ValueError("a consequence of the loss")
            if len(tokens) == 2:
                clock.time += 20
            return lease.token

        self.assertEqual(subject.lead("a", body), 3)

    def test_lead_passes_on_errors_of_the_work(self):
        subject, cluster, _ = client()

        def body(_):
            raise LeaseholdError("unreachable", "another cluster")

        with self.assertRaises(LeaseholdError):
            subject.lead("a", body)
        self.assertEqual(cluster.requests[-1][1], "release")

    def test_forked_process_does_not_lead_again(self):
        subject, cluster, _ = client()
        with self.assertRaises(LeaseLostError) as caught:
            # The function does what happens after a fork, and returns in the child.
            subject.lead("a", lambda _: subject._reset_after_fork())
        self.assertEqual(caught.exception.reason, "forked")
        self.assertEqual([path for _, path, _, _ in cluster.requests], ["acquire"])


class RequestTests(unittest.TestCase):
    def test_held(self):
        subject, cluster, _ = client()
        cluster.failures["acquire"] = [{"error": "held", "message": "a is held by b", "holder": "b"}]
        with self.assertRaises(HeldError) as caught, subject.lease("a"):
            self.fail("the block must not run")
        self.assertEqual((caught.exception.code, caught.exception.details), ("held", {"holder": "b"}))
        self.assertEqual(str(caught.exception), "a is held by b (held)")

    def test_repeated_acquire_has_the_same_key_and_body(self):
        subject, cluster, _ = client()
        cluster.failures["acquire"] = [ConnectionResetError(), {"error": "not_ready", "message": ""}]
        with subject.lease("a", wait=30):
            pass
        first, second, third, _ = cluster.requests
        self.assertEqual([first[0], second[0], third[0]], ["a", "b", "c"])
        self.assertEqual(first[2:], second[2:])
        self.assertEqual(first[3]["Idempotency-Key"], third[3]["Idempotency-Key"])

    def test_older_nodes_get_no_keys(self):
        subject, cluster, _ = client()
        cluster.failures["acquire"] = [{"error": "not_supported", "message": ""}]
        for name in ("a", "b"):
            with subject.lease(name):
                pass
        acquires = [headers for _, path, _, headers in cluster.requests if path == "acquire"]
        self.assertEqual(["Idempotency-Key" in headers for headers in acquires], [True, False, False])

    def test_unreachable_cluster(self):
        subject, cluster, clock = client(timeout=5)
        cluster.down = {"a", "b", "c"}
        began = clock.time
        with self.assertRaises(LeaseholdError) as caught:
            subject.call("GET", "status")
        self.assertEqual(caught.exception.code, "unreachable")
        self.assertLess(clock.time - began, 5.1)
        self.assertEqual({host for host, *_ in cluster.requests}, {"a", "b", "c"})

    def test_errors_of_one_node_do_not_end_a_lease(self):
        untrusted = ssl.SSLCertVerificationError()
        untrusted.verify_message = "certificate has expired"
        for fault in ((421, "host_unknown"), (500, "internal"), (503, "wrong_identity"), untrusted):
            with self.subTest(fault):
                subject, cluster, clock = client()
                with subject.lease("a") as lease:
                    cluster.broken = {"a": fault}
                    clock.time += 5
                    subject._renewals.renew_due()
                    self.assertAlmostEqual(lease.time_left, 15)
                subject._current = 0
                self.assertEqual(subject.lead("a", lambda lease: lease.token), 2)

    def test_error_of_all_nodes_is_raised_at_once(self):
        subject, cluster, clock = client()
        cluster.broken = dict.fromkeys("abc", (421, "host_unknown"))
        started_at = clock.time
        with self.assertRaises(LeaseholdError) as caught:
            subject.lead("a", lambda _: None)
        self.assertEqual((caught.exception.code, len(cluster.requests), clock.time), ("host_unknown", 3, started_at))

    def test_broken_node_does_not_hide_that_others_may_recover(self):
        subject, cluster, _ = client()
        cluster.broken = {"a": (421, "host_unknown"), "b": (503, "not_ready"), "c": (503, "not_ready")}
        for first in range(3):
            subject._current = first
            with self.assertRaises(LeaseholdError) as caught:
                subject.call("GET", "status")
            self.assertEqual(caught.exception.code, "not_ready")

    def test_bearer_token_is_never_sent_in_plaintext_over_a_network(self):
        with tempfile.NamedTemporaryFile("w") as file:
            file.write("leasehold_secret\n")
            file.flush()
            for endpoint in ("http://10.0.0.1:7601", "http://127.example.com"):
                subject, cluster, _ = client(endpoint, bearer_token_file=file.name)
                with self.assertRaises(LeaseholdError) as caught:
                    subject.call("GET", "status")
                self.assertEqual((caught.exception.code, cluster.requests), ("tls_required", []))
            for endpoint in ("https://10.0.0.1:7601", "http://127.0.0.1:7601"):
                subject, cluster, _ = client(endpoint, bearer_token_file=file.name)
                subject.call("GET", "status")
                self.assertEqual(cluster.requests[0][3]["Authorization"], "Bearer leasehold_secret")

    def test_wrong_endpoints(self):
        for text in ("", "10.0.0.1:7601", "ftp://a", "http://a/b"):
            with self.assertRaises(ValueError):
                Client(text)


class Server(http.server.BaseHTTPRequestHandler):
    """One node that answers over a real connection."""

    protocol_version = "HTTP/1.1"
    cluster = Cluster(Clock())
    connections = set()

    def do_POST(self):
        type(self).connections.add(self.client_address)
        body = self.rfile.read(int(self.headers["Content-Length"]))
        endpoint = type("Endpoint", (), {"host": "a"})
        status, answer = self.cluster(endpoint, "POST", self.path, dict(self.headers), body, 1, False)
        self.send_response(status)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    def log_message(self, *_):
        pass


class ConnectionTests(unittest.TestCase):
    """With real threads and sockets."""

    def setUp(self):
        Server.connections.clear()
        Server.cluster.requests.clear()
        # HTTPServer would look for the name of the machine, which can take seconds.
        self.server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Server)
        self.server.daemon_threads = True
        threading.Thread(target=self.server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        self.client = Client(["http://127.0.0.1:1", f"http://127.0.0.1:{self.server.server_address[1]}"])

    def tearDown(self):
        self.server.shutdown()
        self.server.server_close()

    def test_leases_are_renewed_on_one_connection_and_threads_end(self):
        renewals = queue.Queue()

        def renew(body):
            renewals.put(body)
            return Cluster.renew(Server.cluster, body)

        with mock.patch.object(Server.cluster, "renew", renew), self.client.lease("a") as lease:
            for _ in range(3):
                lease._renew_at = 0
                self.client._renewals.wake()
                renewals.get(timeout=5)
                while lease._renew_at == 0:
                    time.sleep(0.001)
            lease.check()
        # One connection for acquire, one for release, and one for all renewals.
        self.assertEqual(len(Server.connections), 3)
        join_threads()

    def renew_now(self, lease):
        """Waits until the client's thread has renewed a lease."""
        lease._renew_at = 0
        lease._client._renewals.wake()
        deadline = time.monotonic() + 5
        while lease._renew_at == 0:
            self.assertLess(time.monotonic(), deadline, "the lease is not renewed")
            time.sleep(0.001)

    @unittest.skipUnless(hasattr(os, "fork"), "needs fork")
    def test_forked_process_has_its_own_leases_and_connections(self):
        with self.client.lease("parent") as lease:
            self.renew_now(lease)
            connection = self.client._transport._kept[1]
            child = os.fork()
            if child == 0:
                status = 1
                try:
                    signal.alarm(10)
                    self.use_in_child(lease, connection)
                    status = 0
                except BaseException:
                    traceback.print_exc()
                finally:
                    os._exit(status)
            self.assertEqual(os.waitpid(child, 0)[1], 0)
            self.renew_now(lease)
            self.assertIs(self.client._transport._kept[1], connection)
            lease.check()
        released = [body["name"] for _, path, body, _ in Server.cluster.requests if path == "release"]
        self.assertEqual(released, ["child", "parent"])

    def use_in_child(self, lease, connection):
        self.assertTrue(lease.lost.is_set())
        with self.assertRaises(LeaseLostError) as caught:
            lease.check()
        self.assertEqual(caught.exception.reason, "forked")
        # The end of the parent's block in this process.
        self.assertFalse(lease._finish())
        self.client._release(lease)
        self.assertIsNone(connection.sock)
        self.assertTrue(self.client.holder.endswith(f":{os.getpid()}"))
        with self.client.lease("child") as own:
            self.renew_now(own)
            own.check()


if __name__ == "__main__":
    unittest.main()

"""Programs that use the Python client in hostile surroundings: `python_programs.py FUNCTION ENDPOINTS [WORD…]`.

They use only its public API. As a module, this file is a WSGI application that elects a leader when it is imported.
"""

import concurrent.futures
import ctypes
import multiprocessing
import os
import random
import signal
import sys
import threading
import time

import leasehold

#: The TTL of a lease that the program is going to lose, and its lock-delay, which absorbs a busy machine.
SHORT_TTL, LOCK_DELAY = 2, 1


def report(text):
    print(text, flush=True)


def error_of(function, *arguments):
    """Returns the error of the client that a call must raise."""
    try:
        function(*arguments)
    except leasehold.LeaseholdError as error:
        return error
    sys.exit(f"{function} has not failed")


def uninterruptible(client, name, work):
    """Works until `exit_process` ends it."""
    with client.lease(name, ttl=SHORT_TTL, lock_delay=LOCK_DELAY, on_loss=leasehold.exit_process):
        report("holds")
        if work == "native":
            # PyDLL keeps the GIL.
            ctypes.PyDLL(None).sleep(60)
        if work == "print":
            # On a full pipe, this blocks with the lock of `sys.stderr`.
            print("progress", file=sys.stderr)
        time.sleep(60)


def sleeper(client, name):
    """Sleeps until the loss, and ends before its block does."""
    with client.lease(name, ttl=SHORT_TTL, lock_delay=LOCK_DELAY) as lease:
        report("holds")
        lease.lost.wait()
        os._exit(0)


def outlive(client):
    """Holds a lease with `exit_process` for longer than its TTL, and goes on for longer than that afterwards."""
    with client.lease("python/outlive", ttl=SHORT_TTL, on_loss=leasehold.exit_process):
        time.sleep(SHORT_TTL + 0.2)
    ctypes.PyDLL(None).usleep(int((SHORT_TTL + 0.2) * 1e6))


def standby(client, name, thread):
    """Waits for a lease until SIGTERM."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    if thread == "main":
        client.lead(name, print, ttl=60)
    threading.Thread(target=client.lead, args=[name, print], kwargs={"ttl": 60}, daemon=True).start()
    time.sleep(60)


def signal_handlers(client):
    """Calls the client from a signal handler that interrupts calls of the client."""

    def handle(*_):
        lease.check()
        lease.lost.wait(0)
        lease.save("handler")
        with client.lease("python/handler"):
            handled.append(True)
        if len(handled) < 50:
            signal.setitimer(signal.ITIMER_REAL, random.uniform(0.0001, 0.002))

    handled = []
    with client.lease("python/signals", ttl=60) as lease:
        signal.signal(signal.SIGALRM, handle)
        signal.setitimer(signal.ITIMER_REAL, 0.001)
        while len(handled) < 50:
            for _ in range(200):
                lease.check()
                lease.lost.wait(0)
            lease.save("main")


def interrupts(client):
    """Interrupts blocks at random points. No claim may stay behind."""
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    client.get("python/interrupts")
    for number in range(100):
        try:
            signal.setitimer(signal.ITIMER_REAL, random.uniform(0.00001, 0.005))
            while True:
                with client.lease(f"python/interrupts/{number}", ttl=600, wait=leasehold.FOREVER):
                    pass
        except KeyboardInterrupt:
            pass
    deadline = time.monotonic() + 10
    while left := client.call("GET", "leases?prefix=python/interrupts/")["leases"]:
        assert time.monotonic() < deadline, left
        time.sleep(0.05)


def hold(client, name):
    with client.lease(name) as lease:
        return lease.token


def forks(client):
    """Forks with a lease, and gets an error from a process pool."""
    parent = os.getpid()
    try:
        with client.lease("python/parent") as lease:
            if os.fork() == 0:
                assert lease.lost.wait() and lease.reason == "forked"
                hold(client, "python/child")
            else:
                assert os.wait()[1] == 0, "the child has failed"
                # It would repeat the request of the child, and get its answer.
                hold(client, "python/child")
                with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as pool:
                    assert isinstance(pool.submit(hold, client, lease.name).exception(10), leasehold.HeldError)
    except leasehold.LeaseLostError:
        assert os.getpid() != parent, "the child has released the lease of its parent"


def records(client):
    """Passes records from one holder to the next."""
    with client.lease("python/threads") as lease, concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lease.save, map(str, range(64))))
    for before, content in ((None, "é"), ("é".encode(), bytes([255])), (bytes([255]), b""), (b"", "last")):
        with client.lease("/python//../record + ?é") as lease:
            assert lease.record == before and lease.reload() == before, lease.record
            lease.save(content)
    with client.lease("python/shared", capacity=2) as one, client.lease("python/shared", capacity=2) as two:
        one.save("first")
        one.save("second")
        assert error_of(two.save, "stale").code == "version_mismatch"
        assert two.reload() == b"second"
        two.save("third")
        assert error_of(client.lease("python/shared", capacity=2, wait=leasehold.FOREVER)(print)).code == "deadlock"
    with client.lease("python/read", shared=True), client.lease("python/read", shared=True):
        assert [holder["capacity"] for holder in client.call("GET", "lease/python/read")["holders"]] == ["shared"] * 2
        assert error_of(client.lease("python/read")(print)).code == "held"
        assert error_of(client.lease("python/read", wait=leasehold.FOREVER)(print)).code == "deadlock"

    @client.lease("python/ended")
    def end_own_lease():
        client.call("POST", "revoke", {"name": "python/ended", "now": True})

    assert error_of(end_own_lease).reason == "revoked"


def identities(_, folder, credential_file, stranger, plain_endpoint):
    """Connects with TLS, and names each mistake."""
    endpoint, admin = sys.argv[2], f"{folder}/admin-ana"
    hold(leasehold.Client(endpoint, tls=admin), "python/certificate")
    with leasehold.Client(endpoint, tls=admin, credential_file=credential_file).lease("python/credential") as lease:
        lease.save(bytes(16 << 10))
        assert lease.reload() == bytes(16 << 10)
    for client, words in (
        (leasehold.Client(endpoint, tls=admin, credential_file=credential_file), "denied"),
        (leasehold.Client(endpoint, tls=folder), "unauthenticated"),
        (leasehold.Client(endpoint, tls=stranger), "untrusted_node"),
        (leasehold.Client(endpoint.replace("https", "http")), "tls_required"),
        (leasehold.Client(plain_endpoint.replace("http", "https"), tls=admin, request_timeout=1), "tls_not_enabled"),
        (leasehold.Client("http://127.0.0.1:1", request_timeout=1), "connection refused"),
    ):
        message = str(error_of(hold, client, "other"))
        assert words in message and "Errno" not in message and "_ssl" not in message, (words, message)


def pairs(client, count):
    """Acquires and releases, one after the other. Prints how many seconds that takes."""
    began = time.monotonic()
    for number in range(int(count)):
        hold(client, f"python/pairs/{number % 100}")
    report(time.monotonic() - began)


def greenlets(client, when, threads):
    """Lets greenlets compete for a lease, after gevent has patched the process."""
    import gevent.monkey
    import gevent.pool

    if when == "after-use":
        hold(client, "python/greenlets")
    gevent.monkey.patch_all(thread=threads == "patched")
    holders = []

    def work(number):
        with client.lease(f"python/greenlets/{when}/{threads}", ttl=SHORT_TTL, wait=leasehold.FOREVER) as lease:
            holders.append(number)
            assert not lease.lost.wait(SHORT_TTL + 1 if number == 0 else 0.01) and holders == [number]
            holders.pop()

    gevent.pool.Group().map(work, range(5))


def application(environment, respond):
    """`/leads` tells whether the lease from the import is valid. `/order` holds a lease for longer than its TTL."""
    respond("200 OK", [])
    if environment["PATH_INFO"] == "/leads":
        return [str(leading[0].is_held).encode()]
    with server_client.lease(f"python/order/{os.getpid()}", ttl=SHORT_TTL):
        time.sleep(SHORT_TTL + 1)
    return [b"kept"]


def schedule(lease):
    leading.append(lease)
    has_started.set()
    lease.stopping.wait()


if __name__ == "__main__":
    globals()[sys.argv[1].replace("-", "_")](leasehold.Client(sys.argv[2]), *sys.argv[3:])
else:
    server_client = leasehold.Client(os.environ["ENDPOINTS"], tls=os.environ["TLS"])
    leading, has_started = [], threading.Event()
    threading.Thread(target=server_client.lead, args=[f"python/scheduler/{os.getpid()}", schedule], daemon=True).start()
    has_started.wait()
    # Lets both threads reach their sleep: the server must not fork while one of them waits for the GIL.
    time.sleep(0.1)

"""The configurations of the page "Behind a proxy", with HAProxy and nginx."""

import concurrent.futures
import contextlib
import http.client
import http.server
import os
import pathlib
import shlex
import shutil
import sys
import threading
import urllib.parse

import pytest

from harness import network, processes
from harness.access import new_token
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import API, queue_length, reachable
from harness.kubernetes import GROUP, LONG, LeaseCaller, new_lease, released, renewed
from harness.paths import TOP
from harness.proxy import HOST, PREFIX, Proxy, block
from harness.timing import boot_time, say, wait_for
from harness.tls import add, create


@pytest.mark.timeout(90)
def test_proxies(stage):
    """HAProxy and nginx work with the configurations of the guide, also while a node is cut off."""
    if not network.LAN.is_available():
        say("not checked: this scenario needs nftables, and the right to create network namespaces")
        return
    with network.isolated():
        certificates = create(stage, "certs", "--host", "10.0.0.1,10.0.0.2,10.0.0.3")
        # The flag is the mistake against which the configurations must protect.
        cluster = Cluster(
            stage,
            "proxied",
            identity=f"{certificates}/admin-ana",
            http=True,
            lan=network.LAN(),
            http_direct=True,
            tls=f"{certificates}/node-{{id}}",
            listen_http="10.0.0.{id}:7601",
        )
        cluster.start()
        admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
        folder, token = proxy_folder(stage, certificates), new_token(admin)[1]
        start_gateway_of_page(stage, cluster, folder)
        both = [Proxy(stage, program, 8440 + number, folder, token) for number, program in enumerate(("haproxy", "nginx"))]
        for number, proxy in enumerate(both):
            for check in (names, streams, dead_waiter, kubernetes_release):
                check(proxy)
            slow_waiter(Proxy(stage, proxy.program, 8450 + number, folder, token, {"60s": "1s"}))
            no_repetition(stage, proxy.program, 8460 + 10 * number)
            say(f"{proxy.program}: names, streams, waiters that leave, timeouts, retries and Kubernetes releases")
        python_client(stage, both[1])
        cut_off_node(cluster, both)
        cluster.stop()
        without_tls(stage)


def proxy_folder(stage, certificates):
    """Returns a folder with the files that the page expects in /etc/leasehold."""
    own = pathlib.Path(add(stage, certificates, "client", "proxy", "--host", f"{HOST},127.0.0.1"))
    folder = pathlib.Path(stage.directory, "etc")
    folder.mkdir()
    for source, name in (("ca.crt", "ca.crt"), ("tls.crt", "proxy.crt"), ("tls.key", "proxy.key")):
        shutil.copy(own / source, folder / name)
    (folder / "proxy.pem").write_bytes((own / "tls.crt").read_bytes() + (own / "tls.key").read_bytes())
    return str(folder)


def start_gateway_of_page(stage, cluster, trust):
    certify, serve = ([stage.binary, *shlex.split(line)[1:]] for line in block("sh").splitlines())
    assert processes.run(certify, 10, cwd=stage.directory)[0] == 0, f"exit status of {certify}"
    serve[serve.index("--endpoints") + 1] = cluster.endpoints
    processes.start([*serve, "--http-direct"], cwd=stage.directory)
    wait_for(lambda: reachable("localhost:7700", tls=trust), 10, "the gateway")


def names(proxy):
    """As a parameter, any name passes the proxy unchanged."""
    caller = proxy.connect()
    for name in (f"{proxy.program}/https://example.com/a", f"/{proxy.program}/../a b+c"):
        lease, query = caller.post("acquire", name=name, ttl="60s"), "?name=" + urllib.parse.quote(name, safe="")
        assert caller.response.getheader("Leasehold-API") == "1", "marker of a response"
        holders = caller.get(f"{API}leases{query}")["holders"]
        assert [holder["claim"] for holder in holders] == [lease["claim"]], f"holders of {name}"


def streams(proxy):
    """Events arrive at once, in every format."""
    name, responses = f"stream-{proxy.program}", []
    for path, fields in (
        (f"{API}watch?name={name}", {}),
        (f"{API}watch?name={name}", {"Accept": "text/event-stream"}),
        (f"{GROUP}/namespaces/{name}/leases?watch=true", {}),
    ):
        watcher = proxy.connect()
        watcher.send("GET", path, **fields)
        responses.append(watcher.connection.getresponse())
    proxy.connect().post("acquire", name=name)
    assert proxy.status("POST", f"{GROUP}/namespaces/{name}/leases", new_lease(name, "a")) == 201, "status of a Lease"
    for response in responses:
        assert any(name.encode() in line for line in response), f"a stream through {proxy.program} ended without its event"


def queue_up(proxy, name):
    """Returns a caller that waits for a held lease with the blocking form, and one that reads the queue."""
    caller, waiter = proxy.connect(), proxy.connect()
    caller.post("acquire", name=name, ttl="60s")
    waiter.send("POST", API + "acquire", {"name": name, "ttl": "1h", "wait": "forever"})
    return waiter, caller


def dead_waiter(proxy):
    """A client that closes its connection to the proxy leaves the queue."""
    name = f"dead/{proxy.program}"
    waiter, caller = queue_up(proxy, name)
    wait_for(lambda: queue_length(caller, name) == 1, 5, "the waiting caller")
    waiter.connection.close()
    wait_for(lambda: queue_length(caller, name) == 0, 5, f"the end of its claim behind {proxy.program}")


def slow_waiter(proxy):
    """At the proxy's timeout, the client gets an error that is not Leasehold's, and leaves the queue."""
    name = f"slow/{proxy.program}"
    response = queue_up(proxy, name)[0].connection.getresponse()
    assert (response.status, response.getheader("Leasehold-API")) == (504, None), "status and marker at the timeout"
    caller = proxy.connect()
    wait_for(lambda: queue_length(caller, name) == 0, 5, f"the end of the claim behind {proxy.program}")


def kubernetes_release(proxy):
    """Through a proxy, no release frees a Lease early, whichever connections the proxy shares."""
    for number in range(6):
        holder, deposed, third = (proxy.connect(LeaseCaller) for _ in range(3))
        lease = holder.replace(renewed(holder.create(new_lease(f"{proxy.program}-{number}", "b"))))
        empty = (deposed if number % 2 else holder).replace(released(lease))
        third.replace(renewed(empty, holderIdentity="c", leaseDurationSeconds=LONG), 409, "Conflict")


def no_repetition(stage, program, port):
    """A write whose connection breaks reaches no second node. The first one has learned that it was forwarded."""
    received = []

    class BreakingNode(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response_only(200)
            self.end_headers()

        def do_PUT(self):
            received.append((self.path, self.headers["X-Forwarded-For"]))

    with http.server.ThreadingHTTPServer(("127.0.0.1", port + 1), BreakingNode) as server:
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        address = f"127.0.0.1:{port + 1}"
        changes = (
            {"server 127.0.0.1:7700;": f"server {address};" * 3}
            if program == "nginx"
            else {f"10.0.0.{number}:7601": address for number in (1, 2, 3)}
        )
        status = Proxy(stage, program, port, changes=changes).status("PUT", API + "records/a")
        server.shutdown()
    assert (status, received) == (502, [(API + "records/a", "127.0.0.1")]), f"status and attempts of a write through {program}"


def python_client(stage, proxy):
    """The Python client works below the prefix, with a name that nginx would change in a path."""
    pathlib.Path(stage.directory, "token").write_text(proxy.token)
    program = f"""
import leasehold
client = leasehold.Client("https://{proxy.address}{PREFIX}", tls="{proxy.folder}", bearer_token_file="token")
with client.lease("python/https://example.com") as lease:
    lease.save("17")
    assert len(client.get(lease.name)["holders"]) == 1
"""
    status, _, error = processes.run(
        [sys.executable, "-B", "-c", program],
        30,
        cwd=stage.directory,
        env=os.environ | {"PYTHONPATH": str(TOP / "Tools/clients/python")},
    )
    assert (status, error) == (0, ""), "exit status and errors of the Python client"


def cut_off_node(cluster, both):
    """A node loses the other nodes, but not the proxies. After a few seconds, no request depends on it."""
    node = cluster.leader()
    # HAProxy gives one of these streams to each node.
    watchers = [both[0].connect() for _ in cluster.running]
    for watcher in watchers:
        watcher.send("GET", f"{API}watch?name=quiet")
        watcher.response = watcher.connection.getresponse()
    cluster.lan.separate([node.machine], [other.machine for other in cluster.running])
    began = boot_time()
    pool = concurrent.futures.ThreadPoolExecutor()
    ends = [pool.submit(read_to_end, watcher.response) for watcher in watchers]
    pool.shutdown(wait=False)
    wait_for(lambda: any(end.done() for end in ends), 10, "the end of the stream from the node that is cut off")
    for proxy in both:
        wait_for(
            lambda: all(proxy.status("GET", f"{API}leases/a") == 200 for _ in range(6)),
            5,
            f"six reads in a row through {proxy.program}",
        )
    say(f"{boot_time() - began:.1f} s after the leader was cut off, both proxies used only the other nodes")
    cluster.lan.heal()


def read_to_end(response):
    with contextlib.suppress(OSError, http.client.HTTPException):
        response.read()


def without_tls(stage):
    """Without TLS, a node sees the client's host name, and accepts a change from the live page."""
    cluster = Cluster(stage, "plain", nodes=1, http=True, http_host=HOST)
    address = cluster.start().http_address
    for proxy in (
        Proxy(stage, "nginx", 8480, changes={"127.0.0.1:7700": address}),
        Proxy(stage, "haproxy", 8481, changes={f"10.0.0.{number}:7601": address for number in (1, 2, 3)}),
    ):
        status = proxy.status("POST", API + "acquire", {"name": proxy.program}, Origin=f"http://{HOST}")
        assert status == 200, f"status of a change through {proxy.program}"
        assert proxy.status("GET", API + "leases", Host="other.example") == 421, "status with another host name"
    cluster.stop()

"""HAProxy and nginx with the configurations of the page "Behind a proxy"."""

import concurrent.futures
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import shlex
import shutil
import sys
import threading
import urllib.parse

import pytest

from harness import network, processes
from harness.access import new_credential
from harness.deployment import succeed
from harness.examples import example
from harness.gateway import API, SecureCluster, queue_length, reachable, start_http
from harness.kubernetes import GROUP, LONG, LeaseCaller, new_lease, released, renewed
from harness.paths import PYTHON_CLIENT
from harness.ports import free_base
from harness.proxy import HOST, PREFIX, Proxy
from harness.timing import boot_time, say, wait_for
from harness.tls import add

PROGRAMS = ["haproxy", "nginx"]


def deploy(stage, lan):
    """Starts the nodes, the gateway and the proxies of the page, at its addresses. Returns the cluster and the proxies."""
    # `--http-direct` is the mistake against which the configurations must protect.
    cluster = SecureCluster(stage, 3, "10.0.0.1,10.0.0.2,10.0.0.3", lan=lan, http_direct=True, listen_http="10.0.0.{id}:7601")
    folder, credential = proxy_folder(stage, cluster.certificates), new_credential(cluster.admin)[1]
    start_gateway_of_page(stage, cluster, folder)
    return cluster, {program: Proxy(stage, program, free_base() + 1, folder, credential) for program in PROGRAMS}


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
    certify, serve = ([stage.binary, *shlex.split(line)[1:]] for line in example("proxy-gateway").splitlines())
    assert processes.run(certify, 20, cwd=stage.directory)[0] == 0, f"exit status of {certify}"
    serve[serve.index("--endpoints") + 1] = cluster.endpoints
    processes.start([*serve, "--http-direct"], cwd=stage.directory)
    wait_for(lambda: reachable("localhost:7700", tls=trust), 20, "the gateway")


@pytest.fixture(scope="module")
def proxies(module_stage):
    if not network.LAN.is_available():
        pytest.skip("needs iproute2, nftables and the right to create network namespaces")
    with network.isolated():
        yield deploy(module_stage, network.LAN())[1]


@pytest.fixture(params=PROGRAMS)
def proxy(request, proxies):
    return proxies[request.param]


@pytest.mark.parametrize("pattern", ["{}/https://example.com/a", "/{}/../a b+c"], ids=["url", "dots"])
def test_name_in_a_parameter_passes_unchanged(proxy, name, pattern):
    caller, name = proxy.connect(), pattern.format(name)
    lease, query = caller.post("acquire", name=name, ttl="10m"), "?name=" + urllib.parse.quote(name, safe="")
    assert caller.response.getheader("Leasehold-API") == "1", "marker of a response"
    holders = caller.get(f"{API}lease{query}")["holders"]
    assert [holder["claim"] for holder in holders] == [lease["claim"]], f"holders of {name}"


def test_curl_lines_of_the_page_acquire_and_read(proxy, tmp_path):
    def curl(command):
        return json.loads(succeed(["sh", "-c", command], cwd=tmp_path, env={"PATH": os.defpath, "HOME": tmp_path}))

    (tmp_path / ".curlrc").write_text(f"fail-with-body\ncacert {proxy.folder}/ca.crt\nconnect-to {HOST}:443:{proxy.address}\n")
    (tmp_path / "worker.header").write_text(f"Authorization: Bearer {proxy.credential}\n")
    caller = proxy.connect()
    leases = caller.post("acquire", name="crawl/https://example.com", ttl="10m"), curl(example("proxy-acquire"))
    assert [holder["claim"] for holder in curl(example("proxy-slashes"))["holders"]] == [leases[0]["claim"]]
    for lease in leases:
        assert caller.post("release", name=lease["name"], claim=lease["claim"])["released"]


def test_streams_are_not_buffered(proxy, name):
    responses = []
    for path, fields in (
        (f"{API}watch?name={name}", {}),
        (f"{API}watch?name={name}", {"Accept": "text/event-stream"}),
        (f"{GROUP}/namespaces/{name}/leases?watch=true", {}),
    ):
        watcher = proxy.connect()
        watcher.send("GET", path, **fields)
        responses.append(watcher.connection.getresponse())
    proxy.connect().post("acquire", name=name, ttl="15s")
    assert proxy.status("POST", f"{GROUP}/namespaces/{name}/leases", new_lease(name, "a")) == 201, "status of a Lease"
    for response in responses:
        assert any(name.encode() in line for line in response), f"a stream through {proxy.program} ended without its event"


def block_behind(proxy, name):
    """Returns a caller that has sent a blocking acquire."""
    waiter = proxy.connect()
    waiter.send("POST", API + "acquire", {"name": name, "ttl": "1h", "wait": "forever"})
    return waiter


def test_waiter_that_disconnects_from_the_proxy_leaves_the_queue(proxy, name):
    caller = proxy.connect()
    caller.post("acquire", name=name, ttl="10m")
    waiter = block_behind(proxy, name)
    wait_for(lambda: queue_length(caller, name) == 1, 20, "the waiting caller")
    waiter.connection.close()
    wait_for(lambda: queue_length(caller, name) == 0, 20, f"the end of its claim behind {proxy.program}")


def test_waiter_gets_an_unmarked_error_at_the_timeout_of_the_proxy_and_leaves_the_queue(stage, proxy, name):
    setting = {"haproxy": "timeout server", "nginx": "proxy_read_timeout"}[proxy.program]
    impatient = Proxy(stage, proxy.program, free_base() + 1, proxy.folder, proxy.credential, {f"{setting} 60s": f"{setting} 1s"})
    caller = proxy.connect()
    caller.post("acquire", name=name, ttl="10m")
    response = block_behind(impatient, name).connection.getresponse()
    assert (response.status, response.getheader("Leasehold-API")) == (504, None), "status and marker at the timeout"
    wait_for(lambda: queue_length(caller, name) == 0, 20, f"the end of the claim behind {proxy.program}")


def test_no_release_frees_a_kubernetes_lease_early(proxy):
    """It repeats the release, because the proxy may share its connections in any way."""
    for number in range(6):
        holder, deposed, third = (proxy.connect(LeaseCaller) for _ in range(3))
        lease = holder.replace(renewed(holder.create(new_lease(f"{proxy.program}-{number}", "b"))))
        empty = (deposed if number % 2 else holder).replace(released(lease))
        third.replace(renewed(empty, holderIdentity="c", leaseDurationSeconds=LONG), 409, "Conflict")


def test_python_client_works_below_the_prefix(stage, proxies):
    """nginx would change the name in a path."""
    proxy = proxies["nginx"]
    pathlib.Path(stage.directory, "credential").write_text(proxy.credential)
    program = f"""
import leasehold
client = leasehold.Client("https://{proxy.address}{PREFIX}", tls="{proxy.folder}", credential_file="credential")
with client.lease("python/https://example.com") as lease:
    lease.save("17")
    assert len(client.get(lease.name).holders) == 1
"""
    status, _, error = processes.run(
        [sys.executable, "-B", "-c", program], 30, cwd=stage.directory, env=os.environ | {"PYTHONPATH": str(PYTHON_CLIENT)}
    )
    assert (status, error) == (0, ""), "exit status and errors of the Python client"


def read_to_end(response):
    with contextlib.suppress(OSError, http.client.HTTPException):
        response.read()


def test_proxies_stop_using_a_node_that_is_cut_off(stage, lan):
    cluster, proxies = deploy(stage, lan)
    node = cluster.leader()
    # HAProxy gives one of these streams to each node.
    watchers = [proxies["haproxy"].connect() for _ in cluster.running]
    for watcher in watchers:
        watcher.send("GET", f"{API}watch?name=quiet")
        watcher.response = watcher.connection.getresponse()
    lan.separate([node.machine], [other.machine for other in cluster.running])
    began = boot_time()
    pool = concurrent.futures.ThreadPoolExecutor()
    ends = [pool.submit(read_to_end, watcher.response) for watcher in watchers]
    pool.shutdown(wait=False)
    wait_for(lambda: any(end.done() for end in ends), 20, "the end of the stream from the node that is cut off")
    for proxy in proxies.values():
        wait_for(
            lambda: all(proxy.status("GET", f"{API}lease/a") == 200 for _ in range(6)),
            20,
            f"six reads in a row through {proxy.program}",
        )
    say(f"{boot_time() - began:.1f} s after the leader was cut off, both proxies used only the other nodes")
    lan.heal()


def plain_proxy(stage, program, address):
    """A proxy without TLS, whose three servers all have this address."""
    changes = (
        {"server 127.0.0.1:7700;": f"server {address};" * 3}
        if program == "nginx"
        else {f"10.0.0.{number}:7601": address for number in (1, 2, 3)}
    )
    return Proxy(stage, program, free_base() + 1, changes=changes)


@pytest.mark.parametrize("program", PROGRAMS)
def test_write_whose_connection_breaks_is_marked_as_forwarded_and_not_repeated(stage, program):
    received = []

    class BreakingNode(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response_only(200)
            self.end_headers()

        def do_PUT(self):
            received.append((self.path, self.headers["X-Forwarded-For"]))

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), BreakingNode) as server:
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        try:
            status = plain_proxy(stage, program, f"127.0.0.1:{server.server_port}").status("PUT", API + "record/a")
        finally:
            server.shutdown()
    assert (status, received) == (502, [(API + "record/a", "127.0.0.1")]), f"status and attempts of a write through {program}"


@pytest.mark.parametrize("program", PROGRAMS)
def test_node_without_tls_sees_the_host_name_of_the_client(stage, program):
    proxy = plain_proxy(stage, program, start_http(stage, http_host=HOST).nodes[1].http_address)
    status = proxy.status("POST", API + "acquire", {"name": "a", "ttl": "15s"}, Origin=f"http://{HOST}")
    assert status == 200, f"status of a change through {proxy.program}"
    assert proxy.status("GET", API + "leases", Host="other.example") == 421, "status with another host name"

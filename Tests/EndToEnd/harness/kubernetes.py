"""Clients of the Kubernetes Lease API."""

import datetime
import json
import os
import subprocess

from harness import packages, processes
from harness.gateway import Caller, events_of
from harness.timing import Timeout

GROUP = "/apis/coordination.k8s.io/v1"
TOKEN = "leasehold/fencing-token"
MERGE, PROTOBUF = "application/merge-patch+json", "application/vnd.kubernetes.protobuf"
#: The lease duration, in seconds, of Leases that must not expire during a test.
LONG = 600


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


def new_lease(name, holder=None, seconds=LONG, **metadata):
    spec = {"holderIdentity": holder, "leaseDurationSeconds": seconds, "renewTime": now()} if holder else {}
    return {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": name} | metadata, "spec": spec}


def renewed(lease, **spec):
    return lease | {"spec": lease["spec"] | {"renewTime": now()} | spec}


def released(lease):
    return renewed(lease, holderIdentity="", leaseDurationSeconds=1)


def token_of(lease):
    return int(lease["metadata"]["annotations"][TOKEN])


def version_of(lease):
    return int(lease["metadata"]["resourceVersion"])


class LeaseCaller(Caller):
    """A client for the Leases of one namespace. Like the Python package, it sends JSON without a media type."""

    def __init__(self, address, namespace="default", **options):
        super().__init__(address, **options)
        self.leases = f"{GROUP}/namespaces/{namespace}/leases"

    def send(self, method, path, body=None, **fields):
        if isinstance(body, bytes):
            self.connection.request(method, path, body, self.fields | {"Content-Type": PROTOBUF})
        else:
            super().send(method, path, body, **fields)

    def call(self, method, path, body=None, status=200, reason=None, **fields):
        """Sends a request that must have this status. An error must be a `Status` object with this reason."""
        found, value = self.ask(method, self.leases + path, body, **fields)
        assert found == status, f"status of {method} {path} {body} ({value})"
        if status >= 400:
            assert (value["kind"], value["code"], value["reason"]) == ("Status", status, reason), f"error of {path}"
        return value

    def create(self, lease, status=201, reason=None):
        return self.call("POST", "", lease, status, reason)

    def read(self, name):
        return self.call("GET", f"/{name}")

    def replace(self, lease, status=200, reason=None, **fields):
        return self.call("PUT", f"/{lease['metadata']['name']}", lease, status, reason, **fields)

    def patch(self, name, patch, status=200, reason=None):
        return self.call("PATCH", f"/{name}", patch, status, reason, Content_Type=MERGE)

    def watch(self, query):
        """Uses the connection for a watch. Returns its events."""
        self.send("GET", f"{self.leases}?watch=true&{query}")
        response = self.connection.getresponse()
        assert response.status == 200, f"status of the watch {query}"
        return events_of(response)


def holders(admin, name):
    return admin.value(None, "get", f"k8s/default/{name}")["holders"]


def write_kubeconfig(stage, server, authority=None, credential=None):
    """Returns the path of a new kubeconfig file."""
    path = f"{stage.directory}/{len(os.listdir(stage.directory))}.kubeconfig"
    cluster = {"server": server} | ({"certificate-authority": authority} if authority else {})
    with open(path, "w", encoding="utf-8") as file:
        json.dump(
            {
                "apiVersion": "v1",
                "kind": "Config",
                "current-context": "leasehold",
                "clusters": [{"name": "leasehold", "cluster": cluster}],
                "users": [{"name": "leasehold", "user": {"token": credential} if credential else {}}],
                "contexts": [{"name": "leasehold", "context": {"cluster": "leasehold", "user": "leasehold"}}],
            },
            file,
        )
    return path


class Kubectl:
    """Runs kubectl against one server."""

    def __init__(self, stage, server, **identity):
        self.program, self.directory = packages.installed("kubectl") / "bin/kubectl", stage.directory
        self.environment = os.environ | {
            "HOME": stage.directory,
            "KUBECONFIG": write_kubeconfig(stage, server, **identity),
            "KUBE_EDITOR": "sed -i s/blue/green/",
        }

    def run(self, *words, error=None):
        """Returns the output of a command. It must succeed without warnings, or fail with this error."""
        status, output, found = processes.run([self.program, *words], 30, env=self.environment)
        if status is None:
            raise Timeout(f"kubectl {words}: {found}")
        assert (status == 1 and error in found) if error else (status, found) == (0, ""), f"kubectl {words}: {found!r}"
        return output

    def start(self, *words):
        return processes.start([self.program, *words], env=self.environment, stdout=subprocess.PIPE, text=True)

    def apply(self, lease, *words, error=None):
        path = f"{self.directory}/lease.json"
        with open(path, "w", encoding="utf-8") as file:
            json.dump(lease, file)
        return self.run("apply", "-f", path, *words, error=error)

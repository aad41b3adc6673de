"""Kubernetes clusters, and releases of the chart that follow the commands of the Kubernetes guide."""

import contextlib
import json
import os
import pathlib
import re
import secrets
import shlex
import shutil
import signal
import subprocess
import tempfile
import threading

from harness import ports, processes
from harness.deployment import succeed
from harness.examples import example
from harness.paths import BUILD, PROGRAMS
from harness.timing import wait_for

#: Helm and kubectl come from `install --nightly`, or else from the machine.
PATH = f"{BUILD}/kubernetes/bin:{os.environ['PATH']}"
NODES = "app.kubernetes.io/component=node"
#: Seconds for any step. The kubelet alone can take 90 s to update a mounted file.
TIMEOUT = 420


@contextlib.contextmanager
def local_cluster(dns_cache, archives):
    """Starts Kubernetes on this machine, with these images. Yields the path of its kubeconfig."""
    script, state = PROGRAMS / "local-kubernetes/cluster", f"{tempfile.gettempdir()}/kubernetes-{secrets.token_hex(4)}"
    variables = os.environ | {"STATE": state, "PORT": str(ports.free_base() + 1), "DNS_CACHE": str(dns_cache)}
    try:
        kubeconfig = succeed([script, "up"], TIMEOUT, env=variables).strip()
        for archive in archives:
            succeed([script, "load", archive], TIMEOUT, env=variables)
        yield kubeconfig
    finally:
        succeed([script, "down"], TIMEOUT, env=variables)


def image_tag(archive):
    (name,) = json.loads(succeed(["tar", "-xOf", archive, "manifest.json"]))[0]["RepoTags"]
    return name.split(":")[1]


class Release:
    """A new namespace that enforces the Pod Security level `restricted`, and the folder of the guide's reader.

    The logs of all its pods are saved in the stage, also those of deleted pods.
    """

    def __init__(self, stage, kubeconfig, packages):
        self.namespace, self.folder = f"leasehold-test-{secrets.token_hex(4)}", pathlib.Path(stage.directory)
        self.tag = image_tag(next(packages.glob("*-image-*.tar")))
        for file in (*packages.glob("*.tgz"), *packages.glob("*.yaml")):
            shutil.copy(file, self.folder)
        (self.folder / "bin").mkdir()
        (self.folder / "bin/leasehold").symlink_to(stage.binary)
        self._variables = os.environ | {"PATH": f"{self.folder}/bin:{PATH}", "KUBECONFIG": kubeconfig}
        # The guide changes the current context, so it gets a copy.
        (self.folder / "kubeconfig").write_text(self.shell("kubectl config view --flatten --minify"))
        self._variables["KUBECONFIG"] = str(self.folder / "kubeconfig")
        self._replacements = {"leasehold-system": self.namespace}
        self.follow(example("k8s-namespace"))
        self.shell(f"kubectl label namespace {self.namespace} pod-security.kubernetes.io/enforce=restricted")
        template = """'{.metadata.name} {.status.containerStatuses[0].containerID}{"\\n"}'"""
        self._pod_watch = self._start(f"kubectl get pods --watch -o jsonpath={template}", stdout=subprocess.PIPE, text=True)
        threading.Thread(target=self._save_logs, daemon=True).start()

    def _start(self, command, **options):
        return processes.start(shlex.split(command), env=self._variables, **options)

    def _save_logs(self):
        containers = set()
        for line in self._pod_watch.stdout:
            if len(line.split()) == 2 and line not in containers:
                containers.add(line)
                pod = line.split()[0]
                with open(self.folder / f"{pod}.{len(containers):02}.log", "wb") as log:
                    self._start(f"kubectl logs --follow {pod}", stdout=log, stderr=log)

    def run(self, script):
        """Returns the exit status, standard output and standard error of commands."""
        return processes.run(["bash", "-eo", "pipefail", "-c", script], TIMEOUT, env=self._variables, cwd=self.folder)

    def shell(self, script):
        """Runs commands that must succeed. Returns their output."""
        return succeed(["bash", "-eo", "pipefail", "-c", script], TIMEOUT, env=self._variables, cwd=self.folder)

    def text(self, text, replacements=None):
        """An example of the guide, for this namespace."""
        for old, new in (replacements or {}).items():
            assert old in text, f"the example lacks {old!r}"
            text = text.replace(old, new)
        for old, new in self._replacements.items():
            text = text.replace(old, new)
        return text

    def follow(self, text, replacements=None):
        """Runs an example of the guide. Returns its output."""
        return self.shell(self.text(text, replacements))

    def install(self, values="", initializes=True):
        flags = f"--set image.tag={self.tag},podLabels.test={self.namespace} {values}"
        self.follow(example("k8s-install"), {"--set image.repository=registry.example.com/leasehold": flags})
        if initializes:
            assert "initialized cluster" in self.follow(example("k8s-init"))
        else:
            self.shell("kubectl rollout status statefulset/leasehold")

    def worker_manifest(self):
        """The DaemonSet of the guide, with the image under test."""
        return re.sub(r"registry.example.com/leasehold:\S+", f"localhost/leasehold:{self.tag}", self.text(example("k8s-worker")))

    def scale(self, replicas, flags="--wait"):
        self.follow(example("k8s-scale"), {"replicas=5 --wait": f"replicas={replicas} {flags}"})

    @contextlib.contextmanager
    def administrator(self):
        """Forwards the ports as the guide does. Commands in the body have the administrator's variables."""
        base, earlier = ports.free_base(), (dict(self._variables), dict(self._replacements))
        local = {"7401": base + 1, "7601": base + 201}
        command = self.text(example("k8s-port-forward"), {f"{port}:": f"{own}:" for port, own in local.items()})
        forwarder = self._start(command, stdout=subprocess.PIPE, text=True)
        try:
            assert forwarder.stdout.readline().startswith("Forwarding")
            self._replacements |= {f"127.0.0.1:{port}": f"127.0.0.1:{own}" for port, own in local.items()}
            self._variables |= dict(re.findall(r"(LEASEHOLD_\w+)=(\S+)", self.text(example("k8s-admin"))))
            yield
        finally:
            self._variables, self._replacements = earlier
            forwarder.kill()

    def pods(self, selector=NODES):
        items = json.loads(self.shell(f"kubectl get pods --selector {selector} -o json"))["items"]
        return {pod["metadata"]["name"]: pod for pod in items}

    def ready_pods(self):
        def is_ready(pod):
            conditions = {each["type"]: each["status"] for each in pod["status"].get("conditions", [])}
            return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]

        return [name for name, pod in self.pods().items() if is_ready(pod)]

    def status(self):
        """The status of the cluster as the first pod sees it. Empty while that pod does not answer."""
        return json.loads(self.run("kubectl exec leasehold-0 -- leasehold status -o json")[1] or "{}")

    def wait_until_settled(self, size):
        """Waits until the pods are ready and are all the members, as voters. Returns the status."""

        def settled():
            if len(self.ready_pods()) != size or (status := self.status()).get("automation", {}).get("state") != "idle":
                return None
            roles = sorted(node["role"] for node in status["nodes"])
            return status if roles == ["follower"] * (size - 1) + ["leader"] else None

        status = wait_for(settled, TIMEOUT, f"a cluster of {size} voters", 2)
        assert (status["declared"], status["voters"], status["failures_tolerated"]) == (size, size, size // 2)
        assert not any(restarts(pod) for pod in self.pods().values()), "a node has crashed"
        return status

    @contextlib.contextmanager
    def drained(self, machine):
        """Evicts this release's pods from a machine, which stays cordoned in the body. Yields the output of kubectl."""
        try:
            yield self.shell(f"kubectl drain {machine} --pod-selector test={self.namespace} 2>&1")
        finally:
            self.shell(f"kubectl uncordon {machine}")

    def machine_of(self, pod):
        return self.pods()[pod]["spec"]["nodeName"]

    def close(self):
        self._pod_watch.kill()
        self.run("kubectl get pods -o wide >pods.log; kubectl events >events.log")
        # Without the short grace period, the last nodes would wait for two minutes.
        self.shell("kubectl delete statefulsets,daemonsets --all --cascade=orphan; kubectl delete pods --all --grace-period=1")
        self.shell(f"kubectl delete namespace {self.namespace} --wait=false")


def restarts(pod):
    return sum(container["restartCount"] for container in pod["status"].get("containerStatuses", []))


class LocalPod:
    """The process and the network of a pod, if this machine runs it. Needs root."""

    def __init__(self, pod):
        container = pod["status"]["containerStatuses"][0]["containerID"].split("//")[1]
        #: None if the pod runs on another machine.
        self.pid = None
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if container in (process / "cgroup").read_text() and b"\0serve\0" in (process / "cmdline").read_bytes():
                    self.pid = int(process.name)

    def _run(self, *command):
        return succeed(["nsenter", f"--net=/proc/{self.pid}/ns/net", *command])

    def client_addresses(self):
        """The remote IP address of each connection to the client port."""
        lines = self._run("ss", "--no-header", "--tcp", "--numeric", "state", "established", "sport = :7401").splitlines()
        return [re.search(r"([\d.]+)\]?:\d+$", line.strip())[1] for line in lines]

    @contextlib.contextmanager
    def frozen(self):
        os.kill(self.pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self.pid, signal.SIGCONT)

    @contextlib.contextmanager
    def unplugged(self):
        """Drops all packets from and to the pod."""
        for hook in ("input", "output"):
            self._run("nft", f"table inet faults {{ chain {hook} {{ type filter hook {hook} priority 0; policy drop; }}; }}")
        try:
            yield
        finally:
            self._run("nft", "delete table inet faults")


class Runs:
    """Several `leasehold run` with default settings on each machine, with the endpoint and the identity of the guide's clients.

    Each has a container of its own, which exits if the command is ended.
    """

    _PER_MACHINE = 6

    def __init__(self, release):
        self._release = release
        (release.folder / "runs.yaml").write_text(release.worker_manifest().replace(": worker}", ": runs}"))
        daemon_set = json.loads(release.shell("kubectl create -f runs.yaml --dry-run=client -o json"))
        pod = daemon_set["spec"]["template"]["spec"]
        pod["containers"] = [self._container(pod["containers"][0], number) for number in range(self._PER_MACHINE)]
        (release.folder / "runs.json").write_text(json.dumps(daemon_set))
        release.shell("kubectl apply -f runs.json; kubectl rollout status daemonset/runs --timeout 2m")
        pods = release.pods("app=runs")
        self.addresses = {pod["status"]["podIP"] for pod in pods.values()}
        self.count = len(pods) * self._PER_MACHINE
        listing = f"kubectl exec {next(iter(pods))} -- leasehold list services/runs/ -o jsonl"
        wait_for(lambda: len(release.run(listing)[1].splitlines()) == self.count, TIMEOUT, "a lease for each run", 2)

    @staticmethod
    def _container(template, number):
        # The image has no other program. This gateway has no clients and no nodes, and only keeps running.
        command = f"leasehold gateway --endpoints 127.0.0.1:9 --listen-http 127.0.0.1:{7700 + number}"
        return template | {"name": f"run-{number}", "args": f"run services/runs/$(POD)/{number} -- {command}".split()}

    def ended(self):
        """How many have lost their command."""
        statuses = [status for pod in self._release.pods("app=runs").values() for status in pod["status"]["containerStatuses"]]
        return sum(status["restartCount"] > 0 or "running" not in status["state"] for status in statuses)


class Holders:
    """The clients of the guide: a pod on each machine that holds a lease of 15 s, and that drains do not evict."""

    def __init__(self, release):
        self._release = release
        with release.administrator():
            release.follow(example("k8s-worker-secret"))
        (release.folder / "worker.yaml").write_text(release.worker_manifest())
        release.shell("kubectl apply -f worker.yaml; kubectl rollout status daemonset/worker --timeout 2m")
        self._pods = list(release.pods("app=worker"))
        self.tokens = self.wait_for_tokens()

    def run(self, command):
        """Runs a command of `leasehold` as a client."""
        return self._release.run(f"kubectl exec {self._pods[0]} -- leasehold {command}")

    def _tokens(self):
        return sorted(
            int(member["token"]) for member in json.loads(self.run("service members services/worker -o json")[1] or "[]")
        )

    def wait_for_tokens(self, above=0):
        """Waits until each pod holds a lease with a token above this one. Returns the tokens."""

        def complete():
            tokens = [token for token in self._tokens() if token > above]
            return len(tokens) == len(self._pods) and tokens

        return wait_for(complete, TIMEOUT, "a lease for each holder", 2)

    def losses(self):
        """What the holders have written after their first registration."""
        return [line for pod in self._pods for line in self._release.shell(f"kubectl logs {pod}").splitlines()[1:]]

    def check(self):
        """Fails if a holder has lost its lease, in its own view or in that of the cluster."""
        assert self.losses() == []
        assert self._tokens() == self.tokens
        assert not any(restarts(pod) for pod in self._release.pods("app=worker").values()), "a holder has exited"

"""The image under runc. No container engine runs here, so the test starts the services of the Compose file itself."""

import contextlib
import json
import os
import pathlib
import re

import pytest

from harness import processes
from harness.deployment import PACKAGING, Containers, succeed
from harness.examples import example
from harness.packages import install
from harness.timing import wait_for

# The first test can include the compilation.
pytestmark = [pytest.mark.nightly, pytest.mark.timeout(2400)]


@pytest.fixture
def containers(stage, lan, image):
    with contextlib.closing(Containers(stage, image)) as containers:
        yield containers


@pytest.fixture(scope="module")
def services():
    """The services of the Compose file. The download must happen before a test enters its network namespace."""
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(install("yaml", ["pyyaml==6.0.5"]))
        import yaml

    return yaml.safe_load((PACKAGING / "compose.yaml").read_text())["services"]


def write_hosts(stage, machines):
    """Gives each machine its name. Returns the mount for a container."""
    path = pathlib.Path(stage.directory, "hosts")
    path.write_text("".join(f"{machine.address} {name}\n" for name, machine in machines.items()))
    return path, "/etc/hosts", "ro"


def new_volume(stage, name, containers):
    """An engine gives a new volume the owner that the image has at its place."""
    path, status = pathlib.Path(stage.directory, name), (containers.root / "data").stat()
    path.mkdir(exist_ok=True)
    os.chown(path, status.st_uid, status.st_gid)
    return path


def start(stage, name, command):
    with open(f"{stage.directory}/{name}.log", "ab") as log:
        return processes.start(command, stdout=log, stderr=log)


def test_image_has_one_program_and_at_most_15_megabytes(containers, image):
    programs = [path for path in containers.root.rglob("*") if path.is_file() and path.stat().st_mode & 0o111]
    assert [path.name for path in programs if ".so." not in path.name] == ["leasehold"]
    assert image.stat().st_size <= 15_000_000


def test_image_has_the_notices_of_its_libraries(containers):
    documents = containers.root / "usr/share/doc"
    assert {path.parent.name for path in documents.glob("*/copyright")} == {"libc6", "libgcc-s1", "libssl3", "libstdc++6"}
    assert (documents / "leasehold/THIRD-PARTY-NOTICES").exists() and (documents / "../common-licenses/LGPL-2.1").exists()


def test_services_of_the_compose_file_form_a_cluster_with_tls(stage, lan, containers, services):
    machines = {name: lan.add() for name, service in services.items() if "profiles" not in service}
    hosts, nodes = write_hosts(stage, machines), {}

    def container(name, arguments=()):
        service, mounts = services[name], [hosts]
        for source, destination, *mode in (volume.split(":") for volume in service["volumes"]):
            path = f"{stage.directory}/{source}" if source.startswith(".") else new_volume(stage, source, containers)
            mounts.append((path, destination, "".join(mode) or "rw"))
        arguments = list(arguments) or service["command"]
        return containers.command(machines.get(name, lan.local), arguments, service.get("environment", {}), mounts)

    def up():
        for name in machines:
            identifier, command = container(name)
            nodes[identifier] = start(stage, name, command)

    def wait_until_healthy():
        for name, identifier in zip(machines, nodes):
            probe = [*machines[name].prefix, *containers.runc, "exec", identifier, *services[name]["healthcheck"]["test"][1:]]
            wait_for(lambda: processes.run(probe, 60)[0] == 0, 60, f"the health of {name}", 0.2)

    for line in example("compose-up").splitlines():
        match line.split("#")[0].split():
            case ["docker", "compose", "run", "--rm", name, *arguments]:
                succeed(container(name, arguments)[1])
            case ["docker", "compose", "up", "--detach"]:
                up()
            case ["docker", "compose", "up", "--wait"]:
                wait_until_healthy()
            case words:
                succeed([word for word in words if word != "sudo"], cwd=stage.directory)

    status = json.loads(succeed(container("admin", ["status", "-o", "json"])[1]))
    assert [node["protection"] for node in status["nodes"]] == ["tls"] * 3
    for identifier, process in nodes.items():
        pid = json.loads(succeed([*containers.runc, "state", identifier]))["pid"]
        assert "\nUid:\t10001\t" in pathlib.Path(f"/proc/{pid}/status").read_text()
        # The first process of a container gets only the signals that it handles.
        succeed([*containers.runc, "kill", identifier, "TERM"])
        assert process.wait(60) == 0


def test_containers_of_docker_run_form_a_cluster_with_tls(stage, lan, containers):
    machines = [lan.add() for _ in range(3)]
    addresses = ",".join(machine.address for machine in machines)
    succeed([stage.binary, "cert", "create", "certs", "--nodes", addresses], cwd=stage.directory)
    for machine in machines:
        text = example("docker-run").replace("/etc/leasehold/tls", f"{stage.directory}/certs/node-{machine.address}")
        chown, create, run = text.replace("\\\n", "").splitlines()
        succeed(chown.removeprefix("sudo").split())
        volumes = {create.split()[-1]: new_volume(stage, machine.address, containers)}
        flags, arguments = re.split(r"\S+:\d+\.\d+\.\d+", run)
        mounts = [
            (volumes.get(source, source), destination, mode or "rw")
            for source, destination, mode in re.findall(r"-v (\S+?):([/\w]+):?(\w*)", flags)
        ]
        name, command = containers.command(machine, arguments.split(), dict(re.findall(r"-e (\w+)=(\S+)", flags)), mounts)
        start(stage, machine.address, command)
    execute = [*machine.prefix, *containers.runc, "exec", name]
    wait_for(lambda: processes.run([*execute, "leasehold", "version"], 60)[0] == 0, 60, "the last container", 0.2)
    assert "initialized cluster" in succeed([*execute, *example("docker-init").split()[3:]])
    wait_for(lambda: processes.run([*execute, "leasehold", "node", "health", "--ready"], 60)[0] == 0, 60, "readiness", 0.2)

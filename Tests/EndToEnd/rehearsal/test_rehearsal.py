"""Builds, signs and publishes a release to stand-ins, and follows the manual as a new user. No packet leaves the namespace."""

import contextlib
import json
import pathlib
import re
import shutil
import sys

import pytest

from harness import network, processes, tutorial
from harness.deployment import PACKAGING, Containers, build_packages, succeed
from harness.examples import example
from harness.paths import PYTHON_CLIENT
from harness.registries import IMAGE, Registries, install_tools
from harness.timing import boot_time, say, wait_for
from harness.workstation import Workstation, workstation_root

# The first test can include the compilation, and the download of Debian.
pytestmark = [pytest.mark.nightly, pytest.mark.timeout(2400)]

#: The build refuses this tag if the page names another version than the program.
TAG = re.search(r"@(v\S+)", example("install-go"))[1]
#: The page's commands for the server and the library. Each language tries another package of the server.
COMMANDS = {
    "Python": (example("install-server-pip"), example("install-python")),
    "Go": (example("install-archive"), example("install-go")),
    "TypeScript": (example("install-deb"), example("install-typescript")),
}
CLIENT = "import leasehold\nwith leasehold.Client().lease('hello') as lease: lease.save('held')"


@pytest.fixture(scope="module")
def registries(module_stage):
    """The stand-ins, with the built files among their downloads. All tests then run in their network namespace."""
    if not network.LAN.is_available():
        pytest.skip("needs iproute2, nftables and the right to create network namespaces")
    workstation_root()
    tools, files = install_tools(), build_packages(f"{module_stage.directory}/files", "--tag", TAG)
    with network.isolated(), contextlib.closing(Registries(module_stage, tools)) as registries:
        shutil.copytree(files, registries.downloads / TAG)
        yield registries


@pytest.fixture(scope="module", autouse=True)
def references(registries):
    """Signs and publishes as the release workflow does. Returns the references of the image and the chart."""
    registries.run("cosign", "generate-key-pair")
    registries.run(PACKAGING / "sign", registries.downloads / TAG, "--key", "cosign.key")
    published = registries.run(PACKAGING / "publish", registries.downloads / TAG)
    # Without a port, cosign takes `localhost` for an account on Docker Hub.
    references = published.replace("localhost/", "localhost:443/").split()
    for reference in references:
        registries.run(PACKAGING / "sign", "--reference", reference, "--key", "cosign.key")
    registries.fill_go_proxy(TAG)
    return references


@pytest.fixture
def workstation(stage, registries):
    return Workstation(stage, workstation_root(), registries)


def test_signatures_are_valid_only_for_their_key(registries, references):
    files, (image, chart) = registries.downloads / TAG, references
    registries.run("cosign", "generate-key-pair", "--output-key-prefix", "other")
    checksums = ["verify-blob", "--bundle", files / "SHA256SUMS.sigstore.json", files / "SHA256SUMS"]
    for command in (checksums, ["verify", image], ["verify", chart]):
        registries.run("cosign", *command, "--insecure-ignore-tlog", "--key", "cosign.pub")
        with pytest.raises(AssertionError, match="signature"):
            registries.run("cosign", *command, "--insecure-ignore-tlog", "--key", "other.pub")
    succeed(["sha256sum", "--check", "SHA256SUMS"], cwd=files)


def test_documented_command_verifies_the_image(registries, references):
    command = example("verify-image").replace("localhost/", "localhost:443/")
    output = registries.run("bash", "-ec", f"signer=(--key cosign.pub --insecure-ignore-tlog)\n{command}", version=TAG[1:])
    assert references[0].split("@")[1] in output


def test_published_chart_names_the_published_image(registries, references):
    chart = f"oci://{references[1].split('@')[0]}"
    assert f"{IMAGE}:{TAG[1:]}" in registries.run("helm", "template", chart, "--version", TAG[1:])


def test_images_of_two_architectures_get_one_tag(registries, tmp_path):
    """The second image is a copy with another label."""
    image = shutil.copy(*registries.downloads.glob("*/*-image-*.tar"), tmp_path)
    shutil.unpack_archive(image, tmp_path / "copy")
    index = tmp_path / "copy/index.json"
    index.write_text(index.read_text().replace('"amd64"', '"riscv64"'))
    shutil.make_archive(image.replace("amd64.tar", "riscv64"), "tar", index.parent)
    registries.run(PACKAGING / "publish", tmp_path, "--only", "image")
    published = json.loads(registries.run("skopeo", "inspect", "--raw", f"docker://{IMAGE}:{TAG[1:]}"))
    assert [manifest["platform"]["architecture"] for manifest in published["manifests"]] == ["amd64", "riscv64"]


def test_tag_of_the_go_module_is_never_replaced(registries):
    with pytest.raises(AssertionError, match="already exists"):
        registries.run(PACKAGING / "publish", registries.downloads / TAG, "--only", "go")


@pytest.mark.parametrize("language", COMMANDS)
def test_new_user_holds_a_lease_within_a_minute_and_finishes_the_tutorial(workstation, language):
    assert workstation.shell("find / -xdev -name 'libswift*' -o -name 'leasehold*' 2>/dev/null || true") == ""
    server, library = COMMANDS[language]
    began = boot_time()
    workstation.shell(server)
    log = workstation.start(example("install-dev"))
    wait_for(lambda: "Ctrl-C" in log.read_text(), 120, "the start of the cluster")
    assert workstation.shell(example("install-first-lease")) == "I hold the lease\n"
    held = boot_time() - began
    workstation.shell(library)
    installed = boot_time() - began
    # A job that stops has an exit status too.
    tutorial.check(workstation.shell(f"set +e\n{tutorial.script(language)}"))
    say(f"{language}: lease held after {held:.1f} s, library after {installed:.1f} s, tutorial after {boot_time() - began:.1f} s")
    assert held <= 60


def test_fixture_of_python_says_how_to_install_the_server_and_then_finds_it(workstation):
    workstation.shell(example("install-python"))
    test = "deactivate; .venv/bin/python -c 'import leasehold.testing; leasehold.testing.Server().close()'"
    workstation.shell(re.search("`(pip .*)`", workstation.shell(f"{test} 2>&1 || true"))[1])
    workstation.shell(test)


def test_container_is_reachable_at_published_ports_and_under_its_name(stage, registries):
    """runc and socat do what `docker run` would."""
    flags, image, arguments = re.split(f"({IMAGE}:\\S+)", example("install-docker"))
    lan, archive = network.LAN(), f"{stage.directory}/image.tar"
    server, neighbor = lan.add(), lan.add()
    registries.run("skopeo", "copy", f"docker://{image}", f"oci-archive:{archive}")
    with contextlib.closing(Containers(stage, archive)) as containers:
        # An engine gives the container a writable layer.
        name, command = containers.command(server, arguments.split(), {}, [(containers.root / "data", "/data", "rw")])
        log = pathlib.Path(stage.directory, "container.log")
        with log.open("wb") as output:
            process = processes.start(command, stdout=output, stderr=output)
        wait_for(lambda: "Ctrl-C" in log.read_text(), 120, "the start of the container")
        for host, outer, inner in re.findall(r"-p (\S+):(\d+):(\d+)", flags):
            processes.start(["socat", f"TCP-LISTEN:{outer},bind={host},fork,reuseaddr", f"TCP:{server.address}:{inner}"])
        service = re.search(r"--name (\S+)", flags)[1]
        names = network.Names(stage.directory, f"{server.address} {service}")
        for prefix in (["env", "-i"], [*neighbor.prefix, *names.prefix, "env", "-i", f"LEASEHOLD_ENDPOINTS={service}"]):
            succeed([*prefix, containers.root / "usr/bin/leasehold", "run", "hello", "--", "/bin/true"])
            succeed([*prefix, f"PYTHONPATH={PYTHON_CLIENT}", sys.executable, "-Bc", CLIENT])
        succeed([*containers.runc, "kill", name, "TERM"])
        assert process.wait(60) == 0

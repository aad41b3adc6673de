"""The manual's portable binary, in a Debian without Swift. No container engine runs here, so the test follows the Dockerfile."""

import os
import re
import shlex

import pytest

from harness import cron, processes
from harness.deployment import debian_root, succeed
from harness.examples import example
from harness.paths import TOP
from harness.secure_cluster import SecureCluster

# The test can include the compilation, and the download of Debian.
pytestmark = [pytest.mark.nightly, pytest.mark.timeout(2400)]

_DOCKERFILE = r"FROM debian:12-slim\nRUN apt-get update && apt-get install -y (.*)\nCOPY leasehold (\S+)\n"
#: The changes are in memory, and the mounts are private to the command.
_ENTER = """
mount -t tmpfs tmpfs changes
mkdir changes/upper changes/work changes/root
mount -t overlay overlay -o "lowerdir=$1,upperdir=changes/upper,workdir=changes/work" changes/root
mount -t proc proc changes/root/proc
mount --rbind /dev changes/root/dev
cp "$2" "changes/root$3"
cp -r "$4" changes/root/tls
shift 4
exec chroot changes/root "$@"
"""


@pytest.fixture
def portable_binary(tmp_path):
    """Follows the recipe, but writes to another directory than .build/packages."""
    prebuilt = os.environ.get("LEASEHOLD_STATIC")
    flags = shlex.join(["--output", str(tmp_path), *(["--binary", prebuilt] if prebuilt else [])])
    recipe = example("install-portable").replace(".build/packages", str(tmp_path))
    succeed(["bash", "-ec", recipe.replace("packaging/build", f"packaging/build {flags}")], 1800, cwd=TOP)
    return tmp_path / "leasehold"


def test_command_of_the_cronjob_runs_in_its_image_without_swift(portable_binary, stage):
    packages, destination = re.fullmatch(_DOCKERFILE, example("job-image")).groups()
    root = debian_root(f"debian-{'-'.join(packages.split())}", ",".join(packages.split()))
    assert not any(root.rglob("libswift*"))
    cluster = SecureCluster(stage, nodes=1)
    cluster.start()
    cluster.admin.value(None, "rule", "add", "client/worker", "hold", "jobs/")
    os.mkdir(f"{stage.directory}/changes")

    def run_in_image(binary, command):
        enter = ["unshare", "--mount", "sh", "-ec", _ENTER, "sh", root, binary, destination, cluster.client_identity("worker")]
        variables = ["PATH=/usr/bin", f"LEASEHOLD_ENDPOINTS={cluster.endpoints}", "LEASEHOLD_TLS=/tls"]
        return processes.run([*enter, "env", "-i", *variables, *command], 60, cwd=stage.directory)

    command = cron.cronjob_command(example("k8s-cronjob"))
    # Unlike UTC, a region needs the time zone data of the image.
    command[command.index("--zone") + 1] = "Europe/London"
    status, output, error = run_in_image(portable_binary, [*command[:-1], "echo", "report"])
    assert (status, output, cron.without_late_warning(error)) == (0, "report\n", "")

    if "libswiftCore" in succeed(["ldd", stage.binary]):
        status, _, error = run_in_image(stage.binary, ["leasehold", "version"])
        assert status == 127 and "libswift" in error, "the image must not provide the Swift runtime"

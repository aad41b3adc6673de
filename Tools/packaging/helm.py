"""The Helm chart, and the manifests that are rendered from it. Each function writes one file, and returns its path."""

import re
import shutil

from formats import compress, own_license, tar, tracked_files
from release import FOLDER, TOP, PackagingError, run

CHART = FOLDER / "chart"
#: The names of the nodes contain the namespace, so the manifests work only in this one.
NAMESPACE = "leasehold-system"


def build_chart(release, output):
    """Unlike `helm package`, this gives the same bytes each time."""
    versions = re.findall(r"^(?:version|appVersion): (.*)", (CHART / "Chart.yaml").read_text(), re.MULTILINE)
    if versions != [release.version] * 2:
        raise PackagingError(f"the program has version {release.version}: change both versions in {CHART}/Chart.yaml")
    entries = tracked_files(CHART, release, "leasehold/")
    path = output / f"leasehold-{release.version}.tgz"
    path.write_bytes(compress(tar(entries | own_license("leasehold/"), release)))
    return path


def program():
    return shutil.which("helm") or shutil.which("helm", path=TOP / ".build/kubernetes/bin") or "helm"


def build_manifests(release, output):
    chart = build_chart(release, release.scratch)
    path = output / f"leasehold-{release.version}-manifests.yaml"
    path.write_text(run(program(), "template", "leasehold", chart, "--namespace", NAMESPACE, "--skip-tests"))
    return path

"""The chart on real Kubernetes. The tests run the commands of the guide, while clients hold leases of 15 s."""

import contextlib
import itertools
import os
import re
import shlex
import time

import pytest

from harness.deployment import PACKAGING, succeed
from harness.examples import example
from harness.helm import TIMEOUT, Holders, LocalPod, Release, Runs, image_tag, local_cluster
from harness.timing import say, wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.kubernetes, pytest.mark.timeout(1500)]

DNS_CACHE_SECONDS = 30
#: Seconds after which a holder without renewals has lost its lease, and Kubernetes has noticed its exit.
LONGER_THAN_TTL = 20
#: Five pods fit on the three machines of the test cluster only with this value.
SHARED_MACHINES = "--set spread.machines=ScheduleAnyway"
#: Stands in for a definition of the Prometheus operator. test_chart.py checks the objects against the real schemas.
DEFINITION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: PLURAL.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: KIND, plural: PLURAL}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
"""


@pytest.fixture(scope="module")
def builds(binary, tmp_path_factory):
    """Two folders: the image of the binary under test with the chart, and an image with the artificial next level."""
    current, following = tmp_path_factory.mktemp("current"), tmp_path_factory.mktemp("next")
    build = [PACKAGING / "build", "--binary", binary, "--any-build-for-tests", "--only", "image", "--output"]
    succeed([*build, current, "--only", "chart", "--only", "manifests"], TIMEOUT)
    succeed([*build, following, "--next-level-for-tests"], TIMEOUT)
    return current, following


@pytest.fixture(scope="module")
def next_tag(builds):
    return image_tag(next(builds[1].glob("*.tar")))


@pytest.fixture(scope="module", params=["given"] if os.environ.get("KUBECONFIG") else ["no_dns_cache", "dns_cache"])
def kubeconfig(request):
    def archives():
        return [next(folder.glob("*.tar")) for folder in request.getfixturevalue("builds")]

    if request.param == "given":
        # KUBECONFIG alone is no consent: it often names a cluster that is in use.
        if not (load := os.environ.get("LEASEHOLD_LOAD_IMAGE")):
            pytest.fail("set LEASEHOLD_LOAD_IMAGE to test on the cluster in KUBECONFIG, or unset KUBECONFIG: see README.md")
        for archive in archives():
            succeed([*shlex.split(load), archive], TIMEOUT)
        yield os.environ["KUBECONFIG"]
    elif os.geteuid() == 0 and os.path.isdir("/sys/fs/cgroup/cpuacct"):
        with local_cluster(DNS_CACHE_SECONDS if request.param == "dns_cache" else 0, archives()) as path:
            yield path
    else:
        pytest.skip("needs root and cgroup v1, or a cluster in KUBECONFIG")


@pytest.fixture
def prepared(stage, kubeconfig, builds):
    """A namespace with the Secret."""
    with contextlib.closing(Release(stage, kubeconfig, builds[0])) as release:
        yield release


@pytest.fixture
def release(prepared):
    prepared.install()
    return prepared


@pytest.fixture
def holders(release):
    return Holders(release)


@pytest.fixture
def holders_of_five(prepared):
    prepared.install(f"--set replicas=5 {SHARED_MACHINES}")
    return Holders(prepared)


def identities(status):
    """The ID of each pod's node."""
    return {node["peer_address"].split(".")[0]: node["id"] for node in status["nodes"]}


def uids(release):
    return {pod["metadata"]["uid"] for pod in release.pods().values()}


def levels(release):
    """The level in use and the known level of three nodes. `status` asks each by name, so a cached address delays them."""

    def reported():
        pairs = [(node["level"], node["level_known"]) for node in release.wait_until_settled(3)["nodes"]]
        return (None, None) not in pairs and pairs

    return wait_for(reported, TIMEOUT, "the levels of all nodes", 2)


def delete_pods(release, numbers, flags=""):
    """Deletes these pods, and waits until new pods have the same names."""
    before = uids(release)
    # The wait of kubectl can miss a deletion, because a new pod takes the name at once.
    release.shell(f"kubectl delete pod --wait=false {flags} " + " ".join(f"leasehold-{n}" for n in numbers))
    wait_for(lambda: len(uids(release) - before) == len(numbers), TIMEOUT, "the end of the old pods", 2)


def lose_volumes(release, numbers):
    """Kills these pods, and waits until they run with empty volumes."""
    release.shell("kubectl delete pvc --wait=false " + " ".join(f"data-leasehold-{n}" for n in numbers))
    delete_pods(release, numbers, "--grace-period=1")
    wait_for(lambda: [pod["status"]["phase"] for pod in release.pods().values()] == ["Running"] * 3, TIMEOUT, "new pods", 2)


def test_install_and_init_are_the_only_commands(prepared):
    prepared.install()
    assert prepared.status()["voters"] == 3
    assert "Succeeded" in prepared.follow(example("k8s-test"))
    assert len({pod["spec"]["nodeName"] for pod in prepared.pods().values()}) == 3
    # `status` asks each node by name, and a DNS cache can remember that the name did not exist yet.
    wait_for(lambda: [node["protection"] for node in prepared.wait_until_settled(3)["nodes"]] == ["tls"] * 3, TIMEOUT, "TLS", 2)
    with prepared.administrator():
        prepared.follow(example("k8s-admin"))
        assert "\nleasehold_voters 3\n" in prepared.follow(example("k8s-metrics"))
    assert not re.findall("key_readable|certificate_lacks_host", prepared.shell("kubectl logs leasehold-0"))


def test_monitoring_objects_are_added_without_a_restart(release):
    before = uids(release)
    with contextlib.ExitStack() as cleanup:
        for kind, plural in {"ServiceMonitor": "servicemonitors", "PrometheusRule": "prometheusrules"}.items():
            name = f"crd/{plural}.monitoring.coreos.com"
            if not release.shell(f"kubectl get {name} --ignore-not-found"):
                release.shell(f"kubectl create -f - <<<'{DEFINITION.replace('KIND', kind).replace('PLURAL', plural)}'")
                cleanup.callback(release.shell, f"kubectl delete {name}")
        wait_for(lambda: release.run("kubectl get servicemonitors,prometheusrules")[0] == 0, TIMEOUT, "the definitions", 2)
        release.follow(example("k8s-alerts"))
        release.shell("kubectl get servicemonitor/leasehold prometheusrule/leasehold configmap/leasehold-dashboard")
    release.shell("kubectl rollout status statefulset/leasehold")
    assert uids(release) == before


def test_manifests_install_a_cluster(prepared):
    (file,) = prepared.folder.glob("*-manifests.yaml")
    file.write_text(file.read_text().replace("leasehold-system", prepared.namespace))
    image = f"localhost/leasehold:{prepared.tag}"
    prepared.follow(example("k8s-manifests"), {"|registry.example.com/leasehold|": f":[0-9.]*|{image}|"})
    prepared.follow(example("k8s-init"))
    assert len(prepared.ready_pods()) == 3
    prepared.wait_until_settled(3)


def test_upgrade_to_the_next_level_and_rollback(release, holders, next_tag):
    release.follow(example("k8s-upgrade"), {"--wait": f"--set image.tag={next_tag} --wait"})
    assert levels(release) == [(3, 4)] * 3
    release.follow(example("k8s-rollback"))
    assert levels(release) == [(3, 3)] * 3
    holders.check()


def test_run_keeps_its_command_when_the_leader_is_silent_and_when_all_pods_move(release, holders):
    def addresses():
        return {pod["status"]["podIP"] for pod in release.pods().values()}

    runs = Runs(release)
    for fault in (LocalPod.frozen, LocalPod.unplugged):
        (leader,) = [node for node in release.wait_until_settled(3)["nodes"] if node["role"] == "leader"]
        pod = LocalPod(release.pods()[leader["peer_address"].split(".")[0]])
        if pod.pid is None:
            pytest.skip("needs pods that run on this machine")
        connections = sum(address in runs.addresses for address in pod.client_addresses())
        say(f"{runs.count} runs have {connections} connections to the leader before it is {fault.__name__}")
        assert connections > 0, "the fault would affect no run"
        with fault(pod):
            time.sleep(LONGER_THAN_TTL)
        assert runs.ended() == 0, f"commands were ended while the leader was {fault.__name__}"

    release.wait_until_settled(3)
    before, began = addresses(), time.monotonic()
    release.shell("kubectl rollout restart statefulset/leasehold; kubectl rollout status statefulset/leasehold")
    seconds = time.monotonic() - began
    say(f"the rolling restart took {seconds:.0f} s")
    assert seconds > DNS_CACHE_SECONDS, "a DNS cache could have only addresses that are gone"
    assert not addresses() & before, "a pod has kept its address"
    time.sleep(LONGER_THAN_TTL)
    assert runs.ended() == 0, "commands were ended by the rolling restart"
    holders.check()


def test_drain_of_each_machine(release, holders):
    before, members = uids(release), identities(release.status())
    began = time.monotonic()
    for pod in sorted(members):
        # The next drain begins at once. Only the disruption budget makes it wait.
        with release.drained(release.machine_of(pod)):
            pass
    seconds = time.monotonic() - began
    say(f"the drains took {seconds:.0f} s")
    assert seconds > DNS_CACHE_SECONDS, "a DNS cache could have only addresses that are gone"
    assert identities(release.wait_until_settled(3)) == members
    assert not uids(release) & before
    holders.check()


def test_lost_volume_is_replaced_before_a_drain_proceeds(release, holders):
    before, machine = identities(release.status()), release.machine_of("leasehold-0")
    release.follow(example("k8s-replace-volume"))
    with release.drained(machine) as output:
        assert "disruption budget" in output
        assert "leasehold-1" in release.ready_pods()
    after = identities(release.wait_until_settled(3))
    assert [pod for pod in before if before[pod] != after[pod]] == ["leasehold-1"]
    holders.check()


def test_upgrade_while_a_lost_volume_is_replaced(release, holders, next_tag):
    """A StatefulSet ignores the disruption budget, and stops its last pod although another one is not ready."""
    release.follow(example("k8s-replace-volume"))
    release.follow(example("k8s-upgrade"), {"--wait": f"--set image.tag={next_tag} --wait"})
    assert levels(release) == [(3, 4)] * 3
    holders.check()


def test_scaling_up_and_down_and_up_with_retained_volumes(prepared):
    prepared.install(SHARED_MACHINES)
    holders = Holders(prepared)
    first, statuses = uids(prepared), []
    for size in (5, 3, 5):
        prepared.scale(size)
        statuses.append(prepared.wait_until_settled(size))
        assert len(prepared.shell("kubectl get pvc -o name").split()) == 5
    assert first <= uids(prepared), "scaling has restarted a pod"
    assert identities(statuses[2])["leasehold-4"] > max(identities(statuses[0]).values())
    holders.check()


def test_scaling_down_with_an_immediate_drain(prepared, holders_of_five):
    machine, before = prepared.machine_of("leasehold-0"), prepared.pods()["leasehold-0"]["metadata"]["uid"]
    prepared.scale(3, "")
    with prepared.drained(machine):
        assert before not in uids(prepared)
    prepared.wait_until_settled(3)
    holders_of_five.check()


def test_scaling_down_with_a_new_image(prepared, holders_of_five, next_tag):
    prepared.scale(3, f"--set image.tag={next_tag} --wait")
    assert levels(prepared) == [(3, 4)] * 3
    holders_of_five.check()


def test_renewed_certificates_need_no_restart(release, holders):
    def renewed():
        return [0 < (node["certificate_days"] or 0) <= 400 for node in release.status()["nodes"]]

    before = uids(release)
    assert renewed() == [False] * 3
    release.follow(example("k8s-renew"), {"renew certs": "renew certs --ttl 400d"})
    wait_for(lambda: all(renewed()), TIMEOUT, "the new certificate in all nodes", 5)
    assert uids(release) == before
    # The connections of a new pod use the new certificates.
    delete_pods(release, [1])
    release.wait_until_settled(3)
    holders.check()


@pytest.mark.parametrize("flags", ["", "--grace-period=1"], ids=["stopped", "killed"])
def test_cluster_returns_after_all_pods_are_deleted(release, holders, flags):
    before = release.status()
    delete_pods(release, [0, 1, 2], flags)
    after = release.wait_until_settled(3)
    assert (after["cluster"], identities(after)) == (before["cluster"], identities(before))
    assert holders.run("acquire services/after --ttl 5s --timeout 60s")[0] == 0


@pytest.mark.parametrize("lost", [(1, 2), (0, 1, 2)], ids=["two", "all"])
def test_nothing_is_granted_after_lost_volumes_until_the_restore(release, holders, lost):
    old = release.wait_until_settled(3)["cluster"]
    with release.administrator():
        release.follow(example("k8s-backup"))
    holders.check()

    lose_volumes(release, lost)
    # Ask each pod alone, and all together. A minute is longer than the DNS cache, and than any wait of the automation.
    addresses = [f"{pod['status']['podIP']}:7401" for pod in release.pods().values()]
    endpoints = itertools.cycle([*addresses, ",".join(addresses)])
    end = time.monotonic() + 60
    while time.monotonic() < end:
        status, _, error = holders.run(f"acquire services/during --ttl 5s --timeout 5s --endpoints {next(endpoints)}")
        assert status == 69, error
    assert release.ready_pods() == []
    assert holders.losses(), "the check of the other tests notices no loss"

    commands = release.text(example("k8s-restore"), {"restore - <": "restore - --quarantine 15s <"})
    assert len(re.findall(r"^\S", commands, re.MULTILINE)) <= 3
    if 0 in lost:
        commands = commands.split("\n", 1)[1].replace("last.backup", "leases.backup")
    release.shell(commands)
    assert release.wait_until_settled(3)["cluster"] != old
    holders.wait_for_tokens(above=max(holders.tokens))


def test_scheduled_backup_is_restored_from_its_volume(prepared):
    def backups():
        return re.findall(r"/backups/\S+", prepared.run(prepared.text(example("k8s-backup-log")))[1])

    prepared.install("--set backups.enabled=true,backups.every=5s,backups.keep=1000")
    holders, old = Holders(prepared), prepared.status()["cluster"]
    path = wait_for(backups, TIMEOUT, "a scheduled backup", 2)[-1]
    lose_volumes(prepared, (0, 1, 2))
    wait_for(lambda: not prepared.ready_pods(), TIMEOUT, "the loss of the majority", 2)
    commands = prepared.text(example("k8s-restore"), {"- < last.backup": f"{path} --quarantine 15s"})
    prepared.shell(commands.split("\n", 1)[1])
    assert prepared.wait_until_settled(3)["cluster"] != old
    holders.wait_for_tokens(above=max(holders.tokens))


def test_reinstallation_finds_the_cluster_in_the_volumes(release):
    before = release.status()
    release.shell("helm uninstall leasehold")
    wait_for(lambda: not release.pods(), TIMEOUT, "the end of the pods", 5)
    release.install(initializes=False)
    after = release.wait_until_settled(3)
    assert (after["cluster"], identities(after)) == (before["cluster"], identities(before))

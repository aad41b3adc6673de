"""What the chart renders, also the objects for cert-manager and the Prometheus operator, which no test cluster runs."""

import importlib
import json
import os
import pathlib
import re
from collections.abc import Callable
from typing import Any

import pytest

from harness.deployment import PACKAGING, succeed
from harness.examples import example
from harness.helm import PATH
from harness.packages import install
from harness.paths import TOP

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(300)]

CHART = PACKAGING / "chart"
#: Classes that are generated from the CustomResourceDefinitions.
MODELS = ["cloudcoil-models-cert-manager==1.17.1.0", "cloudcoil-models-prometheus-operator==0.80.1.0", "pyyaml==6.0.5"]
MODULES = {"cert-manager.io/v1": "cert_manager.v1", "monitoring.coreos.com/v1": "prometheus_operator.v1"}
EVERYTHING = ",".join(
    ["tls.certManager.enabled=true", "backups.enabled=true", re.search(r"--set (\S+)", example("k8s-alerts"))[1]]
)


def helm(*arguments):
    return succeed(["helm", *arguments], env=os.environ | {"PATH": PATH})


@pytest.fixture(scope="module")
def yaml():
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(install("custom-resources", MODELS))
        yield importlib.import_module("yaml")


@pytest.fixture(scope="module")
def render(yaml):
    """Returns the objects for some values, by kind and name."""

    def render(values):
        documents = yaml.safe_load_all(helm("template", "leasehold", CHART, "--namespace", "leasehold-system", "--set", values))
        return {f"{each['kind']}/{each['metadata']['name']}": each for each in documents if each}

    return render


def test_chart_passes_lint():
    helm("lint", "--strict", CHART, "--set", EVERYTHING)


@pytest.mark.parametrize("value", ["replicas=1", "replicas=4", "replicas=7", "replica=3", "tls.enabled=false"])
def test_schema_refuses(render, value):
    with pytest.raises(AssertionError, match="specifications of the schema"):
        render(value)


def test_size_changes_the_list_of_names_but_not_the_pod_template(render):
    three, five = render("replicas=3"), render("replicas=5")
    assert three["StatefulSet/leasehold"]["spec"]["template"] == five["StatefulSet/leasehold"]["spec"]["template"]
    assert [each["ConfigMap/leasehold"]["data"]["leasehold.conf"].count(".svc.") for each in (three, five)] == [3, 5]


def test_pods_never_share_a_machine_unless_that_is_allowed(render):
    nodes = render("replicas=3")["StatefulSet/leasehold"]["spec"]
    rules = nodes["template"]["spec"]["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
    assert rules == [{"topologyKey": "kubernetes.io/hostname", "labelSelector": nodes["selector"]}]
    relaxed = render("spread.machines=ScheduleAnyway")["StatefulSet/leasehold"]["spec"]["template"]["spec"]
    assert "affinity" not in relaxed
    assert {rule["whenUnsatisfiable"] for rule in relaxed["topologySpreadConstraints"]} == {"ScheduleAnyway"}


def test_notes_name_the_value_that_lets_pods_share_a_machine():
    notes = helm("install", "leasehold", CHART, "--dry-run=client").split("\nNOTES:\n")[1]
    assert "--set spread.machines=ScheduleAnyway" in notes
    # Before `init`, no pod becomes ready, so a rolling update never gets past its first pod.
    assert re.search(r"helm uninstall --namespace \S+ leasehold\n.*`helm install`", notes, re.DOTALL)


def test_chart_creates_no_key_and_pods_mount_only_that_of_the_nodes(render):
    objects = render(EVERYTHING)
    assert not [name for name in objects if name.startswith("Secret/")]
    for pod in (objects["StatefulSet/leasehold"]["spec"]["template"], objects["Pod/leasehold-test"]):
        (secret,) = [volume["secret"] for volume in pod["spec"]["volumes"] if "secret" in volume]
        assert secret["secretName"] == objects["Certificate/leasehold"]["spec"]["secretName"]
        assert [item["key"] for item in secret["items"]] == ["ca.crt", "tls.crt", "tls.key"]


def test_custom_resources_follow_their_definitions(render, yaml):
    resources = [each for each in render(EVERYTHING).values() if each["apiVersion"] in MODULES]
    assert len(resources) == 6
    for resource in [*resources, yaml.safe_load(example("k8s-cert-manager"))]:
        model = getattr(importlib.import_module(f"cloudcoil.models.{MODULES[resource['apiVersion']]}"), resource["kind"])
        # The classes drop unknown keys, so the comparison finds misspelled ones.
        assert model.model_validate(resource).model_dump(mode="json", by_alias=True, exclude_unset=True) == resource


def test_certificate_and_helm_test_have_the_endpoint_of_the_guide(render):
    objects = render(EVERYTHING)
    endpoint = re.search(r"LEASEHOLD_ENDPOINTS, value: ([\w.-]+)", example("k8s-worker"))[1]
    assert objects[f"Service/{endpoint.split('.')[0]}"]["spec"]["clusterIP"] == "None"
    assert endpoint in re.search(r"--host '(.*)'", example("k8s-namespace"))[1].split(",")
    assert endpoint in objects["Certificate/leasehold"]["spec"]["dnsNames"]
    assert endpoint in objects["Pod/leasehold-test"]["spec"]["containers"][0]["args"]


def test_own_issuer_replaces_the_ca(render):
    objects = render(
        "tls.certManager.enabled=true,tls.certManager.issuerRef.name=own,tls.certManager.issuerRef.kind=ClusterIssuer"
    )
    (certificate,) = [each for each in objects.values() if each["apiVersion"] == "cert-manager.io/v1"]
    assert certificate["spec"]["issuerRef"] == {"name": "own", "kind": "ClusterIssuer"}


def test_alerts_and_dashboard_are_those_of_the_project(render, yaml):
    objects, folder = render(EVERYTHING), TOP / "Tools/packaging/monitoring"
    spec = objects["PrometheusRule/leasehold"]["spec"]
    for alert in (rule for group in spec["groups"] for rule in group["rules"] if "alert" in rule):
        del alert["labels"]["namespace"]
    assert spec == yaml.safe_load((folder / "alerts.yml").read_text())
    assert objects["ConfigMap/leasehold-dashboard"]["data"]["leasehold.json"] == (folder / "dashboard.json").read_text()


@pytest.mark.parametrize(
    ("target", "labels"),
    [
        ('job="leasehold/team/leases"', {"job": "leasehold/team/leases", "namespace": "team"}),
        ('job="leasehold"', {"job": "leasehold", "namespace": "leasehold-system"}),
        ('job="no-cluster-has-targets"', {"namespace": "leasehold-system"}),
    ],
)
def test_outage_has_the_namespace_of_its_cluster_or_else_of_the_release(
    render: Callable[[str], dict[str, Any]], tmp_path: pathlib.Path, target: str, labels: dict[str, str]
) -> None:
    (tmp_path / "alerts.yml").write_text(json.dumps(render(EVERYTHING)["PrometheusRule/leasehold"]["spec"]))
    expected = ",".join(f'{key}="{value}"' for key, value in labels.items())
    check = {
        "expr": 'count by (job, namespace) (ALERTS{alertname="LeaseholdOutage", alertstate="firing"})',
        "eval_time": "2m",
        "exp_samples": [{"labels": f"{{{expected}}}", "value": 1}],
    }
    test = {"interval": "1m", "input_series": [{"series": f"up{{{target}}}", "values": "0x2"}], "promql_expr_test": [check]}
    (tmp_path / "test.yml").write_text(json.dumps({"rule_files": ["alerts.yml"], "tests": [test]}))
    succeed(["promtool", "test", "rules", tmp_path / "test.yml"])


def test_service_monitor_scrapes_all_pods_once(render):
    objects = render(EVERYTHING)
    monitor = objects["ServiceMonitor/leasehold"]["spec"]
    services = [each for each in objects.values() if each["kind"] == "Service"]
    (service,) = [each for each in services if monitor["selector"]["matchLabels"].items() <= each["metadata"]["labels"].items()]
    assert service["spec"]["publishNotReadyAddresses"]
    assert monitor["endpoints"][0]["port"] in [port["name"] for port in service["spec"]["ports"]]


def test_service_monitor_scrapes_by_name_only_if_names_are_given(render):
    assert len(render(EVERYTHING)["ServiceMonitor/leasehold"]["spec"]["endpoints"]) == 1
    names = re.search(r"--set '(\S+)'", example("k8s-alerts"))[1]
    nodes, by_name = render(f"{EVERYTHING},{names}")["ServiceMonitor/leasehold"]["spec"]["endpoints"]
    assert by_name["params"] == {"jobs": ["jobs/"], "leases": ["billing/leader"]}
    assert by_name["relabelings"][0]["replacement"] == "names@" + nodes["relabelings"][0]["replacement"]
    assert by_name["tlsConfig"] == nodes["tlsConfig"] and "path" not in nodes


def test_network_policy_opens_the_peer_port_only_to_nodes(render):
    objects = render("networkPolicy.clients[0].podSelector.matchLabels.app=worker")
    policy, nodes = objects["NetworkPolicy/leasehold"]["spec"], objects["StatefulSet/leasehold"]["spec"]["selector"]
    sources = {
        port["port"]: [each["podSelector"] for each in rule["from"]] for rule in policy["ingress"] for port in rule["ports"]
    }
    assert policy["podSelector"] == nodes
    assert sources[7501] == [nodes]
    assert sources[7401][-1] == sources[7601][-1] == {"matchLabels": {"app": "worker"}}


def test_network_policy_admits_other_namespaces_only_with_a_label(render):
    _, own, others = render("replicas=3")["NetworkPolicy/leasehold"]["spec"]["ingress"][1]["from"]
    assert (own, others) == ({"podSelector": {}}, {"namespaceSelector": {"matchLabels": {"leasehold-client": "true"}}})


def test_each_node_has_its_own_audit_log(render):
    pod = render("audit.volume.persistentVolumeClaim.claimName=logs")["StatefulSet/leasehold"]["spec"]["template"]["spec"]
    assert {"name": "audit", "persistentVolumeClaim": {"claimName": "logs"}} in pod["volumes"]
    assert {"name": "audit", "mountPath": "/audit"} in pod["containers"][0]["volumeMounts"]
    assert {"name": "LEASEHOLD_SERVE_AUDIT", "value": "/audit/$(POD).jsonl"} in pod["containers"][0]["env"]

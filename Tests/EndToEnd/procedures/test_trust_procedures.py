"""The procedures that change certificates or credentials lose no lease, and fire no critical alert."""

import json
import re

import pytest

from harness.certificates import AUTHORITY, issue
from harness.examples import example
from harness.gateway import start_gateway
from harness.installation import COMMON_NAME, TIMEOUT, Installation, Procedure
from harness.timing import wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(300)]


def append(site, source, *files):
    site.shell(f"tee -a {' '.join(map(str, files))} < {source}")


def test_renewed_certificates_and_credentials_leave_everything_working(lan, stage):
    site = Installation(stage, lan).start()
    page = Procedure(example("renew-certificates-steps"))
    for flags in ("", " --host leases.example.com,b.example=10.0.0.2"):
        site.shell(page.step(f"leasehold cert renew certs{flags}"))
        site.copy_folders()

    old_credentials = site.cluster.line.value(None, "credential", "list")
    site.create_credentials()
    for credential in old_credentials:
        site.shell(f"leasehold credential revoke {credential['id']}")
    site.check_everything_works()


def test_replaced_ca_leaves_everything_working(lan, stage):
    site = Installation(stage, lan).start()
    page = Procedure(example("replace-ca-steps"))
    site.shell(page.step("leasehold cert add-ca certs"))
    site.copy_folders()
    site.replace_other_copies()
    site.shell(page.step("leasehold cert renew certs"))
    site.copy_folders()
    site.check_new_connections()
    site.shell(page.step("leasehold cert drop-old-ca certs"))
    site.copy_folders()
    site.replace_other_copies()
    site.check_everything_works()


def test_replaced_ca_of_a_shared_certificate_leaves_everything_working(lan, stage):
    """A copy of the folder stands for the Secret."""
    site = Installation(stage, lan, shares_certificate=True).start()
    for commands in example("cert-shared-replace-ca").split("| kubectl apply -f -")[:-1]:
        site.shell(commands)
        site.copy_folders()
        site.replace_other_copies()
        site.check_new_connections()
    site.check_everything_works()


def test_replaced_ca_without_its_key_leaves_everything_working(lan, stage):
    site = Installation(stage, lan).start()
    site.shell("rm certs/ca.key")
    page = Procedure(example("replace-lost-ca-steps"))
    create = page.step("leasehold cert create fresh --nodes NODES").replace("NODES", "a.example,b.example,c.example")
    site.shell(f"{create} --admin ana --host {COMMON_NAME}; leasehold cert client fresh worker")
    site.change_files(lambda: append(site, "fresh/ca.crt", "deployed/{node,client,admin}-*/ca.crt"))
    append(site, "fresh/ca.crt", *site.other_copies)
    append(site, "certs/ca.crt", "fresh/*/ca.crt")
    site.copy_folders("fresh")
    site.check_new_connections()
    site.change_files(lambda: site.shell("tee {deployed,fresh}/*/ca.crt < fresh/ca.crt"))
    site.check_everything_works()


def test_public_ca_for_http_leaves_everything_working(lan, stage):
    site = Installation(stage, lan).start()
    root = issue(stage, "public-root", None, AUTHORITY)
    extensions = [f"subjectAltName=DNS:{COMMON_NAME}", "extendedKeyUsage=serverAuth"]
    public = issue(stage, "public", (f"{root}/tls.crt", f"{root}/tls.key"), *extensions)
    site.shell(f"rm {public}/ca.crt")
    page = Procedure(example("use-public-ca-steps"))
    site.shell(page.step("leasehold cert renew certs --host leases.example.com"))
    site.copy_folders()
    append(site, f"{root}/tls.crt", *site.other_copies)
    site.prometheus.reload(site.prometheus.configuration.replace("localhost", COMMON_NAME))
    page.step("--http-tls")
    site.cluster.options |= {"http-tls": public, "http-host": COMMON_NAME}
    site.restart_in_turn()
    site.check_everything_works()


def migration_job(site, secured):
    """The configuration of Prometheus when this number of nodes has TLS."""
    targets = [site.target(node) for node in site.cluster.declared]
    lists = iter([targets[:secured], targets[secured:]])
    return re.sub(r"targets: \[.*?\]", lambda _: f"targets: {json.dumps(next(lists))}", example("prometheus-migration"))


def test_migration_to_tls_leaves_everything_working(lan, stage):
    site = Installation(stage, lan)
    cluster = site.cluster
    administrator = cluster.identity
    node_folder = cluster.options["tls"]
    cluster.identity = ""
    cluster.options = {"insecure": True}
    cluster.declare(1, 2, 3)
    cluster.start()
    site.start_prometheus(example("prometheus-config").partition("    # Only for a cluster with TLS")[0])
    site.hold("plaintext", cluster.endpoints)
    site.check_monitoring()

    site.shell(Procedure(example("prometheus-certificate-steps")).step("leasehold cert client certs prometheus"))
    site.shell("cp -r certs/client-prometheus deployed/prometheus")
    page = Procedure(example("enable-tls-steps"))
    gateway_address, gateway = start_gateway(stage, cluster)
    site.hold("gateway", f"http://{gateway_address}", uses_http=True)
    page.step("--tls DIR --plaintext accept")
    cluster.options = {"tls": node_folder}
    for count, node in enumerate(cluster.declared, 1):
        site.restart(node, plaintext="accept")
        site.prometheus.reload(migration_job(site, secured=count))
        site.check_monitoring()
    cluster.line.environment["LEASEHOLD_TLS"] = administrator
    site.shell(page.step("leasehold rule add '*' manage"))
    rule = page.step("leasehold rule add client/worker hold jobs/")
    site.shell(f"{rule}; {rule.replace('worker', 'billing')}")
    site.stop_holders()
    gateway.terminate()
    site.create_credentials()
    site.start_holders(cluster.declared)
    words = page.step("0 plaintext")
    wait_for(lambda: cluster.line.table("status", "--wide").count(words) == 3, TIMEOUT, "no connection without TLS", 0.5)
    site.restart_in_turn()
    site.shell("leasehold rule list | grep -v '^[*]' > rules; leasehold rule set rules")
    site.check_everything_works()

"""The procedures that change certificates or credentials lose no lease, and fire no critical alert."""

import json
import re

import pytest

from harness.certificates import AUTHORITY, issue
from harness.deployment import block
from harness.gateway import start_gateway
from harness.installation import COMMON_NAME, TIMEOUT, Installation, Procedure
from harness.timing import wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(300)]

PAGE = "deploy/security.md"


def append(site, source, *files):
    site.shell(f"tee -a {' '.join(map(str, files))} < {source}")


def test_renewed_certificates_and_credentials_leave_everything_working(lan, stage):
    site = Installation(stage, lan).start()
    page = Procedure(PAGE, "Certificates")
    for flags in ("", " --host leases.example.com,b.example=10.0.0.2"):
        site.shell(page.step(f"leasehold cert renew certs{flags}"))
        page.step("copy the folders")
        site.copy_folders()

    old_credentials = site.cluster.line.value(None, "credential", "list")
    page = Procedure(PAGE, "Credentials")
    page.step("create a new one, write it to the file")
    site.create_credentials()
    page.step("revoke the old one")
    for credential in old_credentials:
        site.shell(f"leasehold credential revoke {credential['id']}")
    site.check_everything_works()


def test_replaced_ca_leaves_everything_working(lan, stage):
    site = Installation(stage, lan).start()
    page = Procedure(PAGE, "Replace the CA")
    site.shell(page.step("leasehold cert add-ca certs"))
    page.step("Copy the folders")
    site.copy_folders()
    page.step("Replace the other copies of ca.crt")
    site.replace_other_copies()
    site.shell(page.step("leasehold cert renew certs"))
    page.step("Repeat step 2")
    site.copy_folders()
    site.check_new_connections()
    site.shell(page.step("leasehold cert drop-old-ca certs"))
    page.step("Repeat steps 2 and 3")
    site.copy_folders()
    site.replace_other_copies()
    site.check_everything_works()


def test_replaced_ca_of_a_shared_certificate_leaves_everything_working(lan, stage):
    """A copy of the folder stands for the Secret."""
    site = Installation(stage, lan, shares_certificate=True).start()
    for commands in block(PAGE, "drop-old-ca").split("| kubectl apply -f -")[:-1]:
        site.shell(commands)
        page = Procedure(PAGE, "One certificate for all nodes")
        page.step("distribute the folders of clients too")
        site.copy_folders()
        page.step("Replace the other copies of ca.crt")
        site.replace_other_copies()
        site.check_new_connections()
    site.check_everything_works()


def test_replaced_ca_without_its_key_leaves_everything_working(lan, stage):
    site = Installation(stage, lan).start()
    site.shell("rm certs/ca.key")
    page = Procedure(PAGE, "If ca.key is lost")
    create = page.step("leasehold cert create fresh --nodes NODES").replace("NODES", "a.example,b.example,c.example")
    page.step("Repeat the --admin and --host names")
    site.shell(f"{create} --admin ana --host {COMMON_NAME}; leasehold cert client fresh worker")
    page.step("Append fresh/ca.crt to the ca.crt of every node, client and administrator")
    site.change_files(lambda: append(site, "fresh/ca.crt", "deployed/{node,client,admin}-*/ca.crt"))
    page.step("Also append it to the other copies of ca.crt")
    append(site, "fresh/ca.crt", *site.other_copies)
    page.step("Append the old ca.crt to the ca.crt in each folder of fresh")
    append(site, "certs/ca.crt", "fresh/*/ca.crt")
    page.step("Copy the folders of fresh")
    site.copy_folders("fresh")
    site.check_new_connections()
    page.step("Replace every ca.crt")
    site.change_files(lambda: site.shell("tee {deployed,fresh}/*/ca.crt < fresh/ca.crt"))
    site.check_everything_works()


def test_public_ca_for_http_leaves_everything_working(lan, stage):
    site = Installation(stage, lan).start()
    root = issue(stage, "public-root", None, AUTHORITY)
    extensions = [f"subjectAltName=DNS:{COMMON_NAME}", "extendedKeyUsage=serverAuth"]
    public = issue(stage, "public", (f"{root}/tls.crt", f"{root}/tls.key"), *extensions)
    site.shell(f"rm {public}/ca.crt")
    page = Procedure(PAGE, "Use a public CA for HTTP")
    site.shell(page.step("leasehold cert renew certs --host leases.example.com"))
    site.copy_folders()
    page.step("Append the root of the public CA")
    append(site, f"{root}/tls.crt", *site.other_copies)
    page.step("For Prometheus, set server_name")
    site.prometheus.reload(site.prometheus.configuration.replace("localhost", COMMON_NAME))
    page.step("Restart one node after another with --http-tls")
    site.cluster.options |= {"http-tls": public, "http-host": COMMON_NAME}
    site.restart_in_turn()
    site.check_everything_works()


def migration_job(site, secured):
    """The configuration of Prometheus when this number of nodes has TLS."""
    targets = [site.target(node) for node in site.cluster.declared]
    lists = iter([targets[:secured], targets[secured:]])
    return re.sub(r"targets: \[.*?\]", lambda _: f"targets: {json.dumps(next(lists))}", block(PAGE, "__scheme__"))


def test_migration_to_tls_leaves_everything_working(lan, stage):
    site = Installation(stage, lan)
    cluster = site.cluster
    administrator = cluster.identity
    node_folder = cluster.options["tls"]
    cluster.identity = ""
    cluster.options = {"insecure": True}
    cluster.declare(1, 2, 3)
    cluster.start()
    site.start_prometheus(block("operate/metrics.md", "scrape_configs").partition("    # Only for a cluster with TLS")[0])
    site.hold("plaintext", cluster.endpoints)
    site.check_monitoring()

    site.shell(Procedure(PAGE, "Keep Prometheus working").step("leasehold cert client certs prometheus"))
    site.shell("cp -r certs/client-prometheus deployed/prometheus")
    page = Procedure(PAGE, "Secure a running cluster")
    page.step("First move them to a separate leasehold gateway without TLS")
    gateway_address, gateway = start_gateway(stage, cluster)
    site.hold("gateway", f"http://{gateway_address}", uses_http=True)
    page.step("Restart one node after another with --tls DIR --plaintext accept")
    page.step("After each restart, switch that node to HTTPS in Prometheus")
    cluster.options = {"tls": node_folder}
    for count, node in enumerate(cluster.declared, 1):
        site.restart(node, plaintext="accept")
        site.prometheus.reload(migration_job(site, secured=count))
        site.check_monitoring()
    cluster.line.environment["LEASEHOLD_TLS"] = administrator
    site.shell(page.step("leasehold rule add '*' manage"))
    rule = page.step("leasehold rule add client/worker hold jobs/")
    site.shell(f"{rule}; {rule.replace('worker', 'billing')}")
    page.step("Give each client its folder")
    site.stop_holders()
    gateway.terminate()
    site.create_credentials()
    site.start_holders(cluster.declared)
    words = page.step("0 plaintext")
    wait_for(lambda: cluster.line.table("status", "--wide").count(words) == 3, TIMEOUT, "no connection without TLS", 0.5)
    page.step("restart one node after another without --plaintext accept")
    site.restart_in_turn()
    page.step("remove the rule * manage")
    site.shell("leasehold rule list | grep -v '^[*]' > rules; leasehold rule set rules")
    site.check_everything_works()

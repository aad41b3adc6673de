"""The procedures that change the names or addresses of nodes lose no lease, and fire no critical alert."""

import shutil

import pytest

from harness.installation import TIMEOUT, Installation, Procedure
from harness.timing import wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(300)]

PAGE = "operate/replacing-a-node.md"


def create_certificates(site, page, nodes):
    command = page.step("leasehold cert node certs d.example")
    common_name = page.step("--host leases.example.com")
    for node in nodes:
        site.shell(f"{command.replace('d.example', node.host)} {common_name}")
        site.copy_folder(f"certs/node-{node.host}")


def retire(site, node):
    site.stop(node)
    shutil.rmtree(node.data)


def test_added_nodes_leave_everything_working(lan, stage):
    site = Installation(stage, lan).start()
    page = Procedure(PAGE, "Add nodes")
    create_certificates(site, page, [site.nodes[4], site.nodes[5]])
    page.step("Add the new nodes to the targets of Prometheus")
    site.scrape(site.nodes.values())
    page.step("Write the longer list")
    site.cluster.declare(1, 2, 3, 4, 5)
    page.step("Start the new nodes")
    site.cluster.start()
    page.step("Give clients the new endpoints")
    site.start_holders(site.cluster.declared)
    site.check_everything_works()


def remove_node(site, node):
    page = Procedure(PAGE, "Remove nodes")
    remaining = [other for other in site.cluster.declared if other is not node]
    page.step("Give clients the endpoints of the nodes that remain")
    site.start_holders(remaining)
    page.step("Take the names off the list")
    site.cluster.declare(*(other.id for other in remaining))
    page.step("Wait until leasehold status no longer shows them")
    wait_for(lambda: node.host not in site.cluster.line.table("status"), TIMEOUT, f"the removal of {node.host}", 0.5)
    page.step("Remove them from the targets of Prometheus")
    site.scrape(remaining)
    page.step("Stop them")
    retire(site, node)


def test_removed_leaders_leave_everything_working(lan, stage):
    site = Installation(stage, lan, declared=(1, 2, 3, 4, 5)).start()
    site.shell("leasehold node transfer-leader 5")
    remove_node(site, site.nodes[5])

    site.shell("leasehold node transfer-leader 3")
    page = Procedure(PAGE, "Remove a node in an emergency")
    page.step("pause the automation")
    site.shell("leasehold settings set automation off")
    site.shell(page.step("leasehold node remove 3"))
    page.step("follow all steps of Remove nodes")
    remove_node(site, site.nodes[3])
    page.step("turn it on again")
    site.shell("leasehold settings set automation on")
    site.cluster.settle()
    site.check_everything_works()


@pytest.mark.parametrize("change", ["machine", "name", "port"])
def test_replaced_node_leaves_everything_working(lan, stage, change):
    site = Installation(stage, lan).start()
    page = Procedure(PAGE, "Replace or rename a machine")
    old = site.nodes[3]
    new = site.nodes[4]
    site.shell("leasehold node transfer-leader 3")
    if change != "machine":
        retire(site, old)
        new.machine = old.machine
        site.update_dns(site.cluster.declared)
    if change == "port":
        site.set_name(new, old.host, port=8401)
    else:
        create_certificates(site, page, [new])
    page.step("Add the new node to the targets of Prometheus")
    site.scrape([*site.cluster.declared, new])
    page.step("Replace the old name with the new name")
    site.cluster.declare(1, 2, 4)
    page.step("Start the new node")
    site.cluster.start()
    page.step("Give clients the new endpoints")
    site.start_holders(site.cluster.declared)
    page.step("Remove the old node from the targets of Prometheus")
    site.scrape(site.cluster.declared)
    if change == "machine":
        page.step("Stop the old node")
        retire(site, old)
    site.check_everything_works()


def test_new_addresses_of_all_nodes_leave_everything_working(lan, stage):
    site = Installation(stage, lan).start()
    for node in site.cluster.declared:
        page = Procedure("deploy/networking.md", "Nodes get new addresses")
        page.step("Stop the node, and give its machine the new address")
        site.stop(node)
        node.machine.configure("ip", "address", "flush", "dev", "lan")
        node.machine = lan.add()
        page.step("Change the DNS record")
        site.update_dns(site.cluster.declared)
        page.step("change the node's target")
        site.scrape(site.cluster.declared)
        page.step("Start the node")
        node.start()
        site.shell(f"until {page.step('leasehold status --check')}; do sleep 0.5; done")
    site.check_everything_works()

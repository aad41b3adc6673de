"""The procedures that change the names or addresses of nodes lose no lease, and fire no critical alert."""

import shutil

import pytest

from harness.examples import example
from harness.installation import TIMEOUT, Installation, Procedure
from harness.timing import wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(300)]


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
    page = Procedure(example("add-nodes-steps"))
    create_certificates(site, page, [site.nodes[4], site.nodes[5]])
    site.scrape(site.nodes.values())
    site.cluster.declare(1, 2, 3, 4, 5)
    site.cluster.start()
    site.start_holders(site.cluster.declared)
    site.check_everything_works()


def remove_node(site, node):
    remaining = [other for other in site.cluster.declared if other is not node]
    site.start_holders(remaining)
    site.cluster.declare(*(other.id for other in remaining))
    wait_for(lambda: node.host not in site.cluster.line.table("status"), TIMEOUT, f"the removal of {node.host}", 0.5)
    site.scrape(remaining)
    retire(site, node)


def test_removed_leaders_leave_everything_working(lan, stage):
    site = Installation(stage, lan, declared=(1, 2, 3, 4, 5)).start()
    site.shell("leasehold node transfer-leader 5")
    remove_node(site, site.nodes[5])

    site.shell("leasehold node transfer-leader 3")
    page = Procedure(example("remove-node-now-steps"))
    site.shell("leasehold settings set automation off")
    site.shell(page.step("leasehold node remove 3"))
    remove_node(site, site.nodes[3])
    site.shell("leasehold settings set automation on")
    site.cluster.settle()
    site.check_everything_works()


@pytest.mark.parametrize("change", ["machine", "name", "port"])
def test_replaced_node_leaves_everything_working(lan, stage, change):
    site = Installation(stage, lan).start()
    page = Procedure(example("replace-machine-steps"))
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
    site.scrape([*site.cluster.declared, new])
    site.cluster.declare(1, 2, 4)
    site.cluster.start()
    site.start_holders(site.cluster.declared)
    site.scrape(site.cluster.declared)
    if change == "machine":
        retire(site, old)
    site.check_everything_works()


def test_new_addresses_of_all_nodes_leave_everything_working(lan, stage):
    site = Installation(stage, lan).start()
    for node in site.cluster.declared:
        page = Procedure(example("change-addresses-steps"))
        site.stop(node)
        node.machine.configure("ip", "address", "flush", "dev", "lan")
        node.machine = lan.add()
        site.update_dns(site.cluster.declared)
        site.scrape(site.cluster.declared)
        node.start()
        site.shell(f"until {page.step('leasehold status --check')}; do sleep 0.5; done")
    site.check_everything_works()

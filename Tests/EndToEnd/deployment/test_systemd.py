"""The Debian package under a real systemd, with the commands of the page "Run three servers"."""

import contextlib
import json
import os
import pathlib
import re
import shutil

import pytest

from harness import processes
from harness.deployment import DebianMachine, block, build_packages, debian_root, succeed
from harness.timing import say, wait_for

# The first test can include the compilation, and the download of Debian.
pytestmark = [pytest.mark.nightly, pytest.mark.timeout(2400)]

PAGE = "deploy/three-servers.md"
REPLACING_PAGE, RESTORE_PAGE = "operate/replacing-a-node.md", "operate/backup-and-restore.md"
CONFIGURATION = "/etc/leasehold/leasehold.conf"
#: The names of the page, by the addresses of the first machines of a LAN.
NAMES = {"10.0.0.1": "a.example", "10.0.0.2": "b.example", "10.0.0.3": "c.example"}


def hosts(own=None):
    """The content of /etc/hosts. Debian maps the name of the machine itself to a loopback address."""
    lines = [f"{'127.0.1.1' if address == own else address} {name} {name.split('.')[0]}\n" for address, name in NAMES.items()]
    return "127.0.0.1 localhost\n" + "".join(lines)


@pytest.fixture(scope="module")
def root():
    """The download must happen before a test enters its network namespace."""
    return debian_root()


@pytest.fixture
def boot(stage, lan, root):
    """Boots a number of new machines."""
    with contextlib.ExitStack() as cleanup:

        def boot(count):
            machines = [cleanup.enter_context(contextlib.closing(DebianMachine(stage, root, lan.add()))) for _ in range(count)]
            for machine in machines:
                machine.wait_for_boot()
                machine.shell(f"hostname {NAMES[machine.address].split('.')[0]}")
                machine.path("/etc/hosts").write_text(hosts(machine.address))
            return machines

        yield boot


def install(machine, deb, page=PAGE):
    machine.shell("rm -f leasehold_*.deb")
    shutil.copy(deb, machine.path("/root"))
    return machine.shell(block(page, "apt install").replace("apt install", "apt install -y"))


class Operator:
    """The machine that holds the CA. It has the program from the archive."""

    def __init__(self, stage, archive):
        self.folder = f"{stage.directory}/operator"
        os.makedirs(f"{self.folder}/local")
        shutil.copy(archive, self.folder)
        pathlib.Path(self.folder, "hosts").write_text(hosts())
        self.variables = os.environ | {"PATH": f"{self.folder}/local/bin:{os.environ['PATH']}"}
        self._exports = ""
        self.shell(block(PAGE, "tar -x").replace("/usr/local", "local"))

    def command(self, script):
        # The mount is private to this command.
        return ["unshare", "--mount", "bash", "-ec", f"mount --bind hosts /etc/hosts\n{self._exports}{script}"]

    def shell(self, script):
        """Runs commands that must succeed. Exported variables stay set, as in a terminal."""
        output = succeed(self.command(script), env=self.variables, cwd=self.folder)
        self._exports += "".join(re.findall(r"^export .*\n", script, re.MULTILINE))
        return output

    def start(self, script):
        return processes.start(self.command(script), env=self.variables, cwd=self.folder)

    def json(self, words):
        return json.loads(self.shell(f"leasehold {words} -o json"))

    def copy(self, commands, machines):
        """Runs commands with `scp`. The machines have no SSH server, so `cp` copies the files."""
        for machine in machines:
            commands = commands.replace(f"root@{NAMES[machine.address]}:", f"{machine.path('')}")
        self.shell(commands.replace("scp ", "cp "))


def configure(machine, line):
    """Sets a line of the package's file, in the place that is prepared for it."""
    path = machine.path(CONFIGURATION)
    text, count = re.subn(rf"^#?{line.split()[0]} =.*", line.strip(), path.read_text(), flags=re.MULTILINE)
    assert count == 1, f"the package's file has no place for {line}"
    path.write_text(text)


def lose_disk(machine):
    machine.shell(block(REPLACING_PAGE, "mv /var/lib/leasehold"))


def wait_until_as_declared(operator):
    """Returns the status, once the three nodes are ready voters and the only members."""

    def find():
        status = json.loads(operator.shell("leasehold status -o json 2>/dev/null || [ $? = 69 ]"))
        return (
            len(status["nodes"]) == 3 and status["failures_tolerated"] == 1 and status["automation"]["state"] == "idle" and status
        )

    return wait_for(find, 120, "three ready voters", 1)


def wait_until_ready(machine):
    wait_for(lambda: machine.run("leasehold node health --ready --tls /etc/leasehold/tls")[0] == 0, 60, "readiness", 0.2)


@pytest.fixture
def operator(stage, lan, archive):
    return Operator(stage, archive)


@pytest.fixture
def machines(boot, deb, operator):
    """A secured cluster on three machines."""
    machines = boot(3)
    for machine in machines:
        install(machine, deb)
    operator.copy(block(PAGE, "cert create"), machines)
    for machine in machines:
        configure(machine, block(PAGE, "nodes ="))
        # This returns on the first machine, although the others have not started yet.
        machine.shell(block(PAGE, "systemctl enable"))
    assert "founded cluster" in machines[1].shell(block(PAGE, "leasehold init"))
    for machine in machines:
        wait_until_ready(machine)
    operator.shell(block(PAGE, "status --check") + block(PAGE, "rule add"))
    return machines


def test_guide_gives_a_secured_and_monitored_cluster_with_backups(machines, operator):
    assert [node["protection"] for node in operator.json("status")["nodes"]] == ["tls"] * 3
    metrics = operator.shell(block(PAGE, "/metrics"))
    assert "leasehold_claims_holding" in metrics and "process_resident_memory_bytes" in metrics
    for machine in machines:
        assert not re.search("certificate_|key_readable|few_descriptors", machine.journal("--priority=warning"))

    configure(machines[0], block(PAGE, "backup-dir ="))
    with machines[0].path(CONFIGURATION).open("a") as file:
        file.write("backup-every = 2s\naudit = /var/log/leasehold/audit.jsonl\n")
    machines[0].shell("systemctl restart leasehold")
    wait_until_ready(machines[0])
    operator.shell("leasehold acquire audited")
    wait_for(lambda: "audited" in machines[0].path("/var/log/leasehold/audit.jsonl").read_text(), 60, "the audit line")
    # A child process saves the backup, so the confinement must allow one.
    wait_for(lambda: any(machines[0].path("/var/backups/leasehold").glob("*.backup")), 120, "the first backup", 1)


def test_client_keeps_its_lease_through_kills_an_upgrade_and_a_lost_disk(machines, operator, tmp_path):
    newer = next(build_packages(tmp_path, "--only", "deb", "--revision", "2").glob("*.deb"))
    holder = operator.start("exec leasehold run kept --ttl 15s -- sh -c 'until [ -e done ]; do sleep 0.2; done'")
    (before,) = wait_for(lambda: (operator.json("list kept") or [{}])[0].get("holders"), 60, "the grant", 0.2)

    for machine in machines:
        killed = machine.service("MainPID")
        machine.shell(f"kill -9 {killed}")
        wait_for(lambda: machine.service("MainPID") not in ("0", killed), 60, "the restart", 0.2)
        wait_until_ready(machine)
    for machine in machines:
        old, settings = machine.service("MainPID"), machine.path(CONFIGURATION).read_text()
        install(machine, newer, "operate/upgrading.md")
        assert machine.service("MainPID") not in ("0", old), "the upgrade did not restart the node"
        assert machine.path(CONFIGURATION).read_text() == settings

    # The confined service executes itself again for its new ID. systemd must not take that for a restart.
    machine = machines[2]
    lose_disk(machine)
    pid = machine.service("MainPID")
    machine.shell(block(REPLACING_PAGE, "health --ready"))
    assert [node["id"] for node in wait_until_as_declared(operator)["nodes"]] == [1, 2, 4]
    assert (machine.service("MainPID"), machine.service("ActiveState")) == (pid, "active")

    # The lease outlasts this wait only if its holder still renews it.
    operator.shell("sleep 16")
    assert [entry["token"] for entry in operator.json("get kept")["holders"]] == [before["token"]]
    operator.shell("touch done")
    assert holder.wait(60) == 0


def test_guide_restores_a_cluster_that_has_lost_two_disks(machines, operator):
    old = operator.json("status")["cluster"]
    token = int(operator.json("acquire before --ttl 1s")["token"])
    survivor = machines[0]
    for machine in machines[1:]:
        machine.shell("systemctl stop leasehold")
    for machine in machines[1:]:
        lose_disk(machine)
    wait_for(lambda: "waits for a majority" in survivor.journal(), 60, "the advice to restore", 0.5)

    pid = survivor.service("MainPID")
    survivor.shell(block(RESTORE_PAGE, "--force --uncommitted") + block(RESTORE_PAGE, "runuser"))
    assert wait_until_as_declared(operator)["cluster"] != old
    assert survivor.service("MainPID") == pid and survivor.path("/var/lib/leasehold/previous/identity").exists()
    operator.shell(block(RESTORE_PAGE, "backup end-quarantine"))
    assert int(operator.json("acquire after")["token"]) > token


def test_running_service_notices_a_changed_list(machines):
    configure(machines[0], block(REPLACING_PAGE, "nodes ="))
    wait_for(lambda: re.search("nodes_declared .*e.example", machines[0].journal()), 60, "the new list", 0.5)


def test_reload_loads_a_new_certificate_in_the_same_process(machines, operator):
    machine, pid = machines[0], machines[0].service("MainPID")
    operator.copy(block(PAGE, "cert renew"), machines)
    machine.shell(block(PAGE, "systemctl reload"))
    wait_for(lambda: "certificate_loaded" in machine.journal(), 60, "the new certificate", 0.2)
    assert (machine.service("MainPID"), machine.service("ActiveState")) == (pid, "active")

    # A node also finds certificates by itself, but only the signal makes it open the audit log again.
    machine.shell(f"sed -i 's/^#audit/audit/' {CONFIGURATION}; systemctl restart leasehold")
    machine.shell("mv /var/log/leasehold/audit.jsonl /var/log/leasehold/old; systemctl reload leasehold")
    wait_for(machine.path("/var/log/leasehold/audit.jsonl").exists, 60, "a new audit log")


def test_mistake_in_the_file_fails_reload_and_upgrade_and_the_node_keeps_running(machines, deb):
    machine, pid = machines[0], machines[0].service("MainPID")
    machine.shell(f"echo 'backupdir = x' >>{CONFIGURATION}")
    for command in ("systemctl reload leasehold", f"dpkg --install {deb.name}"):
        assert machine.run(command)[0] != 0
        assert (machine.service("MainPID"), machine.service("ActiveState")) == (pid, "active")
    wait_for(lambda: "backupdir" in machine.shell(f"leasehold status --config {CONFIGURATION} || true"), 30, "the problem", 0.5)
    machine.shell(f"sed -i /backupdir/d {CONFIGURATION}; dpkg --configure leasehold")
    assert machine.service("MainPID") not in ("0", pid)
    assert machine.path("/usr/share/doc/leasehold/manual/operate/backup-and-restore.md").exists()


def test_journal_has_the_levels_as_priorities(machines):
    for machine in machines[1:]:
        machine.shell("systemctl stop leasehold")
        assert machine.service("Result") == "success"
    wait_for(lambda: "error quorum_lost" in machines[0].journal("--priority=err"), 60, "the error", 0.5)
    for priority, level in {3: "error", 4: "warning", 6: "info"}.items():
        lines = machines[0].journal(f"--identifier=leasehold --priority={priority}..{priority}").splitlines()
        assert {line.split()[1] for line in lines} == {level}


def test_purge_stops_the_node_and_keeps_its_data(machines):
    machine = machines[0]
    assert "Keeping /var/lib/leasehold " in machine.shell("apt-get purge -y leasehold")
    assert machine.service("MainPID") == "0" and not machine.path(CONFIGURATION).exists()
    assert any(machine.path("/var/lib/leasehold").iterdir()) and machine.path("/etc/leasehold/tls/tls.key").exists()


def test_node_without_settings_neither_starts_nor_restarts(boot, deb):
    (machine,) = boot(1)
    for _ in ("installation", "upgrade"):
        shutil.copy(deb, machine.path("/root"))
        machine.shell(f"dpkg --install {deb.name}")
        assert (machine.service("ActiveState"), machine.service("UnitFileState")) == ("inactive", "disabled")
    assert machine.run("systemctl start leasehold")[0] != 0
    # A service that waits for its restart is `activating`.
    assert machine.service("ActiveState") == "failed"
    wait_for(lambda: "leasehold: " in machine.journal("--priority=err"), 60, "the reason in the journal", 0.2)


def test_service_has_an_exposure_of_at_most_2(boot, deb):
    (machine,) = boot(1)
    install(machine, deb)
    assert machine.run("systemd-analyze verify --man=no leasehold.service") == (0, "", "")
    say(machine.shell("systemd-analyze security --threshold=20 leasehold").splitlines()[-1])

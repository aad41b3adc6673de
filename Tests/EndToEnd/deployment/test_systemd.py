"""The Debian package under a real systemd, with the commands of "Run three servers" and other pages for operators."""

import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess

import pytest

from harness import manual, processes
from harness.certificates import AUTHORITY, issue, signer
from harness.deployment import DebianMachine, build_packages, debian_root, session, succeed
from harness.examples import example
from harness.paths import PYTHON_CLIENT
from harness.timing import say, wait_for
from harness.tls import create

# The first test can include the compilation, and the download of Debian.
pytestmark = [pytest.mark.nightly, pytest.mark.timeout(2400)]

INSTALL = example("servers-deb")
AS_ADMINISTRATOR = example("servers-status").splitlines(keepends=True)[0]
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
    return debian_root("debian-server", "dbus,jq,logrotate,systemd,systemd-sysv")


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


def install(machine, deb, commands=INSTALL):
    machine.shell("rm -f leasehold_*.deb")
    shutil.copy(deb, machine.path("/root"))
    return machine.shell(commands.replace("apt install", "apt install -y"))


class Operator:
    """The machine that holds the CA. It has the program from the archive."""

    def __init__(self, stage, archive):
        self.folder = f"{stage.directory}/operator"
        os.makedirs(f"{self.folder}/local")
        shutil.copy(archive, self.folder)
        pathlib.Path(self.folder, "hosts").write_text(hosts())
        self.variables = os.environ | {"PATH": f"{self.folder}/local/bin:{os.environ['PATH']}"}
        self._exports = ""
        self.shell(example("servers-archive").replace("/usr/local", "local"))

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
    machine.shell(example("replace-disk"))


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


def is_revocation_audited(machine, operator):
    operator.shell("leasehold acquire a --ttl 10m; leasehold revoke a --now --note why")
    return '"a","admin/ana","why"]' in machine.run(example("audit-query"))[1]


@pytest.fixture
def operator(stage, lan, archive):
    return Operator(stage, archive)


@pytest.fixture
def prepared(boot, deb, operator):
    """Three machines with the package, certificates and the list of nodes."""
    machines = boot(3)
    for machine in machines:
        install(machine, deb)
    operator.copy(example("servers-certs"), machines)
    for machine in machines:
        configure(machine, example("servers-config"))
    return machines


@pytest.fixture
def machines(prepared, operator):
    """A secured cluster on three machines."""
    machines = prepared
    for machine in machines:
        # This returns on the first machine, although the others have not started yet.
        machine.shell(example("servers-start"))
    assert "initialized cluster" in machines[1].shell(example("servers-init"))
    for machine in machines:
        wait_until_ready(machine)
    operator.shell(example("servers-status") + example("servers-worker"))
    return machines


def test_guide_gives_a_secured_and_monitored_cluster_with_backups(machines, operator):
    assert [node["protection"] for node in operator.json("status")["nodes"]] == ["tls"] * 3
    metrics = operator.shell(example("servers-metrics"))
    assert "leasehold_claims_holding" in metrics and "process_resident_memory_bytes" in metrics
    for machine in machines:
        assert not re.search("certificate_|key_readable|few_descriptors", machine.journal("--priority=warning"))

    configure(machines[0], example("servers-backup-dir"))
    with machines[0].path(CONFIGURATION).open("a") as file:
        file.write("backup-every = 2s\naudit = /var/log/leasehold/audit.jsonl\n")
    machines[0].shell("systemctl restart leasehold")
    wait_until_ready(machines[0])
    operator.shell("leasehold acquire audited --ttl 15s")
    wait_for(lambda: "audited" in machines[0].path("/var/log/leasehold/audit.jsonl").read_text(), 60, "the audit line")
    # A child process saves the backup, so the confinement must allow one.
    wait_for(lambda: any(machines[0].path("/var/backups/leasehold").glob("*.backup")), 120, "the first backup", 1)
    command, shown = session(example("backup-list"))
    assert re.sub("[0-9a-f]", "0", shown.split()[0]) in re.sub("[0-9a-f]", "0", machines[0].shell(command)).split()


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
        install(machine, newer, example("upgrade-check") + example("upgrade"))
        assert machine.service("MainPID") not in ("0", old), "the upgrade did not restart the node"
        assert machine.path(CONFIGURATION).read_text() == settings

    # The confined service executes itself again for its new ID. systemd must not take that for a restart.
    machine = machines[2]
    lose_disk(machine)
    pid = machine.service("MainPID")
    machine.shell(example("replace-disk-wait"))
    assert [node["id"] for node in wait_until_as_declared(operator)["nodes"]] == [1, 2, 4]
    assert (machine.service("MainPID"), machine.service("ActiveState")) == (pid, "active")

    # The lease outlasts this wait only if its holder still renews it.
    operator.shell("sleep 16")
    assert [entry["token"] for entry in operator.json("get kept")["holders"]] == [before["token"]]
    operator.shell("touch done")
    assert holder.wait(60) == 0


def prepare_application(machine, operator, program, script):
    """Gives a machine the worker's certificate as the guide describes, and a script in place of the reader's program."""
    operator.copy(f"scp -r certs/client-worker root@{NAMES[machine.address]}:/etc/leasehold", [machine])
    machine.path(program).write_text(f"#!/bin/sh\n{script}\n")
    machine.shell(f"chmod 755 {program}; useradd ana; chown -R ana /etc/leasehold/client-worker")


def test_crontab_runs_its_job_on_one_machine(machines, operator):
    """The machines have Debian's cron, because logrotate depends on it."""
    source = example("job-crontab").replace("Europe/London", "UTC").replace("0 9 * * 1-5", "* * * * *")
    # This job shows that cron has fired on a machine that skips the report.
    source += "everywhere\n* * * * *  touch /tmp/fired\n"
    for machine in machines:
        prepare_application(machine, operator, "/usr/local/bin/report", "echo $LEASE_OCCURRENCE | tee -a /tmp/runs")
        machine.path("/tmp/jobs.cron").write_text(source)
        machine.shell("ln -sf /usr/share/zoneinfo/UTC /etc/localtime; install -d -o ana /srv/app /shared /home/ana")
        machine.shell("cp /usr/local/bin/report /tmp/jobs.cron /srv/app; cd /srv/app; chmod 644 jobs.cron")
        machine.shell(f"cd /srv/app; runuser -u ana -- sh -c {shlex.quote(example('job-crontab-install'))}")
    for machine in machines:
        wait_for(machine.path("/tmp/fired").exists, 150, "a run of cron", 1)
        machine.shell("crontab -r -u ana")
    wait_for(lambda: [job for job in operator.json("job list jobs/report") if job["done"]], 60, "the success", 1)
    for machine in machines:
        wait_for(lambda: machine.run("grep -qsx $(id -u ana) <(stat -c %u /proc/[0-9]*)")[0] != 0, 60, "the end of the jobs", 1)
    workers = [machine for machine in machines if machine.path("/tmp/runs").exists()]
    runs = [run for machine in workers for run in machine.path("/tmp/runs").read_text().split()]
    assert sorted(runs) == sorted(operator.json("job list jobs/report")[0]["done"]), "one run for each minute"
    assert [machine for machine in machines if machine.path("/shared/report.csv").exists()] == workers


def test_unit_runs_its_command_on_one_machine_and_returns_as_a_standby(machines, operator):
    def waiters():
        return operator.json("get jobs/mailer")["waiter_count"]

    first, second = machines[:2]
    for machine in first, second:
        prepare_application(machine, operator, "/usr/local/bin/mailer", "touch /tmp/leading; exec sleep 600")
        machine.path("/etc/systemd/system/mailer.service").write_text(example("leader-systemd"))
    first.shell("systemctl start mailer")
    wait_for(first.path("/tmp/leading").exists, 60, "the first leader", 0.2)
    second.shell("systemctl start mailer")
    wait_for(waiters, 60, "the standby", 0.2)
    assert not second.path("/tmp/leading").exists()
    operator.shell("leasehold revoke jobs/mailer")
    wait_for(second.path("/tmp/leading").exists, 60, "the second leader", 0.2)
    wait_for(waiters, 60, "the return of the first leader", 0.2)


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
    survivor.shell(example("restore-save-last") + example("restore"))
    assert wait_until_as_declared(operator)["cluster"] != old
    assert survivor.service("MainPID") == pid and survivor.path("/var/lib/leasehold/previous/identity").exists()
    operator.shell(example("restore-end-quarantine"))
    assert int(operator.json("acquire after --ttl 15s")["token"]) > token


def test_running_service_notices_a_changed_list(machines):
    configure(machines[0], example("nodes-add"))
    wait_for(lambda: re.search("nodes_declared .*e.example", machines[0].journal()), 60, "the new list", 0.5)


def test_reload_loads_a_new_certificate_in_the_same_process(machines, operator):
    machine, pid = machines[0], machines[0].service("MainPID")
    operator.copy(example("servers-renew"), machines)
    machine.shell(example("servers-reload"))
    wait_for(lambda: "certificate_loaded" in machine.journal(), 60, "the new certificate", 0.2)
    assert (machine.service("MainPID"), machine.service("ActiveState")) == (pid, "active")

    # A node also finds certificates by itself, but only the signal makes it open the audit log again.
    machine.shell(f"sed -i 's/^#audit/audit/' {CONFIGURATION}; systemctl restart leasehold")
    machine.shell("mv /var/log/leasehold/audit.jsonl /var/log/leasehold/old; systemctl reload leasehold")
    wait_for(machine.path("/var/log/leasehold/audit.jsonl").exists, 60, "a new audit log")

    machine.path("/etc/logrotate.d/leasehold").write_text(example("audit-logrotate"))
    machine.shell("logrotate --force /etc/logrotate.conf; test -e /var/log/leasehold/audit.jsonl.1")
    wait_for(lambda: is_revocation_audited(machine, operator), 60, "a line after the rotation", 0.5)


def test_mistake_in_the_file_fails_reload_and_upgrade_and_the_node_keeps_running(machines, deb):
    machine, pid = machines[0], machines[0].service("MainPID")
    machine.shell(f"echo 'backupdir = x' >>{CONFIGURATION}")
    for command in (example("upgrade-check"), "systemctl reload leasehold", f"dpkg --install {deb.name}"):
        assert machine.run(command)[0] != 0
        assert (machine.service("MainPID"), machine.service("ActiveState")) == (pid, "active")
    wait_for(lambda: "backupdir" in machine.shell(f"leasehold status --config {CONFIGURATION} || true"), 30, "the problem", 0.5)
    machine.shell(f"sed -i /backupdir/d {CONFIGURATION}; dpkg --configure leasehold")
    assert machine.service("MainPID") not in ("0", pid)
    assert machine.path("/usr/share/doc/leasehold/manual/README.md").exists()


def test_journal_has_the_levels_as_priorities(machines):
    for machine in machines[1:]:
        machine.shell("systemctl stop leasehold")
        assert machine.service("Result") == "success"
    wait_for(lambda: "error no_quorum" in machines[0].journal("--priority=err"), 60, "the error", 0.5)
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


def test_volume_snapshot_is_restored(machines, operator):
    old, token = operator.json("status")["cluster"], int(operator.json("acquire before --ttl 1s")["token"])
    for machine in machines:
        machine.shell("systemctl stop leasehold; cp -a /var/lib/leasehold /mnt/snapshot; rm -r /var/lib/leasehold/*")
    machines[0].shell(example("restore-snapshot"))
    for machine in machines:
        machine.shell("systemctl start leasehold")
    assert wait_until_as_declared(operator)["cluster"] != old
    operator.shell(example("restore-end-quarantine"))
    assert int(operator.json("acquire after --ttl 15s")["token"]) > token


def test_restore_blocks_identities(machines, operator):
    operator.shell("leasehold cert client certs stolen; leasehold cert admin certs eve; leasehold rule add client/stolen read")
    operator.copy("leasehold backup save last.backup; scp last.backup root@a.example:/root", machines)
    for machine in machines:
        machine.shell("systemctl stop leasehold")
    for machine in machines:
        lose_disk(machine)
    restore = example("restore-block").replace("…", f"- --config {CONFIGURATION} <last.backup")
    machines[0].shell(f"runuser -u leasehold -- {restore}")
    wait_until_as_declared(operator)
    for identity, status in {"client-worker": 0, "client-stolen": 77, "admin-eve": 77}.items():
        assert operator.start(f"leasehold list jobs/ --tls certs/{identity}").wait(60) == status, identity


def test_status_and_journal_show_a_stopped_node(machines, operator):
    def words(text):
        for address, name in NAMES.items():
            text = text.replace(address, name)
        return re.sub(r"[0-9a-f]{32}|leader|follower|\d+\.\d+\.\d+", "X", text).split()

    wait_until_as_declared(operator)
    machines[0].shell("systemctl stop leasehold")
    command, shown = session(example("status"))
    wait_for(lambda: words(operator.shell(f"{command.strip()} | tee status.log")) == words(shown), 60, "the page's status", 1)
    status, journal = example("troubleshoot").splitlines()
    assert "(node_unreachable)" in operator.shell(status)
    wait_for(lambda: "warning node_unreachable" in machines[1].shell(journal), 60, "the warning", 0.5)


def test_node_is_removed_by_hand(machines, operator):
    wait_until_as_declared(operator)
    operator.shell("leasehold settings set automation off\n" + example("node-remove"))
    members = "leasehold node list --endpoints a.example:7401"
    wait_for(lambda: re.findall(r"(\w).example:7401", operator.shell(members)) == ["a", "b"], 60, "two members", 0.5)


def test_firewall_admits_only_nodes_and_clients(machines, lan):
    def open_ports(machine, source):
        connect = [*machine.prefix, "socat", "-u", "/dev/null"]
        return [port for port in (7401, 7501) if processes.run([*connect, f"TCP:10.0.0.1:{port},bind={source}"], 60)[0] == 0]

    outside, guarded, peer = lan.machines[:3]
    outside.configure("ip", "address", "add", "10.0.1.1/24", "dev", "lan")
    guarded.configure("ip", "route", "add", "10.0.1.0/24", "dev", "lan")
    guarded.configure("nft", example("firewall"))
    assert open_ports(peer, peer.address) == [7401, 7501]
    assert open_ports(outside, "10.0.1.1") == [7401]
    assert open_ports(outside, outside.address) == []


def test_libraries_connect_with_the_variables_of_their_readmes(machines, operator, binary, tmp_path_factory):
    operator.shell("(umask 077; leasehold credential create client/worker >credential)")
    for language, exports, source in (
        ("python", example("python-connect"), example("python-start")),
        ("python", example("python-connect"), example("python-start-async")),
        ("go", example("go-connect"), example("leader.go")),
        ("js", example("typescript-connect"), example("leader.js")),
    ):
        command = shlex.join(map(str, manual.build(language, source, tmp_path_factory.mktemp(language), binary)))
        log = pathlib.Path(operator.folder, "library.log")
        log.write_text("")
        exports = "unset LEASEHOLD_ENDPOINTS LEASEHOLD_TLS\n" + exports.replace("/run/secrets/lease", "credential")
        program = operator.start(f"{exports}PYTHONPATH={PYTHON_CLIENT} exec {command} &>{log}")
        wait_for(lambda: "with token" in log.read_text(), 60, f"the lease of {language}", 0.2)
        if ".lead(" in source.lower():
            program.terminate()
        assert program.wait(60) == 0


# Nodes that are started without the service


def test_same_line_on_every_machine_forms_a_cluster(prepared, operator):
    for machine in prepared:
        machine.start(example("nodes-serve"))
    on_a_node, elsewhere = example("nodes-init").splitlines()
    assert "initialized cluster" in operator.shell(elsewhere)
    assert "initialized cluster" not in prepared[0].shell(on_a_node)
    operator.shell(AS_ADMINISTRATOR)
    wait_for(lambda: example("nodes-status") in operator.shell("leasehold status || true"), 60, "three voters", 1)


def test_nodes_with_an_audit_log_other_timing_and_a_public_certificate_work_together(stage, prepared, operator):
    audited, distant, public = prepared
    audited.shell("mkdir -p /var/log/leasehold")
    create(stage, "certs")
    root = issue(stage, "public-root", None, AUTHORITY)
    web = issue(stage, "web", signer(root), "extendedKeyUsage=serverAuth", "subjectAltName=DNS:leases.example.com")
    shutil.copytree(web, public.path("/etc/leasehold/http"), ignore=shutil.ignore_patterns("ca.crt"))
    for machine, command in (
        (audited, example("audit-serve")),
        (distant, example("serve-across-regions")),
        (public, example("serve-public-ca")),
    ):
        machine.start(command.replace("…", f"--config {CONFIGURATION}"))
    operator.shell(AS_ADMINISTRATOR + "leasehold init")
    wait_until_as_declared(operator)
    wait_for(lambda: is_revocation_audited(audited, operator), 60, "the audit line", 0.5)
    assert operator.shell("leasehold status --wide").count("/3000 ms") == 1
    operator.shell(f"curl --fail --cacert {root}/tls.crt --connect-to ::{public.address}: https://leases.example.com:7601/readyz")


def test_nodes_form_a_cluster_through_mapped_ports(prepared, operator, lan):
    for machine, router in zip(prepared, lan.machines[1:]):
        for port in (7401, 7501, 7601):
            processes.start([*router.prefix, "socat", f"TCP-LISTEN:1{port},fork", f"TCP:{machine.address}:{port}"])
    operator.shell(AS_ADMINISTRATOR.replace(":7401", ":17401"))
    # Until the nodes run, the routers accept connections and close them.
    init = operator.start("leasehold init")
    with pytest.raises(subprocess.TimeoutExpired):
        init.wait(2)
    for machine in prepared:
        machine.start(example("serve-behind-nat").replace("--node-name a.example", f"--node-name {NAMES[machine.address]}"))
    assert init.wait(60) == 0
    assert wait_until_as_declared(operator)["nodes"][0]["peer_address"] == "a.example:17501"
    operator.shell("leasehold acquire a --ttl 15s; curl --fail --cacert certs/ca.crt https://a.example:17601/readyz")

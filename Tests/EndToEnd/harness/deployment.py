"""Packages, and the machines that tests install them on: Debian under systemd-nspawn, and containers under runc."""

import contextlib
import fcntl
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess

from harness import processes
from harness.packages import system_program
from harness.paths import BUILD, TOP
from harness.timing import wait_for

PACKAGING = TOP / "Tools/packaging"


def succeed(command, seconds=120, **options):
    """Runs a command that must succeed. Returns its output."""
    status, output, error = processes.run(command, seconds, **options)
    assert status == 0, f"exit status of {' '.join(map(str, command))[-500:]} ({(output + error).strip()[-2000:]})"
    return output


def build_packages(folder, *flags):
    """Runs `Tools/packaging/build`. Returns the folder."""
    binary = os.environ.get("LEASEHOLD_STATIC")
    succeed([PACKAGING / "build", "--output", folder, *(["--binary", binary] if binary else []), *flags], 1800)
    return folder


def session(text):
    """Splits a console session into its commands and their output."""
    prompt = re.compile(r"^\$ (.*\n)", re.MULTILINE)
    return "".join(prompt.findall(text)), prompt.sub("", text)


def debian_root(name, packages):
    """A minimal Debian with these packages. The first call downloads it to `.build/NAME`."""
    root, unfinished = BUILD / name, BUILD / f"{name}.new"
    with open(BUILD / f"{name}.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not root.exists():
            shutil.rmtree(unfinished, ignore_errors=True)
            debootstrap = system_program("debootstrap", "debootstrap")
            succeed([debootstrap, "--variant=minbase", f"--include={packages}", "bookworm", unfinished], 900)
            unfinished.rename(root)
    return root


def own_cgroups():
    """The cgroups of this process in the hierarchies that systemd manages, with cgroup v1 or v2."""
    paths = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    mounts = {"name=systemd": "systemd", "": "unified"} if "name=systemd" in paths else {"": ""}
    return [pathlib.Path(f"/sys/fs/cgroup/{mount}{paths[name]}") for name, mount in mounts.items() if name in paths]


class DebianMachine:
    """A new Debian system that has booted systemd, at the address of a machine of a `LAN`. Its changes are in memory."""

    def __init__(self, stage, root, machine):
        self.address = machine.address
        name = f"{os.path.basename(stage.directory).replace('_', '')}{machine.address.split('.')[-1]}"
        # Each systemd takes over the cgroup in which it starts.
        self._cgroups = [parent / name for parent in own_cgroups()]
        for cgroup in self._cgroups:
            cgroup.mkdir()
        enter = "".join(f"echo 0 >{cgroup}/cgroup.procs; " for cgroup in self._cgroups) + 'exec "$@"'
        # The default limit of nspawn can exceed what this process may set.
        files = succeed(["sh", "-c", "ulimit -Hn"]).strip()
        nspawn = [system_program("systemd-nspawn", "systemd-container"), "--boot", "--register=no", "--keep-unit"]
        nspawn += [f"--directory={root}", "--volatile=overlay", f"--machine={name}", f"--rlimit=NOFILE={files}"]
        nspawn += ["--link-journal=no", "--resolv-conf=off", "--console=read-only"]
        with open(f"{stage.directory}/{name}.log", "wb") as log:
            self._process = processes.start(["sh", "-ec", enter, "sh", *machine.prefix, *nspawn], stdout=log, stderr=log)
        self._init = None

    def wait_for_boot(self):
        def init():
            assert self._process.poll() is None, "systemd-nspawn has ended"
            for pid in processes.children_of(self._process.pid):
                with contextlib.suppress(OSError):
                    if os.readlink(f"/proc/{pid}/exe").endswith("/systemd"):
                        return pid

        self._init = wait_for(init, 60, "the start of systemd", 0.2)
        wait_for(lambda: self.run("systemctl is-system-running")[1].strip() in ("running", "degraded"), 120, "the boot", 0.5)

    def path(self, inner):
        """Where this process finds a file of the machine."""
        return pathlib.Path(f"/proc/{self._init}/root{inner}")

    def _command(self, script):
        environment = ["env", "-i", "-C", "/root", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive"]
        return ["nsenter", "--all", f"--target={self._init}", *environment, "bash", "-ec", script]

    def start(self, script):
        """Leaves commands running. Their output goes to /root/output."""
        processes.start(self._command(f"exec &>output\n{script}"))

    def run(self, script):
        """Runs commands as root. Returns the exit status, standard output and standard error."""
        return processes.run(self._command(script), 120)

    def shell(self, script):
        """Runs commands that must succeed. Returns their output."""
        return succeed(self._command(script))

    def service(self, name):
        """A property of the service `leasehold`."""
        return self.shell(f"systemctl show leasehold --value --property={name}").strip()

    def journal(self, flags=""):
        return self.shell(f"journalctl --sync; journalctl --quiet --unit=leasehold --output=cat {flags}")

    def close(self):
        if self._process.poll() is None:
            # The end of the first process ends all others of its namespace, and nspawn then removes its mounts.
            for pid in processes.children_of(self._process.pid):
                os.kill(pid, signal.SIGKILL)
            self._process.wait(60)
        for cgroup in self._cgroups:
            for folder, _, _ in os.walk(cgroup, topdown=False):
                os.rmdir(folder)


class Containers:
    """Runs an OCI image under runc, with a read-only root and without capabilities."""

    def __init__(self, stage, image):
        self._folder = pathlib.Path(stage.directory, "containers")
        self._folder.mkdir()
        self.runc = [system_program("runc", "runc"), "--root", self._folder / "state"]
        self._names = []
        # Both programs verify the digests and the format.
        succeed([system_program("skopeo", "skopeo"), "copy", f"oci-archive:{image}", f"oci:{self._folder}/layout:test"])
        succeed([system_program("umoci", "umoci"), "unpack", "--image", "layout:test", "bundle"], cwd=self._folder)
        self.root = self._folder / "bundle/rootfs"

    def command(self, machine, arguments, variables, mounts):
        """Returns the name of a new container on a machine of a `LAN`, and the command that runs it.

        A mount is a source, a destination, and `ro` or `rw`.
        """
        name = f"{self._folder.parent.name}-{len(self._names)}"
        self._names.append(name)
        config = json.loads((self._folder / "bundle/config.json").read_text())
        process, linux = config["process"], config["linux"]
        # The first word is the image's entry point.
        process |= {"terminal": False, "args": process["args"][:1] + arguments, "capabilities": {}, "rlimits": []}
        process["env"] += [f"{key}={value}" for key, value in variables.items()]
        config["root"] = {"path": str(self.root), "readonly": True}
        config["mounts"] += [
            {"type": "bind", "source": str(source), "destination": destination, "options": ["bind", mode]}
            for source, destination, mode in mounts
        ]
        linux["namespaces"] = [entry for entry in linux["namespaces"] if entry["type"] != "network"]
        (self._folder / name).mkdir()
        (self._folder / name / "config.json").write_text(json.dumps(config))
        return name, [*machine.prefix, *self.runc, "run", "--bundle", self._folder / name, name]

    def close(self):
        for name in self._names:
            subprocess.run([*self.runc, "delete", "--force", name], capture_output=True)

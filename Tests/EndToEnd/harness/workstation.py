"""The machine of a new user: Debian with Python, Go and Node.js, and without Swift or a C compiler."""

import pathlib
import subprocess

from harness import packages, processes
from harness.deployment import debian_root, succeed

#: Runs as the first process of new namespaces, so its end removes all mounts and processes. The arguments are the root,
#: the folder of Go and Node.js, the certificate of the stand-ins, and the lines of /etc/hosts.
_BOOT = """
mkdir layers root
mount -t tmpfs tmpfs layers
mkdir layers/changes layers/work
mount -t overlay -o "lowerdir=$1,upperdir=layers/changes,workdir=layers/work" overlay root
mount -t proc proc root/proc
mount --rbind /dev root/dev
mount --bind -o ro "$2" root/opt
install -D -m 644 "$3" "root$3"
printf '%s\\n' "$4" "127.0.1.1 $(uname -n)" >root/etc/hosts
echo 'user ALL=NOPASSWD: ALL' >root/etc/sudoers.d/user
chroot root useradd --create-home user
chroot root install -d -o user /home/user/project
echo ready
exec sleep infinity
"""


def workstation_root():
    return debian_root("debian-workstation", "adduser,ca-certificates,curl,procps,python3-venv,sqlite3,sudo")


class Workstation:
    """A fresh copy of that system, with empty caches. It ends with its stage."""

    def __init__(self, stage, root, registries):
        arguments = [root, packages.installed("languages"), registries.variables["SSL_CERT_FILE"], "\n".join(registries.hosts)]
        boot = ["unshare", "--mount", "--pid", "--kill-child", "sh", "-ec", _BOOT, "sh", *arguments]
        process = processes.start(boot, cwd=stage.directory, stdout=subprocess.PIPE)
        with process.stdout:
            assert process.stdout.readline() == b"ready\n", "the workstation has not started"
        (first,) = processes.children_of(process.pid)
        variables = registries.variables | {"HOME": "/home/user", "PATH": "/usr/local/bin:/usr/bin:/opt/bin"}
        self._log = pathlib.Path(stage.directory, "terminal.log")
        self._shell = ["nsenter", "--mount", "--pid", f"--target={first}"]
        self._shell += ["chroot", "--userspec=user:user", f"{stage.directory}/root"]
        self._shell += ["env", "-i", "-C", "/home/user/project", *map("=".join, variables.items()), "bash", "-c"]

    def _terminal(self, script):
        return [*self._shell, f"[ ! -d .venv ] || . .venv/bin/activate\nset -e\n{script}"]

    def shell(self, script):
        """Runs commands that must succeed in a new terminal of an ordinary user. Returns their output."""
        return succeed(self._terminal(script), 900)

    def start(self, script):
        """Leaves commands running in a terminal of their own. Returns the file with their output."""
        with self._log.open("wb") as log:
            processes.start(self._terminal(script), stdout=log, stderr=log)
        return self._log

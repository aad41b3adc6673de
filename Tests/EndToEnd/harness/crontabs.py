"""Sources for `leasehold crontab`, and a model of how Debian's cron starts the jobs of its result."""

import dataclasses
import datetime
import os
import pathlib
import re
import shutil
import tempfile
import zoneinfo

from harness import cron, processes

#: The zone of the host. A source that names another one is refused there.
ZONE = os.path.realpath("/etc/localtime").partition("zoneinfo/")[2] or "UTC"
#: Records its arguments, input and variables under the name in its first argument. A `*` matches none of these files.
_PROBE = r"""
printf '%s\0' "$@" >>"$HOME/.$1.arguments"
cat >>"$HOME/.$1.input"
env -0 >>"$HOME/.$1.variables"
printf '%s\n' "$*"
"""
#: Parts of a word. They have no `&`, `>` or `/`, so a command with unbalanced quotes still ends its work, and stays in its home.
_FRAGMENTS = [
    *["x", "q7", "é", "日本", "-n", "=", "#", "*", "~", "!", "{x,q}", ";", "|", "(", " ", "  ", "\t"],
    *["'", "'", '"', "\\", "\\\\", "\\\\\\\\", "\\'", '\\"', "\\%", "\\%", "\\n", "'\\''"],
    *["$WORDS", "${WORDS}", "$0", "$#", "`echo x`", "$(echo 'x  q')"],
]


def local_second(text):
    """Reads a time in the host's zone."""
    return int(datetime.datetime.fromisoformat(text).replace(tzinfo=zoneinfo.ZoneInfo(ZONE)).timestamp())


def write_program(path, script):
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


def adapted(example, endpoints, directory, zone=None):
    """A source of the documentation, for a cluster without TLS. Its jobs use only this directory."""
    source = re.sub(r"LEASEHOLD_TLS=.*\n", "", example.replace("a.example,b.example,c.example", endpoints))
    source = re.sub(r"/srv/app|/shared|/var/tmp/app", str(directory), source)
    return re.sub(r"(?m)^zone .*", f"zone {zone}", source) if zone else source


@dataclasses.dataclass(frozen=True)
class Job:
    """A line of a user's crontab after its schedule, and the variables above it."""

    text: str
    variables: dict

    def fire(self, home=None, **variables):
        """Runs the line as Debian's cron does. Returns the exit status, standard output and standard error."""
        command, rest = re.fullmatch(r"((?:\\.?|[^%\\])*)%?(.*)", self.text).groups()
        # In the input, a backslash escapes only a percent sign, and does not count as the beginning of a line.
        text = re.sub(r"\\%|%", lambda found: "\n" if found[0] == "%" else "%", rest)
        if text.rstrip("\\")[-1:] not in ("", "\n"):
            text += "\n"
        environment = cron.ENVIRONMENT | {"HOME": str(home)} | self.variables | variables
        with tempfile.TemporaryFile() as file:
            file.write(text.encode())
            file.seek(0)
            shell = [environment["SHELL"], "-c", re.sub(r"\\([%\\])", r"\1", command)]
            return processes.run(shell, 60, stdin=file, env=environment, cwd=environment["HOME"], errors="replace")


def jobs_of(crontab):
    """The jobs of an ordinary crontab whose variables have no quotes."""
    jobs, variables = [], {}
    for line in crontab.split("\n"):
        if variable := re.fullmatch(r"(\w+)=(.*)", line):
            variables[variable[1]] = variable[2]
        elif job := re.fullmatch(r"(?:@\w+|[\d*]\S*(?:\s+\S+){4})\s+(.*)", line):
            jobs.append(Job(job[1], dict(variables)))
    return jobs


def draw_command(source):
    """Draws a command of probes, often with input. Some are no valid shell syntax, and must then fail alike."""

    def text(without=""):
        fragments = [each for each in _FRAGMENTS if not set(each) & set(without)]
        return "".join(source.choices(fragments, k=source.randint(0, 5)))

    def word():
        single, double = "'" + text(without="'") + "'", '"' + text(without='"') + '"'
        return source.choices([single, double, text(without="'\"(;|#"), text()], [8, 8, 6, 1])[0]

    def probe(name):
        return " ".join(["probe", name, *(word() for _ in range(source.randint(1, 3)))])

    command = probe("a")
    if source.random() < 0.5:
        command += source.choice([" | ", " && ", " || ", "; "]) + probe("b")
    command += source.choice(["", "", " > .output", " >> .output 2>&1", "; exit 3", " # it's"])
    return command + "".join(f"%{text()}" for _ in range(source.choice([0, 0, 1, 3])))


class Comparison:
    """The same commands as a plain crontab and as a source with `once`. Each command has a home of its own.

    Ten commands fire in each minute after midnight.
    """

    def __init__(self, stage, endpoints, zone, prefix, commands, variables):
        directory = pathlib.Path(tempfile.mkdtemp(dir=stage.directory))
        write_program(directory / "probe", _PROBE)
        self.homes = [directory / str(number) for number in range(len(commands))]
        self.minutes = len(commands) // 10 + 1
        header = ['MAILTO=""', f"LEASEHOLD_ENDPOINTS={endpoints}", f"PATH={directory}:/usr/bin:/bin", "WORDS=two  words"]
        self.plain = "\n".join([*header, *variables, ""])
        self.source = f"zone {zone}\n{self.plain}"
        for number, (home, command) in enumerate(zip(self.homes, commands)):
            home.mkdir()
            job = f"{number // 10} 0 * * *  {command}\n"
            self.plain += f"HOME={home}\n{job}"
            self.source += f"HOME={home}\nonce {prefix}{number}\n{job}"

    def take_files(self):
        """Returns the files that each command has written, and removes them."""
        results = [{path.name: self._content(path) for path in home.iterdir()} for home in self.homes]
        for home in self.homes:
            shutil.rmtree(home)
            home.mkdir()
        return results

    @staticmethod
    def _content(path):
        if path.suffix != ".variables":
            return path.read_bytes()
        # Bash sets `_` to the program that it starts, and the `exec` of a command keeps that value.
        added = re.compile(rb"LEASE_|_=.*/leasehold$")
        return sorted(each for each in path.read_bytes().split(b"\0") if not added.match(each))

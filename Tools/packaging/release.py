"""The program that is packaged, and what all formats need to know about it."""

import pathlib
import re
import subprocess
import time

#: The public address of the repository. It has none yet. The package and the image name it once it is set.
REPOSITORY = ""
#: Debian requires a mail address. The project has none yet, and RFC 2606 reserves this domain for such cases.
MAINTAINER = "Leasehold maintainers <maintainers@leasehold.invalid>"
SUMMARY = "replicated lease store with fencing tokens"

FOLDER = pathlib.Path(__file__).resolve().parent
TOP = FOLDER.parents[1]
#: The size of the section .leasehold_commit, which Sources/CLeaseholdSystem/Service.c reserves.
COMMIT_BYTES = 64


class PackagingError(Exception):
    """A failure that is reported without a stack trace."""


def run(*command, **options):
    """Runs a command that must succeed. Returns its output."""
    try:
        result = subprocess.run(command, capture_output=True, encoding="utf-8", **options)
    except FileNotFoundError:
        raise PackagingError(f"{command[0]} is missing: see the requirements in Tools/packaging/README.md") from None
    if result.returncode != 0:
        raise PackagingError(f"{' '.join(map(str, command))} failed: {result.stderr.strip()}")
    return result.stdout


def git(*arguments):
    # In a container, the checkout often belongs to another user.
    return run("git", "-c", f"safe.directory={TOP}", *arguments, cwd=TOP).strip()


def compile_program():
    """Builds the program with the Swift runtime in it. Returns its path."""
    run("swift", "--version")
    # In the usual folder, the flag would make this build and the next `swift build` start from nothing.
    # The C library stays dynamic: a fully static program crashes when it loads the OpenSSL of another system.
    command = "swift build -c release --product leasehold --static-swift-stdlib --scratch-path .build/static"
    if subprocess.run(command.split(), cwd=TOP).returncode != 0:
        raise PackagingError("the program does not compile: see the messages above")
    return TOP / ".build/static/release/leasehold"


class Checkout:
    """The sources that are packaged. `scratch` is a folder for temporary files."""

    def __init__(self, scratch, tag):
        self.scratch = scratch
        self.commit = git("describe", "--always", "--abbrev=12", "--exclude=*", "--dirty=-modified")
        #: The time of every packaged file, so that a second build gives the same bytes.
        self.time = int(git("log", "-1", "--format=%ct"))
        self.version = re.search(
            r'let version = "(.*)"', (TOP / "Sources/LeaseholdCommand/Commands/Dispatcher.swift").read_text()
        )[1]
        if tag not in (None, f"v{self.version}"):
            raise PackagingError(f"the tag is {tag}, but the program has version {self.version}: change Dispatcher.version")


class Release(Checkout):
    """A stripped copy of the program in the folder `scratch`, with the commit in it."""

    def __init__(self, binary, scratch, revision, tag, has_next_level=False):
        super().__init__(scratch, tag)
        self.program = scratch / "leasehold"
        if has_next_level:
            # Dispatcher.knownLevel looks for this suffix.
            self.commit += "+next-level"
        self.architecture = run("dpkg", "--print-architecture").strip()
        (scratch / "commit").write_bytes(self.commit.encode().ljust(COMMIT_BYTES, b"\0"))
        section = f"--update-section=.leasehold_commit={scratch / 'commit'}"
        run("objcopy", "--strip-all", "--remove-section=.comment", section, binary, self.program)
        if self.output("version").split()[1] != self.version:
            raise PackagingError(f"{binary} does not have the version of these sources, {self.version}: build it again")
        # With a tilde, builds between releases sort by their time, and before the release.
        snapshot = "" if tag else time.strftime("~%Y%m%d%H%M%S", time.gmtime(self.time))
        self.debian_version = f"{self.version}{snapshot}-{revision}"

    def output(self, *arguments):
        """What the program prints. The caller's LEASEHOLD_ variables have no effect on it."""
        return run(self.program, *arguments, env={})

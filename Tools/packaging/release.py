"""The program that is packaged, and what all formats need to know about it."""

import os
import pathlib
import re
import subprocess
import time

#: The public addresses. They are placeholders until `set-address` has run.
REPOSITORY = "https://leasehold.invalid/leasehold"
GO_MODULE = "leasehold.invalid/leasehold"
#: With a host in the name, no engine looks for the image in another registry.
IMAGE = "localhost/leasehold"
MAINTAINER = "Leasehold maintainers <maintainers@leasehold.invalid>"
SUMMARY = "replicated lease store with fencing tokens"

FOLDER = pathlib.Path(__file__).resolve().parent
TOP = FOLDER.parents[1]
#: The size of the section .leasehold_commit, which Sources/CLeaseholdSystem/Service.c reserves.
COMMIT_BYTES = 64
#: The newest versions of symbols that the program may need, and its only libraries. They are within manylinux_2_34.
NEWEST_SYMBOLS = {"GLIBC": "2.34", "GLIBCXX": "3.4.29", "CXXABI": "1.3.13", "GCC": "7.0.0"}
SYSTEM_LIBRARIES = ("libc.so.6", "libm.so.6", "libstdc++.so.6", "libgcc_s.so.1", "ld-linux-")


class PackagingError(Exception):
    """A failure that is reported without a stack trace."""


def run(*command, **options):
    """Runs a command that must succeed. Returns its output."""
    try:
        result = subprocess.run(command, capture_output=True, encoding="utf-8", **options)
    except FileNotFoundError:
        raise PackagingError(f"{command[0]} is missing: see the requirements in Tools/packaging/README.md") from None
    if result.returncode != 0:
        raise PackagingError(f"{' '.join(map(str, command))} failed: {(result.stderr or result.stdout).strip()}")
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
    # The folder's path would reach the program through __FILE__, the hashes of modules, and the build ID.
    flags = ["-debug-info-format", "none", "-Xcc", f"-ffile-prefix-map={TOP}=."]
    flags += "-Xswiftc -Xfrontend -Xswiftc -disable-incremental-llvm-codegen -Xlinker --build-id=none".split()
    # Otherwise, the sets and dictionaries in the build tools have another order in each run.
    environment = os.environ | {"SWIFT_DETERMINISTIC_HASHING": "1"}
    if subprocess.run(command.split() + flags, cwd=TOP, env=environment).returncode != 0:
        raise PackagingError("the program does not compile: see the messages above")
    return TOP / ".build/static/release/leasehold"


def check_portability(headers):
    """Refuses a program that would not start on the oldest supported system. Takes the output of `objdump -p`."""

    def numbers(version):
        return [int(part) for part in version.split(".")]

    def is_supported(symbol_version):
        match = re.fullmatch(r"([A-Z]+)_([\d.]+)", symbol_version)
        return match and numbers(match[2]) <= numbers(NEWEST_SYMBOLS.get(match[1], "0"))

    if "libswiftCore" in headers:
        raise PackagingError("the program needs the Swift runtime: build it with --static-swift-stdlib, or omit --binary")
    versions = re.findall(r"^ +0x\w+ 0x\w+ \d+ (\S+)$", headers, re.MULTILINE)
    if not versions:
        raise PackagingError("objdump shows no versions of symbols: link the program dynamically with glibc")
    unsupported = [name for name in re.findall(r"NEEDED +(\S+)", headers) if not name.startswith(SYSTEM_LIBRARIES)]
    unsupported += [version for version in versions if not is_supported(version)]
    if unsupported:
        raise PackagingError(
            f"the program needs {', '.join(unsupported)}, but must run on any system with glibc {NEWEST_SYMBOLS['GLIBC']}: "
            "build it on Debian 12, or find the symbols with `objdump -T`"
        )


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

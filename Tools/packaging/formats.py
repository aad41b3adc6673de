"""The archive, the Debian package and the OCI image. Each function writes one file, and returns its path."""

import email.utils
import gzip
import hashlib
import io
import json
import os
import pathlib
import re
import stat
import string
import tarfile
import time
import zipfile
from typing import NamedTuple

from links import packaged_content
from manual_pages import manual_pages
from release import FOLDER, IMAGE, MAINTAINER, REPOSITORY, SUMMARY, TOP, PackagingError, git, run

#: The user and group of the image.
IMAGE_USER = 10001
MAX_IMAGE_BYTES = 15_000_000


class Entry(NamedTuple):
    """A file, or a directory if it has no content."""

    content: bytes | None = None
    mode: int = 0o644
    owner: int = 0


def copy_of(path, mode=0o644):
    return Entry(pathlib.Path(path).read_bytes(), mode)


def tracked_files(folder, checkout, prefix=""):
    """The files of a folder that Git knows, by their paths in a package. Links that leave the folder become absolute."""
    paths = [folder / name for name in git("-C", folder, "ls-files").splitlines()]
    packaged = {*paths, *(parent for path in paths for parent in path.parents if parent.is_relative_to(folder))}
    return {f"{prefix}{path.relative_to(folder)}": Entry(packaged_content(path, checkout.version, packaged)) for path in paths}


def own_license(prefix=""):
    """The license of the project, if it has one, by its path in a package."""
    return {f"{prefix}LICENSE": copy_of(path) for path in TOP.glob("LICENSE")}


def notices(prefix=""):
    """The licenses of everything in the program."""
    return own_license(prefix) | {f"{prefix}THIRD-PARTY-NOTICES": copy_of(FOLDER / "notices.txt")}


def compress(content, level=9):
    return gzip.compress(content, level, mtime=0)


def with_directories(entries):
    """All entries and their parent directories, sorted by path."""
    parents = {str(parent): Entry(mode=0o755) for path in entries for parent in pathlib.PurePath(path).parents[:-1]}
    return sorted((parents | entries).items())


def tar(entries, release):
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=tarfile.USTAR_FORMAT) as archive:
        for path, entry in with_directories(entries):
            header = tarfile.TarInfo(path)
            header.type = tarfile.DIRTYPE if entry.content is None else tarfile.REGTYPE
            header.size, header.mode, header.mtime = len(entry.content or b""), entry.mode, release.time
            header.uid = header.gid = entry.owner
            archive.addfile(header, io.BytesIO(entry.content or b""))
    return buffer.getvalue()


def write_zip(path, entries, release):
    with zipfile.ZipFile(path, "w") as archive:
        for name, entry in entries.items():
            header = zipfile.ZipInfo(name, time.gmtime(release.time)[:6])
            header.external_attr = (stat.S_IFREG | entry.mode) << 16
            archive.writestr(header, entry.content, zipfile.ZIP_DEFLATED)
    return path


def installed_files(release, zsh_folder):
    """What the archive and the package have in common, relative to /usr or /usr/local."""
    entries = {"bin/leasehold": copy_of(release.program, 0o755)} | notices("share/doc/leasehold/")
    for shell, path in {
        "bash": "bash-completion/completions/leasehold",
        "zsh": f"zsh/{zsh_folder}/_leasehold",
        "fish": "fish/vendor_completions.d/leasehold.fish",
    }.items():
        entries[f"share/{path}"] = Entry(release.output("completion", shell).encode())
    for name, page in manual_pages(release).items():
        entries[f"share/man/man1/{name}.1.gz"] = Entry(compress(page.encode()))
    for name in ("alerts.yml", "dashboard.json"):
        entries[f"share/leasehold/{name}"] = copy_of(TOP / "Tools/packaging/monitoring" / name)
    return entries | tracked_files(TOP / "Tools/manual", release, "share/doc/leasehold/manual/")


def build_archive(release, output):
    name = f"leasehold-{release.version}-linux-{release.architecture}"
    entries = installed_files(release, "site-functions")
    entries |= {f"share/leasehold/{file}": copy_of(FOLDER / file) for file in ("leasehold.conf", "leasehold.service")}
    path = output / f"{name}.tar.gz"
    path.write_bytes(compress(tar({f"{name}/{inner}": entry for inner, entry in entries.items()}, release)))
    return path


def library_dependencies(release):
    """The packages of the linked libraries, with the oldest versions that have all symbols."""
    # dpkg-shlibdeps runs only in a source package.
    (release.scratch / "debian").mkdir()
    (release.scratch / "debian/control").write_text("")
    return run("dpkg-shlibdeps", "-O", release.program, cwd=release.scratch).strip().removeprefix("shlibs:Depends=")


def build_deb(release, output):
    debian = FOLDER / "debian"
    changelog = (
        f"leasehold ({release.debian_version}) unstable; urgency=medium\n\n  * Build of commit {release.commit}.\n\n"
        f" -- {MAINTAINER}  {email.utils.formatdate(release.time).replace('-0000', '+0000')}\n"
    )
    entries = {f"usr/{path}": entry for path, entry in installed_files(release, "vendor-completions").items()} | {
        "lib/systemd/system/leasehold.service": copy_of(FOLDER / "leasehold.service"),
        "usr/share/doc/leasehold/changelog.Debian.gz": Entry(compress(changelog.encode())),
        "usr/share/doc/leasehold/copyright": copy_of(debian / "copyright"),
        "usr/share/lintian/overrides/leasehold": copy_of(debian / "lintian-overrides"),
    }
    sums = "".join(f"{hashlib.md5(entry.content).hexdigest()}  {path}\n" for path, entry in sorted(entries.items()))
    control = string.Template((debian / "control").read_text()).substitute(
        version=release.debian_version,
        architecture=release.architecture,
        maintainer=MAINTAINER,
        size=sum(len(entry.content) // 1024 + 1 for entry in entries.values()),
        libraries=library_dependencies(release),
        summary=SUMMARY,
    )
    entries |= {f"DEBIAN/{script}": copy_of(debian / script, 0o755) for script in ("postinst", "prerm", "postrm")} | {
        "etc/leasehold/leasehold.conf": copy_of(FOLDER / "leasehold.conf"),
        "DEBIAN/conffiles": Entry(b"/etc/leasehold/leasehold.conf\n"),
        "DEBIAN/control": Entry(f"{control}Homepage: {REPOSITORY}\n".encode()),
        "DEBIAN/md5sums": Entry(sums.encode()),
    }
    root = release.scratch / "package"
    for inner, entry in with_directories(entries | {".": Entry(mode=0o755)}):
        if entry.content is None:
            (root / inner).mkdir()
        else:
            (root / inner).write_bytes(entry.content)
        (root / inner).chmod(entry.mode)
    path = output / f"leasehold_{release.debian_version}_{release.architecture}.deb"
    environment = os.environ | {"SOURCE_DATE_EPOCH": str(release.time)}
    run("dpkg-deb", "--root-owner-group", "-Zxz", "--build", root, path, env=environment)
    return path


def image_libraries(release):
    """The shared libraries of this machine that the program needs, with the records and licenses of their packages."""

    def linked(path):
        return set(re.findall(r"(/\S+) \(0x", run("ldd", path)))

    libraries = linked(release.program)
    # The program loads OpenSSL at run time, so ldd does not list it.
    openssl = next(pathlib.Path(path) for path in libraries if path.endswith("/libc.so.6")).with_name("libssl.so.3")
    if not openssl.exists():
        raise PackagingError(f"{openssl} is missing: install the package libssl3")
    libraries |= {str(openssl)} | linked(openssl)
    entries = {path.lstrip("/"): copy_of(path, 0o755) for path in libraries}
    # Vulnerability scanners read status.d. The pattern matches below /lib and /usr/lib.
    # The Swift runtime, which only images for tests contain, belongs to no package.
    for owner in run("dpkg-query", "--search", *(f"*{path}" for path in libraries if "/swift/" not in path)).splitlines():
        if match := re.match(r"(([^\s:]+):\w+): /", owner):
            entries[f"var/lib/dpkg/status.d/{match[2]}"] = Entry(run("dpkg-query", "--status", match[1]).encode())
            entries[f"usr/share/doc/{match[2]}/copyright"] = copy_of(f"/usr/share/doc/{match[2]}/copyright")
    # The copyright files refer to these texts.
    return entries | {str(path).lstrip("/"): copy_of(path) for path in pathlib.Path("/usr/share/common-licenses").iterdir()}


def build_image(release, output, is_for_tests=False):
    """Writes an OCI image layout as a tar file. With `manifest.json`, it is also in the format of `docker save`."""
    entries = image_libraries(release) | {
        "usr/bin/leasehold": copy_of(release.program, 0o755),
        **notices("usr/share/doc/leasehold/"),
        "etc/passwd": Entry(f"leasehold:x:{IMAGE_USER}:{IMAGE_USER}::/data:/nonexistent\n".encode()),
        "etc/group": Entry(f"leasehold:x:{IMAGE_USER}:\n".encode()),
        "etc/nsswitch.conf": Entry(b"hosts: files dns\n"),
        "etc/os-release": copy_of("/etc/os-release"),
        "data": Entry(mode=0o700, owner=IMAGE_USER),
        "tmp": Entry(mode=0o1777),
    }
    layout = {"oci-layout": Entry(b'{"imageLayoutVersion": "1.0.0"}')}

    def digest(content):
        return f"sha256:{hashlib.sha256(content).hexdigest()}"

    def blob_path(descriptor):
        return "blobs/" + descriptor["digest"].replace(":", "/")

    def add_blob(kind, content):
        descriptor = {"mediaType": f"application/vnd.oci.image.{kind}", "digest": digest(content), "size": len(content)}
        layout[blob_path(descriptor)] = Entry(content)
        return descriptor

    files = tar(entries, release)
    layer = add_blob("layer.v1.tar+gzip", compress(files, 1 if is_for_tests else 9))
    if layer["size"] > MAX_IMAGE_BYTES and not is_for_tests:
        raise PackagingError(f"the image has {layer['size']} bytes, more than {MAX_IMAGE_BYTES}: is this a debug build?")
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(release.time))
    labels = {"title": "Leasehold", "version": release.version, "revision": release.commit, "source": REPOSITORY}
    platform = {"architecture": release.architecture, "os": "linux"}
    settings = platform | {
        "created": created,
        "config": {
            "User": f"{IMAGE_USER}:{IMAGE_USER}",
            "Env": ["PATH=/usr/bin"],
            "Entrypoint": ["leasehold"],
            "Cmd": ["--help"],
            "ExposedPorts": {f"{port}/tcp": {} for port in (7401, 7501, 7601)},
            "Labels": {f"org.opencontainers.image.{key}": value for key, value in labels.items()},
        },
        "rootfs": {"type": "layers", "diff_ids": [digest(files)]},
        "history": [{"created": created, "created_by": "Tools/packaging/build"}],
    }
    config = add_blob("config.v1+json", json.dumps(settings).encode())
    contents = {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": config}
    manifest = add_blob("manifest.v1+json", json.dumps(contents | {"layers": [layer]}).encode())
    # A cluster that tests share can have the images of earlier runs.
    tag = f"test-{config['digest'][-12:]}" if is_for_tests else release.version
    name = f"{IMAGE}:{tag}"
    names = {"org.opencontainers.image.ref.name": tag, "io.containerd.image.name": name}
    index = {"schemaVersion": 2, "manifests": [manifest | {"platform": platform, "annotations": names}]}
    docker = [{"Config": blob_path(config), "RepoTags": [name], "Layers": [blob_path(layer)]}]
    layout |= {"index.json": Entry(json.dumps(index).encode()), "manifest.json": Entry(json.dumps(docker).encode())}
    path = output / f"leasehold-{release.version}-image-{release.architecture}.tar"
    path.write_bytes(tar(layout, release))
    return path

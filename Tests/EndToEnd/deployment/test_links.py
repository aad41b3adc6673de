"""Opens the built packages, and follows every link of their pages."""

import html.parser
import os
import pathlib
import re
import runpy
import shutil
import urllib.parse

import pytest

from harness.deployment import PACKAGING, succeed
from harness.paths import TOP

RELEASE = runpy.run_path(PACKAGING / "release.py")
REPOSITORY = RELEASE["REPOSITORY"]
#: The formats that can contain pages.
FORMATS = ("archive", "deb", "chart", "python", "server-wheel", "typescript")


def prose(page):
    return re.sub(r"(?s)```.*?```", "", page.read_text())


def attributes(text, *names):
    found, parser = [], html.parser.HTMLParser()
    parser.handle_starttag = lambda _, pairs: found.extend(value for name, value in pairs if name in names)
    parser.feed(text)
    return found


def links(page):
    if page.suffix == ".html":
        return attributes(page.read_text(), "href", "src")
    text = re.sub(r"(?s)(`+).*?\1", "", prose(page))
    return re.findall(r"(?m)(?:\]\(|^\[[^]^]+\]: +)<?([^\s)>]+)", text) + attributes(text, "href", "src")


def has_anchor(page, anchor):
    if page.suffix in (".md", ""):
        return anchor in [
            re.sub(r"[^\w-]", "", title.lower().replace(" ", "-")) for title in re.findall(r"(?m)^#+ (.+)", prose(page))
        ]
    if line := re.fullmatch(r"(?:L\d+-)?L(\d+)", anchor):
        return int(line[1]) <= len(page.read_text().splitlines())
    # A script can give any fragment a meaning.
    return page.suffix == ".html"


def dead_links(root):
    """The links below an unpacked package that lead neither to one of its files, nor to a file at the release's tag."""
    tag = f"{REPOSITORY}/(blob|tree|raw)/v{re.escape(RELEASE['Checkout'](None, None).version)}"
    tracked = {TOP / name for name in RELEASE["git"]("ls-files").splitlines()}
    folders = {folder for path in tracked for folder in path.parents}

    def works(page, link):
        address, anchor = map(urllib.parse.unquote, urllib.parse.urldefrag(link))
        if match := re.fullmatch(f"{tag}/?([^?]*).*", address):
            target = TOP / match[2]
            exists = target in (folders if match[1] == "tree" else tracked)
        elif urllib.parse.urlsplit(address).scheme:
            return not re.match(f"{REPOSITORY}/(blob|tree|raw)/", address)
        else:
            target = pathlib.Path(os.path.normpath(page.parent / address.partition("?")[0])) if address else page
            # PyPI shows the description without the files of the wheel.
            exists = target == page or (page.name != "METADATA" and target.is_relative_to(root) and target.exists())
        return exists and (not anchor or has_anchor(target, anchor))

    pages = [path for pattern in ("*.md", "*.html", "METADATA") for path in root.rglob(pattern)]
    return [f"{page.relative_to(root)}: {link}" for page in pages for link in links(page) if not works(page, link)]


def test_each_kind_of_link_is_made_absolute(monkeypatch):
    monkeypatch.syspath_prepend(PACKAGING)
    module, page = runpy.run_path(PACKAGING / "links.py"), PACKAGING / "README.md"
    unchanged = "[a](build) [b](#details) [c](https://example.org/a.md) `[d](pin)`\n```\ne[0](pin)\n```"
    for text, expected in {
        "[`a`](../../Package.swift#L3)": "[`a`](@/blob/v1.2.3/Package.swift#L3)",
        '[a](chart/ "title")': '[a](@/tree/v1.2.3/Tools/packaging/chart "title")',
        "[![a](../manual/diagrams/logo.svg)](../..)": "[![a](@/raw/v1.2.3/Tools/manual/diagrams/logo.svg)](@/tree/v1.2.3)",
        "[a]: ../../Sources/CLeaseholdPage/page.html": "[a]: @/blob/v1.2.3/Sources/CLeaseholdPage/page.html",
        '<a href="pin">': '<a href="@/blob/v1.2.3/Tools/packaging/pin">',
        unchanged: unchanged,
    }.items():
        assert module["with_absolute_links"](text, page, "1.2.3", [page, PACKAGING / "build"]) == expected.replace(
            "@", REPOSITORY
        )
    with pytest.raises(module["PackagingError"], match="links to gone.md"):
        module["with_absolute_links"]("[a](gone.md)", page, "1.2.3")


def test_dead_links_are_found(tmp_path):
    tag = f"{REPOSITORY}/blob/v{RELEASE['Checkout'](None, None).version}"
    dead = ["gone.md", "..", "#bottom", f"{tag}/gone", f"{tag}/README.md#gone", f"{REPOSITORY}/blob/main/README.md"]
    (tmp_path / "a.md").write_text("# Top\n" + "".join(f"[a]({link})" for link in ["a.md#top", f"{tag}/README.md", *dead]))
    assert dead_links(tmp_path) == [f"a.md: {link}" for link in dead]


def test_tag_of_the_go_module_has_no_dead_link(tmp_path):
    """The module proxy reads the tag that `publish` pushes, not the file that `build` writes."""
    mirror, module = tmp_path / "mirror", tmp_path / "module"
    redirect = {"COUNT": "1", "KEY_0": f"url.{mirror}.insteadOf", "VALUE_0": f"https://{RELEASE['GO_MODULE']}"}
    succeed(["git", "init", "--bare", mirror])
    succeed([PACKAGING / "build", "--only=go", "--output", tmp_path])
    environment = os.environ | {f"GIT_CONFIG_{key}": value for key, value in redirect.items()}
    succeed([PACKAGING / "publish", tmp_path, "--only=go"], env=environment)
    succeed(["git", "clone", "--branch", succeed(["git", "tag"], cwd=mirror).strip(), mirror, module])
    assert links(module / "README.md") and dead_links(module) == []


@pytest.mark.nightly
@pytest.mark.timeout(900)
def test_packages_have_no_dead_link(binary, tmp_path):
    flags = ["--binary", os.environ.get("LEASEHOLD_STATIC", binary), "--any-build-for-tests", "--output", tmp_path]
    succeed([PACKAGING / "build", *flags, *(f"--only={name}" for name in FORMATS)], 800)
    files, dead = list(tmp_path.glob("leasehold*")), {}
    for file in files:
        root = tmp_path / f"unpacked-{file.name}"
        if file.suffix == ".deb":
            succeed(["dpkg-deb", "--extract", file, root])
        else:
            shutil.unpack_archive(file, root, "zip" if file.suffix == ".whl" else "gztar")
        dead[file.name] = dead_links(root)
    assert len(files) == len(FORMATS) and not any(dead.values()), dead

"""Adapts pages that are written for a repository host to MkDocs.

A link can leave the manual. The site then gets a copy of its target below `repository/`, so that no link is dead.
"""
import os
import pathlib
import re
import textwrap

import references
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File

TOP = pathlib.Path(__file__).resolve().parents[3]
MANUAL = TOP / "Tools/manual"
#: The site has DocC's version of this page, which leads to all symbols.
API_PAGE, API_URL = TOP / "Sources/Leasehold/Leasehold.docc/Leasehold.md", "api.html"
#: MkDocs accepts only links to files, and DocC's pages work only at the address of their folder.
API_REDIRECT = '<!doctype html><title>API reference</title><meta http-equiv="refresh" content="0; url=api/documentation/leasehold/">'
#: Code, which stays as it is, or the path of a relative link.
CODE_OR_LINK = re.compile(r"```.*?```|``[^`]+``|`[^`]*`|\]\((?![a-z]+:)(?P<path>[^)#\s]+)", re.DOTALL)
#: The ID by which tests find an example. A repository host ignores it, but Python-Markdown would not see a block of code.
EXAMPLE_ID = re.compile(r"^( *```\w+) id=\S+$", re.MULTILINE)
TABS = re.compile(r"^<!-- tabs -->\n(.*?)^<!-- /tabs -->$", re.DOTALL | re.MULTILINE)

#: The file in the repository for each page of the site.
origins = {}


def site_path(path):
    if path == API_PAGE:
        return API_URL
    if path in references.PAGES:
        return references.PAGES[path]
    if path.is_relative_to(MANUAL):
        return str(path.relative_to(MANUAL))
    # MkDocs and web servers hide folders such as `.github`.
    name = "repository/" + str(path.relative_to(TOP)).removeprefix(".")
    return name if path.suffix in (".md", ".svg") else name + ".md"


def content(path):
    """Returns a page as it is, a folder as a list of names, and any other file as a block of code."""
    if path.is_dir():
        text = "\n".join(sorted(os.listdir(path)))
    elif path.suffix in (".md", ".svg"):
        return path.read_text(encoding="utf-8")
    else:
        text = path.read_text(encoding="utf-8")
    return f"# `{path.relative_to(TOP)}`\n\n``````{path.suffix[1:]}\n{text.rstrip()}\n``````\n"


def on_config(config):
    index = (MANUAL / "README.md").read_text(encoding="utf-8")
    config.nav = [{"Home": "README.md"}]
    for section in index.split("\n## ")[1:]:
        rows = re.findall(r"^\| \[(.+?)\]\((.+?)\)", section, re.MULTILINE)
        config.nav.append({section.split("\n")[0]: [{title: site_path((MANUAL / link).resolve())} for title, link in rows]})


def on_files(files, config):
    for name in ("style.css", "search.js"):
        files.append(File.generated(config, name, abs_src_path=str(TOP / "Tools/scripts/site" / name)))
    files.append(File.generated(config, API_URL, content=API_REDIRECT))
    for path, name in references.PAGES.items():
        files.append(File.generated(config, name, content=references.content(name)))
        origins[name] = path
    unread = sorted(MANUAL.rglob("*.md"))
    origins.update({site_path(path): path for path in unread})
    while unread:
        page = unread.pop()
        for link in filter(None, CODE_OR_LINK.findall(page.read_text(encoding="utf-8"))):
            target = (page.parent / link).resolve()
            if not target.exists():
                raise PluginError(f"{page.relative_to(TOP)} links to {link}, which does not exist")
            name = site_path(target)
            if name not in files.src_uris:
                files.append(File.generated(config, name, content=content(target)))
                origins[name] = target
                if target.suffix == ".md":
                    unread.append(target)


def on_page_markdown(markdown, page, **_):
    origin = origins[page.file.src_uri]
    # Pages for contributors would crowd out the answers for operators.
    if not origin.is_relative_to(MANUAL) and origin.parent != API_PAGE.parent:
        page.meta["search"] = {"boost": 0.1} if origin.suffix == ".md" or origin in references.PAGES else {"exclude": True}
    # The changelog mentions most flags, but explains none.
    if origin == MANUAL / "changelog.md":
        page.meta["search"] = {"boost": 0.5}
    if origin.suffix != ".md":
        return markdown

    def relink(match):
        if not match["path"]:
            return match[0]
        target = site_path((origin.parent / match["path"]).resolve())
        return "](" + os.path.relpath(target, os.path.dirname(page.file.src_uri) or ".")

    markdown = EXAMPLE_ID.sub(r"\1", markdown)
    markdown = TABS.sub(make_tabs, indent_lists(CODE_OR_LINK.sub(relink, markdown)))
    if re.search(r"^ *<!-- /?tabs -->", markdown, re.MULTILINE):
        raise PluginError(f"{origin.relative_to(TOP)} has a group of tabs without a beginning or an end")
    return markdown


def make_tabs(group):
    """Turns each heading of level 4 into a tab. A repository host shows the headings, and hides the comments around them."""
    return re.sub(r"^    #### (.+)", r'\n=== "\1"', textwrap.indent(group[1], "    "), flags=re.MULTILINE)


def on_page_content(html, **_):
    """Marks the flags in inline code, which browsers would break at their hyphens."""
    return re.sub(r"<code>[^<\n]*</code>", lambda code: re.sub(r"--[a-z][a-z-]*", r'<span class="flag">\g<0></span>', code[0]), html)


def on_post_build(config):
    references.write_typescript(config.site_dir)


def indent_lists(markdown):
    """Indents the content of list items by four spaces. Python-Markdown ends a list at less."""
    lines, missing, is_code = [], 0, False
    for line in markdown.split("\n"):
        if line.startswith(" "):
            line = " " * missing + line
        elif line and not is_code:
            marker = re.match(r"- |\d+\. ", line)
            # An item also needs an empty line before it, if the item before has several paragraphs.
            if marker and missing and lines[-1] and has_paragraphs(lines):
                lines.append("")
            missing = 4 - marker.end() if marker else 0
        is_code ^= line.lstrip().startswith("```")
        lines.append(line)
    return "\n".join(lines)


def has_paragraphs(lines):
    """Whether the last list item contains an empty line."""
    return next(line for line in reversed(lines) if not line.startswith(" ")) == ""

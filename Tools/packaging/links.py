"""Adapts the links of a Markdown page that is published without the rest of the repository."""

import os
import pathlib
import re
import urllib.parse

from release import REPOSITORY, TOP, PackagingError

#: Code, which stays as it is, or the target of an inline link, a link definition or an HTML element.
CODE_OR_LINK = re.compile(
    r"""```.*?```|``.+?``|`[^`]*`|(?P<before>\]\(<?|^\[[^]^\n]+\]: +<?|\b(?:href|src)=")(?P<link>[^\s)>"]+)""",
    re.DOTALL | re.MULTILINE,
)
#: An image needs the address of its content, not that of the page that shows it.
IMAGE_SUFFIXES = (".gif", ".jpeg", ".jpg", ".png", ".svg", ".webp")


def with_absolute_links(text, page, version, packaged=()):
    """Points the relative links in a text from `page` at the tag of `version`, except those to the `packaged` paths."""

    def replace(match):
        link = urllib.parse.urlsplit(match["link"] or "")
        if not match["link"] or link.scheme or link.netloc:
            return match[0]
        target = pathlib.Path(os.path.normpath(page.parent / urllib.parse.unquote(link.path))) if link.path else page
        if not target.is_relative_to(TOP) or not target.exists():
            raise PackagingError(f"{page.relative_to(TOP)} links to {match['link']}, which does not exist: correct the link")
        if target in packaged:
            return match[0]
        view = "tree" if target.is_dir() else "raw" if target.suffix in IMAGE_SUFFIXES else "blob"
        path = urllib.parse.quote("/".join([view, f"v{version}", *target.relative_to(TOP).parts]))
        return f"{match['before']}{REPOSITORY}/{link._replace(path=path).geturl()}"

    return CODE_OR_LINK.sub(replace, text)


def packaged_content(path, version, packaged):
    """The bytes of a file in a package. `packaged` has the paths that a reader can reach from it there."""
    if path.suffix != ".md":
        return path.read_bytes()
    return with_absolute_links(path.read_text(encoding="utf-8"), path, version, packaged).encode()

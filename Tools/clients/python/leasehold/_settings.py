"""Finds the cluster and the credentials, in arguments and in the environment."""

from __future__ import annotations

import os
import pathlib
import re
from typing import Mapping, Sequence

from ._arguments import check_text
from ._core.http import Endpoint
from ._transport import IdentityFiles

_DEFAULT_ENDPOINTS = "127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403"
_NODE = re.compile(r"([\w.-]{1,253}|\[\w*:[\w.:%-]*\])(?::([1-9]\d{0,4}))?(?::([1-9]\d{0,4}))?", re.ASCII)
#: Kubernetes sets variables with the word PORT or SERVICE for each service.
_KNOWN_VARIABLE = re.compile(r"LEASEHOLD_(TLS|CREDENTIAL_FILE|OPENSSL|SERVE_.*|(.*_)?(PORT|SERVICE)(_.*)?)")
_MAX_PORT = 65535
_MAX_ENDPOINTS = 32
_DEFAULT_CLIENT_PORT = 7401
#: By default, the HTTP port of a node is this much above its client port.
_HTTP_PORT_OFFSET = 200


def find_identity_files(
    tls: str | os.PathLike[str] | None, credential_file: str | os.PathLike[str] | None, variables: Mapping[str, str]
) -> IdentityFiles:
    """Returns absolute paths: the files are read later, possibly after a change of the working directory."""
    paths = tls or variables.get("LEASEHOLD_TLS"), credential_file or variables.get("LEASEHOLD_CREDENTIAL_FILE")
    # An error about that file would reveal the secret in logs.
    if re.search(r"leasehold_[\w-]{43}", str(paths[1])):
        raise ValueError("a credential was given as a path; save it in a file, and name that file")
    return IdentityFiles(*(str(pathlib.Path(path).absolute()) if path else None for path in paths))


def find_endpoints(
    endpoints: str | Sequence[str] | None, has_tls: bool, variables: Mapping[str, str]
) -> list[Endpoint]:
    """Raises `ValueError` if an endpoint is invalid, or if there is none."""
    if endpoints is None:
        endpoints = variables.get("LEASEHOLD_ENDPOINTS") or None
    if endpoints is None:
        _refuse_unknown_variables(variables)
    words = [_DEFAULT_ENDPOINTS] if endpoints is None else [endpoints] if isinstance(endpoints, str) else endpoints
    entries = [entry.strip() for word in words for entry in check_text(word, "an endpoint").split(",")]
    urls = [entry.rstrip("/") for entry in entries if re.match("(?i:https?)://", entry)]
    scheme = "https://" if has_tls else "http://"
    nodes = dict(_node_urls(scheme, entry) for entry in entries if not re.match("(?i:https?)://|unix:.", entry))
    # An endpoint that is listed twice must not count twice when the client judges another cluster.
    chosen = dict.fromkeys(urls) or nodes
    found = [Endpoint(url, endpoints is None, as_written, bool(urls)) for url, as_written in chosen.items()]
    if not found:
        raise ValueError("no endpoint serves HTTP: give a node as HOST[:PORT[:HTTP_PORT]], or a URL")
    if len(found) > _MAX_ENDPOINTS:
        raise ValueError(f"there are {len(found)} endpoints; give at most {_MAX_ENDPOINTS}")
    for endpoint in found:
        if has_tls and not endpoint.is_encrypted:
            raise ValueError(
                f"{endpoint} is not encrypted, although `tls` or LEASEHOLD_TLS names a directory; use https://"
            )
    return found


def _refuse_unknown_variables(variables: Mapping[str, str]) -> None:
    """Keeps a mistyped variable from selecting the default cluster."""
    for name, value in sorted(variables.items()):
        if value and name.startswith("LEASEHOLD_") and not _KNOWN_VARIABLE.fullmatch(name):
            raise ValueError(
                f"unknown variable {name}, and LEASEHOLD_ENDPOINTS is not set: name your nodes in "
                "LEASEHOLD_ENDPOINTS, or set it to 127.0.0.1 for the cluster of leasehold dev"
            )


def _node_urls(scheme: str, entry: str) -> tuple[str, str | None]:
    """Returns the URL of a node, and `Endpoint.as_written`."""
    match = _NODE.fullmatch(entry)
    host, port, http_port = match.groups("0") if match else ("", "0", "0")
    if host in ("", "unix") or host.isdigit() or max(int(port), int(http_port)) > _MAX_PORT:
        # A password may precede the host.
        shown = re.sub(".*@", "…@", entry)
        raise ValueError(f"invalid endpoint '{shown}': use HOST[:PORT[:HTTP_PORT]], or a URL for a gateway or a proxy")
    url = f"{scheme}{host}:{int(http_port) or (int(port) or _DEFAULT_CLIENT_PORT) + _HTTP_PORT_OFFSET}"
    return url, scheme + entry if int(port) and not int(http_port) else None

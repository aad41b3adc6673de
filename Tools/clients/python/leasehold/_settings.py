"""Finds the cluster and the credentials, in arguments and in the environment."""

from __future__ import annotations

import os
import pathlib
import re
from typing import Mapping, Sequence

from ._arguments import check_text
from ._core.http import Endpoint
from ._transport import IdentityFiles

_LOCAL_ENDPOINTS = "127.0.0.1:7601,127.0.0.1:7602,127.0.0.1:7603"
_DEFAULT_CLIENT_PORT = 7401
#: The HTTP port of a node is this much above its client port.
_HTTP_PORT_OFFSET = 200


def find_identity_files(
    tls: str | os.PathLike[str] | None, credential_file: str | os.PathLike[str] | None, variables: Mapping[str, str]
) -> IdentityFiles:
    """Returns absolute paths: the files are read later, possibly after a change of the working directory."""
    paths = tls or variables.get("LEASEHOLD_TLS"), credential_file or variables.get("LEASEHOLD_CREDENTIAL_FILE")
    # An error about that file would reveal the secret in logs.
    if re.fullmatch(r"leasehold_[\w-]{43}", str(paths[1]).strip()):
        raise ValueError("a credential was given as a path; save it in a file, and name that file")
    return IdentityFiles(*(str(pathlib.Path(path).absolute()) if path else None for path in paths))


def find_endpoints(
    endpoints: str | Sequence[str] | None, has_tls: bool, variables: Mapping[str, str]
) -> list[Endpoint]:
    """Raises `ValueError` if an endpoint is invalid, or if there is none."""
    if endpoints is None:
        endpoints = (
            variables.get("LEASE_HTTP_ENDPOINTS")
            or _http_addresses(variables.get("LEASEHOLD_ENDPOINTS", ""))
            or _LOCAL_ENDPOINTS
        )
    words = endpoints.split(",") if isinstance(endpoints, str) else endpoints
    texts = filter(None, (check_text(word, "an endpoint").strip() for word in words))
    scheme = "https://" if has_tls else "http://"
    # An endpoint that is listed twice must not count twice when the client judges another cluster.
    urls = dict.fromkeys((text if "://" in text else scheme + text).rstrip("/") for text in texts)
    if not urls:
        raise ValueError("no endpoint: give an address such as http://127.0.0.1:7601")
    found = [Endpoint(url) for url in urls]
    for endpoint in found:
        if has_tls and not endpoint.is_encrypted:
            raise ValueError(
                f"{endpoint} is not encrypted, although `tls` or LEASEHOLD_TLS names a folder; use https://"
            )
    return found


def _http_addresses(client_addresses: str) -> list[str]:
    addresses, host = [], "127.0.0.1"
    for word in filter(None, map(str.strip, client_addresses.split(","))):
        match = re.fullmatch(r"(?:([^/@]+):)?([0-9]{1,5})", word) or re.fullmatch(r"([\w.-]+|\[.+\])()", word)
        if not match:
            raise ValueError("LEASEHOLD_ENDPOINTS must list addresses such as a.example,10.0.0.2:7401")
        host = match[1] or host
        addresses.append(f"{host}:{int(match[2] or _DEFAULT_CLIENT_PORT) + _HTTP_PORT_OFFSET}")
    return addresses

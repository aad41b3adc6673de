"""Endpoints, and the bytes of HTTP/1.1."""

from __future__ import annotations

import functools
import ipaddress
import re
import urllib.parse

from .messages import Attempt, Response

_MAX_HEAD_BYTES = 64 << 10
#: Enough for a page of 1,000 records with their content.
_MAX_RESPONSE_BYTES = 128 << 20
_STATUS_LINE = re.compile(r"HTTP/1\.([01]) (\d{3})( .*)?")


def quote_path(path: str) -> str:
    """Percent-encodes what cannot be part of a request line. Text that is encoded already stays as it is."""
    return urllib.parse.quote(path, safe="/%?&=+:@,;!$'()*")


class Endpoint:
    """The HTTP address of a node, a gateway or a proxy, optionally with a path prefix."""

    def __init__(self, text: str, is_default: bool = False, as_written: str | None = None, is_url: bool = True) -> None:
        #: Whether the user wrote a URL, and not a node.
        self.is_url = is_url
        #: Whether neither the program nor its environment has named it.
        self.is_default = is_default
        #: For an entry `HOST:PORT`, the URL with that port. The user may have given the HTTP port by mistake.
        self.as_written = Endpoint(as_written) if as_written else None
        try:
            url = urllib.parse.urlsplit(text)
            port, self.host = url.port, (url.hostname or "").encode("idna").decode()
            is_valid = url.scheme in ("http", "https") and re.fullmatch(r"[\w.:%-]+", self.host)
        except ValueError:
            is_valid = False
        if not is_valid or url.query or url.fragment or "@" in url.netloc:
            shown = re.sub(r"[^/]*@", "", text)
            raise ValueError(f"not an endpoint: {shown}; give one without user or query, such as https://10.0.0.1:7601")
        self.is_encrypted = url.scheme == "https"
        self.port = port or (443 if self.is_encrypted else 80)
        try:
            address = ipaddress.ip_address(self.host)
        except ValueError:
            address = None
        #: Whether the host is an IP address, and needs no lookup.
        self.is_numeric = address is not None
        #: Whether the connection is encrypted or local. Other names than localhost can lead anywhere.
        self.is_private = self.is_encrypted or self.host == "localhost" or bool(address and address.is_loopback)
        self._authority = (f"[{self.host}]" if ":" in self.host else self.host) + (f":{port}" if port else "")
        self._prefix = quote_path(url.path.rstrip("/"))
        self._text = text.rstrip("/")

    def __str__(self) -> str:
        return self._text

    def encode(self, attempt: Attempt, credential: str | None) -> bytes:
        """Returns the bytes of a request."""
        lines = [f"{attempt.method} {self._prefix}/leasehold/v1/{attempt.path} HTTP/1.1", f"Host: {self._authority}"]
        # Without this field, a proxy may use any compression.
        lines.append("Accept-Encoding: identity")
        lines += [f"{name}: {value}" for name, value in attempt.fields.items()]
        if credential:
            lines.append(f"Authorization: Bearer {credential}")
        if attempt.method != "GET" or attempt.body is not None:
            lines.append(f"Content-Length: {len(attempt.body or b'')}")
        return "\r\n".join([*lines, "", ""]).encode() + (attempt.body or b"")


class ResponseParser:
    """Reads one response. Raises `ValueError` if the bytes are not HTTP, are too many, or end too early."""

    def __init__(self, accepts_stream: bool = False) -> None:
        #: Whether the connection can carry another request after the response.
        self.is_reusable = False
        self._buffer = bytearray()
        self._accepts_stream = accepts_stream
        self._received = 0
        self._status = 0
        self._fields: dict[str, str] = {}
        self._keeps_alive = False
        self._chunks = bytearray()

    def feed(self, data: bytes) -> Response | None:
        """Takes the next bytes, or none at the end of the connection. Returns the response when it is complete.

        For an event stream, it returns each part of the body.
        """
        self._buffer += data
        self._received += len(data)
        if self._received > _MAX_RESPONSE_BYTES:
            raise ValueError("too long")
        has_head = self._read_head()
        if has_head and data and self._accepts_stream and self._status == 200:
            return self._read_part()
        body = self._read_body(is_closed=not data) if has_head else None
        if body is None:
            if not data:
                raise ValueError("incomplete")
            return None
        self.is_reusable = self._keeps_alive and bool(data) and not self._buffer
        return Response(self._status, self._fields, body)

    def _read_part(self) -> Response:
        if "chunked" in self._fields.get("transfer-encoding", "").lower():
            is_partial = self._read_chunks() is None
            part, self._chunks = bytes(self._chunks), bytearray()
        else:
            is_partial, part = True, self._take(len(self._buffer))
        self._received = len(self._buffer)
        return Response(self._status, self._fields, part, is_partial)

    def _read_head(self) -> bool:
        # A status below 200 is an interim response.
        while self._status < 200:
            if not b"HTTP/1.".startswith(self._buffer[:7]):
                raise ValueError("not HTTP")
            end = self._buffer.find(b"\r\n\r\n")
            if end < 0:
                if len(self._buffer) > _MAX_HEAD_BYTES:
                    raise ValueError("too long")
                return False
            first, *lines = self._take(end + 4)[:-4].decode("latin-1").split("\r\n")
            match = _STATUS_LINE.fullmatch(first)
            if not match:
                raise ValueError("not HTTP")
            self._status = int(match[2])
            self._fields = dict(map(_parse_field, lines))
            self._keeps_alive = match[1] == "1" and "close" not in self._fields.get("connection", "").lower()
        return True

    def _read_body(self, is_closed: bool) -> bytes | None:
        if self._status in (204, 304):
            return b""
        if "chunked" in self._fields.get("transfer-encoding", "").lower():
            return self._read_chunks()
        if "content-length" in self._fields:
            length = _size(self._fields["content-length"], 10)
            return self._take(length) if len(self._buffer) >= length else None
        return self._take(len(self._buffer)) if is_closed else None

    def _read_chunks(self) -> bytes | None:
        while (line_end := self._buffer.find(b"\r\n")) >= 0:
            size = _size(self._buffer[:line_end].partition(b";")[0].decode("latin-1"), 16)
            if size == 0:
                end = self._buffer.find(b"\r\n\r\n", line_end)
                if end < 0:
                    return None
                self._take(end + 4)
                return bytes(self._chunks)
            if len(self._buffer) < line_end + size + 4:
                return None
            self._chunks += self._take(line_end + size + 4)[line_end + 2 : -2]
        return None

    def _take(self, count: int) -> bytes:
        taken = bytes(self._buffer[:count])
        del self._buffer[:count]
        return taken


# Most fields are the same in every response.
@functools.lru_cache(maxsize=64)
def _parse_field(line: str) -> tuple[str, str]:
    name, _, value = line.partition(":")
    return name.lower(), value.strip()


def _size(text: str, base: int) -> int:
    size = int(text, base)
    if size < 0:
        raise ValueError("not HTTP")
    return size

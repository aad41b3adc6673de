"""The table of errors, and the bytes with which a node reports each one."""

import dataclasses
import functools
import json
import struct

from harness import wire
from harness.fault_proxy import response
from harness.paths import TESTS


@dataclasses.dataclass(frozen=True)
class Error:
    code: str
    error_class: str | None
    #: None if no node sends it over HTTP.
    http_status: int | None
    exit_status: int | None = None

    def http_response(self):
        body = {"error": self.code, "message": f"the suite sends {self.code}"}
        body |= {"class": self.error_class} if self.error_class else {}
        return response(self.http_status, json.dumps(body), "Leasehold-API: 1", connection="keep-alive")

    @property
    def native_body(self):
        """A response of the native protocol from its kind on, or None if that protocol has no such error."""
        class_number, details = _CLASSES.index(self.error_class) + 1, _DETAILS.get(self.code, b"")
        if self.code in _REFUSALS:
            code = bytes([len(self.code)]) + self.code.encode()
            return struct.pack("<BH", wire.REFUSED, 0) + code + struct.pack("<BIHB", class_number, 0, 0, 0)
        if number := _ERRORS.get(self.code):
            return struct.pack("<BHBBI", wire.DECLINED, 0, number, class_number, len(details)) + details
        return None

    def native_response(self, request):
        correlation = request.data[wire.HEADER_BYTES :][:8]
        return wire.frame(wire.ANSWER, correlation + bytes(8) + self.native_body)


_CLASSES = ("final", "access", "busy", "unavailable", "unknown", "ended")
# A node refuses an attempt with a code. The state machine declines a command with a number and details.
_REFUSALS = ("overloaded", "disk_low", "not_ready", "no_quorum", "not_supported", "malformed", "internal", "unauthenticated")
# `key_reused` needs a request ID of the caller, which only HTTP has.
_ERRORS = {code: number for number, code in wire.ERRORS.items()} | {
    "too_large": 3,
    "lost": 9,
    "usage": 13,
    "transfer_refused": 16,
}
_ERRORS |= {f"future_{name}": 200 for name in _CLASSES}
_TEXT = b"\x01\x00x"
_DETAILS = {
    "ttl_out_of_range": struct.pack("<QQ", 10**9, 10**10),
    "held": struct.pack("<QQ", 1, 10**9) + _TEXT * 3 + b"\x00",
    "lost": struct.pack("<BH", 2, 0),
    "quarantined": struct.pack("<Q", 10**8),
    "quota_exceeded": struct.pack("<Q", 1) + _TEXT,
    "budget_exceeded": struct.pack("<II", 1, 2) + _TEXT,
    "denied": b"\x02" + _TEXT * 2 + b"\x00",
    "version_mismatch": struct.pack("<Q", 1),
    "partition_count_mismatch": struct.pack("<H", 1),
    "state_full": b"\x01",
}


@functools.cache
def table():
    rows = json.loads((TESTS / "conformance/errors.json").read_text())
    return {row["code"]: Error(row["code"], row["class"], row["http_status"], row["exit_status"]) for row in rows}


def from_the_future(error_class):
    """An error that no library knows. Its status would mislead a library that ignores the class."""
    return Error(f"future_{error_class}", error_class, 501 if error_class == "final" else 400)

"""Encodes and decodes the client protocol, and the parts of the peer protocol that the tests need.

Shares no code with the product. So a mistake on either side makes a test fail.
"""

import struct

CONNECTION_ERROR, PEER_HELLO, PEER_HELLO_ANSWER, RAFT, RAFT_APPEND, SNAPSHOT = 1, 2, 3, 4, 5, 7
FORWARDED_REQUEST = 16
CLIENT_HELLO, WELCOME, REQUEST, ANSWER, PING, PONG, LEADER, PUSH = 32, 33, 35, 36, 37, 38, 39, 40
#: A request that a follower may forward to the leader.
FORWARDABLE_REQUEST = 42
PUSH_ACKNOWLEDGEMENT = 41
#: The header before the frames of a channel, and its actions.
CHANNEL = 43
CHANNEL_OPEN, CHANNEL_DATA, CHANNEL_CLOSE = 1, 2, 3

COMMAND, GET, LIST, STATUS, SETTINGS, MEMBERS, TOKEN, WATCH, QUEUE = 1, 2, 3, 4, 5, 8, 10, 12, 14
OUTCOME, LEASE, PAGE, STATUS_ANSWER, SETTINGS_ANSWER, NOT_LEADER, REFUSED, UNKNOWN, DECLINED = range(1, 10)
COMMAND_KINDS = {"acquire": 1, "renew": 2, "release": 3, "cancel": 4, "update": 5, "transfer": 8}
#: The kinds of disruption budgets that count members.
MAX_UNAVAILABLE, MIN_AVAILABLE = 1, 3

FRAME_BYTES_MAX = 1 << 20
HEADER_BYTES = 16

CONNECTION_ERRORS = {
    1: "frame_length",
    2: "checksum",
    3: "format_unknown",
    4: "kind_unknown",
    5: "malformed",
    6: "handshake_expected",
    7: "handshake_timeout",
    8: "frame_timeout",
    9: "protocol_unsupported",
    10: "wrong_cluster",
    11: "wrong_node",
    12: "disk_rolled_back",
    13: "too_many_connections",
    14: "slow_reader",
    15: "shutting_down",
    16: "authentication",
    17: "group_unknown",
    18: "level_unsupported",
    19: "tls_required",
    20: "tls_unavailable",
    21: "not_ready",
}
REASONS = {1: "released", 2: "expired", 3: "cancelled", 4: "revoked", 6: "transferred", 7: "restored"}
ERRORS = {
    1: "name_invalid",
    2: "holder_invalid",
    3: "value_too_long",
    4: "ttl_out_of_range",
    5: "capacity_mismatch",
    6: "not_supported",
    7: "held",
    8: "claim_unknown",
    9: "ended",
    10: "request_expired",
    11: "request_reused",
    12: "overloaded",
    13: "malformed",
    14: "setting_invalid",
    15: "quarantined",
    16: "not_waiting",
    17: "quota_exceeded",
    18: "budget_exceeded",
    19: "budget_invalid",
    21: "denied",
    22: "record_too_long",
    23: "version_mismatch",
    24: "version_required",
    26: "name_reserved",
    27: "partition_count_mismatch",
    28: "transfer_blocked",
    29: "state_full",
}
ROLES = {1: "leader", 2: "follower", 3: "candidate", 4: "learner"}


def _crc_table():
    table = []
    for byte in range(256):
        value = byte
        for _ in range(8):
            value = (value >> 1) ^ 0x82F63B78 if value & 1 else value >> 1
        table.append(value)
    return table


_TABLE = _crc_table()


def crc32c(data, crc=0):
    """The CRC-32C of the bytes (RFC 3720, appendix B.4), or its continuation."""
    crc ^= 0xFFFFFFFF
    table = _TABLE
    for byte in data:
        crc = table[(crc ^ byte) & 0xFF] ^ (crc >> 8)
    return crc ^ 0xFFFFFFFF


# Frames


def frame(kind, body=b"", group=0, format_number=1, zero=0, length=None, checksum=None):
    """Encodes a frame. The optional arguments make it invalid on purpose."""
    rest = struct.pack("<BBHI", format_number, kind, zero, group) + body
    size = struct.pack("<I", len(rest) + 8 if length is None else length)
    check = crc32c(rest, crc32c(size)) if checksum is None else checksum
    return size + struct.pack("<I", check) + rest


def take_frame(received):
    """Removes the first frame from a buffer. Returns its kind and body, or None if it is incomplete."""
    if len(received) < HEADER_BYTES:
        return None
    length = int.from_bytes(received[:4], "little")
    if len(received) < length:
        return None
    kind, body = received[9], bytes(received[HEADER_BYTES:length])
    del received[:length]
    return kind, body


class Reader:
    """Reads fields one by one."""

    def __init__(self, data):
        self.data, self.offset = data, 0

    def number(self, count):
        value = int.from_bytes(self.slice(count), "little")
        return value

    def signed(self):
        return int.from_bytes(self.slice(8), "little", signed=True)

    def slice(self, count):
        if self.offset + count > len(self.data):
            raise ValueError("the answer is too short")
        self.offset += count
        return bytes(self.data[self.offset - count : self.offset])

    def text(self, width):
        return self.slice(self.number(width)).decode()


# Messages of clients


def client_hello(instance, oldest=2, newest=2, cluster=bytes(16), method=0, proof=b""):
    body = struct.pack("<HH", oldest, newest) + cluster + struct.pack("<QBH", instance, method, len(proof))
    return frame(CLIENT_HELLO, body + proof + bytes(2))


def ping(correlation):
    return frame(PING, struct.pack("<Q", correlation))


def channel(number, action, frames=b""):
    return frame(CHANNEL, struct.pack("<QIB", number, len(frames), action)) + frames


def request(correlation, operation, body=b"", remaining_ms=10_000, group=0, kind=REQUEST):
    return frame(kind, struct.pack("<QIB", correlation, remaining_ms, operation) + body, group=group)


#: The optional fields of a read. A node refuses one that does not ask for details.
WANTS_DETAILS = struct.pack("<HBB", 2, 1, 0)


def get_body(name, stale=False):
    return struct.pack("<BH", stale, len(name)) + name + struct.pack("<Q", 0) + WANTS_DETAILS


def list_body(prefix=b"", after=b"", limit=0, stale=False):
    return (
        struct.pack("<BH", stale, len(prefix))
        + prefix
        + struct.pack("<H", len(after))
        + after
        + struct.pack("<I?", limit, False)
        + WANTS_DETAILS
    )


def queue_body(name):
    return struct.pack("<H", len(name)) + name + WANTS_DETAILS


def token_body(name, token):
    return struct.pack("<QH", token, len(name)) + name + bytes(2)


def watch_body(prefix):
    """Encodes a watch of the new events of all leases with a prefix."""
    return struct.pack("<BH", 2, len(prefix)) + prefix + struct.pack("<BQI", 0, 0, 0) + bytes(2)


def _head(kind, instance, sequence, newest_seen, format_number=1, lowest=None, identity=b""):
    lowest = sequence if lowest is None else lowest
    fields = struct.pack("<BBHQQQQH", format_number, kind, 0, instance, sequence, lowest, newest_seen, len(identity))
    return fields + identity


def acquire(
    instance,
    sequence,
    newest_seen,
    name,
    ttl_ns,
    holder=b"end-to-end",
    value=b"",
    capacity=1,
    wait=0,
    lock_delay=0,
    format_number=1,
    kind=1,
    identity=b"",
    budget=None,
    occurrence=b"",
):
    """Encodes an acquire. A budget is its kind, its amount, the claim of a member or zero, and the name of the service."""
    budget_kind, amount, member, service = budget or (0, 0, 0, b"")
    options = budget_kind | (0x80 if occurrence else 0)
    return (
        _head(kind, instance, sequence, newest_seen, format_number, identity=identity)
        + struct.pack("<QQQIBHHI", ttl_ns, wait, lock_delay, capacity, options, len(name), len(holder), len(value))
        + name
        + holder
        + value
        + (struct.pack("<IQH", amount, member, len(service)) + service if budget else b"")
        + (struct.pack("<QHBH", 0, 0, 0, len(occurrence)) + occurrence if occurrence else b"")
    )


def renew(claims):
    """Encodes a renewal of claims, given as ID, name and optionally the identity."""
    body = struct.pack("<BBHH", 1, 2, 0, len(claims))
    for claim, name, *optional in claims:
        identity = b"".join(optional)
        body += struct.pack("<QHH", claim, len(name), len(identity)) + name + identity
    return body


def release(instance, sequence, newest_seen, claim, name=b"", identity=b""):
    return _head(3, instance, sequence, newest_seen, identity=identity) + struct.pack("<QH", claim, len(name)) + name


def update(instance, sequence, newest_seen, claim, name, value, identity=b""):
    return (
        _head(5, instance, sequence, newest_seen, identity=identity)
        + struct.pack("<QHI", claim, len(name), len(value))
        + name
        + value
    )


def write_record(instance, sequence, newest_seen, name, content, version, identity):
    """Encodes a write without a claim, which replaces a version."""
    texts = b"".join(struct.pack("<H", len(text)) + text for text in (name, b"", content))
    return _head(15, instance, sequence, newest_seen, identity=identity) + struct.pack("<BBQ40x", 0, 2, version) + texts


def cancel(instance, sequence, newest_seen, target, name, identity):
    """Encodes a cancel of the request `target`, a pair of instance and sequence."""
    return _head(4, instance, sequence, newest_seen, identity=identity) + struct.pack("<QQH", *target, len(name)) + name


def transfer(instance, sequence, newest_seen, claim, successor, identity):
    return _head(8, instance, sequence, newest_seen, identity=identity) + struct.pack("<QQH", claim, successor, 0)


def revoke(instance, sequence, newest_seen, claim, identity):
    """Encodes a revoke that ends a claim at once, without the name of its lease."""
    return _head(7, instance, sequence, newest_seen, identity=identity) + struct.pack("<QBQHHH", claim, 3, 0, 0, 1, 0) + b"x"


def set_rules(instance, sequence, newest_seen, version, rules, identity):
    """Encodes rules that grant `hold`, given as pairs of pattern and prefix."""
    body = _head(13, instance, sequence, newest_seen, identity=identity) + struct.pack("<BQH", 1, version, len(rules))
    return body + b"".join(bytes([2, len(pattern), len(prefix)]) + pattern + prefix for pattern, prefix in rules)


def create_credential(instance, sequence, newest_seen, secret_hash, owner, identity):
    return (
        _head(14, instance, sequence, newest_seen, identity=identity)
        + b"\x01"
        + secret_hash
        + struct.pack("<HH", len(owner), 0)
        + owner
    )


# Messages of nodes


def peer_hello(sender, receiver, cluster, incarnation=5, meant=0, oldest=2, newest=2, levels=(3, 3), address="127.0.0.1:1"):
    """Encodes the handshake of a node. The levels are the supported command level and the level in force."""
    return frame(
        PEER_HELLO,
        struct.pack("<HH", oldest, newest)
        + cluster
        + struct.pack("<4Q24x", sender, incarnation, receiver, meant)
        + (bytes([len(address)]) + address.encode()) * 2
        + struct.pack("<QQ", *levels)
        + bytes(2),
    )


def peer_ping(correlation):
    return frame(PING, struct.pack("<Q?", correlation, False))


def forwarded_command(correlation, command, identity, credential_id):
    """Encodes the command of a client with a credential, as a follower forwards it."""
    fields = struct.pack("<QIBB", correlation, 10_000, COMMAND, len(identity)) + identity
    return frame(FORWARDED_REQUEST, fields + struct.pack("<QQ", credential_id, 0) + bytes(2) + command)


def _leader(reader):
    node, term = reader.number(8), reader.number(8)
    return {"node": node or None, "term": term, "address": reader.text(1)}


def read_connection_error(body):
    reader = Reader(body)
    code = reader.number(2)
    reader.slice(4)
    return {"code": CONNECTION_ERRORS.get(code, code), "message": reader.text(2)}


def read_channel_header(body):
    """Returns the number of the channel, and the action."""
    return struct.unpack("<Q4xB", body)


def read_welcome(body):
    reader = Reader(body)
    reader.slice(2)
    cluster, node = reader.slice(16), reader.number(8)
    reader.slice(4 + 8 + 2 + 2 + 4 + 2 + 8 + 8)
    return {"cluster": cluster, "node": node, "log_time": reader.number(8), "leader": _leader(reader)}


def read_status_of_claim(reader):
    kind = reader.number(1)
    if kind == 0:
        return {"state": "unknown"}
    if kind == 1:
        return {"state": "waiting", "position": reader.number(4)}
    if kind == 2:
        return {"state": "holding", "token": reader.number(8), "valid_for": reader.signed() / 1e9}
    if kind == 3:
        reason, valid_for = REASONS[reader.number(1)], reader.signed() / 1e9
        reader.slice(reader.number(2))
        return {"state": "ending", "reason": reason, "valid_for": valid_for}
    reason = REASONS[reader.number(1)]
    reader.slice(reader.number(2))
    return {"state": "ended", "reason": reason}


def read_error(reader):
    number = reader.number(1)
    error = {"code": ERRORS.get(number, str(number))}
    reader.slice(5)  # The class, and the length of the details.
    if error["code"] == "ttl_out_of_range":
        reader.slice(16)
    elif error["code"] == "held":
        error["token"], error["remaining"] = reader.number(8), reader.signed() / 1e9
        error["name"], error["holder"] = reader.text(2), reader.text(2)
    elif error["code"] == "ended":
        error["reason"] = REASONS[reader.number(1)]
    elif error["code"] == "denied":
        error["right"], error["identity"], error["name"] = reader.number(1), reader.text(2), reader.text(2)
    return error


def _outcome(reader):
    kind = reader.number(1)
    if kind == 1:
        return {"outcome": "acquired", "claim": reader.number(8), "status": read_status_of_claim(reader)}
    if kind == 2:
        return {"outcome": "renewed", "statuses": [read_status_of_claim(reader) for _ in range(reader.number(2))]}
    if kind == 3:
        return {"outcome": "released", "claim": reader.number(8), "reason": REASONS[reader.number(1)]}
    if kind == 4:
        return {"outcome": "cancelled", "what": reader.number(1), "claim": reader.number(8)}
    if kind == 5:
        return {"outcome": "updated", "claim": reader.number(8)}
    if kind == 7:
        return {"outcome": "refused", "error": read_error(reader)}
    if kind == 15:
        return {"outcome": "record_written", "version": reader.number(8)}
    return {"outcome": kind}


def _lease(reader):
    lease = {"name": reader.text(2), "capacity": reader.number(4), "waiters": reader.number(4)}
    # The total number. The list contains at most a thousand.
    lease["holder_count"], lease["record_version"], lease["holders"] = reader.number(4), reader.number(8), []
    for _ in range(reader.number(4)):
        holder = {"claim": reader.number(8), "token": reader.number(8), "ttl": reader.signed() / 1e9}
        holder["remaining"], holder["capacity"] = reader.signed() / 1e9, reader.number(4)
        holder["holder"], holder["value"] = reader.text(2), reader.slice(reader.number(2))
        lease["holders"].append(holder)
    lease["lock_delays"] = [
        {"claim": reader.number(8), "token": reader.number(8), "remaining": reader.signed() / 1e9, "holder": reader.text(2)}
        for _ in range(reader.number(1))
    ]
    return lease


def _node_status(reader):
    status = {"cluster": reader.slice(16).hex(), "id": reader.number(8), "incarnation": reader.number(8)}
    status["role"] = ROLES[reader.number(1)]
    for key in ("term", "leader", "last", "commit", "applied", "pid"):
        status[key] = reader.number(8)
    status["client_address"], status["peer_address"] = reader.text(1), reader.text(1)
    high, low = reader.number(8), reader.number(8)
    status["digest"] = f"{high:016x}{low:016x}"
    return status


def read_answer(body):
    """Decodes an answer as a dictionary. `kind` determines the other keys."""
    reader = Reader(body)
    answer = {"correlation": reader.number(8), "log_time": reader.number(8)}
    kind = reader.number(1)
    answer["optional_fields"] = reader.slice(reader.number(2))
    answer["kind"] = {
        OUTCOME: "outcome",
        LEASE: "lease",
        PAGE: "page",
        STATUS_ANSWER: "status",
        SETTINGS_ANSWER: "settings",
        NOT_LEADER: "notLeader",
        REFUSED: "refused",
        UNKNOWN: "unknown",
        DECLINED: "declined",
    }.get(kind, kind)
    if kind == OUTCOME:
        answer.update(_outcome(reader))
    elif kind == LEASE:
        answer["index"], answer["silence"] = reader.number(8), reader.number(8) / 1e9
        answer["lease"] = _lease(reader)
    elif kind == PAGE:
        answer["index"], answer["silence"] = reader.number(8), reader.number(8) / 1e9
        reader.slice(8)
        answer["more"] = reader.number(1) == 1
        answer["leases"] = [_lease(reader) for _ in range(reader.number(4))]
    elif kind == STATUS_ANSWER:
        answer["status"] = _node_status(reader)
    elif kind == NOT_LEADER:
        answer["leader"] = _leader(reader)
    elif kind == REFUSED:
        answer["code"] = reader.text(1)
        reader.slice(5)
        answer["message"] = reader.text(2)
    elif kind == DECLINED:
        answer["error"] = read_error(reader)
    return answer


def code_of(answer):
    """The error code of an answer; None if it is a success."""
    if answer["kind"] == "declined":
        return answer["error"]["code"]
    if answer["kind"] == "refused":
        return answer["code"]
    if answer["kind"] == "outcome" and answer["outcome"] == "refused":
        return answer["error"]["code"]
    return None

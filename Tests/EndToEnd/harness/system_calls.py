"""Reads traces of strace, and checks that a node announces nothing before it is on disk.

A line of `strace -f -xx` is `PID call(arguments) = result`. If another thread interrupts the call, there are two lines:
`call(… <unfinished ...>` and `<... call resumed>…`. The effect of the call lies between them. strace stops a thread at the
start and end of each call and writes the lines in this order. So if the end of call A stands before the start of call B,
A ended before B started.
"""

import re
import struct

from harness import wire

#: All calls that write, sync or send. strace shows enough of each buffer for the headers.
CALLS = "pwrite64,pwritev,pwritev2,write,writev,fdatasync,fsync,sync_file_range,sendto,sendmsg,recvfrom,openat"
SHOWN_BYTES = 1024

_LINE = re.compile(r"^(\d+) +(\d+\.\d+) (?:<\.\.\. (\w+) resumed>|(\w+)\()(.*)$")
_BUFFER = re.compile(r'"((?:\\x[0-9a-f]{2})*)"(\.\.\.)?')
_RESULT = re.compile(r"\) += (-?\d+)")


def strace(path):
    """The command prefix that traces a command."""
    return ["strace", "-f", "-ttt", "-xx", "-s", str(SHOWN_BYTES), "-e", f"trace={CALLS}", "-e", "signal=none", "-o", path]


class Call:
    """A system call, with its start and end as line numbers and times."""

    def __init__(self, name, thread, began, text, time):
        self.name, self.thread, self.began, self.text = name, thread, began, text
        self.ended = self.result = None
        self.began_at = time
        self.ended_at = None

    @property
    def file(self):
        return int(re.match(r"(\d+)", self.text)[1])

    @property
    def data(self):
        """The part of the buffer that strace has shown."""
        found = _BUFFER.search(self.text)
        return bytes.fromhex(found[1].replace("\\x", "")) if found else b""


def calls(path):
    """All completed calls of a trace, sorted by their ends."""
    in_flight, ended = {}, []
    with open(path, encoding="ascii", errors="replace") as trace:
        for index, line in enumerate(trace):
            found = _LINE.match(line)
            if not found:
                continue
            thread, time, resumed, name, rest = found.groups()
            if resumed:
                call = in_flight.pop(thread, None)
                if call is None:
                    continue
                call.text += rest
            else:
                call = Call(name, thread, index, rest, float(time))
                if rest.rstrip().endswith("<unfinished ...>"):
                    call.text = rest.rstrip()[: -len("<unfinished ...>")]
                    in_flight[thread] = call
                    continue
            result = _RESULT.search(call.text)
            if result:
                call.ended, call.ended_at, call.result = index, float(time), int(result[1])
                ended.append(call)
    return ended


def frames(data):
    """The complete frames at the start of sent bytes, as pairs of kind and body."""
    rest, found = bytearray(data), []
    while len(rest) >= wire.HEADER_BYTES:
        length = int.from_bytes(rest[:4], "little")
        if length < wire.HEADER_BYTES or rest[8] != 1:
            break
        taken = wire.take_frame(rest)
        if taken is None:
            break
        found.append(taken)
    return found


class Journal:
    """Tracks which part of a node's journal is on disk at each point of a trace."""

    def __init__(self):
        #: By file: batches that are written but not synced, as (line of the write's end, last index, number, term).
        self.written = {}
        self.synced_index = self.synced_number = self.synced_term = 0
        self.batches = self.syncs = 0
        #: The last synced index after each sync, as (end of the sync, index).
        self.history = []
        self.files = set()

    def wrote(self, call):
        """Records a written batch. Ignores other writes."""
        data = call.data
        if data[:4] != b"LHJB" or len(data) < 96:
            return
        number, last = struct.unpack_from("<Q", data, 24)[0], struct.unpack_from("<Q", data, 64)[0]
        is_sync_marker = data[10] & 1
        if is_sync_marker:
            assert number == self.synced_number or self.batches == 0, f"a marker covers batch {number}, which is not synced"
            return
        # A batch is written only after the sync of the previous one has ended.
        assert number == self.synced_number + 1 or self.batches == 0, (
            f"batch {number} was written when the last synced batch was {self.synced_number}"
        )
        self.batches += 1
        self.files.add(call.file)
        self.written.setdefault(call.file, []).append((call.ended, last, number, hard_state_term(data)))

    def synced(self, call):
        """Records a sync. It covers all writes to the file that ended before it started."""
        if call.file not in self.files:
            return
        self.syncs += 1
        waiting = self.written.get(call.file, [])
        for batch in [batch for batch in waiting if batch[0] < call.began]:
            waiting.remove(batch)
            self.synced_index, self.synced_number = batch[1], batch[2]
            self.synced_term = max(self.synced_term, batch[3])
            self.history.append((call.ended_at, self.synced_index))


def hard_state_term(data):
    """The term in the first record of a batch; 0 if there is none."""
    payload = data[96:]
    if len(payload) >= 24 and struct.unpack_from("<II", payload) == (1, 16):
        return struct.unpack_from("<Q", payload, 8)[0]
    return 0


def is_traced(pid):
    with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as status:
        return any(line.startswith("TracerPid:") and line.split()[1] != "0" for line in status)

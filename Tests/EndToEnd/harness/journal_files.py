"""Reads journal segments from disk, without code of the product."""

import glob
import struct

from harness.wire import crc32c

SYNC_MARKER_OFFSET = 128
FIRST_BATCH_OFFSET = 224
BATCH_HEADER_BYTES = 96
BATCH_MAGIC = b"LHJB"


class Batch:
    """The position and header of a batch."""

    def __init__(self, offset, header):
        self.offset = offset
        self.number = struct.unpack_from("<Q", header, 24)[0]
        self.last_index = struct.unpack_from("<Q", header, 64)[0]
        self.payload_count, self.payload_checksum = struct.unpack_from("<II", header, 88)

    @property
    def length(self):
        return BATCH_HEADER_BYTES + self.payload_count

    @property
    def end(self):
        return self.offset + self.length


def segments(directory):
    """The paths of all segments in a data directory, sorted by name."""
    return sorted(glob.glob(f"{directory}/journal/*.seg"))


def batches(path):
    """All batches of a segment, up to the first bytes that are not a batch. Checks their checksums."""
    found = []
    with open(path, "rb") as file:
        file.seek(FIRST_BATCH_OFFSET)
        while True:
            offset = file.tell()
            header = file.read(BATCH_HEADER_BYTES)
            if len(header) < BATCH_HEADER_BYTES or header[:4] != BATCH_MAGIC:
                return found
            if crc32c(header[8:]) != struct.unpack_from("<I", header, 4)[0]:
                raise AssertionError(f"{path}: the header at {offset} has a bad checksum")
            batch = Batch(offset, header)
            payload = file.read(batch.payload_count)
            if crc32c(payload) != batch.payload_checksum:
                raise AssertionError(f"{path}: the batch at {offset} has a bad checksum")
            found.append(batch)


def flip(path, offset, bit=0):
    """Inverts one bit."""
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 1 << bit]))


def overwrite(path, offset, data):
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(data)


def zero_from(path, offset):
    """Overwrites the rest of the file with zeros. Its size stays the same."""
    with open(path, "r+b") as file:
        file.seek(0, 2)
        size = file.tell()
        file.truncate(offset)
        file.truncate(size)


def cut(path, offset):
    """Truncates the file."""
    with open(path, "r+b") as file:
        file.truncate(offset)


def replace_in_payloads(directory, old, new):
    """Replaces bytes by as many others, and corrects the checksums. Returns the number of batches that have changed."""
    count = 0
    for path in segments(directory):
        with open(path, "r+b") as file:
            for batch in batches(path):
                file.seek(batch.offset)
                header, payload = bytearray(file.read(BATCH_HEADER_BYTES)), file.read(batch.payload_count)
                count += old in payload
                payload = payload.replace(old, new)
                struct.pack_into("<I", header, 92, crc32c(payload))
                struct.pack_into("<I", header, 4, crc32c(bytes(header[8:])))
                file.seek(batch.offset)
                file.write(header + payload)
    return count

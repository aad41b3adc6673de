"""The command that `command_line/test_run_partitions.py` runs for each partition. It counts messages.

    partition_consumer.py DIRECTORY HTTP_ADDRESS...

The record lists how many messages each tenure has counted, as pairs of a token and a count. The command saves it over HTTP
while it runs, and leaves it in the record file after SIGTERM. It reports each attempt and each acknowledgement in `events`.
"""

import fcntl
import http.client
import json
import os
import signal
import sys
import time

#: Seconds between two messages, and messages between two saves.
INTERVAL, BATCH = 0.1, 5

directory, *addresses = sys.argv[1:]
partition, token = int(os.environ["LEASE_PARTITION"]), int(os.environ["LEASE_TOKEN"])
events = os.open(f"{directory}/events", os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)


def report(event, count):
    os.write(events, f"{event} {partition} {token} {count} {time.monotonic_ns()}\n".encode())


def save(content):
    """Returns whether the write was acknowledged. The version keeps a late attempt from undoing a newer one."""
    path = f"/leasehold/v1/record/{os.environ['LEASE_NAME']}"
    connection = http.client.HTTPConnection(addresses[0], timeout=1)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        response.read()
        condition = {"If-Match": response.getheader("ETag")} if response.status == 200 else {"If-None-Match": "*"}
        connection.request("PUT", path, content, condition | {"Leasehold-Claim": os.environ["LEASE_CLAIM"]})
        return connection.getresponse().status < 300
    except (OSError, http.client.HTTPException):
        addresses.append(addresses.pop(0))
        return False
    finally:
        connection.close()


def main():
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    # The kernel holds this lock until the process has ended.
    lock = os.open(f"{directory}/lock-{partition}", os.O_WRONLY | os.O_CREAT, 0o644)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        report("overlap", 0)
    with open(os.environ["LEASE_RECORD"], encoding="utf-8") as file:
        earlier = json.loads(file.read() or "[]")
    report("start", sum(count for _, count in earlier))
    count = 0
    while signal.sigtimedwait({signal.SIGTERM}, INTERVAL) is None:
        count += 1
        if count % BATCH == 0:
            report("tried", count)
            if save(json.dumps([*earlier, [token, count]])):
                report("saved", count)
    with open(os.environ["LEASE_RECORD"], "w", encoding="utf-8") as file:
        json.dump([*earlier, [token, count]], file)
    report("stop", count)


main()

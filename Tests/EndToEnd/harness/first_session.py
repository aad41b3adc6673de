"""Plays the first session of the README in real terminals. A test checks it, and `Tools/scripts/record-session` draws it."""

import contextlib
import os
import re
import threading
import time

from harness import processes
from harness.examples import example
from harness.timing import wait_for


class Terminal:
    def __init__(self, environment):
        self._environment = environment
        self._screen, self._device = os.openpty()
        #: The time and the text of each output.
        self.outputs = []
        self.is_recording = True
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        # The read fails when the last process has closed the terminal.
        with contextlib.suppress(OSError), open(self._screen, "rb", buffering=0) as screen:
            while data := screen.read(4096):
                if self.is_recording:
                    self.outputs.append((time.monotonic(), data.decode()))

    def close(self):
        os.close(self._device)

    def type(self, command):
        os.write(self._device, f"$ {command}\n".encode())
        options = {"stdout": self._device, "stderr": self._device, "start_new_session": True}
        return processes.start(["bash", "-c", command], env=self._environment, **options)

    def find(self, pattern):
        return re.findall(pattern, "".join(text for _, text in self.outputs))

    def expect(self, pattern, count=1):
        """Waits for this many matches, and returns the first."""
        wait_for(lambda: len(self.find(pattern)) >= count, 60, f"{count} times {pattern!r}")
        return self.find(pattern)[0]


def play(dev, line):
    """Returns the three terminals, and the time and description of each step."""
    run = example("first-session").strip()
    get = f"leasehold get {run.split()[2]}"
    ttl, token = int(re.search(r"--ttl (\d+)s", run)[1]), r"token (\d+)\s"
    environment = line.environment | {"PATH": f"{os.path.dirname(line.binary)}:{os.defpath}", "TERM": "xterm"}
    first, second, third = terminals = [Terminal(environment) for _ in range(3)]

    steps = [(time.monotonic(), "The same command runs twice. One holds the lease, and the other waits.")]
    first.type(run)
    first.expect(token, 2)
    successor = second.type(run)
    second.expect("waiting")
    first.expect(token, 4)
    assert third.type(get).wait(60) == 0
    first.expect(token, 6)
    assert not second.find(token)

    steps.append((time.monotonic(), "Kill the holder. Its command ends, and the other takes over with a higher token."))
    assert third.type("kill -9 " + third.expect(r"holder +\S+:(\d+)\s")).wait(60) == 0
    assert int(second.expect(token, 6)) > int(first.expect(token))
    work_of_first = first.find(token)

    steps.append((time.monotonic(), "Kill the cluster's leader. The work continues with the same token."))
    assert third.type(f"kill -9 {dev.pids[line.value(None, 'status')['leader']]}").wait(60) == 0
    second.expect(token, len(second.find(token)) + 3)
    third.type("leasehold status").wait(60)
    third.expect("unreachable")
    second.expect(token, len(second.find(token)) + ttl)
    assert successor.poll() is None and len(set(second.find(token))) == 1
    assert first.find(token) == work_of_first, "the killed holder still works"

    # The clean-up is no part of the session.
    for terminal in terminals:
        terminal.is_recording = False
    successor.terminate()
    successor.wait(60)
    for terminal in terminals:
        terminal.close()
    return terminals, steps

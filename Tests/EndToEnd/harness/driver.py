"""Controls the driver of a client library. conformance/README.md describes the protocol."""

import dataclasses
import itertools
import json
import math
import os
import signal
import subprocess
import threading
import time

from harness import processes
from harness.timing import wait_for

#: Seconds for anything that must happen, but whose delay is not the rule under test.
TIMEOUT = 30
#: Longer than any test.
HANG_MS = 300_000


@dataclasses.dataclass
class Tenure:
    """One run of the work, as the driver has reported it. Times are seconds on the monotonic clock."""

    names: list
    tokens: list
    records: list
    is_exclusive: bool
    started_at: float
    #: The latest time at which the library has said that the leases are held.
    valid_at: float = -math.inf
    #: When work with `finish_ms` was asked to finish.
    stopping_at: float | None = None
    interruption: dict | None = None
    stopped_at: float | None = None

    @property
    def token(self):
        return self.tokens[0]

    @property
    def is_working(self):
        return self.interruption is None and self.stopped_at is None

    def wait_for_interruption(self, seconds=TIMEOUT):
        return wait_for(lambda: self.interruption, seconds, f"the interruption of the work on {self.names[0]}")

    def check_held(self, seconds=0):
        """Checks that the work goes on for some seconds, and that the library then confirms the lease."""
        end = time.monotonic() + seconds
        wait_for(lambda: self.valid_at > end or not self.is_working, seconds + TIMEOUT, "a step of the work")
        assert self.is_working, f"{self.names[0]} was lost: {self.interruption}"


class Call:
    """A command, and what the driver has reported about it."""

    def __init__(self, driver, command):
        self.driver, self.command = driver, command
        self.sent_at = time.monotonic()
        self.tenures, self.changes, self.observations, self.handled_losses = [], [], [], []
        self.done = None
        self._latest = {}

    def record(self, event):
        match event["event"]:
            case "started":
                names = self.command.get("names") or [event.get("name")]
                tokens = [int(token) for token in event.get("tokens") or []]
                is_exclusive = self.command["op"] != "register" and self.command.get("capacity", 1) == 1
                self._latest[names[0]] = Tenure(names, tokens, event.get("records"), is_exclusive, event["time"])
                self.tenures.append(self._latest[names[0]])
            case "valid":
                self._latest[event["name"]].valid_at = event["time"]
            case "stopping":
                self._latest[event["name"]].stopping_at = event["time"]
            case "interrupted":
                self._latest[event["name"]].interruption = event
            case "stopped" if self.command["op"] != "register":
                self._latest[event["name"]].stopped_at = event["time"]
            case "change":
                self.changes.append(event)
            case "holders":
                self.observations.append(event["holders"])
            case "loss_handled":
                self.handled_losses.append(event)
            case "done":
                self.done = event

    def __repr__(self):
        return json.dumps(self.command, ensure_ascii=False)[:200]

    def started(self, number=1, seconds=TIMEOUT):
        """Waits until the work has started for the given time, and returns that tenure."""
        wait_for(lambda: len(self.tenures) >= number or self.done, seconds, f"the start of the work of {self}")
        assert len(self.tenures) >= number, f"{self} has ended before its work started: {self.done}"
        return self.tenures[number - 1]

    def ended(self, seconds=TIMEOUT):
        return wait_for(lambda: self.done, seconds, f"the end of {self}", interval=0.005)

    def result(self, seconds=TIMEOUT):
        assert not self.ended(seconds).get("error"), f"{self} has failed: {self.done['error']}"
        return self.done.get("result")

    def error(self, *codes, seconds=TIMEOUT):
        """Waits for the end, which must be an error with one of the codes."""
        error = self.ended(seconds).get("error")
        assert error and error["code"] in codes, f"{self} did not fail with {' or '.join(codes)}: {self.done}"
        return error

    def send(self, op, **keys):
        """Sends a command whose target is this one."""
        return self.driver.send(op, target=self.command["id"], **keys)

    def finish(self):
        """Lets the work return. The call must succeed."""
        self.send("finish")
        self.result()

    def check_unusable(self):
        """Checks that both signals of the latest lease have fired, and that the library no longer confirms it."""
        state = self.send("inspect").result()
        assert state["stopping"] and state.get("interrupted") is not False, f"the work was not signalled: {state}"
        assert not state["is_valid"] and state["valid_for_ms"] == 0, f"the lease is still usable: {state}"

    @property
    def duration(self):
        return self.ended()["time"] - self.sent_at

    @property
    def working(self):
        """The names of the leases whose work runs."""
        return {tenure.names[0] for tenure in self.tenures if tenure.is_working}


class Driver:
    """A running driver. `variables` replace all variables of this process that begin with LEASEHOLD_."""

    def __init__(self, library, log, variables, prefix=()):
        self.library = library
        #: The call with the ID 0 stands for the creation of the client.
        self.calls = [Call(self, {"op": "create"})]
        self.messages = []
        self._is_ready = False
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("LEASEHOLD_")}
        with open(log, "ab") as errors:
            self.process = processes.start(
                [*prefix, *library.command],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=errors,
                env=inherited | library.environment | variables,
                start_new_session=True,
            )
        self._reader = threading.Thread(target=self._read_events, daemon=True)
        self._reader.start()
        wait_for(lambda: self._is_ready or not self._reader.is_alive(), TIMEOUT, "the start of the driver")

    def _read_events(self):
        with self.process.stdout as lines:
            # A killed driver can leave an incomplete line.
            for event in (json.loads(line) for line in lines if line.endswith(b"\n")):
                event["time"] = event.pop("time_us") / 1e6
                if event["event"] == "ready":
                    self._is_ready = True
                elif event["event"] == "log":
                    self.messages.append(event["message"])
                else:
                    self.calls[event["id"]].record(event)

    def send(self, op, **keys):
        """Sends a command without waiting for it. If the client could not be created, returns that failed call."""
        if self.calls[0].done:
            return self.calls[0]
        call = Call(self, {"id": len(self.calls), "op": op, **keys})
        self.calls.append(call)
        self.process.stdin.write(json.dumps(call.command).encode() + b"\n")
        self.process.stdin.flush()
        return call

    def hold(self, *names, ttl=60, wait=0, **keys):
        """Sends `hold`. The times are in seconds, and `wait` can be "forever"."""
        wait_ms = wait if wait == "forever" else round(wait * 1000)
        return self.send("hold", names=list(names), ttl_ms=round(ttl * 1000), wait_ms=wait_ms, **keys)

    def lead(self, name, ttl=60, **keys):
        return self.send("lead", name=name, ttl_ms=round(ttl * 1000), **keys)

    def wait_for_warning(self, words):
        wait_for(lambda: any(words in message for message in self.messages), TIMEOUT, f"a warning with {words!r}")

    def terminate(self):
        """Sends SIGTERM, and returns the seconds until the driver has exited with 0."""
        began = time.monotonic()
        self.process.send_signal(signal.SIGTERM)
        wait_for(lambda: self.process.poll() is not None, TIMEOUT, "the exit of the driver", interval=0.005)
        seconds = time.monotonic() - began
        assert self.process.returncode == 0, "exit status of the driver after SIGTERM"
        self._reader.join(TIMEOUT)
        return seconds

    def signal(self, number):
        """Sends a signal to the driver and the programs that it has started."""
        os.killpg(self.process.pid, number)

    def kill(self):
        if self.process.poll() is None:
            self.signal(signal.SIGKILL)
        self.process.wait()
        processes.forget(self.process)
        self._reader.join(TIMEOUT)
        self.process.stdin.close()


def check_exclusion(drivers):
    """Checks that no library has confirmed an exclusive lease after the work of a later holder had started."""
    grants = sorted(
        (name, token, tenure.started_at, tenure.valid_at)
        for driver in drivers
        for call in driver.calls
        for tenure in call.tenures
        if tenure.is_exclusive
        for name, token in zip(tenure.names, tenure.tokens)
    )
    for name, tenures in itertools.groupby(grants, key=lambda grant: grant[0]):
        earlier_token, earlier_valid_at = None, -math.inf
        for _, token, started_at, valid_at in tenures:
            assert token != earlier_token, f"two holders of {name} had the token {token}"
            assert earlier_valid_at < started_at, f"two holders of {name} overlap by {earlier_valid_at - started_at:.3f} s"
            earlier_token, earlier_valid_at = token, max(earlier_valid_at, valid_at)

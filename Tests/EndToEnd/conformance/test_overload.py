"""Rule 6: an acquire that is refused as `overloaded` waits for the time in `Retry-After`."""

import itertools
import json
import time

import pytest

from harness.fault_proxy import Fault, response
from harness.timing import say

RETRY_AFTER = 4
BODY = json.dumps({"error": "overloaded", "class": "unavailable", "message": "this server accepts no new claims for now"})
REFUSAL = Fault(answer=response(429, BODY, "Leasehold-API: 1", f"Retry-After: {RETRY_AFTER}", connection="keep-alive"))


@pytest.mark.not_for("swift", reason="it does not speak HTTP")
def test_rule06_overloaded_acquire_waits_for_retry_after(lab):
    driver, proxy = lab.start_behind_proxy()
    holder = driver.hold(f"{lab.name}.holder", ttl=3)
    holder.started()
    proxy.rule = lambda request: REFUSAL if request.is_command("acquire") else None
    names = {kind: f"{lab.name}.{kind}" for kind in ("plain", "waiter", "leader", "worker", "member")}
    plain = driver.hold(names["plain"], ttl=15)
    standbys = [
        driver.hold(names["waiter"], ttl=15, wait="forever"),
        driver.lead(names["leader"], ttl=3),
        driver.send("partitions", name=names["worker"], count=1, ttl_ms=15_000),
        driver.send("register", name=names["member"], value="a", ttl_ms=15_000),
    ]
    # Longer than the timeout of a request, which ends only the call without a wait.
    seconds = 16
    time.sleep(seconds)
    acquires = [request for request in proxy.requests if request.is_command("acquire")]
    proxy.heal()

    times = {kind: [request.time for request in acquires if request.mentions(name)] for kind, name in names.items()}
    counts = {kind: len(sent) for kind, sent in times.items()}
    say(f"acquires of {lab.library.name} in {seconds} s: {counts}")
    for kind, sent in times.items():
        pause = min(later - earlier for earlier, later in itertools.pairwise(sent))
        assert pause >= RETRY_AFTER, f"a refused acquire ({kind}) was repeated after {pause:.3f} s"
    plain.error("overloaded")
    assert not holder.done, f"the holder has ended: {holder.done}"
    for call in standbys:
        call.started()

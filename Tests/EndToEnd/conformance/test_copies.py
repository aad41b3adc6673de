"""Rule 33: a process whose memory was copied shares its request IDs with the copy."""

import contextlib
import json
import re
import struct

import pytest

from harness import errors, wire
from harness.client import Connection
from harness.fault_proxy import RESET_AT_RESPONSE, Fault
from harness.gateway import Caller
from harness.timing import wait_for

speaks_http = pytest.mark.not_for("swift", reason="it does not speak HTTP")


def acquires(proxy):
    return [request for request in proxy.requests if request.is_command("acquire")]


def body_of(request):
    return json.loads(request.data.partition(b"\r\n\r\n")[2])


def fields_of(request):
    return {name.lower(): value for name, value in re.findall(r"(?i)\n(leasehold-[\w-]+): *(\S+)", request.data.decode())}


def instance_of(request):
    return fields_of(request)["leasehold-request"].partition("-")[0]


def send_as_original(lab, request):
    """Sends an acquire with the same ID and another nonce."""
    if lab.library.is_native:
        # The command follows the correlation ID, the timeout and the operation. It ends with the nonce.
        command = request.data[wire.HEADER_BYTES + 13 : -8] + struct.pack("<Q", 1)
        with contextlib.closing(Connection(lab.cluster.leader().client_address)) as original:
            original.ask(wire.COMMAND, command, timeout=10)
        return
    body = body_of(request)
    body |= {"nonce": "1"} if "nonce" in body else {}
    original = Caller(lab.cluster.nodes[1].http_address)
    original.ask("POST", request.data.split()[1].decode(), body, **fields_of(request))


@pytest.mark.short
@pytest.mark.for_run
def test_rule33_copy_does_not_get_the_grant_of_the_original(lab):
    driver, proxy = lab.start_behind_proxy()
    grants = []

    def precede_first_acquire(request):
        if request.is_command("acquire") and not grants:
            send_as_original(lab, request)
            grants.extend(lab.lease()["holders"])

    proxy.rule = precede_first_acquire
    call = driver.hold(lab.name)
    wait_for(lambda: call.done or call.tenures, 30, "the end of the acquire")
    assert not call.tenures, "the copy shares the grant"
    call.error("held")
    driver.hold(f"{lab.name}/other").started()
    driver.terminate()
    assert [holder["token"] for holder in lab.lease()["holders"]] == [grants[0]["token"]], "the copy has ended the grant"


def test_rule33_cancel_of_a_copy_spares_the_grant_of_the_original(lab):
    driver, proxy = lab.start_behind_proxy()

    def hide_acquires(request):
        if not request.is_command("acquire"):
            return None
        if acquires(proxy) == [request]:
            send_as_original(lab, request)
        return RESET_AT_RESPONSE

    proxy.rule = hide_acquires
    driver.hold(lab.name).error("outcome_unknown")
    wait_for(lambda: [one for one in proxy.requests if one.is_command("cancel")], 30, "a cancel")
    driver.terminate()
    assert lab.lease()["holders"], "the copy has ended the grant"


@speaks_http
def test_rule33_each_acquire_has_one_nonce_of_its_own(lab):
    driver, proxy = lab.start_behind_proxy()
    proxy.once(lab.name, RESET_AT_RESPONSE)
    for suffix in "ab":
        driver.hold(f"{lab.name}/{suffix}").started()
    sent = [(body["name"], int(body["nonce"])) for body in map(body_of, acquires(proxy))]
    assert len(sent) > 2 and len(set(sent)) == len({nonce for _, nonce in sent}) == 2, f"the nonces are {sent}"


@speaks_http
@pytest.mark.parametrize("code", ["key_reused", "request_expired"])
def test_rule33_refused_request_id_is_replaced_with_a_new_instance(lab, code):
    driver, proxy = lab.start_behind_proxy()
    refusal = Fault(answer=errors.table()[code].http_response())
    proxy.rule = lambda request: refusal if acquires(proxy) == [request] else None
    driver.hold(lab.name).started()
    first, *_, last = map(instance_of, acquires(proxy))
    assert first != last, "the client has kept its instance"

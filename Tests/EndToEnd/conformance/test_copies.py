"""Rule 33: a process whose memory was copied shares its request IDs with the copy."""

import json
import re
import struct

import pytest

from harness import errors, wire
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


def instance_of(proxy, request):
    if proxy.is_native:
        # It follows the correlation ID, the timeout, the operation and the first four bytes of the command.
        return struct.unpack_from("<Q", request.data, wire.HEADER_BYTES + 17)[0]
    return fields_of(request)["leasehold-request"].partition("-")[0]


@speaks_http
@pytest.mark.short
def test_rule33_copy_does_not_get_the_grant_of_the_original(lab):
    driver, proxy = lab.start_behind_proxy()
    grants = []

    def send_as_original(request):
        if request.is_command("acquire") and not grants:
            body = body_of(request)
            body |= {"nonce": "1"} if "nonce" in body else {}
            original = Caller(lab.cluster.nodes[1].http_address)
            grants.append(original.ask("POST", request.data.split()[1].decode(), body, **fields_of(request))[1])

    proxy.rule = send_as_original
    call = driver.hold(lab.name)
    wait_for(lambda: call.done or call.tenures, 30, "the end of the acquire")
    assert not call.tenures, "the copy shares the grant"
    call.error("held")
    driver.hold(f"{lab.name}/other").started()
    driver.terminate()
    assert [holder["token"] for holder in lab.lease()["holders"]] == [grants[0]["token"]], "the copy has ended the grant"


@speaks_http
def test_rule33_each_acquire_has_one_nonce_of_its_own(lab):
    driver, proxy = lab.start_behind_proxy()
    proxy.once(lab.name, RESET_AT_RESPONSE)
    for suffix in "ab":
        driver.hold(f"{lab.name}/{suffix}").started()
    sent = [(body["name"], int(body["nonce"])) for body in map(body_of, acquires(proxy))]
    assert len(sent) > 2 and len(set(sent)) == len({nonce for _, nonce in sent}) == 2, f"the nonces are {sent}"


@pytest.mark.for_run
@pytest.mark.parametrize("code", ["key_reused", "request_expired"])
def test_rule33_refused_request_id_is_replaced_with_a_new_instance(lab, code):
    driver, proxy = lab.start_behind_proxy()
    error = errors.table()[code]
    if proxy.is_native and code == "key_reused":
        error = errors.Error("request_reused", error.error_class, None)

    def refuse_first(request):
        if acquires(proxy) == [request]:
            return Fault(answer=error.native_response(request) if proxy.is_native else error.http_response())
        return None

    proxy.rule = refuse_first
    driver.hold(lab.name).started()
    first, *_, last = (instance_of(proxy, request) for request in acquires(proxy))
    assert first != last, "the client has kept its instance"

"""Request IDs, with which client libraries repeat and cancel HTTP requests at any node."""

import pytest

from harness.gateway import API, Library, metrics_of, post, start_http


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_http(module_stage, nodes=3)


@pytest.fixture
def library(address):
    return Library(address)


@pytest.fixture
def body(name):
    return {"name": name, "ttl": "10m"}


def holders(caller, name):
    return caller.get(f"{API}lease/{name}")["holders"]


def test_any_node_answers_a_repetition_without_an_idempotency_key(address, other_address, caller, library, body):
    fields = library.fields()
    first, second = (post(node, "acquire", body, fields) for node in (address, other_address))
    assert (second["claim"], second["token"]) == (first["claim"], first["token"]), "repeated acquire"
    assert metrics_of(caller)["leasehold_idempotency_keys"] == 0, "keys in use"


def test_id_cannot_be_reused_for_another_request(address, other_address, caller, library, body, name):
    fields = library.fields()
    post(address, "acquire", body | {"name": f"{name}/first"}, fields)
    assert post(other_address, "acquire", body, fields, 422)["error"] == "key_reused", "error of other content"
    assert holders(caller, name) == [], f"holders of {name}"


def test_id_for_another_cluster_is_refused(address, caller, library, body, name):
    foreign = library.fields() | {"Leasehold_Cluster": "1" * 32}
    assert post(address, "acquire", body, foreign, 409)["error"] == "wrong_cluster", "error"
    assert holders(caller, name) == [], f"holders of {name}"


def test_id_without_the_other_header_fields_is_refused(address, caller, library, body, name):
    post(address, "acquire", body, {"Leasehold_Request": library.fields()["Leasehold_Request"]}, 400)
    assert holders(caller, name) == [], f"holders of {name}"


def test_late_copy_of_an_answered_acquire_has_no_effect(address, other_address, caller, library, body, name):
    fields = library.fields()
    claim = post(address, "acquire", body, fields)["claim"]
    post(address, "release", {"name": name, "claim": claim}, library.fields(lowest=library.sequence + 1))
    post(other_address, "acquire", body, fields, 410)
    assert holders(caller, name) == [], f"holders of {name}"


@pytest.mark.parametrize("first", ["acquire", "cancel"])
def test_cancel_ends_an_acquire_whichever_arrives_first(address, other_address, caller, library, body, name, first):
    fields = library.fields()
    if first == "acquire":
        post(address, "acquire", body, fields)
    post(other_address, "cancel", {"name": name, "request": fields["Leasehold_Request"]}, library.fields())
    post(address, "acquire", body, fields, 410)
    assert holders(caller, name) == [], f"holders of {name}"

"""The cluster and the credentials in the environment."""

import pytest

from leasehold._settings import find_endpoints, find_identity_files


@pytest.mark.parametrize(
    "argument, has_tls, variables, expected",
    [
        (
            None,
            False,
            {"LEASE_HTTP_ENDPOINTS": ""},
            "http://127.0.0.1:7601 http://127.0.0.1:7602 http://127.0.0.1:7603",
        ),
        (
            None,
            True,
            {"LEASEHOLD_ENDPOINTS": "a:7401, 7402,[::1]:1"},
            "https://a:7601 https://a:7602 https://[::1]:201",
        ),
        (
            None,
            True,
            {"LEASEHOLD_ENDPOINTS": "a:1", "LEASE_HTTP_ENDPOINTS": "https://b/locks/,c:1"},
            "https://b/locks https://c:1",
        ),
        (None, False, {"LEASEHOLD_ENDPOINTS": "a,[::1]"}, "http://a:7601 http://[::1]:7601"),
        (["d:1", "http://d:1/"], False, {"LEASE_HTTP_ENDPOINTS": "b:1"}, "http://d:1"),
    ],
)
def test_endpoints(argument, has_tls, variables, expected):
    assert " ".join(map(str, find_endpoints(argument, has_tls, variables))) == expected


@pytest.mark.parametrize("addresses", ["node:", "a:65400", "http://a:7401"])
def test_wrong_addresses_are_refused(addresses):
    with pytest.raises(ValueError):
        find_endpoints(None, False, {"LEASEHOLD_ENDPOINTS": addresses})


def test_tls_folder_excludes_an_endpoint_without_tls():
    with pytest.raises(ValueError, match="not encrypted"):
        find_endpoints("https://a:1,HTTP://b:1", True, {})


def test_argument_takes_precedence_and_an_empty_variable_is_missing():
    assert find_identity_files("/a", None, {"LEASEHOLD_TLS": "/b", "LEASEHOLD_CREDENTIAL_FILE": ""}) == ("/a", None)


def test_secret_given_as_a_path_is_not_repeated():
    secret = "leasehold_" + "x" * 43
    with pytest.raises(ValueError, match="save it in a file") as failure:
        find_identity_files(None, None, {"LEASEHOLD_CREDENTIAL_FILE": secret + "\n"})
    assert secret not in str(failure.value)

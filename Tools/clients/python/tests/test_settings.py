"""The cluster and the credentials in the environment."""

import json
import pathlib

import pytest

from leasehold._settings import find_endpoints, find_identity_files

VECTORS = json.loads((pathlib.Path(__file__).parents[2] / "endpoints.json").read_text())


def urls(argument, variable, has_tls=False):
    try:
        return ",".join(map(str, find_endpoints(argument, has_tls, {"LEASEHOLD_ENDPOINTS": variable})))
    except ValueError as error:
        assert "secret" not in str(error)
        return None


@pytest.mark.parametrize("text, expected", [(vector["list"], vector["http"]) for vector in VECTORS])
def test_endpoints_match_the_vectors_of_all_libraries(text, expected):
    assert urls(None, text) == urls(text, "other") == urls(text.split(","), "other") == expected


def test_default_is_the_development_cluster():
    assert urls(None, "", has_tls=True) == "https://127.0.0.1:7601,https://127.0.0.1:7602,https://127.0.0.1:7603"


def test_unknown_variable_excludes_only_the_default():
    variables = {"LEASEHOLD_SUPPORT": "a", "LEASEHOLD_ENDPOINT": "a", "LEASEHOLD_ENDPOINTS": ""}
    with pytest.raises(ValueError, match="^unknown variable LEASEHOLD_ENDPOINT, and LEASEHOLD_ENDPOINTS is not set"):
        find_endpoints(None, False, variables)
    assert find_endpoints("a", False, variables)
    assert find_endpoints(None, False, {**variables, "LEASEHOLD_ENDPOINTS": "a"})


def test_known_and_empty_variables_allow_the_default():
    names = "TLS CREDENTIAL_FILE OPENSSL SERVE_DATA PORT PORT_7401_TCP SERVICE_HOST HTTP_SERVICE_PORT".split()
    assert find_endpoints(
        None, False, {"LEASEHOLD": "a", "LEASEHOLD_X": "", **{f"LEASEHOLD_{name}": "a" for name in names}}
    )


def test_client_has_at_most_32_endpoints():
    names = [f"n{number}" for number in range(33)]
    assert len(find_endpoints(names[:32], False, {})) == 32
    with pytest.raises(ValueError, match="at most 32"):
        find_endpoints(names, False, {})


def test_endpoint_counts_once():
    assert urls("a,a:7401:7601", "") == "http://a:7601"


def test_tls_folder_excludes_an_endpoint_without_tls():
    with pytest.raises(ValueError, match="not encrypted"):
        find_endpoints("https://a:1,HTTP://b:1", True, {})


def test_argument_takes_precedence_and_an_empty_variable_is_missing():
    assert find_identity_files("/a", None, {"LEASEHOLD_TLS": "/b", "LEASEHOLD_CREDENTIAL_FILE": ""}) == ("/a", None)


def test_secret_given_as_a_path_is_not_repeated():
    secret = "leasehold_" + "x" * 43
    with pytest.raises(ValueError, match="save it in a file") as failure:
        find_identity_files(None, None, {"LEASEHOLD_CREDENTIAL_FILE": f'"{secret}"\n'})
    assert secret not in str(failure.value)

"""The wrong clients for the causes of errors, and for warnings."""

from harness.wrong_client import WrongClient

CAUSES, REQUESTS = "_core/causes.py", "_core/requests.py"
TABLE = "rule24_errors_name_their_causes"
STANDBY = "rule09_standby_warns_and_waits_behind_a_proxy_that_starts"
CERTIFICATE = "rule20_client_warns_before_its_certificate_expires"

WRONG_CLIENTS_FOR_CAUSES = [
    WrongClient("rule09_waits_silently", STANDBY, "a warning of", [("_core/claims.py", 'if error.code != "held":', "if False:")]),
    WrongClient("rule09_warns_at_each_failure", STANDBY, "repeats its warning", [(CAUSES, "10.0, 60.0", "0.0, 0.0")]),
    WrongClient(
        "rule19_ignores_a_mistyped_variable",
        TABLE,
        "a mistyped variable: ",
        [("_settings.py", "        _refuse_unknown_variables(variables)", "        pass")],
    ),
    WrongClient(
        "rule20_ignores_the_warning_of_a_node",
        CERTIFICATE,
        "a warning about the expiration",
        [(REQUESTS, '"leasehold-warning"', '"warning"')],
    ),
    WrongClient(
        "rule20_logs_each_warning_of_a_node", CERTIFICATE, "repeats the warning", [(REQUESTS, "now + _WARNING_INTERVAL", "now")]
    ),
    WrongClient(
        "rule24_reports_the_least_telling_failure",
        TABLE,
        "dead endpoints and no majority: the code is unreachable",
        [(CAUSES, "error = max(errors, key=rank)", "error = min(errors, key=rank)")],
    ),
    WrongClient(
        "rule24_takes_one_refusal_for_all",
        TABLE,
        "dead endpoints and a node that needs TLS: the code is tls_required",
        [(CAUSES, 'error.error_class in ("final", "access") and', "False and")],
    ),
    WrongClient(
        "rule24_takes_another_version_for_a_proxy",
        TABLE,
        "another version: the code is unreachable",
        [(REQUESTS, 'and version != "1":', "and False:")],
    ),
]

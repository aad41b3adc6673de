"""The wrong clients for the added time of a revocation."""

from harness.wrong_client import WrongClient

ADDED_TIME = "_core/added_time.py"

WRONG_CLIENTS_FOR_ADDED_TIME = [
    WrongClient(
        "rule03_adds_no_time",
        "rule03_revoked_work_finishes_and_saves_within_the_added_time",
        "the work was interrupted",
        [(ADDED_TIME, "added_time < _min_added_time(claim.options.ttl)", "True")],
    ),
    WrongClient(
        "rule03_takes_the_drift_for_added_time",
        "rule03_revocation_without_a_grace_adds_no_time_to_a_long_ttl",
        "the revocation has added time",
        [(ADDED_TIME, "1.0 + 0.02 * ttl", "1.0")],
    ),
    WrongClient(
        "rule03_adds_too_much_time",
        "rule03_revoked_work_ends_before_the_next_holder_starts",
        "the work has no time to return after its loss",
        [(ADDED_TIME, "now + added_time", "now + remaining")],
    ),
    WrongClient(
        "rule03_trusts_the_added_time_in_an_outage",
        "rule03_holder_that_is_cut_off_in_the_added_time_stops_within_its_ttl",
        "the work has gone on without an answer of the cluster",
        [(ADDED_TIME, "min(remaining, claim.options.ttl)", "min(remaining, 4 * claim.options.ttl)")],
    ),
    WrongClient(
        "rule03_stops_renewing_in_the_added_time",
        "rule03_revocation_at_once_ends_the_added_time",
        "the client has not kept renewing",
        [
            (
                "_core/claims.py",
                "return self._schedule_renewal(claim, tenure, now)",
                "tenure.extend(now + 10, now); return self._schedule(claim, math.inf, now)",
            )
        ],
    ),
]

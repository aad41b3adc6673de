"""The wrong clients for the times and the limits of waiters in rule 9."""

from harness.wrong_client import WrongClient

CLAIMS = "_core/claims.py"
SHORT_TTL = (CLAIMS, 'body["waiting_ttl_ms"] = round(WAITING_TTL * 1000)', 'body["ttl"] = "15s"')

WRONG_CLIENTS_FOR_WAITERS = [
    WrongClient(
        "rule09_gives_a_short_wait_the_whole_timeout",
        "rule09_short_wait_is_short_in_an_outage",
        "the wait of 0.2 s took",
        [(CLAIMS, "max(claim.give_up_at - now, MAX_SILENCE)", "math.inf")],
        case="connected",
    ),
    WrongClient(
        "rule09_waits_with_its_full_ttl",
        "rule09_dead_waiter_costs_at_most_15_seconds",
        "the start of the live waiter",
        [(CLAIMS, 'body["waiting_ttl_ms"] = round(WAITING_TTL * 1000)', "pass")],
        case="hold",
    ),
    WrongClient(
        "rule09_renews_a_waiter_by_its_full_ttl",
        "rule09_waiter_with_a_long_ttl_keeps_its_place",
        "the start of the first waiter",
        [(CLAIMS, "started_at + claim.hold / 10", "started_at + options.ttl / 3")],
    ),
    WrongClient(
        "rule09_starts_with_the_ttl_of_a_waiter",
        "rule09_work_of_a_waiter_starts_with_the_full_ttl",
        "the work has started with the TTL of a waiter",
        [SHORT_TTL, (CLAIMS, "valid_until - now > needed", "valid_until > now")],
        case="waiting",
    ),
    WrongClient(
        "rule09_takes_a_grant_for_a_full_ttl",
        "rule09_validity_after_a_wait_ends_before_the_deadline",
        "the validity exceeds the deadline",
        [SHORT_TTL, ("_core/claim.py", "min(status.valid_for, claim.options.ttl)", "0.9 * claim.options.ttl")],
        case="waiting",
    ),
    WrongClient(
        "rule09_polls_for_every_grant",
        "rule09_each_of_64_waiters_learns_of_its_grant_at_once",
        "a grant takes",
        [(CLAIMS, "MAX_POLLING_WAITERS = 64", "MAX_POLLING_WAITERS = 0")],
    ),
    WrongClient(
        "rule09_renews_further_waiters_rarely",
        "rule09_further_waiters_learn_of_a_grant_within_3_seconds",
        "a grant takes",
        [(CLAIMS, "else now + claim.hold / 3", "else now + 12")],
    ),
    WrongClient(
        "rule09_has_a_connection_for_each_waiter",
        "rule09_waiters_use_at_most_160_connections",
        "the waiters use",
        [(CLAIMS, "MAX_POLLING_WAITERS = 64", "MAX_POLLING_WAITERS = 500")],
        case="500",
    ),
]

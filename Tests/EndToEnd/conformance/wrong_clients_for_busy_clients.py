"""Planted bugs in the search for the leader."""

from harness.wrong_client import WrongClient

SEARCH = "_core/leader_search.py"

WRONG_CLIENTS_FOR_BUSY_CLIENTS = [
    WrongClient(
        "rule22_counts_every_client_as_busy",
        "rule22_quiet_client_stays_at_its_follower",
        "a quiet client has searched",
        [
            (SEARCH, "_BUSY_INTERVAL = 0.05", "_BUSY_INTERVAL = 60.0"),
            (SEARCH, "_CREDIT = 0.5", "_CREDIT = 60.0"),
            (SEARCH, "= 1.0, 3.0", "= 1.0, 1.0"),
        ],
    ),
    WrongClient(
        "rule22_searches_every_second",
        "rule22_busy_client_searches_only_its_own_endpoints_and_only_once",
        "the client has searched",
        [(SEARCH, "_SEARCH_INTERVAL = 60.0", "_SEARCH_INTERVAL = 1.0")],
    ),
]

"""Planted bugs that show only with one name or one load balancer."""

from harness.wrong_client import WrongClient

ADDRESSES, REQUESTS = "_core/addresses.py", "_core/requests.py"
FIRST_ADDRESS = (ADDRESSES, "        return list(choice)", "        return [min(self.addresses)]")

WRONG_CLIENTS_FOR_LONE_ENDPOINTS = [
    WrongClient(
        "rule05_stays_at_the_first_address_of_a_name",
        "rule05_holder_of_one_name_leaves_a_silent_node",
        "was lost",
        [FIRST_ADDRESS],
    ),
    WrongClient(
        "rule05_repeats_its_handshakes_at_one_name",
        "rule05_one_name_loads_slow_nodes_no_more_than_a_list",
        "more than a list",
        [(REQUESTS, "= endpoint in request.suspect_endpoints", "= self._has_lone_endpoint and not is_first")],
    ),
    WrongClient(
        "rule16_watches_at_the_first_address_of_a_name",
        "rule16_watch_of_one_name_leaves_a_failed_node",
        "timeout after 40 s: the event",
        [FIRST_ADDRESS],
        case="is_cut_off",
    ),
    WrongClient(
        "rule21_takes_one_address_for_the_name",
        "rule21_one_foreign_address_of_three_attracts_no_client_while_production_has_no_leader",
        "another cluster has granted the lease",
        [(ADDRESSES, "> node_count / 2", "> 0"), ("_core/cluster.py", "self._endpoint_count // 2 + 1", "1")],
    ),
    WrongClient(
        "rule21_counts_both_families_as_nodes",
        "rule21_node_with_an_unused_ipv6_address_speaks_for_its_name",
        "timeout after 45 s: the start of the work",
        [(ADDRESSES, "> node_count / 2", "> len(self.addresses) / 2")],
    ),
    WrongClient(
        "rule22_reconnects_for_each_attempt_at_a_lone_endpoint",
        "rule22_slow_nodes_behind_a_lone_endpoint_keep_their_connections",
        "new connections",
        [(REQUESTS, "= endpoint in request.suspect_endpoints", "= not is_first")],
        case="balancer",
    ),
    WrongClient(
        "rule22_keeps_all_connections_of_a_balancer",
        "rule22_client_leaves_the_node_to_which_a_balancer_has_led_all_its_connections",
        "has failed",
        [(REQUESTS, "if status >= 500 and is_last_pool and outlasts_election:", "if False:")],
    ),
    WrongClient(
        "rule22_begins_at_the_first_address",
        "rule22_clients_of_one_name_begin_at_different_nodes",
        "all clients begin at the nodes",
        [(ADDRESSES, "self._random.shuffle(added)", "pass")],
    ),
    WrongClient(
        "rule25_does_not_race_the_families",
        "rule25_client_races_ipv4_against_silent_ipv6",
        "the grant is late",
        [("_transport.py", "_FALLBACK_DELAY = 0.25", "_FALLBACK_DELAY = 60.0")],
    ),
]

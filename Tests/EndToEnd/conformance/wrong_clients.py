"""Planted bugs in the Python library. Each breaks one rule, and one test must catch it."""

from conformance.wrong_clients_for_added_time import WRONG_CLIENTS_FOR_ADDED_TIME
from conformance.wrong_clients_for_busy_clients import WRONG_CLIENTS_FOR_BUSY_CLIENTS
from conformance.wrong_clients_for_causes import WRONG_CLIENTS_FOR_CAUSES
from conformance.wrong_clients_for_lone_endpoints import WRONG_CLIENTS_FOR_LONE_ENDPOINTS
from conformance.wrong_clients_for_waiters import WRONG_CLIENTS_FOR_WAITERS
from conformance.wrong_clients_for_work import WRONG_CLIENTS_FOR_WORK
from harness.wrong_client import WrongClient

CLAIMS, REQUESTS, RENEWALS = "_core/claims.py", "_core/requests.py", "_core/renewals.py"
CLEANUPS, MEMBERSHIP, GROUP = "_core/cleanups.py", "_core/membership.py", "_core/group.py"
CLUSTER, SURVEY = "_core/cluster.py", "_core/survey.py"
RENEWAL_DEADLINE = "min(now + max(RENEWAL_TIMEOUT, 4 * patience), valid_until)"
PAUSE = "self.random.uniform(0.5, 1.0) * min(request.silence, 0.05 * rounds)"

WRONG_CLIENTS = [
    WrongClient(
        "rule01_counts_from_the_response",
        "rule01_delayed_renewal_counts_from_its_request",
        "overlap by",
        [(CLAIMS, "extend(validity_end(claim, status, started_at)", "extend(validity_end(claim, status, now)")],
    ),
    WrongClient(
        "rule01_counts_a_grant_from_its_arrival",
        "rule01_grant_that_has_expired_on_its_way_starts_no_work",
        "the work has started under an expired lease",
        [(CLAIMS, "valid_until = validity_end(claim, status, started_at)", "valid_until = validity_end(claim, status, now)")],
    ),
    WrongClient(
        "rule02_uses_the_monotonic_clock",
        "rule02_check_fails_at_once_after_a_suspension",
        "the lease is valid after a suspension",
        [("_system.py", '"CLOCK_BOOTTIME"', '"CLOCK_MONOTONIC"')],
    ),
    WrongClient(
        "rule02_check_relies_on_the_event_loop",
        "rule02_check_reads_the_clock_after_blocking_work",
        "overlap by",
        [("_lease.py", "if ending := _ending(self._", "if ending := asyncio.current_task().cancelling() and _ending(self._")],
    ),
    WrongClient(
        "rule03_signals_no_loss",
        "rule03_loss_is_signalled_to_work_that_never_checks",
        "the interruption of the work",
        [("_runtime.py", "wake_listeners(activity)\n        self.log", "self.log")],
    ),
    WrongClient(
        "rule03_returns_the_result_after_a_loss",
        "rule03_loss_is_signalled_to_work_that_never_checks",
        "did not fail with lost",
        [("_blocks.py", "loss or self._activity.interruption", "self._activity.interruption")],
        is_short=True,
    ),
    WrongClient(
        "rule03_revives_a_lost_lease",
        "rule03_late_renewal_does_not_revive_a_lease",
        "the former holder has saved its record",
        [
            (RENEWALS, RENEWAL_DEADLINE, "now + RENEWAL_TIMEOUT"),
            (CLAIMS, "answer[0].phase in (Phase.HELD,", "answer[0].phase in (Phase.LOST, Phase.HELD,"),
            ("_core/tenure.py", "if self.ending_for_renewals(now) is None:", "self._ending.clear()\n        if True:"),
        ],
    ),
    WrongClient(
        "rule03_retries_a_refused_renewal",
        "rule03_holder_learns_why_an_administrator_has_ended_its_lease",
        "'expired_locally' == 'revoked'",
        [(CLAIMS, "elif status.error and reason:", "elif False:")],
    ),
    WrongClient(
        "rule04_renews_at_half_of_the_ttl",
        "rule04_lease_is_renewed_at_a_third_of_its_ttl",
        "s apart",
        [(CLAIMS, "ttl * 2 / 3", "ttl / 2")],
    ),
    WrongClient(
        "rule04_renews_each_lease_alone",
        "rule04_many_leases_share_their_renewals",
        "requests have renewed 400 leases",
        [(RENEWALS, "_MAX_CLAIMS = 1000", "_MAX_CLAIMS = 1")],
    ),
    WrongClient(
        "rule04_takes_a_failed_renewal_for_a_loss",
        "rule04_failed_renewal_is_no_loss",
        "was lost",
        [
            (RENEWALS, RENEWAL_DEADLINE, "now + 0.5"),
            (CLAIMS, "self._schedule(claim, now + claim.silence / 2, now)", 'self.lose(claim, "expired_locally", now)'),
        ],
    ),
    WrongClient(
        "rule04_queues_renewals_behind_other_requests",
        "rule04_renewals_do_not_queue_behind_other_requests",
        "was lost",
        [(RENEWALS, "lane=None", 'lane="calls"')],
    ),
    WrongClient(
        "rule05_renews_at_a_silent_node",
        "rule05_holder_leaves_a_silent_node",
        "was lost",
        [(RENEWALS, "silence=min(claim.silence for claim in batch)", "silence=RENEWAL_TIMEOUT")],
    ),
    WrongClient(
        "rule05_repeats_a_renewal_every_second",
        "rule05_slow_answer_causes_no_further_attempt",
        "attempts for",
        [(RENEWALS, "patience=patience", "patience=1.0")],
    ),
    WrongClient(
        "rule05_closes_sent_attempts",
        "rule05_very_slow_nodes_keep_their_connections",
        "new connections",
        [(REQUESTS, "if attempt.is_sent and now < request.open_until(attempt):", "if False:")],
    ),
    WrongClient(
        "rule05_repeats_an_open_attempt",
        "rule05_slow_node_has_one_open_attempt",
        "attempts at the slow node",
        [(REQUESTS, "if self._is_next_endpoint_awaited(request, now):", "if False:")],
    ),
    WrongClient(
        "rule05_acquires_at_a_silent_node",
        "rule05_first_request_passes_a_silent_node",
        "the grant is late",
        [(CLAIMS, "silence=min(claim.silence, seconds / 4)", "silence=6.0")],
    ),
    WrongClient(
        "rule05_has_no_budget",
        "rule05_early_attempts_have_a_budget",
        "exceed the budget",
        [("_core/early_attempts.py", "self._budget -= _COST", "pass")],
    ),
    WrongClient(
        "rule06_retries_without_backoff",
        "rule06_attempts_slow_down_in_an_outage",
        "attempts in 5 s",
        [(REQUESTS, PAUSE, "0.002")],
    ),
    WrongClient(
        "rule06_retries_with_pauses_that_do_not_grow",
        "rule06_attempts_slow_down_in_an_outage",
        "the pauses do not grow",
        [(REQUESTS, PAUSE, "self.random.uniform(0.15, 0.2)")],
    ),
    WrongClient(
        "rule06_retries_without_jitter",
        "rule06_two_clients_pause_for_different_times",
        "the pauses of two clients differ by only",
        [(REQUESTS, PAUSE, "min(request.silence, rounds)")],
    ),
    WrongClient(
        "rule06_tries_silent_nodes_without_backoff",
        "rule06_attempts_at_silent_nodes_slow_down",
        "connections in 20 s",
        [(REQUESTS, "request.silent_attempts + 2 - MAX_ATTEMPTS_IN_FLIGHT", "0")],
    ),
    WrongClient(
        "rule06_ignores_retry_after",
        "rule06_overloaded_acquire_waits_for_retry_after",
        "was repeated after",
        [(REQUESTS, 'response.fields.get("retry-after", "")', '""')],
    ),
    WrongClient(
        "rule06_lets_backoff_delay_a_renewal",
        "rule06_pauses_of_a_renewal_stay_within_a_tenth_of_the_ttl",
        "a renewal has paused for",
        [(REQUESTS, PAUSE, "5.0 if rounds else 0.0"), (REQUESTS, "min(request.next_attempt_at, now + pause)", "now + pause")],
    ),
    WrongClient(
        "rule07_logs_before_it_signals",
        "rule07_blocked_log_handler_delays_neither_renewals_nor_a_loss",
        "timeout after 10 s: the end of",
        [("_log.py", "self._messages.append((level, text, error))", "logger.log(level, text)")],
    ),
    WrongClient(
        "rule07_warns_while_all_is_well",
        "rule04_lease_is_renewed_at_a_third_of_its_ttl",
        "warnings without a fault",
        [(CLAIMS, "tenure.extend(", 'self._effects.append(Notice("renewed"))\n            tenure.extend(')],
    ),
    WrongClient(
        "rule08_gives_each_attempt_the_whole_timeout",
        "rule08_requests_to_silent_nodes_end_at_the_timeout",
        "} took ",
        [("_core/calls.py", "call.body,\n                now + timeout,", "call.body,\n                now + 3 * timeout,")],
    ),
    WrongClient(
        "rule08_has_no_timeout_after_the_first_byte",
        "rule08_timeout_covers_the_whole_response",
        "timeout after 10 s: the end of",
        [
            (
                "_transport.py",
                "response = exchange.parser.feed(data)",
                "response = exchange.parser.feed(data); exchange.attempt.read = 1",
            ),
            (
                REQUESTS,
                "elif now >= request.deadline:",
                'elif any(hasattr(attempt, "read") for attempt in request.attempts):\n'
                "            self._timers.set(request, now + 1)\n"
                "        elif now >= request.deadline:",
            ),
        ],
    ),
    WrongClient(
        "rule08_accepts_the_grant_of_another_lease",
        "rule08_damaged_response_is_retried",
        "'code': 'held'",
        [("_core/claim.py", 'answer["name"] != name or ', "")],
        case="other_lease",
    ),
    WrongClient(
        "rule09_waits_at_a_silent_node",
        "rule09_waiter_keeps_its_place_when_its_node_is_silent",
        "the waiter has lost its place",
        [(CLAIMS, "silence=claim.silence,\n                patience=", "silence=RENEWAL_TIMEOUT, patience=")],
    ),
    WrongClient(
        "rule09_candidate_gives_up_in_an_outage",
        "rule09_candidate_waits_through_outages_and_campaigns_after_a_loss",
        "has ended before its work started",
        [(CLAIMS, "return not ends_wait(", "return claim.was_accepted and not ends_wait(")],
    ),
    WrongClient(
        "rule09_names_no_holder",
        "rule09_wait_that_times_out_names_the_holder",
        "the holder is not named",
        [("_core/hold.py", "if holder is not None:", "if False:")],
    ),
    WrongClient(
        "rule10_retries_with_a_new_request_id",
        "rule10_acquire_whose_response_is_lost_gets_its_own_claim",
        "'code': 'held'",
        [(REQUESTS, "request.failures += 1", "request.failures += 1; request.sequence and self._assign_number(request)")],
        is_short=True,
    ),
    WrongClient(
        "rule10_reports_the_error_of_the_last_attempt",
        "rule10_refused_retries_leave_the_outcome_unknown",
        "'code': 'unreachable'",
        [(REQUESTS, "if request.may_take_effect:", "if False:")],
    ),
    WrongClient(
        "rule10_believes_a_proxy",
        "rule10_response_of_a_proxy_leaves_the_outcome_unknown",
        "'code': 'version_mismatch'",
        [(REQUESTS, 'get("leasehold-api", "")', 'get("leasehold-api", "1")')],
        case="json",
    ),
    WrongClient(
        "rule10_believes_the_refusal_of_a_retry",
        "rule10_error_of_a_retry_says_nothing_about_an_earlier_attempt",
        "'code': 'denied'",
        [(REQUESTS, "if _is_conclusive(error, status):", "if status < 500:")],
        case="403-denied",
    ),
    WrongClient(
        "rule11_releases_at_the_cancellation",
        "rule11_work_that_stops_slowly_after_sigterm_keeps_its_lease",
        "the next holder has started before the work had stopped",
        [
            (
                "_core/hold.py",
                "self._fail(self.interruption, now)",
                "self._fail(self.interruption, now)\n        self._close_claims(now)",
            )
        ],
        form="threads",
    ),
    WrongClient(
        "rule11_stops_renewing_at_the_cancellation",
        "rule11_work_that_stops_slowly_after_sigterm_keeps_its_lease",
        "the next holder has started before the work had stopped",
        [(CLAIMS, "in claims if claim.tenure]", "in claims if claim.tenure and not claim.context.interruption]")],
        form="threads",
    ),
    WrongClient(
        "rule11_releases_a_revoked_lease_at_once",
        "rule11_revoked_lease_is_released_when_its_work_has_stopped",
        "the next holder has not followed the end of the work",
        [(CLAIMS, "if is_first:", "if is_first:\n                    self.cleanups.release(claim, now)")],
    ),
    WrongClient(
        "rule11_releases_without_a_signal",
        "rule11_work_is_signalled_before_the_release_after_a_result_and_after_an_error",
        "'is_valid': True",
        [
            ("_core/tenure.py", "self._is_finished = True", "return self.ending(now) or ending"),
            ("_core/claims.py", 'block.\n            self.lose(claim, "expired_locally", now)', "block."),
        ],
    ),
    WrongClient(
        "rule12_keeps_the_lease_after_an_error",
        "rule12_lease_is_released_after_a_result_and_after_an_error",
        "/failing",
        [
            (
                "_blocks.py",
                "return self._end_command(self._finish_work(",
                "for claim in self._activity.claims if error else []:\n"
                "            claim.id = None\n"
                "        return self._end_command(self._finish_work(",
            )
        ],
    ),
    WrongClient(
        "rule12_stays_in_the_queue",
        "rule12_cancelled_waiter_leaves_the_queue",
        "1 holders and 0 waiters",
        [(CLEANUPS, "if claim.id is not None", "if claim.tenure is not None")],
    ),
    WrongClient(
        "rule12_cancels_no_acquire",
        "rule12_acquire_with_an_unknown_outcome_is_cancelled",
        "0 holders and 0 waiters",
        [(CLEANUPS, 'self._send("cancel", body, acquire.cluster, ttl, claim, acquire, now)', "pass")],
    ),
    WrongClient(
        "rule12_delays_the_shutdown",
        "rule12_shutdown_in_an_outage_is_not_delayed",
        "the shutdown took",
        [(CLEANUPS, "PATIENCE = 1.0", "PATIENCE = 10.0")],
    ),
    WrongClient(
        "rule12_closes_while_releases_succeed",
        "rule12_close_goes_on_while_releases_end_claims",
        "the client has given up",
        [(CLEANUPS, "self.progress_at = now", "pass")],
    ),
    WrongClient(
        "rule12_takes_refusals_for_progress",
        "rule12_refused_releases_do_not_extend_close",
        "close took",
        [(CLEANUPS, '(result.value.get("released") or result.value.get("cancelled"))', "True")],
    ),
    WrongClient(
        "rule13_sorts_by_utf16",
        "rule13_leases_are_acquired_in_the_order_of_their_bytes",
        "the client waits for the higher name without the lower one",
        [("_core/hold.py", "key=str.encode", 'key=lambda name: name.encode("utf-16-be")')],
    ),
    WrongClient(
        "rule14_passes_tokens_through_a_float",
        "rule14_numbers_above_2_to_the_53_keep_all_digits",
        "tokens have lost digits",
        [("_core/claim.py", 'int(answer["token"])', 'int(float(answer["token"]))')],
    ),
    WrongClient(
        "rule15_saves_without_a_version",
        "rule15_delayed_save_does_not_undo_a_later_one",
        "'earlier' == 'later'",
        [
            ("_core/records.py", "**write_fields(tenure.record_version)", '**write_fields(1), "If-Match": "*"'),
            # The cluster also refuses an attempt that a later request of the same instance has overtaken.
            (REQUESTS, "{self.instance.id:016x}", "{self.instance.id ^ self.sequence:016x}"),
        ],
    ),
    WrongClient(
        "rule15_gives_up_at_its_own_earlier_save",
        "rule15_holder_saves_after_a_save_with_an_unknown_outcome",
        "'code': 'version_mismatch'",
        [("_core/records.py", "_SAVE_ATTEMPTS = 3", "_SAVE_ATTEMPTS = 1")],
    ),
    WrongClient(
        "rule15_gives_up_a_save_at_the_timeout",
        "rule15_save_outlasts_an_outage_that_its_lease_survives",
        '"saved"} has failed',
        [("_core/records.py", "now + claim.options.ttl", "now + claim.options.timeout")],
    ),
    WrongClient(
        "rule16_resumes_without_its_position",
        "rule16_watch_misses_nothing_between_connections",
        "events are missing or repeated",
        [("_core/subscription.py", "after=self._position)", "after=None)")],
    ),
    WrongClient(
        "rule16_stays_at_a_silent_node",
        "rule16_watch_leaves_a_silent_node",
        "timeout after 40 s: the last event",
        [("_core/subscription.py", "self.core.requests.avoid(self._stream.endpoint)", "return")],
    ),
    WrongClient(
        "rule16_reads_only_the_first_page",
        "rule16_list_has_all_pages",
        "the list is incomplete",
        [("_core/calls.py", "if after is None:", "if True:")],
    ),
    WrongClient(
        "rule17_registers_only_once",
        "rule17_member_works_through_outages_and_returns_with_its_latest_value",
        "the return of the member with its latest value",
        [(MEMBERSHIP, "self.core.timers.set(self._register,", "self._was_registered or self.core.timers.set(self._register,")],
    ),
    WrongClient(
        "rule17_returns_with_its_first_value",
        "rule17_member_works_through_outages_and_returns_with_its_latest_value",
        "the return of the member with its latest value",
        [
            (
                MEMBERSHIP,
                "claim = Claim(self.options)",
                'self.options = vars(self).setdefault("first", self.options); claim = Claim(self.options)',
            )
        ],
    ),
    WrongClient(
        "rule18_releases_a_partition_before_its_save",
        "rule18_partitions_move_with_their_records",
        "a partition has moved without its record",
        [(GROUP, 'is given up"), now)', 'is given up"), now); self._holds[number]._close_claims(now)')],
        is_short=True,
    ),
    WrongClient(
        "rule18_moves_without_a_quiet_period",
        "rule18_workers_that_join_together_cause_one_round_of_moves",
        "a partition has moved twice",
        [("_core/worker.py", "QUIET_PERIOD = 1.0", "QUIET_PERIOD = 0.0")],
    ),
    WrongClient(
        "rule18_ends_at_a_capacity_mismatch",
        "rule18_partition_that_is_used_as_a_service_ends_no_worker",
        "the worker has ended",
        [(GROUP, ' and error.code != "capacity_mismatch"', "")],
    ),
    WrongClient(
        "rule19_uses_the_client_ports",
        "rule19_endpoints_of_the_command_line_are_enough",
        "'code': 'unreachable'",
        [("_settings.py", "_HTTP_PORT_OFFSET = 200", "_HTTP_PORT_OFFSET = 0")],
    ),
    WrongClient(
        "rule19_prefers_nodes_to_urls",
        "rule19_urls_take_precedence",
        "127.0.0.1:209",
        [("_settings.py", "dict.fromkeys(urls) or nodes", "nodes or dict.fromkeys(urls)")],
    ),
    WrongClient(
        "rule20_reads_the_credential_once",
        "rule20_holder_keeps_its_lease_when_its_credential_is_replaced",
        "was lost",
        [("_transport.py", "    def read_credential(", "    @functools.cache\n    def read_credential(")],
    ),
    WrongClient(
        "rule20_reads_the_certificate_once",
        "rule20_new_connection_uses_the_replaced_certificate",
        "a read with the new certificate",
        [("_transport.py", "    def load_context(", "    @functools.cache\n    def load_context(")],
    ),
    WrongClient(
        "rule20_forgets_the_last_good_credential",
        "rule20_unusable_credential_is_reported_once_and_replaced_later",
        "has failed",
        [("_transport.py", "if path not in self._credentials:", "if True:")],
    ),
    WrongClient(
        "rule20_warns_at_each_read",
        "rule20_unusable_credential_is_reported_once_and_replaced_later",
        "repeats the warning",
        [("_transport.py", "now + _FILE_WARNING_INTERVAL", "now")],
    ),
    WrongClient(
        "rule20_forgets_the_last_good_certificates",
        "rule20_holders_keep_their_leases_while_their_files_are_unusable",
        "a certificate without its key",
        [("_transport.py", "if folder not in self._contexts:", "if True:")],
    ),
    WrongClient(
        "rule20_trusts_any_node",
        "rule24_errors_name_their_causes",
        "a wrong CA: the code is",
        [
            (
                "_identity_files.py",
                "context.verify_flags |= 0x80000",
                "context.check_hostname, context.verify_mode = False, ssl.CERT_NONE",
            )
        ],
    ),
    WrongClient(
        "rule20_sends_the_credential_without_tls",
        "rule20_credential_is_not_sent_to_another_machine_without_tls",
        "the credential was sent without TLS",
        [("_transport.py", "elif endpoint.is_private:", "elif True:")],
    ),
    WrongClient(
        "rule20_retries_a_wrong_setting",
        "rule24_errors_name_their_causes",
        "the nodes need TLS: no end within 5 s",
        [(REQUESTS, "if self._is_hopeless(request):", "if False:")],
    ),
    WrongClient(
        "rule20_ignores_the_tls_folder",
        "rule20_tls_folder_excludes_an_endpoint_without_tls",
        "did not fail with usage",
        [("_settings.py", "has_tls and not endpoint.is_encrypted", "False")],
    ),
    WrongClient(
        "rule21_uses_any_cluster",
        "rule21_endpoint_of_another_cluster_grants_nothing",
        "another cluster has granted the lease",
        [
            (CLUSTER, "self.id = self.id or report.cluster", "self.id, self.log_time = report.cluster, report.log_time or 0"),
            (REQUESTS, "if request.cluster not in (None, self.cluster.id):", "if False:"),
            (REQUESTS, "str(request.log_time)", "str(self.cluster.log_time)"),
        ],
    ),
    WrongClient(
        "rule21_never_moves",
        "rule21_candidate_moves_to_a_reinstalled_cluster",
        "timeout after 45 s: the start of the work",
        [("_core/core.py", "if cluster.is_replaced(now) and", "if False and")],
    ),
    WrongClient(
        "rule21_ignores_its_survey",
        "rule21_endpoints_of_different_clusters_start_no_work",
        "the work has started beside another cluster",
        [(SURVEY, "self._find_obstacle(first, has_majority)", "None")],
    ),
    WrongClient(
        "rule21_asks_one_address_of_a_name",
        "rule21_addresses_of_one_name_must_belong_to_one_cluster",
        "the work has started beside another cluster",
        [(SURVEY, "[: 1 + self._spare_addresses]", "[:1]")],
        case="plain",
    ),
    WrongClient(
        "rule21_counts_a_cluster_without_a_leader",
        "rule21_cluster_without_a_leader_stops_no_work",
        "different clusters",
        [(SURVEY, "if has_majority:", "if False:")],
    ),
    WrongClient(
        "rule21_takes_silence_for_agreement",
        "rule21_stranger_grants_nothing_while_production_is_late",
        "the work has started beside another cluster",
        [(SURVEY, "_MAX_SILENCE = 2.0", "_MAX_SILENCE = 0.1")],
    ),
    WrongClient(
        "rule21_ignores_a_cluster_without_a_leader",
        "rule21_client_waits_beside_a_stranger_while_production_has_no_leader",
        "the work has started beside another cluster",
        [(SURVEY, "if has_majority:", "if True:")],
    ),
    WrongClient(
        "rule21_needs_a_majority_after_a_restore",
        "rule21_candidate_follows_a_restore_at_one_of_three_endpoints",
        "timeout after 45 s: the start of the work",
        [(CLUSTER, "1 if self._is_other_restored else ", "")],
        case="alone",
    ),
    WrongClient(
        "rule21_leaves_a_cluster_that_leads",
        "rule21_client_follows_no_restore_while_the_old_cluster_leads",
        "the client has left a cluster that has a leader",
        [(CLUSTER, "            self._other = None\n", "")],
    ),
    WrongClient(
        "rule22_keeps_the_connections_of_its_survey",
        "rule22_connections_of_the_survey_are_closed",
        "the end of the survey",
        [("_transport.py", " and not exchange.attempt.address", "")],
    ),
    WrongClient(
        "rule22_begins_at_the_first_endpoint",
        "rule22_clients_begin_at_different_nodes",
        "all clients begin at the nodes",
        [("_session.py", "random.SystemRandom().sample(endpoints, len(endpoints))", "endpoints")],
    ),
    WrongClient(
        "rule22_reconnects_after_503",
        "rule22_node_without_a_leader_keeps_its_connection",
        "connections for",
        [("_transport.py", "response.status != 401", "response.status not in (401, 503)")],
    ),
    WrongClient(
        "rule22_continues_abandoned_handshakes",
        "rule22_abandoned_handshakes_are_closed",
        "the end of the handshakes",
        [
            ("_transport.py", "if exchange.connection:\n", "if exchange.connection and exchange.connection.is_established:\n"),
            # The abandoned attempt ends when the test closes its listeners.
            (
                "_transport.py",
                "del self._exchanges[exchange.attempt]",
                "if not self._exchanges.pop(exchange.attempt, None): return",
            ),
        ],
    ),
    WrongClient(
        "rule23_accepts_any_token",
        "rule23_client_accepts_no_grant_between_a_rollback_and_the_restore",
        "the work has started under a lower token",
        [(CLAIMS, "claim.token_floor = cluster.highest_token", "claim.token_floor = 0")],
    ),
    WrongClient(
        "rule23_compares_with_the_newest_token",
        "rule23_grant_that_was_overtaken_is_no_rollback",
        "cluster_rolled_back",
        [(CLUSTER, "token <= floor", "token < self.highest_token")],
    ),
    WrongClient(
        "rule24_takes_an_answer_for_silence",
        "rule24_loss_names_a_cluster_without_a_leader",
        "another cause",
        [("_core/causes.py", 'cause = "no_leader"', 'cause = "unreachable"')],
        case="plain",
    ),
    WrongClient(
        "rule25_forgets_addresses",
        "rule25_holder_reconnects_during_a_dns_outage",
        "was lost",
        [("_transport.py", "return self._known_addresses[key]", "return self._known_addresses.pop(key)")],
        case="refused",
    ),
    WrongClient(
        "rule33_sends_no_nonce",
        "rule33_copy_does_not_get_the_grant_of_the_original",
        "the copy shares the grant",
        [(CLAIMS, '"nonce": str(random_id()),', "")],
    ),
    WrongClient(
        "rule33_draws_its_nonce_once",
        "rule33_each_acquire_has_one_nonce_of_its_own",
        "the nonces are",
        [(CLAIMS, "str(random_id())", 'vars(self).setdefault("nonce", str(random_id()))')],
    ),
    WrongClient(
        "rule33_cancels_without_the_nonce",
        "rule33_cancel_of_a_copy_spares_the_grant_of_the_original",
        "the copy has ended the grant",
        [(CLEANUPS, "if acquire.body and not", "if False and not")],
    ),
    WrongClient(
        "rule33_keeps_its_instance",
        "rule33_refused_request_id_is_replaced_with_a_new_instance",
        "the client has kept its instance",
        [(REQUESTS, "self._instances.retire(request.instance)", "pass")],
        case="key_reused",
    ),
    *WRONG_CLIENTS_FOR_ADDED_TIME,
    *WRONG_CLIENTS_FOR_BUSY_CLIENTS,
    *WRONG_CLIENTS_FOR_CAUSES,
    *WRONG_CLIENTS_FOR_LONE_ENDPOINTS,
    *WRONG_CLIENTS_FOR_WAITERS,
    *WRONG_CLIENTS_FOR_WORK,
]

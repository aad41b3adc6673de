"""The wrong clients for the rules from 26 on: errors, work and jobs."""

from harness.wrong_client import WrongClient

WRONG_CLIENTS_FOR_WORK = [
    WrongClient(
        "rule26_has_a_list_of_codes",
        "rule26_standby_asks_again_after_an_error",
        "has ended before its work started",
        [("_core/errors.py", 'answer.get("class")', '_OWN_CLASSES.get(answer["error"])')],
        case="busy",
    ),
    WrongClient(
        "rule26_ends_at_any_refused_identity",
        "rule26_refused_identity_does_not_end_a_standby_that_was_accepted",
        "the standby has ended",
        [("_core/errors.py", " and not was_accepted", "")],
    ),
    WrongClient(
        "rule27_has_one_signal",
        "rule27_work_with_a_grace_finishes_without_an_interruption",
        "the work was interrupted",
        [("_blocks.py", "if activity.options.work.grace:", "if False:")],
    ),
    WrongClient(
        "rule27_gives_a_grace_after_a_read_of_stopping",
        "rule27_work_without_a_grace_is_interrupted_at_once",
        "the stop has not interrupted the work",
        [
            (
                "_lease.py",
                "return AsyncStateEvent(self._session, self._hold, self._stopping",
                "self._hold.read = 1; return AsyncStateEvent(self._session, self._hold, self._stopping",
            ),
            ("_blocks.py", "if activity.options.work.grace:", 'if hasattr(activity, "read"):'),
        ],
        case="read",
    ),
    WrongClient(
        "rule27_ignores_the_grace",
        "rule27_grace_applies_to_work_that_never_reads_stopping",
        "the work has not had its grace",
        [("_blocks.py", "if activity.options.work.grace:", "if False:")],
    ),
    WrongClient(
        "rule27_closes_without_waiting",
        "rule27_lease_is_renewed_during_the_grace",
        "close has not waited for the work",
        [("_core/core.py", " and not activities[-1].delays_close", "")],
        form="threads",
    ),
    WrongClient(
        "rule27_fails_at_an_error_in_a_stop",
        "rule27_error_in_an_orderly_stop_is_a_warning_for_a_leader_and_the_result_of_a_block",
        "'code': 'work_failed'",
        [("_work.py", "outcome.has_failed and options.work", "options.work")],
    ),
    WrongClient(
        "rule27_accepts_every_late_save",
        "rule29_lease_is_renewed_after_close_until_the_work_returns",
        "did not fail with lost",
        [("_core/tenure.py", " and self._late_save.setdefault(None, attempt) is attempt", "")],
        case="hold",
    ),
    WrongClient(
        "rule27_ends_the_late_save_of_overdue_work",
        "rule27_save_after_the_grace_outlasts_the_second_in_which_the_work_becomes_overdue",
        "has failed",
        [("_core/claims.py", "if not claim.has_late_save:", "if True:")],
    ),
    WrongClient(
        "rule28_ends_at_the_first_error",
        "rule28_failed_leader_lets_a_standby_go_first_and_returns_with_the_committed_record",
        "has ended before its work started",
        [("_options.py", 'on_error == "stop"', "True")],
    ),
    WrongClient(
        "rule28_retries_without_backoff",
        "rule28_pauses_between_failures_grow",
        "the pauses do not grow",
        [("_core/timers.py", "failures, 0.2, 30.0", "failures, 0.2, 0.2")],
    ),
    WrongClient(
        "rule29_releases_under_hanging_work",
        "rule29_lease_of_work_without_progress_expires",
        "the lease of hanging work was released",
        [("_core/hold.py", 'lose(claim, "hung", now)', 'lose(claim, "hung", now); self._close_claims(now)')],
    ),
    WrongClient(
        "rule29_reports_a_hang_at_the_end_of_the_grace",
        "rule29_work_that_returns_at_the_end_of_its_grace_has_not_hung",
        "the work counts as hung",
        [
            (
                "_core/hold.py",
                "self.core.timers.set(self._handle_overdue_work, now + _RETURN_TIMEOUT)",
                "self._handle_overdue_work(now)",
            )
        ],
    ),
    WrongClient(
        "rule29_applies_the_loss_policy_at_once",
        "rule29_delayed_loss_policy_calls_its_function_only_for_work_that_has_not_returned",
        "the function was called early",
        [("_core/hold.py", "now + self.options.work.loss_delay", "now")],
    ),
    WrongClient(
        "rule29_takes_no_grace_for_a_hang",
        "rule29_work_without_a_grace_is_overdue_after_10_seconds_and_keeps_its_lease",
        "close has waited for",
        [("_core/hold.py", "now + _STOP_TIMEOUT", "now")],
    ),
    WrongClient(
        "rule29_stops_renewing_for_overdue_work",
        "rule29_rebalance_waits_for_overdue_work",
        "two workers have worked on one partition",
        [("_core/hold.py", "self._keep_overdue_leases(now)", "self._give_up_leases(now)")],
    ),
    WrongClient(
        "rule29_stops_renewing_when_close_returns",
        "rule29_lease_is_renewed_after_close_until_the_work_returns",
        "the lease has ended while its work was running",
        [
            (
                "_core/core.py",
                "del self._closes[ticket]",
                "del self._closes[ticket]; [self.claims.leave_to_expire(c, now) for a in self._activities for c in a.claims]",
            )
        ],
        case="lead",
    ),
    WrongClient(
        "rule29_gives_up_all_leases_at_a_loss",
        "rule29_loss_of_one_lease_does_not_end_the_renewals_of_the_others",
        "the lease has ended while its work was running",
        [("_core/hold.py", "if self.claims[0].is_left_to_expire:", "if self.loss:")],
    ),
    WrongClient(
        "rule29_forgets_the_progress_timeout_after_the_grace",
        "rule29_progress_timeout_ends_the_renewals_of_overdue_work",
        "0 holders",
        [("_core/hold.py", "self._has_grace_ended = True", "self.core.timers.discard(self._check_progress)")],
        case="hold",
    ),
    WrongClient(
        "rule29_takes_a_failing_check_for_progress",
        "rule29_check_and_save_that_fail_are_no_progress",
        "the expiration in spite of failing checks",
        [("_lease.py", "raise ending.error(self.name)", "self._record_progress(); raise ending.error(self.name)")],
    ),
    WrongClient(
        "rule29_warns_of_overdue_work_at_a_fixed_interval",
        "rule29_warning_of_overdue_work_is_repeated_at_growing_intervals",
        "the intervals of the warning are",
        [("_core/hold.py", "2 * self._warning_interval", "self._warning_interval")],
    ),
    WrongClient(
        "rule29_delays_the_function_by_default",
        "rule29_loss_policy_calls_its_function_once_although_the_work_returns_promptly",
        "the call of the function",
        [("_options.py", " if on_loss is None else 0.0", "")],
        case="revoke",
    ),
    WrongClient(
        "rule29_ignores_a_loss_at_the_release",
        "rule29_loss_policy_calls_its_function_once_although_the_work_returns_promptly",
        "the call of the function",
        [("_core/hold.py", "self._handle_loss(None, error, now)", "self.loss = error")],
        case="release",
    ),
    WrongClient(
        "rule29_delays_the_exit_by_default",
        "rule29_loss_policy_exits_before_the_call_returns_and_the_next_holder_starts",
        "the process runs beside the next holder",
        [("_options.py", " if on_loss is None else 0.0", "")],
        case="revoke-300000",
    ),
    WrongClient(
        "rule29_takes_a_stop_for_a_loss",
        "rule29_loss_policy_acts_at_a_hang_but_not_at_a_transfer_or_a_stop",
        "the function was called without a loss",
        [
            (
                "_core/hold.py",
                "self._fail(self.interruption, now)",
                'self._fail(self.interruption, now)\n        self._handle_loss(None, LeaseLostError("", "hung"), now)',
            )
        ],
    ),
    WrongClient(
        "rule30_ignores_the_roll_call",
        "rule30_newcomer_does_not_wait_for_the_regular_renewals",
        "[1, 1]",
        [("_core/group.py", "self._answer_roll_call(roll_call, now)", "pass")],
    ),
    WrongClient(
        "rule30_declines_nothing",
        "rule30_partition_that_always_fails_on_one_worker_reaches_another",
        "the move of the failing partition",
        [("_core/worker.py", "self._declined_mask |= 1 << number", "pass")],
    ),
    WrongClient(
        "rule31_counts_a_stopped_job_as_a_success",
        "rule31_job_that_was_stopped_is_no_success",
        "has ended before its work started",
        [("_blocks.py", "is_undisturbed and error is None and hold", "error is None and hold")],
        case="stopped",
    ),
    WrongClient(
        "rule31_gives_up_a_success_at_the_timeout",
        "rule31_success_outlasts_an_outage_that_its_lease_survives",
        "the success was given up while the lease was valid",
        [("_core/cleanups.py", "_MAX_SUCCESS_SECONDS = 300.0", "_MAX_SUCCESS_SECONDS = 0.0")],
    ),
    WrongClient(
        "rule31_gives_up_a_success_silently",
        "rule31_success_that_cannot_be_recorded_is_logged_before_the_call_returns",
        "the call has returned without one warning",
        [("_core/hold.py", "if self.has_given_up_success or not self.has_unconfirmed_success:", "if True:")],
    ),
    WrongClient(
        "rule31_ignores_the_zone",
        "rule31_occurrence_follows_the_calendar_of_its_zone",
        "in [",
        [("_options.py", "_find_zone(zone))", "_find_zone(None))")],
    ),
    WrongClient(
        "rule31_ignores_the_firing_time",
        "rule31_occurrence_is_named_by_the_latest_firing",
        "the occurrence for",
        [("_options.py", "    if at is None:", "    if True:")],
    ),
    WrongClient(
        "rule31_tolerates_an_early_start_only_with_a_firing_time",
        "rule31_scheduler_may_fire_early_without_a_firing_time",
        "an early run has taken the previous occurrence",
        [("_core/occurrence.py", "local.timestamp() + tolerance(seconds)", "local.timestamp()")],
    ),
    WrongClient(
        "rule31_accepts_a_long_period_without_a_firing_time",
        "rule31_period_above_an_hour_needs_a_firing_time_and_a_zone",
        "did not fail with usage",
        [("_options.py", "period > HOUR and at is None", "False")],
    ),
    WrongClient(
        "rule31_takes_est_for_a_region",
        "rule31_zone_that_ignores_daylight_saving_time_is_refused",
        "did not fail with usage",
        [("_options.py", 'key = check_text(name, "zone")', 'key = {"EST": "America/Panama"}.get(name, name)')],
    ),
    WrongClient(
        "rule31_accepts_a_firing_time_without_a_period",
        "rule31_invalid_firing_time_is_refused",
        "did not fail with usage",
        [("_options.py", " or at is not None", "")],
    ),
    WrongClient(
        "rule31_repeats_the_time_until_the_next_run",
        "rule31_each_attempt_states_the_time_that_is_left",
        "the attempts have repeated an old number",
        [("_core/requests.py", "request.next_run_at - now", "request.next_run_at - min(request.first_attempt_at, now)")],
    ),
    WrongClient(
        "rule32_releases_an_acquired_lease_at_close",
        "rule32_close_leaves_an_acquired_lease_usable_until_its_release",
        "close has ended the lease",
        [("_core/hold.py", "if releases_acquired or not self.tenures:", "if True:")],
    ),
    WrongClient(
        "rule32_renews_an_acquired_lease_after_close",
        "rule32_close_ends_the_renewals_of_an_acquired_lease",
        "0 holders",
        [("_core/hold.py", "True\n        self.core.claims.leave_to_expire(claim, now)", "True")],
    ),
    WrongClient(
        "rule32_signals_after_the_transfer",
        "rule32_lease_is_unusable_before_its_transfer_is_sent",
        "the lease is usable during its transfer",
        [("_core/hold.py", "self.core.claims.begin_transfer(claim, tenure, now)", "pass")],
    ),
]

# Each alert is silent for 20 healthy minutes, and fires after them. Run: promtool test rules alerts-test.yml
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'leasehold_problems{job="leasehold", instance="1", code="clock_wrong"}', values: 0x19 1x20}
      - {series: 'leasehold_problems{job="leasehold", instance="2", code="clock_wrong"}', values: 0x19 1x20}
      - {series: 'leasehold_problems{job="leasehold", instance="1", code="no_quorum"}', values: 1x40}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdProblem, exp_alerts: []}]
    promql_expr_test:
      - expr: count by (code) (ALERTS{alertname="LeaseholdProblem", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: '{code="clock_wrong"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_problems{job="leasehold", code="overloaded"}', values: 0x19 1x20}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdOverloaded, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdOverloaded", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'up{job="leasehold-leaderless"}', values: 1x40}
      - {series: 'leasehold_raft_is_leader{job="leasehold-leaderless"}', values: 1x19 0x20}
      - {series: 'up{job="leasehold-full"}', values: 1x40}
      - {series: 'leasehold_raft_is_leader{job="leasehold-full"}', values: 1x40}
      - {series: 'leasehold_problems{job="leasehold-full", code="not_granting"}', values: 0x19 1x20}
      - {series: 'up{job="leasehold-restored"}', values: 1x40}
      - {series: 'leasehold_raft_is_leader{job="leasehold-restored"}', values: 1x40}
      - {series: 'leasehold_problems{job="leasehold-restored", code="quarantine"}', values: 0x19 1x20}
      - {series: 'up{job="leasehold-without-pods"}', values: 1x19 stale}
      - {series: 'leasehold_raft_is_leader{job="leasehold-without-pods"}', values: 1x19 stale}
      # A follower that is cut off is no outage.
      - {series: 'up{job="leasehold", instance="1"}', values: 1x40}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x40}
      - {series: 'leasehold_problems{job="leasehold", instance="2", code="no_quorum"}', values: 1x40}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdOutage, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdOutage", alertstate="firing", severity="critical"})
        eval_time: 22m
        exp_samples: [{labels: "{}", value: 4}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x40}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="2"}', values: 0x19 1x20}
      # In a correct restore, an old node without a leader reports the problem until it joins.
      - {series: 'leasehold_problems{job="leasehold", instance="2", code="restore_conflict"}', values: 1x40}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdTwoClusters, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdTwoClusters", alertstate="firing", severity="critical"})
        eval_time: 22m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'up{job="leasehold"}', values: 1x40}
      - {series: 'leasehold_raft_term{job="leasehold"}', values: 2x19 stale}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdNodeDown, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_raft_commit_index{job="leasehold"}', values: 0+100x40}
      - {series: 'leasehold_raft_applied_index{job="leasehold"}', values: 0+100x19 1900x20}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdNodeBehind, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdNodeBehind", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_raft_leader_changes_total{job="leasehold"}', values: 1x9 2+1x4 6x4 7+1x20}
      - {series: 'leasehold_voters{job="leasehold"}', values: 5x40}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdFrequentLeaderChanges, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdFrequentLeaderChanges", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_journal_sync_seconds_bucket{job="leasehold", le="0.1"}', values: 0+60x19 1140x20}
      - {series: 'leasehold_journal_sync_seconds_bucket{job="leasehold", le="0.25"}', values: 0+60x40}
      - {series: 'leasehold_journal_sync_seconds_bucket{job="leasehold", le="+Inf"}', values: 0+60x40}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdSlowDisk, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdSlowDisk", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_disk_free_bytes{job="leasehold"}', values: 9000000000x19 900000000x20}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdDiskAlmostFull, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdDiskAlmostFull", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_renewal_margin_seconds_bucket{job="leasehold", le="0.25"}', values: 0x19 0+6x20}
      - {series: 'leasehold_renewal_margin_seconds_bucket{job="leasehold", le="10.0"}', values: 0+60x40}
      - {series: 'leasehold_renewal_margin_seconds_bucket{job="leasehold", le="+Inf"}', values: 0+60x40}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdLateRenewals, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdLateRenewals", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_refusals_total{job="leasehold", code="overloaded"}', values: 0x19 0+5x20}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdLimitReached, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdLimitReached", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_state_bytes{job="leasehold"}', values: 79x19 81x20}
      - {series: 'leasehold_state_limit_bytes{job="leasehold"}', values: 100x40}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdStateNearlyFull, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdStateNearlyFull", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_identity_state_bytes{job="leasehold", identity="client/a"}', values: 39x19 41x20}
      - {series: 'leasehold_state_limit_bytes{job="leasehold"}', values: 100x40}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdShareNearlyFull, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdShareNearlyFull", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'process_resident_memory_bytes{job="leasehold"}', values: 74x19 76x20}
      - {series: 'leasehold_memory_limit_bytes{job="leasehold"}', values: 100x40}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdMemoryHigh, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdMemoryHigh", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_future_claims_total{job="leasehold"}', values: 1x90}
    alert_rule_test: [{eval_time: 70m, alertname: LeaseholdClaimFromFuture, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdClaimFromFuture", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      # The next machine repairs the first failure after three minutes. Node 2 is cut off, and has missed that.
      # The second failure stays, also after node 3 has become the leader.
      - {series: 'leasehold_jobs_alerting{job="leasehold", instance="1", state="failing"}', values: 0x4 1x2 0x11 1x20}
      - {series: 'leasehold_jobs_alerting{job="leasehold", instance="2", state="failing"}', values: 0x4 1x35}
      - {series: 'leasehold_jobs_alerting{job="leasehold", instance="3", state="failing"}', values: 0x4 1x2 0x11 1x20}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x22 0x17}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="2"}', values: 0x40}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="3"}', values: 0x22 1x17}
    alert_rule_test:
      - {eval_time: 7m, alertname: LeaseholdJobsFailing, exp_alerts: []}
      - {eval_time: 19m, alertname: LeaseholdJobsFailing, exp_alerts: []}
      - eval_time: 25m
        alertname: LeaseholdJobsFailing
        exp_alerts:
          - exp_labels: {job: leasehold, severity: warning}
            exp_annotations:
              summary: "Scheduled jobs with a failure that no run has repaired: 1."
              description: "Run leasehold job list --wide for the job, the occurrence and the reason. Remove the cause, and run the job's usual command again."
  - interval: 1m
    input_series:
      # Node 2 is cut off, and has missed the last success.
      - {series: 'leasehold_jobs_alerting{job="leasehold", instance="1", state="overdue"}', values: 0x19 2x20}
      - {series: 'leasehold_jobs_alerting{job="leasehold", instance="2", state="overdue"}', values: 1x40}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x40}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="2"}', values: 0x40}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdJobsOverdue, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdJobsOverdue", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      # Node 2 is cut off, and has not seen the last request.
      - {series: 'leasehold_jobs_alerting{job="leasehold", instance="1", state="missed"}', values: 0x9 1x10}
      - {series: 'leasehold_jobs_alerting{job="leasehold", instance="2", state="missed"}', values: 3x20}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x20}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="2"}', values: 0x20}
    alert_rule_test: [{eval_time: 9m, alertname: LeaseholdJobsMissed, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdJobsMissed", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      # A move, then a broken machine that tries again, then a partition that nobody takes.
      - {series: 'leasehold_partitions_unowned{job="leasehold", instance="1"}', values: 0 4 0x38 1x20}
      - {series: 'leasehold_partitions_declined{job="leasehold", instance="1"}', values: 0x14 4x2 0 4x2 0 4x5 0x32}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x60}
    alert_rule_test:
      - {eval_time: 14m, alertname: LeaseholdPartitionsFailing, exp_alerts: []}
      - {eval_time: 35m, alertname: LeaseholdPartitionsFailing, exp_alerts: []}
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdPartitionsFailing", alertstate="firing"})
        eval_time: 27m
        exp_samples: [{labels: "{}", value: 1}]
      - expr: count(ALERTS{alertname="LeaseholdPartitionsFailing", alertstate="firing"})
        eval_time: 55m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      # Five years, and one day.
      - {series: 'leasehold_certificate_expiration_timestamp_seconds{job="leasehold", folder="tls"}', values: 2593200x40}
      - {series: 'leasehold_certificate_lifetime_seconds{job="leasehold", folder="tls"}', values: 157680000x40}
      - {series: 'leasehold_certificate_expiration_timestamp_seconds{job="leasehold", folder="http-tls"}', values: 22800x40}
      - {series: 'leasehold_certificate_lifetime_seconds{job="leasehold", folder="http-tls"}', values: 86400x40}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdCertificateExpires, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdCertificateExpires", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 2}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_certificate_invalid{job="leasehold", folder="tls"}', values: 0x19 1x20}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdCertificateRejected, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdCertificateRejected", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      # Node 1 saves a backup every ten minutes. Node 2 stops after its first one, and node 3 never saves one.
      - {series: 'leasehold_backup_last_success_timestamp_seconds{instance="1"}', values: 60x10 660x9 1260x9 1860x9}
      - {series: 'leasehold_backup_last_success_timestamp_seconds{instance="2"}', values: 60x40}
      - {series: 'leasehold_backup_interval_seconds{instance="1"}', values: 600x40}
      - {series: 'leasehold_backup_interval_seconds{instance="2"}', values: 600x40}
      - {series: 'leasehold_backup_last_success_timestamp_seconds{instance="3"}', values: 0x40}
      - {series: 'leasehold_backup_interval_seconds{instance="3"}', values: 600x40}
      - {series: 'process_start_time_seconds{instance="3"}', values: 120x40}
    alert_rule_test: [{eval_time: 36m, alertname: LeaseholdBackupOld, exp_alerts: []}]
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="LeaseholdBackupOld", alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{instance="2"}', value: 1}, {labels: '{instance="3"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_problems{job="leasehold", code="client_auth_expires"}', values: 0x19 1 0x20}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdClientAuthExpires, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdClientAuthExpires", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      # Node 1 fails once, and node 2 at every retry.
      - {series: 'leasehold_backup_failures_total{instance="1"}', values: 0 1x44}
      - {series: 'leasehold_backup_failures_total{instance="2"}', values: 0 1x14 2x14 3x14}
    alert_rule_test: [{eval_time: 30m, alertname: LeaseholdBackupFails, exp_alerts: []}]
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="LeaseholdBackupFails", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: '{instance="2"}', value: 1}]
  - interval: 1m
    input_series:
      # A follower is cut off from four connected voters. That does not count.
      - {series: 'leasehold_raft_is_leader{job="healthy", instance="1"}', values: 1x40}
      - {series: 'leasehold_nodes_declared{job="healthy", instance="1"}', values: 4x40}
      - {series: 'leasehold_failures_tolerated{job="healthy", instance="1"}', values: 1x40}
      - {series: 'leasehold_raft_is_leader{job="healthy", instance="2"}', values: 0x40}
      - {series: 'leasehold_nodes_declared{job="healthy", instance="2"}', values: 5x40}
      - {series: 'leasehold_failures_tolerated{job="healthy", instance="2"}', values: 0x40}
      # Two more nodes are declared, and never vote.
      - {series: 'leasehold_raft_is_leader{job="growing"}', values: 1x40}
      - {series: 'leasehold_nodes_declared{job="growing"}', values: 3x19 5x20}
      - {series: 'leasehold_voters{job="growing"}', values: 3x40}
      - {series: 'leasehold_failures_tolerated{job="growing"}', values: 1x40}
      # A cluster that reports no list loses a voter.
      - {series: 'leasehold_raft_is_leader{job="explicit"}', values: 1x40}
      - {series: 'leasehold_voters{job="explicit"}', values: 3x40}
      - {series: 'leasehold_failures_tolerated{job="explicit"}', values: 1x19 0x20}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdLowFailureTolerance, exp_alerts: []}]
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="LeaseholdLowFailureTolerance", alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: '{job="growing"}', value: 1}, {labels: '{job="explicit"}', value: 1}]
  - interval: 1m
    input_series:
      # The first change ends in time. The second outlasts a leader change. Node 3 was removed, and waits.
      - {series: 'leasehold_automation_pending{job="leasehold", instance="1"}', values: 1x9 0x9 1x20}
      - {series: 'leasehold_automation_pending{job="leasehold", instance="2"}', values: 1x9 0x9 1x20}
      - {series: 'leasehold_automation_pending{job="leasehold", instance="3"}', values: 1x40}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x29 0x10}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="2"}', values: 0x29 1x10}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="3"}', values: 0x40}
    alert_rule_test: [{eval_time: 19m, alertname: LeaseholdAutomationPending, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdAutomationPending", alertstate="firing"})
        eval_time: 36m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      - {series: 'leasehold_automation_paused{job="leasehold"}', values: 0x19 1x70}
      - {series: 'leasehold_raft_is_leader{job="leasehold"}', values: 1x90}
    alert_rule_test: [{eval_time: 79m, alertname: LeaseholdAutomationPaused, exp_alerts: []}]
    promql_expr_test:
      - expr: count(ALERTS{alertname="LeaseholdAutomationPaused", alertstate="firing"})
        eval_time: 85m
        exp_samples: [{labels: "{}", value: 1}]
  - interval: 1m
    input_series:
      # Each job alerts once, and the counts alert only for a job that the scrape does not select.
      - {series: 'up{job="leasehold", instance="1"}', values: 1x90}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x90}
      - {series: 'leasehold_job_failing{job="names@leasehold", instance="1", name="a"}', values: 1x30}
      - {series: 'leasehold_job_failing{job="names@leasehold", instance="2", name="a"}', values: 1x30}
      - {series: 'leasehold_job_failing{job="names@leasehold", instance="1", name="b"}', values: 0x9 1x20}
      - {series: 'leasehold_jobs_alerting{job="leasehold", instance="1", state="failing"}', values: 1x9 2x9 3x10}
      - {series: 'leasehold_job_missed{job="names@leasehold", instance="1", name="c"}', values: 0x9 1x20}
      - {series: 'leasehold_job_missed{job="names@leasehold", instance="2", name="c"}', values: 0x9 1x20}
      - {series: 'leasehold_jobs_alerting{job="leasehold", instance="1", state="missed"}', values: 0x9 1x20}
      - {series: 'leasehold_job_overdue{job="names@leasehold", instance="1", name="c"}', values: 0x11 1x18}
      - {series: 'leasehold_job_overdue{job="names@leasehold", instance="1", name="d"}', values: 0x19 1x10}
      - {series: 'leasehold_jobs_alerting{job="leasehold", instance="1", state="overdue"}', values: 0x19 1x10}
    promql_expr_test:
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="LeaseholdJobFailing", job="leasehold", name="a"}', value: 1}
          - {labels: '{alertname="LeaseholdJobMissed", job="leasehold", name="c"}', value: 1}
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 26m
        exp_samples:
          - {labels: '{alertname="LeaseholdJobFailing", job="leasehold", name="a"}', value: 1}
          - {labels: '{alertname="LeaseholdJobFailing", job="leasehold", name="b"}', value: 1}
          - {labels: '{alertname="LeaseholdJobMissed", job="leasehold", name="c"}', value: 1}
          - {labels: '{alertname="LeaseholdJobOverdue", job="leasehold", name="d"}', value: 1}
          - {labels: '{alertname="LeaseholdJobsFailing", job="leasehold"}', value: 1}
  # In the next five tests, two clusters have the same jobs, but only one of them has a scrape by name.
  - interval: 1m
    input_series:
      # A job looks missed for two evaluations during a failover. Later it is missed.
      - {series: 'leasehold_raft_is_leader{job="leasehold"}', values: 1x40}
      - {series: 'leasehold_jobs_alerting{job="leasehold", state="missed"}', values: 0 1 1 0x6 1x10}
      - {series: 'leasehold_raft_is_leader{job="leasehold-unnamed"}', values: 1x40}
      - {series: 'leasehold_jobs_alerting{job="leasehold-unnamed", state="missed"}', values: 0 1 1 0x6 1x10}
      - {series: 'leasehold_job_missed{job="names@leasehold", name="a"}', values: 0 1 1 0x6 1x10}
    promql_expr_test:
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 3m
        exp_samples: []
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 11m
        exp_samples: []
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="LeaseholdJobMissed", job="leasehold", name="a"}', value: 1}
          - {labels: '{alertname="LeaseholdJobsMissed", job="leasehold-unnamed"}', value: 1}
  - interval: 1m
    input_series:
      # A pause ends at minute 20. The run of "waiting" then succeeds in three minutes, whereas that of "lost" is gone.
      - {series: 'leasehold_raft_is_leader{job="leasehold"}', values: 1x40}
      - {series: 'leasehold_jobs_alerting{job="leasehold", state="missed"}', values: 0x19 1x20}
      - {series: 'leasehold_jobs_alerting{job="leasehold", state="overdue"}', values: 0x19 1x2 0x17}
      - {series: 'leasehold_jobs_alerting{job="leasehold", state="failing"}', values: 0x19 1x20}
      - {series: 'leasehold_raft_is_leader{job="leasehold-unnamed"}', values: 1x40}
      - {series: 'leasehold_jobs_alerting{job="leasehold-unnamed", state="missed"}', values: 0x19 1x20}
      - {series: 'leasehold_jobs_alerting{job="leasehold-unnamed", state="overdue"}', values: 0x19 1x2 0x17}
      - {series: 'leasehold_jobs_alerting{job="leasehold-unnamed", state="failing"}', values: 0x19 1x20}
      - {series: 'leasehold_job_paused{job="names@leasehold", name="waiting"}', values: 1x19 0x20}
      - {series: 'leasehold_job_overdue{job="names@leasehold", name="waiting"}', values: 0x4 1x17 0x17}
      - {series: 'leasehold_job_running_seconds{job="names@leasehold", name="waiting"}', values: _x20 0 60 120 stale}
      - {series: 'leasehold_job_paused{job="names@leasehold", name="lost"}', values: 1x19 0x20}
      - {series: 'leasehold_job_missed{job="names@leasehold", name="lost"}', values: 0x4 1x35}
      - {series: 'leasehold_job_overdue{job="names@leasehold", name="lost"}', values: 0x9 1x30}
      - {series: 'leasehold_job_paused{job="names@leasehold", name="broken"}', values: 1x19 0x20}
      - {series: 'leasehold_job_failing{job="names@leasehold", name="broken"}', values: 1x40}
    promql_expr_test:
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 19m
        exp_samples: []
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 21m
        exp_samples: []
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 24m
        exp_samples:
          - {labels: '{alertname="LeaseholdJobMissed", job="leasehold", name="lost"}', value: 1}
          - {labels: '{alertname="LeaseholdJobsMissed", job="leasehold-unnamed"}', value: 1}
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="LeaseholdJobMissed", job="leasehold", name="lost"}', value: 1}
          - {labels: '{alertname="LeaseholdJobsMissed", job="leasehold-unnamed"}', value: 1}
          - {labels: '{alertname="LeaseholdJobFailing", job="leasehold", name="broken"}', value: 1}
          - {labels: '{alertname="LeaseholdJobsFailing", job="leasehold-unnamed"}', value: 1}
  - interval: 1m
    input_series:
      # A job that keeps failing becomes overdue too.
      - {series: 'leasehold_raft_is_leader{job="leasehold"}', values: 1x40}
      - {series: 'leasehold_jobs_alerting{job="leasehold", state="failing"}', values: 1x20}
      - {series: 'leasehold_jobs_alerting{job="leasehold", state="overdue"}', values: 0x20}
      - {series: 'leasehold_raft_is_leader{job="leasehold-unnamed"}', values: 1x40}
      - {series: 'leasehold_jobs_alerting{job="leasehold-unnamed", state="failing"}', values: 1x20}
      - {series: 'leasehold_jobs_alerting{job="leasehold-unnamed", state="overdue"}', values: 0x20}
      - {series: 'leasehold_job_failing{job="names@leasehold", name="a"}', values: 1x20}
      - {series: 'leasehold_job_overdue{job="names@leasehold", name="a"}', values: 0 1x19}
    promql_expr_test:
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="LeaseholdJobFailing", job="leasehold", name="a"}', value: 1}
          - {labels: '{alertname="LeaseholdJobsFailing", job="leasehold-unnamed"}', value: 1}
  - interval: 1m
    input_series:
      # A run hangs, and a pause begins while its alert is pending. In the pause, it does not matter that the job is failing too.
      - {series: 'leasehold_raft_is_leader{job="leasehold"}', values: 1x40}
      - {series: 'leasehold_jobs_alerting{job="leasehold", state="overdue"}', values: 0x4 1x15}
      - {series: 'leasehold_jobs_alerting{job="leasehold", state="failing"}', values: 0x20}
      - {series: 'leasehold_raft_is_leader{job="leasehold-unnamed"}', values: 1x40}
      - {series: 'leasehold_jobs_alerting{job="leasehold-unnamed", state="overdue"}', values: 0x4 1x15}
      - {series: 'leasehold_jobs_alerting{job="leasehold-unnamed", state="failing"}', values: 0x20}
      - {series: 'leasehold_job_overdue{job="names@leasehold", name="a"}', values: 0x4 1x15}
      - {series: 'leasehold_job_running_seconds{job="names@leasehold", name="a"}', values: 0x5 60+60x14}
      - {series: 'leasehold_job_paused{job="names@leasehold", name="a"}', values: 0x6 1x13}
      - {series: 'leasehold_job_failing{job="names@leasehold", name="a"}', values: 0x11 1x8}
    promql_expr_test:
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="LeaseholdJobOverdue", job="leasehold", name="a"}', value: 1}
          - {labels: '{alertname="LeaseholdJobsOverdue", job="leasehold-unnamed"}', value: 1}
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="LeaseholdJobOverdue", job="leasehold", name="a"}', value: 1}
          - {labels: '{alertname="LeaseholdJobsOverdue", job="leasehold-unnamed"}', value: 1}
  - interval: 1m
    input_series:
      # The cluster grants nothing until minute 10, and the timers begin after that.
      - {series: 'leasehold_raft_is_leader{job="leasehold"}', values: 1x40}
      - {series: 'up{job="leasehold"}', values: 1x40}
      - {series: 'leasehold_problems{job="leasehold", code="quarantine"}', values: 1x9 0x10}
      - {series: 'leasehold_jobs_alerting{job="leasehold", state="missed"}', values: 0x2 1x17}
      - {series: 'leasehold_raft_is_leader{job="leasehold-unnamed"}', values: 1x40}
      - {series: 'up{job="leasehold-unnamed"}', values: 1x40}
      - {series: 'leasehold_problems{job="leasehold-unnamed", code="quarantine"}', values: 1x9 0x10}
      - {series: 'leasehold_jobs_alerting{job="leasehold-unnamed", state="missed"}', values: 0x2 1x17}
      - {series: 'leasehold_job_missed{job="names@leasehold", name="a"}', values: 0x2 1x17}
    promql_expr_test:
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 11m
        exp_samples: []
      - expr: count by (alertname, job, name) (ALERTS{alertname=~".*Job.*", alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="LeaseholdJobMissed", job="leasehold", name="a"}', value: 1}
          - {labels: '{alertname="LeaseholdJobsMissed", job="leasehold-unnamed"}', value: 1}
  - interval: 1m
    input_series:
      # A deployment and one failure alert nobody. A pause silences a lease that has stopped.
      - {series: 'up{job="leasehold", instance="1"}', values: 1x90}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x90}
      - {series: 'leasehold_lease_holders{job="names@leasehold", instance="1", name="a"}', values: 1 0 1x7 0x20}
      - {series: 'leasehold_lease_holders{job="names@leasehold", instance="2", name="a"}', values: 1 0 1x7 0x20}
      - {series: 'leasehold_lease_recent_failures{job="names@leasehold", instance="1", name="a"}', values: 1x9 3x20}
      - {series: 'leasehold_lease_recent_failures{job="names@leasehold", instance="2", name="a"}', values: 1x9 3x20}
      - {series: 'leasehold_lease_paused{job="names@leasehold", instance="1", name="a"}', values: 0x19 1x10}
      - {series: 'leasehold_lease_paused{job="names@leasehold", instance="2", name="a"}', values: 0x19 1x10}
    promql_expr_test:
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="LeaseholdHoldersFailing", job="leasehold", name="a"}', value: 1}
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="LeaseholdHoldersFailing", job="leasehold", name="a"}', value: 1}
          - {labels: '{alertname="LeaseholdNoHolder", job="leasehold", name="a"}', value: 1}
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 21m
        exp_samples: []
  - interval: 1m
    input_series:
      # A rebalance, then a crashing consumer, then a pause. Another group has no workers.
      - {series: 'up{job="leasehold", instance="1"}', values: 1x90}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x90}
      - {series: 'leasehold_group_partitions_unowned{job="names@leasehold", instance="1", name="a"}', values: 0 4 0x7 1x14 0x20}
      - {series: 'leasehold_group_partitions_unowned{job="names@leasehold", instance="2", name="a"}', values: 0 4 0x7 1x14 0x20}
      - {series: 'leasehold_group_partitions_paused{job="names@leasehold", instance="1", name="a"}', values: 0x24 4x20}
      - {series: 'leasehold_group_partitions_paused{job="names@leasehold", instance="2", name="a"}', values: 0x24 4x20}
      - {series: 'leasehold_group_recent_failures{job="names@leasehold", instance="1", name="a"}', values: 0x9 3x14 0x20}
      - {series: 'leasehold_group_recent_failures{job="names@leasehold", instance="2", name="a"}', values: 0x9 3x14 0x20}
      - {series: 'leasehold_group_paused{job="names@leasehold", instance="1", name="a"}', values: 0x24 1x20}
      - {series: 'leasehold_group_paused{job="names@leasehold", instance="2", name="a"}', values: 0x24 1x20}
      - {series: 'leasehold_group_partitions{job="names@leasehold", instance="1", name="b"}', values: 8x19 0x25}
      - {series: 'leasehold_partitions_unowned{job="leasehold", instance="1"}', values: 0 4 0x7 1x14 4x20}
      - {series: 'leasehold_partitions_declined{job="leasehold", instance="1"}', values: 0x14 1x30}
      - {series: 'leasehold_group_partitions_declined{job="names@leasehold", instance="1", name="a"}', values: 0x14 1x30}
    promql_expr_test:
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="LeaseholdGroupUnowned", job="leasehold", name="a"}', value: 1}
          - {labels: '{alertname="LeaseholdGroupFailing", job="leasehold", name="a"}', value: 1}
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 23m
        exp_samples:
          - {labels: '{alertname="LeaseholdGroupFailing", job="leasehold", name="a"}', value: 1}
          - {labels: '{alertname="LeaseholdGroupUnowned", job="leasehold", name="b"}', value: 1}
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="LeaseholdGroupUnowned", job="leasehold", name="b"}', value: 1}
  - interval: 1m
    input_series:
      # The scrape is cut short, and selects nothing. Then it is refused, and then the cluster is down.
      - {series: 'up{job="leasehold", instance="1"}', values: 1x90}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x19 stale}
      - {series: 'up{job="names@leasehold", instance="1"}', values: 1x9 0x20}
      - {series: 'up{job="names@leasehold", instance="2"}', values: 1x9 0x20}
      - {series: 'leasehold_scrape_truncated{job="names@leasehold", instance="1"}', values: 1x9 stale}
      - {series: 'leasehold_scrape_truncated{job="names@leasehold", instance="2"}', values: 1x9 stale}
      - {series: 'leasehold_prefix_jobs{job="names@leasehold", instance="1", prefix="a/"}', values: 0x9 stale}
      - {series: 'leasehold_prefix_jobs{job="names@leasehold", instance="2", prefix="a/"}', values: 0x9 stale}
    promql_expr_test:
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="LeaseholdScrapeTruncated", job="leasehold"}', value: 1}
          - {labels: '{alertname="LeaseholdPrefixEmpty", job="leasehold"}', value: 1}
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="LeaseholdScrapeFails", job="leasehold"}', value: 1}
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - {labels: '{alertname="LeaseholdOutage", job="leasehold"}', value: 1}
  - interval: 1m
    input_series:
      # A restored cluster answers reads in its quarantine, but grants nothing.
      - {series: 'up{job="leasehold", instance="1"}', values: 1x90}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x90}
      - {series: 'leasehold_lease_holders{job="names@leasehold", instance="1", name="a"}', values: 0x10}
      - {series: 'leasehold_lease_holders{job="names@leasehold", instance="2", name="a"}', values: 0x10}
      - {series: 'leasehold_problems{job="leasehold", instance="1", code="quarantine"}', values: 1x10}
    promql_expr_test:
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="LeaseholdOutage", job="leasehold"}', value: 1}
  - interval: 1m
    input_series:
      # A pause is forgotten.
      - {series: 'up{job="leasehold", instance="1"}', values: 1x90}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x90}
      - {series: 'leasehold_long_pauses{job="leasehold", instance="1"}', values: 1x70}
    promql_expr_test:
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 59m
        exp_samples: []
      - expr: count by (alertname, job, name) (ALERTS{alertname!="LeaseholdNodeDown", alertstate="firing"})
        eval_time: 61m
        exp_samples:
          - {labels: '{alertname="LeaseholdLongPause", job="leasehold"}', value: 1}
  - interval: 1m
    input_series:
      # Every third scrape fails, and its job begins like that of a cluster. The history keeps a failure for two minutes.
      - {series: 'up{job="leasehold", instance="1"}', values: 1x12}
      - {series: 'leasehold_raft_term{job="leasehold", instance="1"}', values: 1x12}
      - {series: 'leasehold_raft_is_leader{job="leasehold", instance="1"}', values: 1x12}
      - {series: 'up{job="leasehold-names@leasehold", instance="1"}', values: 1 1 0 1 1 0 1 1 0 1 1 0}
      - {series: 'leasehold_scrape_truncated{job="leasehold-names@leasehold", instance="1"}', values: 0 0 stale 0 0 stale 0 0 stale 0 0 stale}
      - {series: 'leasehold_lease_holders{job="leasehold-names@leasehold", instance="1", name="a"}', values: 0 0 stale 0 0 stale 0 0 stale 0 0 stale}
      - {series: 'leasehold_lease_recent_failures{job="names@leasehold", instance="1", name="b"}', values: 0 0 1 1 0 1 1 0 1 1 0 0}
    promql_expr_test:
      - expr: count by (alertname, job, name) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="LeaseholdNoHolder", job="leasehold", name="a"}', value: 1}
          - {labels: '{alertname="LeaseholdHoldersFailing", job="leasehold", name="b"}', value: 1}

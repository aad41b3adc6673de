# Alert rules for Prometheus. They expect one job for the nodes of each cluster, with a name that begins with "leasehold".
# A scrape by name has a job such as names@leasehold, which ends with that of its cluster.
# LeaseholdOutage replaces the alerts of jobs and all alerts by name while it fires.
# Grafana Mimir accepts at most 20 rules in a group. Only the rules of one group are evaluated in sequence, so each recording rule
# is in the group of the rules that use it, and precedes them.
groups:
  - name: leasehold
    rules:
      # Only a leader that grants prevents this alert. A job stays known for an hour after its last target has vanished.
      - alert: LeaseholdOutage
        expr: >-
          max by (job) (max_over_time(up{job=~"leasehold[^@]*"}[1h])) unless max by (job) (leasehold_raft_is_leader == 1
          unless ignoring (code) leasehold_problems{code=~"no_quorum|not_granting|quarantine"} > 0)
          or absent(up{job=~"leasehold[^@]*"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The cluster grants no new leases, or Prometheus cannot scrape its leader."
          description: "leasehold status names the cause, such as a lost majority, full or hung disks, expired certificates or a quarantine."
      # A correct restore has no second leader. Scrapes around an election can show two leaders too, so the rule also needs the problem.
      - alert: LeaseholdTwoClusters
        expr: >-
          count by (job) (leasehold_raft_is_leader == 1) > 1
          and max by (job) (leasehold_problems{code="restore_conflict"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "A restored cluster runs beside another cluster, so new clients fail with wrong_cluster."
          description: "Run leasehold status for each node, and follow 'If the restore was a mistake' in the manual."
      - alert: LeaseholdNodeDown
        expr: up{job=~"leasehold[^@]*"} unless leasehold_raft_term
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is down or stuck, or Prometheus cannot scrape it."
          description: "Read its log and start it. leasehold status shows how many more failures the cluster tolerates."
      # The other codes have alerts of their own. Nodes that reboot in turn would look like one lasting node_unreachable.
      - alert: LeaseholdProblem
        expr: >-
          max by (job, code) (leasehold_problems{code!~"no_quorum|not_granting|quarantine|node_unreachable",
          code!~"automation_waiting|certificate_.*|client_auth_expires|backup_failed|state_full|overloaded"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has the problem {{ $labels.code }}."
          description: "leasehold status names the node, the cause and the next step."
      - alert: LeaseholdOverloaded
        expr: max by (job) (leasehold_problems{code="overloaded"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A node or a gateway lacks CPU time for its clients."
          description: "leasehold status names the node, and the work that it cannot keep up with. Give it more CPU, or use longer TTLs. Restart no node meanwhile."
      # The next three use the view of the leader. Without one, LeaseholdOutage fires.
      - alert: LeaseholdLowFailureTolerance
        expr: >-
          max by (job) (leasehold_failures_tolerated and leasehold_raft_is_leader == 1)
          < max by (job) (floor(((leasehold_nodes_declared or leasehold_voters) - 1) / 2) and leasehold_raft_is_leader == 1)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The cluster tolerates {{ $value }} failures, which is fewer than its size allows."
          description: "Run leasehold status, and start or reconnect the missing voters. Restart no other node meanwhile."
      - alert: LeaseholdAutomationPending
        expr: max by (job) (leasehold_automation_pending and leasehold_raft_is_leader == 1) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has differed from the declared nodes for 15 minutes."
          description: "leasehold status says what the leader waits for."
      - alert: LeaseholdAutomationPaused
        expr: max by (job) (leasehold_automation_paused and leasehold_raft_is_leader == 1) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The automation is paused, so a node that loses its disk is not replaced."
          description: "When the maintenance is over, run leasehold settings set automation on."
      - alert: LeaseholdNodeBehind
        expr: leasehold_raft_applied_index < on (job) group_left max by (job) (leasehold_raft_commit_index offset 2m)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is more than two minutes behind."
          description: "leasehold status names the cause."
      - alert: LeaseholdFrequentLeaderChanges
        # A rolling restart can change the leader once for each voter.
        expr: max by (job) (increase(leasehold_raft_leader_changes_total[15m])) > 2 * max by (job) (leasehold_voters) + 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The leader changes again and again."
          description: "Look for disk_slow in the logs, and for overloaded machines."
      - alert: LeaseholdSlowDisk
        expr: histogram_quantile(0.99, rate(leasehold_journal_sync_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 1 % of the syncs at {{ $labels.instance }} take more than 100 ms."
          description: "Give the node a faster disk, or a disk of its own."
      - alert: LeaseholdDiskAlmostFull
        expr: leasehold_disk_free_bytes < 1024 * 1024 * 1024
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has less than 1 GiB of free disk space."
          description: "Free some space. New leases are refused when a majority has none."
      - alert: LeaseholdLateRenewals
        expr: histogram_quantile(0.01, sum by (job, le) (rate(leasehold_renewal_margin_seconds_bucket[5m]))) < 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 1 % of the renewals arrive in the last 250 ms."
          description: "Leases are about to be lost. Raise their TTL, or find what delays clients or commits."
      - alert: LeaseholdLimitReached
        expr: sum by (job, code) (rate(leasehold_refusals_total{code=~"overloaded|disk_low|quota_exceeded|state_full"}[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Requests are refused with {{ $labels.code }}."
          description: "leasehold status names full disks and a full state. Otherwise see leasehold quota list, leasehold settings list, and leasehold_throttled_total for the identity."
      - alert: LeaseholdStateNearlyFull
        expr: max by (job) (leasehold_state_bytes / leasehold_state_limit_bytes) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The state has reached {{ $value | humanizePercentage }} of its limit."
          description: "At 100 %, new leases are refused. Find the leak with leasehold list, or add memory and raise the setting state-bytes."
      - alert: LeaseholdShareNearlyFull
        expr: max by (job, identity) (2 * leasehold_identity_state_bytes / ignoring (identity) group_left leasehold_state_limit_bytes) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.identity }} uses {{ $value | humanizePercentage }} of its half of the state."
          description: "At 100 %, its new leases are refused. Find the leak with leasehold list, or add memory and raise the setting state-bytes."
      - alert: LeaseholdMemoryHigh
        expr: process_resident_memory_bytes / leasehold_memory_limit_bytes > 0.75
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory."
          description: "A snapshot or a backup may not fit. Raise the memory limit. If the state has shrunk, restart the node to free memory."
      - alert: LeaseholdClaimFromFuture
        expr: leasehold_future_claims_total > 0 unless leasehold_future_claims_total == leasehold_future_claims_total offset 1h
        labels: {severity: warning}
        annotations:
          summary: "A client of {{ $labels.instance }} renews a claim that the cluster has not granted yet."
          description: "If volumes were restored from snapshots, run leasehold backup restore. Otherwise a client sends wrong IDs."
      - alert: LeaseholdLongPause
        expr: max by (job) (leasehold_long_pauses and leasehold_raft_is_leader == 1) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Pauses without an end, or with more than a day left: {{ $value }}."
          description: "leasehold status shows their prefixes, authors and notes. End a forgotten pause with leasehold resume PREFIX."
  - name: leasehold-certificates-and-backups
    rules:
      - alert: LeaseholdCertificateExpires
        expr: >-
          leasehold_certificate_expiration_timestamp_seconds - time()
          < clamp_max(leasehold_certificate_lifetime_seconds / 4, 30 * 86400)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The certificate in --{{ $labels.folder }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: "Run leasehold cert renew and copy the directory to the node, or check the tool that renews it."
      - alert: LeaseholdClientAuthExpires
        # A scheduled job connects only briefly.
        expr: max by (job) (max_over_time(leasehold_problems{code="client_auth_expires"}[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "In the last hour, a client has connected with a certificate or credential that will soon end."
          description: "leasehold status and the log event client_auth_expires name it. Renew the certificate, or create a credential, before the client loses its leases."
      - alert: LeaseholdCertificateRejected
        expr: leasehold_certificate_invalid == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not use the new files in --{{ $labels.folder }}."
          description: "Do not restart it. leasehold status and the log event certificate_invalid show the reason."
      - alert: LeaseholdBackupOld
        expr: >-
          time() - (leasehold_backup_last_success_timestamp_seconds > 0 or process_start_time_seconds)
          > 2 * leasehold_backup_interval_seconds
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has saved no backup for two intervals."
          description: "Look for backup_failed in its log, and check that the volume of --backup-dir responds."
      - alert: LeaseholdBackupFails
        expr: increase(leasehold_backup_failures_total[20m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Backups at {{ $labels.instance }} fail again and again."
          description: "The log event backup_failed shows the reason."
  - name: leasehold-jobs
    rules:
      # Every node answers a scrape by name. These rules keep one series for each name, under the job of its cluster.
      # They bridge scrapes that fail at all nodes, which would otherwise restart the timers of the alerts.
      - record: leasehold:job_missed
        expr: >-
          max by (job, name) (label_replace(leasehold_job_missed
          or (last_over_time(leasehold_job_missed[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - record: leasehold:job_overdue
        expr: >-
          max by (job, name) (label_replace(leasehold_job_overdue
          or (last_over_time(leasehold_job_overdue[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - record: leasehold:job_failing
        expr: >-
          max by (job, name) (label_replace(leasehold_job_failing
          or (last_over_time(leasehold_job_failing[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - record: leasehold:job_paused
        expr: >-
          max by (job, name) (label_replace(leasehold_job_paused
          or (last_over_time(leasehold_job_paused[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - record: leasehold:job_running_seconds
        expr: >-
          max by (job, name) (label_replace(leasehold_job_running_seconds
          or (last_over_time(leasehold_job_running_seconds[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      # These three must select the same jobs as the gauge leasehold_jobs_alerting, because the alerts without names subtract them.
      - record: leasehold:job_alerting
        expr: leasehold:job_missed > 0 unless leasehold:job_paused > 0
        labels: {state: missed}
      # A job does not count as failing while the first retry of its failure runs, however long that takes.
      - record: leasehold:job_alerting
        expr: leasehold:job_failing > 0 unless leasehold:job_paused > 0
        labels: {state: failing}
      # A pause does not explain why a run hangs, so it silences only jobs that are not running.
      - record: leasehold:job_alerting
        expr: >-
          leasehold:job_overdue > 0 unless leasehold:job_missed > 0
          unless ignoring (state) leasehold:job_alerting{state="failing"}
          unless (leasehold:job_paused > 0 unless leasehold:job_running_seconds)
        labels: {state: overdue}
      # The delay outlasts a failover, and lets waiting runs start after an outage or a pause.
      - alert: LeaseholdJobMissed
        expr: >-
          max by (job, name) (leasehold:job_alerting{state="missed"})
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "No machine has started the latest run of the job {{ $labels.name }}."
          description: "If the schedule has changed, do not run the job, but follow 'Change a schedule' in the manual. Otherwise check the scheduler and its mail, and run the job's usual command, unless its work was done before a restore. Only if the job is retired, run leasehold job forget {{ $labels.name }}."
      - alert: LeaseholdJobOverdue
        expr: >-
          max by (job, name) (leasehold:job_alerting{state="overdue"})
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The job {{ $labels.name }} has not succeeded for a period and a quarter."
          description: "leasehold job list {{ $labels.name }} --wide shows whether a run hangs. If none is running, check the scheduler. If the schedule has changed, follow 'Change a schedule' in the manual."
      - alert: LeaseholdJobFailing
        expr: >-
          max by (job, name) (leasehold:job_alerting{state="failing"})
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The job {{ $labels.name }} has a failure that no run has repaired."
          description: "leasehold job list {{ $labels.name }} --wide shows the occurrence and the reason. Remove the cause, and run the job's usual command again."
      # The next three leave out the jobs that a scrape by name has alerts for.
      - alert: LeaseholdJobsMissed
        expr: >-
          max by (job) (leasehold_jobs_alerting{state="missed"} and ignoring (state) leasehold_raft_is_leader == 1)
          - (count by (job) (leasehold:job_alerting{state="missed"}) or 0 * max by (job) (leasehold_jobs_alerting)) > 0
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Scheduled jobs whose latest run no machine has started: {{ $value }}."
          description: "Find the job with leasehold job list. If the schedule has changed, do not run the job, but follow 'Change a schedule' in the manual. Otherwise check the scheduler and its mail, and run the job's usual command, unless its work was done before a restore. Only if the job is retired, run leasehold job forget."
      - alert: LeaseholdJobsOverdue
        expr: >-
          max by (job) (leasehold_jobs_alerting{state="overdue"} and ignoring (state) leasehold_raft_is_leader == 1)
          - (count by (job) (leasehold:job_alerting{state="overdue"}) or 0 * max by (job) (leasehold_jobs_alerting)) > 0
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Scheduled jobs without a success for a period and a quarter: {{ $value }}."
          description: "leasehold job list --wide shows the job, and whether a run hangs. If none is running, check the scheduler. If the schedule has changed, follow 'Change a schedule' in the manual."
      - alert: LeaseholdJobsFailing
        expr: >-
          max by (job) (leasehold_jobs_alerting{state="failing"} and ignoring (state) leasehold_raft_is_leader == 1)
          - (count by (job) (leasehold:job_alerting{state="failing"}) or 0 * max by (job) (leasehold_jobs_alerting)) > 0
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Scheduled jobs with a failure that no run has repaired: {{ $value }}."
          description: "Run leasehold job list --wide for the job, the occurrence and the reason. Remove the cause, and run the job's usual command again."
  - name: leasehold-leases-and-partitions
    rules:
      # These rules work like those of the jobs above.
      - record: leasehold:lease_holders
        expr: >-
          max by (job, name) (label_replace(leasehold_lease_holders
          or (last_over_time(leasehold_lease_holders[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - record: leasehold:lease_paused
        expr: >-
          max by (job, name) (label_replace(leasehold_lease_paused
          or (last_over_time(leasehold_lease_paused[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - record: leasehold:lease_recent_failures
        expr: >-
          max by (job, name) (label_replace(leasehold_lease_recent_failures
          or (last_over_time(leasehold_lease_recent_failures[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - record: leasehold:group_partitions
        expr: >-
          max by (job, name) (label_replace(leasehold_group_partitions
          or (last_over_time(leasehold_group_partitions[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - record: leasehold:group_partitions_unowned
        expr: >-
          max by (job, name) (label_replace(leasehold_group_partitions_unowned
          or (last_over_time(leasehold_group_partitions_unowned[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - record: leasehold:group_partitions_paused
        expr: >-
          max by (job, name) (label_replace(leasehold_group_partitions_paused
          or (last_over_time(leasehold_group_partitions_paused[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - record: leasehold:group_partitions_declined
        expr: >-
          max by (job, name) (label_replace(leasehold_group_partitions_declined
          or (last_over_time(leasehold_group_partitions_declined[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - record: leasehold:group_paused
        expr: >-
          max by (job, name) (label_replace(leasehold_group_paused
          or (last_over_time(leasehold_group_paused[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - record: leasehold:group_recent_failures
        expr: >-
          max by (job, name) (label_replace(leasehold_group_recent_failures
          or (last_over_time(leasehold_group_recent_failures[3m]) unless on (job) leasehold_scrape_truncated), "job", "$1", "job", ".*@(.*)"))
      - alert: LeaseholdNoHolder
        expr: >-
          leasehold:lease_holders == 0 unless leasehold:lease_paused > 0
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The lease or service {{ $labels.name }} has no holder."
          description: "leasehold history {{ $labels.name }} shows the last holders, and why they ended. Start their program, or read its log."
      # A busy cluster drops tenures from its history within minutes, so this also adds up the rises of the gauge.
      - alert: LeaseholdHoldersFailing
        expr: >-
          (leasehold:lease_recent_failures >= 3
          or sum_over_time(clamp_min(leasehold:lease_recent_failures - leasehold:lease_recent_failures offset 1m, 0)[9m:1m]) >= 3)
          unless leasehold:lease_paused > 0
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} holders of {{ $labels.name }} have failed or expired in ten minutes."
          description: "leasehold history {{ $labels.name }} shows their machines and reasons."
      # A declined partition has no owner between its retries, and is left to the next alert.
      - alert: LeaseholdGroupUnowned
        expr: >-
          (leasehold:group_partitions_unowned > 0 or leasehold:group_partitions == 0) unless leasehold:group_paused > 0
          unless leasehold:group_partitions_declined > 0
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.name }} has partitions without an owner."
          description: "leasehold partitions {{ $labels.name }} shows the partitions and workers. Start the workers, or read their logs."
      - alert: LeaseholdGroupFailing
        expr: >-
          (leasehold:group_recent_failures >= 3 or max_over_time(leasehold:group_partitions_declined[2m]) > 0)
          unless leasehold:group_paused > 0
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        labels: {severity: warning}
        annotations:
          summary: "The work of a partition of {{ $labels.name }} hangs, or has failed or expired three times in ten minutes."
          description: "leasehold partitions {{ $labels.name }} shows failing partitions, and leasehold history {{ $labels.name }}/NUMBER shows the reasons."
      # This leaves out the groups that a scrape by name has alerts for.
      - alert: LeaseholdPartitionsFailing
        # A decline ends for a few seconds when its worker tries again.
        expr: >-
          max by (job) (leasehold_partitions_unowned + max_over_time(leasehold_partitions_declined[2m])
          and leasehold_raft_is_leader == 1)
          - (sum by (job) (leasehold:group_partitions_unowned + leasehold:group_partitions_paused
          + max_over_time(leasehold:group_partitions_declined[2m])) or 0 * max by (job) (leasehold_partitions_unowned)) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Partitions have no owner, or their work keeps failing."
          description: "Find the group on the live page, run leasehold partitions, and read the logs of the workers. leasehold status shows whether the group is paused."
  - name: leasehold-scrapes
    rules:
      # A job stays known for an hour after its last target has vanished.
      - alert: LeaseholdScrapeFails
        expr: >-
          label_replace(label_replace(
          max by (job) (max_over_time(up{job=~".*@leasehold.*"}[1h])) unless max by (job) (leasehold_scrape_truncated),
          "scrape", "$1", "job", "(.*)"), "job", "$1", "job", ".*@(.*)")
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The scrape {{ $labels.scrape }} fails at all nodes, so its names raise no alerts."
          description: "Request its URL with curl to read the error. Its identity needs the permission read for every name and prefix."
      - alert: LeaseholdScrapeTruncated
        expr: >-
          label_replace(label_replace(max by (job) (leasehold_scrape_truncated) > 0,
          "scrape", "$1", "job", "(.*)"), "job", "$1", "job", ".*@(.*)")
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The scrape {{ $labels.scrape }} leaves out jobs or partitions, because it selects too many."
          description: "Divide its prefixes and groups among several scrapes."
      - alert: LeaseholdPrefixEmpty
        expr: >-
          max by (job, prefix) (label_replace(leasehold_prefix_jobs, "job", "$1", "job", ".*@(.*)")) == 0
          unless on (job) ALERTS{alertname="LeaseholdOutage", alertstate="firing"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The prefix '{{ $labels.prefix }}' selects no job."
          description: "Compare it with the names in leasehold job list. A job is known only after its first request."

# Made by 'suanpan cluster generate monitoring' for Suanpan <%version%> and cluster <%cluster%>.
# <%! The comment above each alert goes into docs/reference/metrics.md. %>
groups:
  - name: suanpan-service-level
    rules:
      # The share of the last scrape interval in which a shard could decide payments. A replica that is cut off knows
      # less than the others, so the highest share counts. A shard whose nodes are all down has 0.
      - record: shard:suanpan_available:ratio
        expr: "max by (cluster, shard) (irate(suanpan_shard_available_seconds_total[2m]) /
          (irate(suanpan_shard_available_seconds_total[2m]) + irate(suanpan_shard_unavailable_seconds_total[2m]) > 0)
          and suanpan_shard_available_seconds_total) or 0 * group by (cluster, shard)
          (last_over_time(suanpan_shard_available_seconds_total[5m]) or shard:suanpan_available:ratio and on (cluster)
          up) unless on (cluster, shard) suanpan_shard_available_seconds_total"
      # Uptime: that share of the time, averaged over the shards.
      - record: cluster:suanpan_uptime:ratio
        expr: "avg by (cluster) (shard:suanpan_available:ratio)"
      # Availability: the share of the payments that were served, of those that reached a leader. A decline is served.
      - record: cluster:suanpan_served:ratio
        expr: "clamp_min(1 - sum by (cluster) (rate(suanpan_shard_failed_payments_total[1m])) / (sum by (cluster)
          (rate(suanpan_decisions_total{outcome!~'reserved|noted|notReserved|notFailed'}[1m]) or
          rate(suanpan_shard_failed_payments_total{cause='refused'}[1m])) > 0), 0)"
      # The lower of both. No node can count the payments that reach no leader, so the time stands for those.
      - record: cluster:suanpan_service_level:ratio
        expr: "cluster:suanpan_served:ratio < cluster:suanpan_uptime:ratio or cluster:suanpan_uptime:ratio"
  - name: suanpan
    rules:
      # a ledger's sums do not match: a bug
      - alert: SuanpanLedgerImbalance
        expr: "suanpan_ledger_imbalance_minor_units != 0"
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "On node {{ $labels.node }}, available {{ $labels.currency }} liquidity contradicts the ledger."
          remedy: "Keep the data of all nodes, report a bug, and recompute all payments: suanpan audit<%dir%>"
          runbook: "docs/reference/metrics.md#alerts"
      # two replicas have different ledgers
      - alert: SuanpanReplicaStateMismatch
        expr: "increase(suanpan_state_hash_mismatches_total[1h]) > 0"
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} and another node have different ledgers of the same shard."
          remedy: "Keep the data of all nodes, and find out which one is wrong: suanpan audit<%dir%>"
          runbook: "docs/reference/metrics.md#alerts"
      # replicas have different committed entries
      - alert: SuanpanHistoryForked
        expr: "min by (cluster, shard, halted) (suanpan_fork_index)"
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} forks on node {{ $labels.halted }} at entry {{ printf `%.0f` $value }}."
          remedy: "Acknowledged payments may be lost. Keep all data, and list both sides: suanpan audit<%dir%>"
          runbook: "docs/operating/disasters.md#a-shard-has-two-histories"
      # a merge has found an id twice: a bug
      - alert: SuanpanIdDecidedTwice
        expr: "increase(suanpan_ids_decided_twice_total[1h]) > 0"
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} has found two decisions of one id. A payment may be paid twice."
          remedy: "Keep the data of all nodes, and find the payment: suanpan audit<%dir%>"
          runbook: "docs/operating/runbook.md#an-id-was-decided-twice"
      # no running replica of a shard is whole
      - alert: SuanpanRunsMissing
        expr: "min by (cluster, shard) (suanpan_shard_missing_run_records unless suanpan_shard_learner == 1) > 0"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "All running replicas of shard {{ $labels.shard }} lack sorted runs, so some requests are refused."
          remedy: "Start the stopped nodes, or restore the files from a backup."
          runbook: "docs/operating/runbook.md#a-disk-is-damaged"
      # a credit stream has halted
      - alert: SuanpanCreditsHalted
        expr: "max by (cluster, shard) (suanpan_shard_halted_streams) > 0"
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "A credit stream of shard {{ $labels.shard }} has halted. Some creditors are not credited."
          remedy: "If disks were copied back from old images: suanpan admin recover --copied-back<%dir%>"
          runbook: "docs/operating/runbook.md#credits-between-shards-have-stopped"
      # more than 8 windows are unsettled
      - alert: SuanpanSettlementBacklog
        expr: "max by (cluster) (suanpan_open_window) - max by (cluster) (suanpan_settled_window) - 1 > 8"
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} settlement windows are unsettled."
          remedy: "Settle them: suanpan settle<%dir%>"
          runbook: "docs/operating/runbook.md#a-window-does-not-settle"
      # a window waits, and none is settled
      - alert: SuanpanSettlementStalled
        expr: "max by (cluster) (suanpan_open_window) - max by (cluster) (suanpan_settled_window) > 1 unless max by
          (cluster) (suanpan_settled_window) > max by (cluster) (suanpan_settled_window offset 5m)"
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A window has waited for its settlement for an hour, and none was settled."
          remedy: "Settle it, or see why that fails: suanpan settle<%dir%>"
          runbook: "docs/operating/runbook.md#a-window-does-not-settle"
      # a window lacks credits
      - alert: SuanpanWindowNotClosing
        expr: "group by (cluster, shard) (suanpan_shard_blocked{reason='windowNotClosing'})"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} cannot close a settlement window, because credits are missing."
          remedy: "See whose credits are missing: suanpan window<%dir%>"
          runbook: "docs/operating/runbook.md#a-window-does-not-settle"
      # credits are not confirmed
      - alert: SuanpanCreditsDelayed
        expr: "group by (cluster, shard) (suanpan_shard_blocked{reason='creditsDelayed'})"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Other shards do not confirm the credits of shard {{ $labels.shard }}. Some creditors wait."
          remedy: "Check that all shards have leaders, and that these reach each other."
          runbook: "docs/operating/runbook.md#money-cannot-move"
      # reservations do not time out
      - alert: SuanpanTimeoutsStopped
        expr: "group by (cluster, shard) (suanpan_shard_blocked{reason='timeoutsStopped'})"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Payments of shard {{ $labels.shard }} do not time out. Their money stays reserved."
          remedy: "Check the free space and the log of its leader."
          runbook: "docs/operating/runbook.md#money-cannot-move"
      # the clock is far ahead of the log
      - alert: SuanpanClockAheadOfLog
        expr: "group by (cluster, shard) (suanpan_shard_blocked{reason='clockAheadOfLog'})"
        for: 0s
        labels: {severity: critical}
        annotations:
          summary: "The clock is far ahead of the log of shard {{ $labels.shard }}. Its payments wait."
          remedy: "If the date is wrong, set the clocks. If it is right: suanpan window calendar confirm --day
            YYYYMMDD<%dir%>"
          runbook: "docs/operating/runbook.md#a-clock-is-wrong"
      # ledger time is over 2 s ahead of the clock
      - alert: SuanpanLedgerTimeAhead
        expr: "max by (cluster) (suanpan_shard_ledger_time_ahead_seconds) > 2"
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "Ledger time is {{ $value | humanizeDuration }} ahead of the clock. Payments with acceptBy may fail."
          remedy: "Check the clocks. If they are right, wait that long."
          runbook: "docs/operating/runbook.md#a-clock-is-wrong"
      # a ledger table is 90% full
      - alert: SuanpanTableFull
        expr: "max by (cluster, shard, table) (suanpan_shard_table_fill_ratio) >= 0.9"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "In shard {{ $labels.shard }}, the table of {{ $labels.table }} is nearly or completely full."
          remedy: "See what it refuses, and what to do: suanpan cluster status<%dir%>"
          runbook: "docs/operating/runbook.md#money-cannot-move"
      # a shard has no leader
      - alert: SuanpanNoLeader
        # Also a shard whose nodes are all down. Prometheus looks back for an hour. After that, the alert itself
        # remembers such a shard, until a node leads it, or until Prometheus no longer scrapes the cluster.
        expr: "group by (cluster, shard) (last_over_time(suanpan_shard_leader[1h]) or
          ALERTS{alertname='SuanpanNoLeader'} and on (cluster) up) unless on (cluster, shard) (suanpan_shard_leader ==
          1)"
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} has no leader. Its payments wait."
          remedy: "Start the stopped nodes. This command names them: suanpan cluster status<%dir%>"
          runbook: "docs/operating/runbook.md#a-shard-has-no-leader"
      # the error budget of a 99.99% service level burns 14.4 times too fast over an hour, or 6 times over six hours
      - alert: SuanpanErrorBudgetBurn
        # These rates and windows are those of the Site Reliability Workbook, chapter 5. They have used 2% and 5% of
        # the budget of 30 days. The short windows end the alert soon after the cause. The counts are the share of
        # a window that has samples, so that a new cluster has the budget of the whole window.
        expr: "(1 - avg_over_time(cluster:suanpan_service_level:ratio[1h])) *
          count_over_time(cluster:suanpan_service_level:ratio[1h:15s]) / 240 > 14.4 * 0.0001 and
          1 - avg_over_time(cluster:suanpan_service_level:ratio[5m]) > 14.4 * 0.0001 or
          (1 - avg_over_time(cluster:suanpan_service_level:ratio[6h])) *
          count_over_time(cluster:suanpan_service_level:ratio[6h:1m]) / 360 > 6 * 0.0001 and
          1 - avg_over_time(cluster:suanpan_service_level:ratio[30m]) > 6 * 0.0001"
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Uptime or availability has lately lacked {{ $value | humanizePercentage }}. The budget is 0.01%."
          remedy: "See which shards, in the dashboard, and what is wrong now: suanpan cluster status<%dir%>"
          runbook: "docs/operating/monitoring.md#the-error-budget"
      # the cluster sheds load
      - alert: SuanpanOverloaded
        expr: "sum by (cluster) (rate(suanpan_refusals_total{reason=~'overloaded|tooManyConnections'}[1m])) > 0"
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The cluster is overloaded, and refuses {{ $value | humanize }} requests per second."
          remedy: "Reduce the load, or measure the cluster's capacity: suanpan plan<%dir%>"
          runbook: "docs/operating/runbook.md#payments-are-refused"
      # a shared limit, or the memory, is over 80% used
      - alert: SuanpanLimitFull
        expr: "suanpan_limit_fill_ratio > 0.8"
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Clients use over 80% of the limit {{ $labels.limit }} of node {{ $labels.node }}."
          remedy: "Look the limit up in docs/reference/files.md#client-limits"
          runbook: "docs/reference/files.md#client-limits"
      # scraping a node fails, and nobody has decommissioned it
      - alert: SuanpanNodeDown
        # The id of a cluster has 32 digits. It finds the nodes in a job of any name. While all nodes are down,
        # Prometheus must remember which ones were decommissioned.
        expr: "up{cluster=~'[0-9a-f]{32}', node!=''} == 0 unless on (cluster, node) label_replace(group by (cluster,
          member) (suanpan_node_state{state=~'leaving|dropped'} or
          last_over_time(suanpan_node_state{state='dropped'}[1d]) unless on (cluster) suanpan_map_number),
          'node', '$1', 'member', '(.*)')"
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} is down."
          remedy: "<%#isHere%>Start it: suanpan cluster restart {{ $labels.node }}<%dir%><%/isHere%><%^isHere%>Start it,
            on its machine: systemctl restart suanpan-node@{{ $labels.node }}<%/isHere%>"
          runbook: "docs/operating/runbook.md#a-node-is-stopped"
      # no other node can take the replicas of a dead node
      - alert: SuanpanNodeIrreplaceable
        expr: "max by (cluster, member) (suanpan_stranded_replicas) > 0"
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.member }} is dead, and no other node can take {{ $value }} of its replicas."
          remedy: "Start it, or add a node in its city: suanpan admin add-node --city CITY<%dir%>"
          runbook: "docs/operating/monitoring.md#when-nodes-come-and-go"
      # a move, a decommission or a rebalance is blocked, or a learner copies nothing
      - alert: SuanpanMoveStuck
        # A dead node that nobody can replace has its own alert.
        expr: "group by (cluster) (suanpan_move_blockers > 0 unless on (cluster) suanpan_stranded_replicas > 0 or
          suanpan_shard_learner == 1 unless on (cluster, shard) delta(suanpan_move_progress_ratio[1m]) > 0.001 unless on
          (cluster, node) rate(suanpan_run_fetched_bytes_total[1m]) > 0)"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A move, a decommission or a rebalance makes no progress."
          remedy: "See why it waits: suanpan cluster status<%dir%>"
          runbook: "docs/operating/monitoring.md#when-nodes-come-and-go"
      # a node does not get the newest map
      - alert: SuanpanMapStale
        # While replicas move, the number rises so often that some node may be behind in every scrape.
        expr: "suanpan_map_number < on (cluster) group_left max by (cluster) (suanpan_map_number) unless
          changes(suanpan_map_number[1m]) > 0"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} still uses map {{ $value }}, and other nodes have a newer one."
          remedy: "Check that it reaches the other nodes, and can write to its disk. Stop it if it was decommissioned."
          runbook: "docs/operating/monitoring.md#when-nodes-come-and-go"
      # a replica is not voting
      - alert: SuanpanReplicaNotVoting
        expr: "count by (cluster, node) (suanpan_shard_not_voting == 1)"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} is not voting in {{ $value }} shards. They tolerate fewer failures."
          remedy: "See why, and what to do: suanpan cluster status<%dir%>"
          runbook: "docs/reference/metrics.md#alerts"
      # a clock is off by over 0.25 s, or jumped
      - alert: SuanpanClockSkew
        expr: "abs(suanpan_clock_offset_seconds) > 0.25 or suanpan_clock_jump_seconds != 0"
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of node {{ $labels.node }} is off by {{ $value | humanizeDuration }}."
          remedy: "Set the clock of its machine."
          runbook: "docs/operating/runbook.md#a-clock-is-wrong"
      # a certificate expires within 30 days
      - alert: SuanpanCertificateExpiring
        expr: "suanpan_certificate_expiry_seconds < 30 * 86400"
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "The certificate of node {{ $labels.node }} expires in {{ $value | humanizeDuration }}."
          remedy: "Rotate its CA, which expires too: suanpan admin certificates new-authority<%dir%>"
          runbook: "docs/operating/runbook.md#certificates"
      # a loop iteration took over 0.1 s: a bug
      - alert: SuanpanEventLoopStall
        expr: "suanpan_loop_longest_iteration_seconds > 0.1"
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "A loop iteration of node {{ $labels.node }} took {{ $value | humanizeDuration }}."
          remedy: "Report a bug."
          runbook: "docs/reference/metrics.md#alerts"
      # an injected fault is active
      - alert: SuanpanFaultActive
        expr: "count by (cluster, node) (suanpan_fault_active)"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} still has an injected fault."
          remedy: "End all faults: suanpan fault heal<%dir%>"
          runbook: "docs/reference/metrics.md#alerts"
      # less than 2 GiB are free
      - alert: SuanpanDiskFull
        expr: "suanpan_disk_free_bytes < 2 * 2^30"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of node {{ $labels.node }} has only {{ $value | humanize1024 }}B left."
          remedy: "Free space on it. Below 1 GiB, the node accepts no payments."
          runbook: "docs/reference/metrics.md#alerts"
      # a disk will be full within 3 days
      - alert: SuanpanDiskFillingUp
        # Not of a node that is gone. And a replica that has arrived in the last day is no trend.
        expr: "predict_linear(suanpan_disk_free_bytes[1d], 3 * 86400) < 2^30 and suanpan_disk_free_bytes unless on
          (cluster, node) max_over_time(suanpan_shard_learner[1d]) == 1"
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The disk of node {{ $labels.node }} will be full within three days."
          remedy: "Free space on it, or give the node a larger disk."
          runbook: "docs/reference/metrics.md#alerts"
      # p99 sync latency is over 0.1 s, or over 32 runs wait for the disk
      - alert: SuanpanDiskSlow
        expr: "histogram_quantile(0.99, sum by (cluster, node, le) (rate(suanpan_log_sync_seconds_bucket[1m]))) > 0.1
          or max by (cluster, node) (suanpan_shard_run_backlog) > 32"
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of node {{ $labels.node }} syncs slowly, or falls behind with its runs."
          remedy: "Stop other programs that use this disk, or replace it."
          runbook: "docs/reference/metrics.md#alerts"
      # a backfill, or the fetching of sorted runs, makes no progress
      - alert: SuanpanEntriesMissing
        expr: "sum by (cluster, node) (suanpan_shard_missing_entries unless suanpan_shard_learner == 1) > 0 and sum by
          (cluster, node) (delta(suanpan_shard_missing_entries[10m])) >= 0 or sum by (cluster, node)
          (suanpan_shard_missing_run_records unless suanpan_shard_learner == 1) > 0 and sum by (cluster, node)
          (delta(suanpan_shard_missing_run_records[10m])) >= 0"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} lacks old entries or runs, and no other node sends them."
          remedy: "Start the stopped nodes. This command names them: suanpan cluster status<%dir%>"
          runbook: "docs/operating/runbook.md#a-node-is-stopped"
      # the alerts are for another version
      - alert: SuanpanVersionMismatch
        # Nodes of another version may have other metrics. Then some alerts would never fire, and nobody would know.
        # During an upgrade, the nodes have two versions for some minutes, so this alert waits for ten.
        expr: "group by (cluster, version) (suanpan_build_info{version!='<%version%>'})"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Some nodes run Suanpan {{ $labels.version }}. These alerts are for <%version%>."
          remedy: "Run one version everywhere, and renew this file: suanpan cluster generate monitoring --out new<%dir%>"
          runbook: "docs/reference/metrics.md#alerts"
      # scraping a gateway fails
      - alert: SuanpanGatewayDown
        expr: "up{cluster=~'[0-9a-f]{32}', gateway!=''} == 0"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Gateway {{ $labels.gateway }} is down. Its callers need another one."
          remedy: "Read the end of its log, and start it."
          runbook: "docs/operating/runbook.md#a-gateway-fails"
      # a gateway cannot use its store, cluster or certificates
      - alert: SuanpanGatewayCheckFailing
        expr: "suanpan_gateway_check_failing == 1"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Gateway {{ $labels.gateway }} cannot use its {{ $labels.check }}."
          remedy: "Read why in its log, at the event gateway_check_failed."
          runbook: "docs/operating/runbook.md#a-gateway-fails"
      # a gateway's inbox is over 10 s behind
      - alert: SuanpanGatewayBehind
        expr: "suanpan_gateway_inbox_lag_seconds > 10"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The events of gateway {{ $labels.gateway }} are {{ $value | humanizeDuration }} behind."
          remedy: "Check that all shards have leaders, and that the gateway's disk has room."
          runbook: "docs/operating/runbook.md#a-gateway-fails"
      # no gateway runs the FX provider
      - alert: SuanpanProviderDown
        expr: "max by (cluster) (suanpan_gateway_provider_running) == 0"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No gateway runs the FX provider. Nobody can pay from abroad, and refunds wait."
          remedy: "Read why in the log of its gateway, at the event gateway_provider_failed."
          runbook: "docs/operating/runbook.md#the-fx-provider"
      # an exchange is owed, unpaid or in doubt for over 5 minutes
      - alert: SuanpanExchangeUnresolved
        expr: "suanpan_gateway_provider_unresolved_seconds > 10"
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "An exchange has been owed, unpaid or in doubt for {{ $value | humanizeDuration }}."
          remedy: "See why, on the machine of gateway {{ $labels.gateway }}: suanpan exchange list<%dir%>"
          runbook: "docs/operating/runbook.md#the-fx-provider"
      # a limit of a gateway is over 80% used
      - alert: SuanpanGatewayLimitFull
        expr: "suanpan_gateway_limit_fill_ratio > 0.8"
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A caller uses over 80% of the limit {{ $labels.limit }} of gateway {{ $labels.gateway }}."
          remedy: "Look the limit up in docs/reference/files.md#gateway-limits"
          runbook: "docs/reference/files.md#gateway-limits"
      # a card link is not signed on at its issuer
      - alert: SuanpanCardIssuerDown
        expr: "suanpan_card_signed_on == 0"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A card link cannot reach its issuer, and declines all cards."
          remedy: "Read why in its log, at the event card_issuer_unreachable."
          runbook: "docs/operating/runbook.md#cards-fail"
      # a card's reversal or refund stays open, or a card link has missed events
      - alert: SuanpanCardBooksDiffer
        expr: "suanpan_card_oldest_row_seconds > 15 or suanpan_card_gap > 0"
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A card issuer's books may differ from the ledger."
          remedy: "List what is open: suanpan gateway card-link list<%dir%>"
          runbook: "docs/operating/runbook.md#cards-fail"
      # a backup is over 10 s behind, or does not run
      - alert: SuanpanBackupBehind
        # A target without the label 'service' is missed only for a day after it has stopped. So is an exporter.
        expr: "suanpan_backup_lag_seconds > 10
          or (max_over_time(suanpan_backup_lag_seconds[1d]) unless suanpan_backup_lag_seconds)
          or up{cluster=~'[0-9a-f]{32}', service='backup'} == 0"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A backup is behind, or does not run. A restore would lose more payments."
          remedy: "Read why in the output of its process, or start it again."
          runbook: "docs/operating/disasters.md#the-backup-is-behind"
      # no node knows of a backup that can be restored, and is under a minute old
      - alert: SuanpanNoBackup
        expr: "group by (cluster) (suanpan_map_number) unless on (cluster) (suanpan_backup_age_seconds < 60)"
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no current backup that can be restored."
          remedy: "Start one, or read the output of its process. Its place is in: suanpan cluster status<%dir%>"
          runbook: "docs/operating/disasters.md#run-a-backup"
      # an exporter is over a minute or 64 windows behind, has a new gap, or does not run
      - alert: SuanpanExportBehind
        expr: "suanpan_export_lag_seconds > 60 or suanpan_export_unchecked_windows > 64
          or (max_over_time(suanpan_export_lag_seconds[1d]) unless on (cluster) suanpan_export_lag_seconds)
          or delta(suanpan_export_gaps[1h]) > 0
          or (up{cluster=~'[0-9a-f]{32}', service='export'} == 0 unless on (cluster) suanpan_export_lag_seconds)"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The regulator's exporter is behind, does not run, or has left a gap. Rules miss payments."
          remedy: "Read why in the output of its process, or start it again."
          runbook: "docs/operating/deployment.md#the-exporter"
      # a gateway's certificate expires within 30 days
      - alert: SuanpanGatewayCertificateExpiring
        expr: "suanpan_gateway_certificate_expiry_seconds < 30 * 86400"
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "The certificate of gateway {{ $labels.gateway }} expires in {{ $value | humanizeDuration }}."
          remedy: "Renew it: suanpan admin certificates renew gateway-server<%dir%>"
          runbook: "docs/operating/runbook.md#certificates"

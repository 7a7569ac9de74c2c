# When do the alerts fire? Tests/Judges/monitoring-test.sh lets promtool find out with these series. They have a
# value for each 15 seconds: 0+1x250 is 0, followed by 250 values that are each larger by 1.
rule_files: [../../.build/monitoring/files/alerts.yml]
evaluation_interval: 15s
tests:
  # Everything is bad from the beginning on. Each alert waits as long as it should.
  - interval: 15s
    input_series:
      - {series: 'suanpan_ledger_imbalance_minor_units{node="1", currency="CNY"}', values: 1+0x250}
      - {series: 'suanpan_state_hash_mismatches_total{node="1"}', values: 0 1+0x250}
      - {series: 'suanpan_fork_index{node="1", shard="1", halted="2"}', values: 17+0x250}
      - {series: 'suanpan_ids_decided_twice_total{node="1"}', values: 0 1+0x250}
      - {series: 'suanpan_shard_halted_streams{node="1", shard="1"}', values: 1+0x250}
      - {series: 'suanpan_open_window{node="1"}', values: 10+0x250}
      - {series: 'suanpan_settled_window{node="1"}', values: 0+0x250}
      # Two nodes have shard 1, and none leads it. All nodes of shard 2 are down.
      - {series: 'suanpan_shard_leader{node="1", shard="1"}', values: 0+0x250}
      - {series: 'suanpan_shard_leader{node="2", shard="1"}', values: 0+0x250}
      - {series: 'suanpan_shard_leader{node="3", shard="2"}', values: 1 stale _x250}
      - {series: 'suanpan_refusals_total{node="1", reason="overloaded"}', values: 0+1x250}
      - {series: 'suanpan_limit_fill_ratio{node="1", limit="query_ids"}', values: 0.81+0x250}
      - {series: 'up{cluster="0123456789abcdef0123456789abcdef", node="3"}', values: 0+0x250}
      - {series: 'suanpan_shard_not_voting{node="1", shard="1"}', values: 1+0x250}
      # Node 3 is dead. In another cluster a move is blocked, and in a third one a learner copies nothing.
      - {series: 'suanpan_node_state{cluster="0123456789abcdef0123456789abcdef", member="3", state="dead"}',
        values: 1+0x250}
      - {series: 'suanpan_stranded_replicas{node="1", member="3"}', values: 2+0x250}
      - {series: 'suanpan_move_blockers{node="1"}', values: 1+0x250}
      - {series: 'suanpan_move_blockers{cluster="2", node="1"}', values: 1+0x250}
      - {series: 'suanpan_shard_learner{cluster="3", node="4", shard="1"}', values: 1+0x250}
      - {series: 'suanpan_move_progress_ratio{cluster="3", node="1", shard="1", member="4"}', values: 0.5+0.0001x250}
      - {series: 'suanpan_map_number{node="1"}', values: 5+0x250}
      - {series: 'suanpan_map_number{node="2"}', values: 4+0x250}
      - {series: 'suanpan_clock_offset_seconds{node="1"}', values: -0.3+0x250}
      - {series: 'suanpan_clock_jump_seconds{node="2"}', values: 3600+0x250}
      - {series: 'suanpan_certificate_expiry_seconds{node="1"}', values: 2591999+0x250}
      - {series: 'suanpan_loop_longest_iteration_seconds{node="1"}', values: 0.2+0x250}
      - {series: 'suanpan_fault_active{node="1", kind="partition", peer="2"}', values: 1+0x250}
      - {series: 'suanpan_disk_free_bytes{node="1"}', values: 2000000000+0x250}
      - {series: 'suanpan_disk_free_bytes{node="2"}', values: 300000000000-20000000x250}
      - {series: 'suanpan_log_sync_seconds_bucket{node="1", le="0.1"}', values: 0+98x250}
      - {series: 'suanpan_log_sync_seconds_bucket{node="1", le="0.2"}', values: 0+100x250}
      - {series: 'suanpan_log_sync_seconds_bucket{node="1", le="+Inf"}', values: 0+100x250}
      - {series: 'suanpan_shard_missing_entries{node="1", shard="1"}', values: 100+0x250}
      # Only node 2 has shard 3.
      - {series: 'suanpan_shard_missing_run_records{node="2", shard="3"}', values: 262144+0x250}
      - {series: 'suanpan_shard_run_backlog{node="2", shard="3"}', values: 33+0x250}
      - {series: 'suanpan_build_info{node="1", version="0.0.0"}', values: 1+0x250}
      - {series: 'suanpan_shard_blocked{node="1", shard="1", reason="clockAheadOfLog"}', values: 1+0x250}
      - {series: 'suanpan_shard_blocked{node="1", shard="1", reason="timeoutsStopped"}', values: 1+0x250}
      - {series: 'suanpan_shard_blocked{node="1", shard="1", reason="creditsDelayed"}', values: 1+0x250}
      - {series: 'suanpan_shard_blocked{node="1", shard="1", reason="windowNotClosing"}', values: 1+0x250}
      - {series: 'suanpan_shard_ledger_time_ahead_seconds{node="1", shard="1"}', values: 2.5+0x250}
      - {series: 'suanpan_shard_table_fill_ratio{node="1", shard="1", table="ordinals"}', values: 0.9+0x250}
      - {series: 'up{cluster="0123456789abcdef0123456789abcdef", gateway="1"}', values: 0+0x250}
      - {series: 'suanpan_gateway_check_failing{gateway="2", check="store"}', values: 1+0x250}
      - {series: 'suanpan_gateway_inbox_lag_seconds{gateway="2"}', values: 11+0x250}
      # One backup is behind, and another one has stopped.
      - {series: 'suanpan_backup_lag_seconds{instance="1"}', values: 11+0x250}
      - {series: 'suanpan_backup_lag_seconds{instance="2"}', values: 1 stale _x250}
      - {series: 'suanpan_export_lag_seconds{instance="1"}', values: 61+0x250}
      - {series: 'suanpan_export_lag_seconds{cluster="2"}', values: 1 stale _x250}
      - {series: 'suanpan_export_unchecked_windows{instance="3"}', values: 65+0x250}
      - {series: 'suanpan_export_gaps{instance="4"}', values: 0 1+0x250}
      - {series: 'suanpan_card_signed_on{gateway="card-link"}', values: 0+0x250}
      - {series: 'suanpan_card_oldest_row_seconds{gateway="card-link"}', values: 16+15x250}
      - {series: 'suanpan_gateway_provider_running{gateway="2"}', values: 0+0x250}
      - {series: 'suanpan_gateway_provider_unresolved_seconds{gateway="2"}', values: 11+15x250}
      - {series: 'suanpan_gateway_limit_fill_ratio{gateway="2", limit="requests"}', values: 0.81+0x250}
      - {series: 'suanpan_gateway_certificate_expiry_seconds{gateway="2"}', values: 2591999+0x250}
    promql_expr_test:
      # The alerts that fire now, and did not fire 90 seconds ago.
      - expr: &new >-
          count by (alertname) (ALERTS{alertstate="firing"})
          unless on (alertname) (ALERTS{alertstate="firing"} offset 90s)
        eval_time: 30s
        exp_samples:
          - {labels: '{alertname="SuanpanLedgerImbalance"}', value: 1}
          - {labels: '{alertname="SuanpanReplicaStateMismatch"}', value: 1}
          - {labels: '{alertname="SuanpanHistoryForked"}', value: 1}
          - {labels: '{alertname="SuanpanIdDecidedTwice"}', value: 1}
          - {labels: '{alertname="SuanpanCreditsHalted"}', value: 1}
          - {labels: '{alertname="SuanpanSettlementBacklog"}', value: 1}
          - {labels: '{alertname="SuanpanNoLeader"}', value: 2}
          - {labels: '{alertname="SuanpanCertificateExpiring"}', value: 1}
          - {labels: '{alertname="SuanpanEventLoopStall"}', value: 1}
          - {labels: '{alertname="SuanpanClockAheadOfLog"}', value: 1}
          - {labels: '{alertname="SuanpanLedgerTimeAhead"}', value: 1}
          - {labels: '{alertname="SuanpanGatewayCertificateExpiring"}', value: 1}
      - expr: *new
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="SuanpanOverloaded"}', value: 1}
          - {labels: '{alertname="SuanpanLimitFull"}', value: 1}
          - {labels: '{alertname="SuanpanNodeDown"}', value: 1}
          - {labels: '{alertname="SuanpanNodeIrreplaceable"}', value: 1}
          - {labels: '{alertname="SuanpanClockSkew"}', value: 2}
          - {labels: '{alertname="SuanpanDiskFull"}', value: 1}
          - {labels: '{alertname="SuanpanDiskSlow"}', value: 2}
          - {labels: '{alertname="SuanpanRunsMissing"}', value: 1}
          - {labels: '{alertname="SuanpanTimeoutsStopped"}', value: 1}
          - {labels: '{alertname="SuanpanCreditsDelayed"}', value: 1}
          - {labels: '{alertname="SuanpanWindowNotClosing"}', value: 1}
          - {labels: '{alertname="SuanpanTableFull"}', value: 1}
          - {labels: '{alertname="SuanpanGatewayDown"}', value: 1}
          - {labels: '{alertname="SuanpanGatewayCheckFailing"}', value: 1}
          - {labels: '{alertname="SuanpanGatewayBehind"}', value: 1}
          - {labels: '{alertname="SuanpanCardIssuerDown"}', value: 1}
          - {labels: '{alertname="SuanpanBackupBehind"}', value: 2}
          - {labels: '{alertname="SuanpanExportBehind"}', value: 4}
          - {labels: '{alertname="SuanpanGatewayLimitFull"}', value: 1}
          - {labels: '{alertname="SuanpanProviderDown"}', value: 1}
      - expr: *new
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="SuanpanCardBooksDiffer"}', value: 1}
          - {labels: '{alertname="SuanpanExchangeUnresolved"}', value: 1}
      - expr: *new
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="SuanpanReplicaNotVoting"}', value: 1}
          - {labels: '{alertname="SuanpanMoveStuck"}', value: 2}
          - {labels: '{alertname="SuanpanMapStale"}', value: 1}
          - {labels: '{alertname="SuanpanNoBackup"}', value: 1}
          - {labels: '{alertname="SuanpanFaultActive"}', value: 1}
          - {labels: '{alertname="SuanpanEntriesMissing"}', value: 2}
          - {labels: '{alertname="SuanpanVersionMismatch"}', value: 1}
      - expr: *new
        eval_time: 61m
        exp_samples:
          - {labels: '{alertname="SuanpanDiskFillingUp"}', value: 1}
          - {labels: '{alertname="SuanpanSettlementStalled"}', value: 1}

  # Everything is just good enough, or bad for a moment only. No alert fires in two hours.
  - interval: 15s
    input_series:
      - {series: 'suanpan_ledger_imbalance_minor_units{node="1", currency="CNY"}', values: 0+0x480}
      - {series: 'suanpan_state_hash_mismatches_total{node="1"}', values: 3+0x480}
      - {series: 'suanpan_shard_halted_streams{node="1", shard="1"}', values: 0+0x480}
      # A window is cut off and another one is settled every 50 minutes.
      - {series: 'suanpan_open_window{node="1"}', values: 9+0x199 10+0x199 11+0x80}
      - {series: 'suanpan_settled_window{node="1"}', values: 0+0x199 1+0x199 2+0x80}
      - {series: 'suanpan_shard_blocked{node="1", shard="1", reason="windowNotClosing"}', values: 1 1 1 stale}
      - {series: 'suanpan_shard_ledger_time_ahead_seconds{node="1", shard="1"}', values: 1+0x480}
      - {series: 'suanpan_shard_table_fill_ratio{node="1", shard="1", table="ordinals"}', values: 0.89+0x480}
      - {series: 'up{cluster="0123456789abcdef0123456789abcdef", gateway="1"}', values: 1+0x40 0 0 0 1+0x440}
      - {series: 'suanpan_gateway_check_failing{gateway="2", check="store"}', values: 0+0x40 1 1 1 0+0x440}
      - {series: 'suanpan_gateway_inbox_lag_seconds{gateway="2"}', values: 10+0x480}
      - {series: 'suanpan_card_signed_on{gateway="card-link"}', values: 1+0x40 0 0 0 1+0x440}
      - {series: 'suanpan_card_oldest_row_seconds{gateway="card-link"}', values: 15+0x480}
      # Gateway 2 takes the FX provider over.
      - {series: 'suanpan_gateway_provider_running{gateway="1"}', values: 1+0x40 0+0x440}
      - {series: 'suanpan_gateway_provider_running{gateway="2"}', values: 0+0x42 1+0x440}
      - {series: 'suanpan_gateway_provider_unresolved_seconds{gateway="2"}', values: 0+15x20 0+0x460}
      - {series: 'suanpan_gateway_limit_fill_ratio{gateway="2", limit="requests"}', values: 0.8+0x480}
      - {series: 'suanpan_gateway_certificate_expiry_seconds{gateway="2"}', values: 2600000+0x480}
      # Node 2 takes over from node 1.
      - {series: 'suanpan_shard_leader{node="1", shard="1"}', values: 1+0x40 0+0x440}
      - {series: 'suanpan_shard_leader{node="2", shard="1"}', values: 0+0x41 1+0x440}
      - {series: 'suanpan_refusals_total{node="1", reason="overloaded"}', values: 0+0x40 500+0x440}
      - {series: 'suanpan_refusals_total{node="1", reason="notLeader"}', values: 0+1x480}
      - {series: 'suanpan_limit_fill_ratio{node="1", limit="query_ids"}', values: 0.8+0x40 1 1 1 0.8+0x440}
      - {series: 'up{cluster="0123456789abcdef0123456789abcdef", node="3"}', values: 1+0x40 0 0 0 1+0x440}
      # Another program, whose cluster has a name.
      - {series: 'up{cluster="payments", node="3"}', values: 0+0x480}
      - {series: 'suanpan_shard_not_voting{node="1", shard="1"}', values: 0+0x40 1+0x30 0+0x440}
      - {series: 'suanpan_clock_offset_seconds{node="1"}', values: -0.2+0x480}
      - {series: 'suanpan_clock_jump_seconds{node="1"}', values: 0+0x480}
      - {series: 'suanpan_certificate_expiry_seconds{node="1"}', values: 2600000+0x480}
      - {series: 'suanpan_loop_longest_iteration_seconds{node="1"}', values: 0.09+0x480}
      - {series: 'suanpan_fault_active{node="1", kind="partition", peer="2"}', values: 1+0x30 stale}
      - {series: 'suanpan_disk_free_bytes{node="1"}', values: 3000000000+0x480}
      - {series: 'suanpan_disk_free_bytes{node="2"}', values: 300000000000-1000000x480}
      - {series: 'suanpan_log_sync_seconds_bucket{node="1", le="0.1"}', values: 0+100x480}
      - {series: 'suanpan_log_sync_seconds_bucket{node="1", le="0.2"}', values: 0+100x480}
      - {series: 'suanpan_log_sync_seconds_bucket{node="1", le="+Inf"}', values: 0+100x480}
      # The other nodes send what is missing.
      - {series: 'suanpan_shard_missing_entries{node="1", shard="1"}', values: 9000-10x480}
      - {series: 'suanpan_shard_missing_run_records{node="1", shard="1"}', values: 9000-10x480}
      - {series: 'suanpan_shard_missing_run_records{node="2", shard="1"}', values: 0+0x480}
      - {series: 'suanpan_shard_run_backlog{node="1", shard="1"}', values: 32+0x40 60 60 60 32+0x440}
      - {series: 'suanpan_ids_decided_twice_total{node="1"}', values: 0+0x480}
      # An upgrade.
      - {series: 'suanpan_build_info{node="1", version="0.0.0"}', values: 1+0x30 stale}
    promql_expr_test:
      - expr: last_over_time(ALERTS{alertstate="firing"}[2h])
        eval_time: 2h
        exp_samples: []

  # Node 4 takes over from node 3, which is decommissioned and then switched off. No alert fires in two hours.
  - interval: 15s
    input_series:
      - {series: 'up{cluster="0123456789abcdef0123456789abcdef", node="3"}', values: 1+0x160 0+0x320}
      - {series: 'suanpan_node_state{cluster="0123456789abcdef0123456789abcdef", member="3", state="leaving"}',
        values: 1+0x200 stale}
      - {series: 'suanpan_node_state{cluster="0123456789abcdef0123456789abcdef", member="3", state="dropped"}',
        values: _x201 1+0x280}
      - {series: 'suanpan_disk_free_bytes{node="3"}', values: 300000000000-20000000x160 stale}
      - {series: 'suanpan_shard_leader{node="3", shard="1"}', values: 1+0x150 stale}
      - {series: 'suanpan_shard_leader{node="1", shard="1"}', values: 0+0x150 1+0x330}
      # It waits a moment for node 4, which then copies runs for 25 minutes, and old entries for 25 more.
      - {series: 'suanpan_move_blockers{node="1"}', values: 1+0x4 0+0x476}
      - {series: 'suanpan_shard_learner{node="4", shard="1"}', values: 1+0x200 0+0x280}
      - {series: 'suanpan_run_fetched_bytes_total{node="4"}', values: 0+1000x100 100000+0x380}
      - {series: 'suanpan_shard_missing_run_records{node="4", shard="1"}', values: 0 9900-100x99 0+0x380}
      - {series: 'suanpan_shard_missing_run_records{node="1", shard="1"}', values: 0+0x480}
      - {series: 'suanpan_move_progress_ratio{node="1", shard="1", member="4"}', values: 0+0x100 0.01+0.01x99 stale}
      - {series: 'suanpan_shard_missing_entries{node="4", shard="1"}', values: 9000+0x100 8910-90x99 0+0x280}
      - {series: 'suanpan_disk_free_bytes{node="4"}', values: 300000000000-500000000x200 200000000000+0x280}
      # Node 4 is always scraped before it has the next map.
      - {series: 'suanpan_map_number{node="1"}', values: 2+1x200 202+0x280}
      - {series: 'suanpan_map_number{node="4"}', values: 1+1x200 202+0x280}
      - {series: 'suanpan_export_lag_seconds{instance="1"}', values: 60+0x480}
      # That exporter has replaced this one.
      - {series: 'suanpan_export_lag_seconds{instance="2"}', values: 1 stale _x480}
      # The backup stops for five minutes.
      - {series: 'suanpan_backup_age_seconds{node="1"}', values: 1+0x40 16+15x20 1+0x420}
    promql_expr_test:
      - expr: last_over_time(ALERTS{alertstate="firing"}[2h])
        eval_time: 2h
        exp_samples: []

  # Everything is down. Node 2 was decommissioned, the backup has run for a moment, and the exporter never.
  - interval: 15s
    input_series:
      - {series: 'up{cluster="0123456789abcdef0123456789abcdef", node="1"}', values: 1 0+0x20}
      - {series: 'up{cluster="0123456789abcdef0123456789abcdef", node="2"}', values: 0+0x20}
      - {series: 'up{cluster="0123456789abcdef0123456789abcdef", gateway="1"}', values: 0+0x20}
      - {series: 'up{cluster="0123456789abcdef0123456789abcdef", service="backup"}', values: 1 0+0x20}
      - {series: 'up{cluster="0123456789abcdef0123456789abcdef", service="export"}', values: 0+0x20}
      - {series: 'suanpan_backup_lag_seconds{cluster="0123456789abcdef0123456789abcdef", service="backup"}',
        values: 1 stale}
      - {series: 'suanpan_node_state{cluster="0123456789abcdef0123456789abcdef", member="2", state="dropped"}',
        values: 1 stale}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="SuanpanNodeDown"}', value: 1}
          - {labels: '{alertname="SuanpanGatewayDown"}', value: 1}
          - {labels: '{alertname="SuanpanBackupBehind"}', value: 1}
          - {labels: '{alertname="SuanpanExportBehind"}', value: 1}

  # The only node is away for more than three hours. Its shard has no leader until the node leads again.
  - interval: 15s
    input_series:
      - {series: 'suanpan_shard_leader{cluster="1", node="1", shard="1"}', values: 1+0x4 stale _x760 1+0x40}
      - {series: 'up{cluster="1", node="1"}', values: 1+0x4 0+0x760 1+0x40}
    promql_expr_test:
      - expr: &leaderless count by (alertname) (ALERTS{alertname="SuanpanNoLeader", alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - {labels: '{alertname="SuanpanNoLeader"}', value: 1}
      - expr: *leaderless
        eval_time: 200m
        exp_samples: []

  # Error budget. In the cluster "dying", one of two replicas dies after a minute, and the other one then has no leader,
  # until it dies too. In "cut", only one replica is cut off. In "blaming", a fifth of the payments are bank time-outs.
  - interval: 15s
    input_series:
      - {series: 'up{cluster="dying", node="1"}', values: 0+0x80}
      - {series: 'suanpan_shard_available_seconds_total{cluster="dying", node="1", shard="1"}', values: 0+15x4 stale}
      - {series: 'suanpan_shard_unavailable_seconds_total{cluster="dying", node="1", shard="1"}', values: 0+0x4 stale}
      - {series: 'suanpan_shard_available_seconds_total{cluster="dying", node="2", shard="1"}',
        values: 0+15x4 60+0x3 stale}
      - {series: 'suanpan_shard_unavailable_seconds_total{cluster="dying", node="2", shard="1"}',
        values: 0+0x4 15+15x3 stale}
      - {series: 'suanpan_shard_available_seconds_total{cluster="cut", node="1", shard="1"}', values: 0+15x80}
      - {series: 'suanpan_shard_unavailable_seconds_total{cluster="cut", node="1", shard="1"}', values: 0+0x80}
      - {series: 'suanpan_shard_available_seconds_total{cluster="cut", node="2", shard="1"}', values: 0+0x80}
      - {series: 'suanpan_shard_unavailable_seconds_total{cluster="cut", node="2", shard="1"}', values: 0+15x80}
      - {series: 'suanpan_shard_failed_payments_total{cluster="cut", shard="1", cause="refused"}', values: 0+0x80}
      - {series: 'suanpan_decisions_total{cluster="cut", outcome="accountBlocked"}', values: 0+90x80}
      - {series: 'suanpan_shard_available_seconds_total{cluster="blaming", shard="1"}', values: 0+15x80}
      - {series: 'suanpan_shard_unavailable_seconds_total{cluster="blaming", shard="1"}', values: 0+0x80}
      - {series: 'suanpan_shard_failed_payments_total{cluster="blaming", shard="1", cause="bankBlamed"}',
        values: 0+15x80}
      - {series: 'suanpan_decisions_total{cluster="blaming", outcome="debtorTimeout"}', values: 0+15x80}
      - {series: 'suanpan_decisions_total{cluster="blaming", outcome="accepted"}', values: 0+60x80}
      - {series: 'suanpan_decisions_total{cluster="blaming", outcome="reserved"}', values: 0+75x80}
    promql_expr_test:
      - expr: &percent round(100 * cluster:suanpan_service_level:ratio)
        eval_time: 75s
        exp_samples: &shares
          - {labels: '{cluster="dying"}', value: 0}
          - {labels: '{cluster="cut"}', value: 100}
          - {labels: '{cluster="blaming"}', value: 80}
      - {expr: *percent, eval_time: 19m, exp_samples: *shares}
      - expr: count by (cluster) (ALERTS{alertname="SuanpanErrorBudgetBurn", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{cluster="dying"}', value: 1}
          - {labels: '{cluster="blaming"}', value: 1}

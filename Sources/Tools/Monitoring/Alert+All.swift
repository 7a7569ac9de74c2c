extension Alert {
    /// The shards without a leader, also those whose nodes are all down.
    ///
    /// Prometheus looks back for an hour. After that, the alert itself is what remembers such a shard, until a node
    /// leads it, or until Prometheus no longer scrapes the cluster.
    ///
    /// - Parameter labels: a label selector, as in `{cluster='…'}`.
    static func leaderless(_ labels: String = "") -> String {
        "group by (cluster, shard) (last_over_time(suanpan_shard_leader\(labels)[1h]) "
            + "or ALERTS{alertname='SuanpanNoLeader'} and on (cluster) up\(labels)) "
            + "unless on (cluster, shard) (suanpan_shard_leader\(labels) == 1)"
    }

    private static let startDownNodes =
        "Start the nodes that are down. The alert SuanpanNodeDown names them, and the command for each."

    /// - Parameter version: the version of Suanpan for which the alerts are made.
    package static func all(version: String) -> [Alert] {
        money + payments + nodes + disks + [versionMismatch(version)]
    }

    private enum Section {
        static let nodeDown = "operating/runbook.md#a-node-is-stopped"
        static let noLeader = "operating/runbook.md#a-shard-has-no-leader"
        static let creditsHalted = "operating/runbook.md#credits-between-shards-have-stopped"
        static let refused = "operating/runbook.md#payments-are-refused"
        static let blocked = "operating/runbook.md#money-cannot-move"
        static let unsettled = "operating/runbook.md#a-window-does-not-settle"
        static let clock = "operating/runbook.md#a-clock-is-wrong"
        static let certificates = "operating/runbook.md#certificates"
        static let limits = "reference/files.md#client-limits"
    }

    private static let money = [
        Alert(
            name: "LedgerImbalance", severity: .critical, condition: "suanpan_ledger_imbalance_minor_units != 0",
            meaning: "a ledger's sums do not match: a bug",
            summary: "On node {{ $labels.node }}, available {{ $labels.currency }} liquidity contradicts the ledger.",
            remedy: "Keep the data of all nodes, report a bug, and recompute all payments: suanpan audit"),
        Alert(
            name: "ReplicaStateMismatch", severity: .critical,
            condition: "increase(suanpan_state_hash_mismatches_total[1h]) > 0",
            meaning: "two replicas have different ledgers",
            summary: "Node {{ $labels.node }} and another node have different ledgers of the same shard.",
            remedy: "Keep the data of all nodes, and find out which one is wrong: suanpan audit"),
        Alert(
            name: "CreditsHalted", severity: .critical,
            condition: "max by (cluster, shard) (suanpan_shard_halted_streams) > 0",
            meaning: "a credit stream has halted", runbook: Section.creditsHalted,
            summary: "A credit stream of shard {{ $labels.shard }} has halted. Some creditors are not credited.",
            remedy: "See which streams have halted: suanpan cluster recover --credits"),
        Alert(
            name: "SettlementBacklog", severity: .warning,
            condition: "max by (cluster) (suanpan_open_window) - max by (cluster) (suanpan_settled_window) - 1 > 8",
            meaning: "more than 8 windows are unsettled", runbook: Section.unsettled,
            summary: "{{ $value }} settlement windows are unsettled.",
            remedy: "Settle them: suanpan settle"),
        Alert(
            name: "SettlementStalled", severity: .warning,
            condition: "max by (cluster) (suanpan_open_window) - max by (cluster) (suanpan_settled_window) > 1 "
                + "unless max by (cluster) (suanpan_settled_window) "
                + "> max by (cluster) (suanpan_settled_window offset 5m)",
            lasts: "1h", meaning: "a window waits, and none is settled", runbook: Section.unsettled,
            summary: "A window has waited for its settlement for an hour, and none was settled.",
            remedy: "Settle it, or see why that fails: suanpan settle"),
        Alert(
            name: "WindowNotClosing", severity: .critical, condition: blocked("windowNotClosing"), lasts: "1m",
            meaning: "a window lacks credits", runbook: Section.unsettled,
            summary: "Shard {{ $labels.shard }} cannot close a settlement window, because credits are missing.",
            remedy: "See whose credits are missing: suanpan window"),
        Alert(
            name: "CreditsDelayed", severity: .critical, condition: blocked("creditsDelayed"), lasts: "1m",
            meaning: "credits are not confirmed", runbook: Section.blocked,
            summary: "Other shards do not confirm the credits of shard {{ $labels.shard }}. Some creditors wait.",
            remedy: "Check that all shards have leaders, and that these reach each other."),
        Alert(
            name: "TimeoutsStopped", severity: .critical, condition: blocked("timeoutsStopped"), lasts: "1m",
            meaning: "reservations do not time out", runbook: Section.blocked,
            summary: "Payments of shard {{ $labels.shard }} do not time out. Their money stays reserved.",
            remedy: "Check the free space and the log of its leader."),
    ]

    /// The shards whose leaders report this `Blocker.Kind`.
    private static func blocked(_ reason: String) -> String {
        "group by (cluster, shard) (suanpan_shard_blocked{reason='\(reason)'})"
    }

    private static let payments = [
        Alert(
            name: "ClockAheadOfLog", severity: .critical, condition: blocked("clockAheadOfLog"),
            meaning: "the clock is days ahead of the log", runbook: Section.clock,
            summary: "The clock is days ahead of the log of shard {{ $labels.shard }}. Its payments wait.",
            remedy: "If the date is wrong, set the clocks. If it is right: suanpan calendar confirm --date YYYYMMDD"),
        Alert(
            name: "LedgerTimeAhead", severity: .warning,
            condition: "max by (cluster) (suanpan_shard_ledger_time_ahead_seconds) > 2", lasts: "10s",
            meaning: "ledger time is over 2 s ahead of the clock", runbook: Section.clock,
            summary:
                "Ledger time is {{ $value | humanizeDuration }} ahead of the clock. Payments with acceptBy may fail.",
            remedy: "Check the clocks. If they are right, wait that long."),
        Alert(
            name: "TableFull", severity: .critical,
            condition: "max by (cluster, shard, table) (suanpan_shard_table_fill_ratio) >= 0.9", lasts: "1m",
            meaning: "a ledger table is 90% full", runbook: Section.blocked,
            summary: "In shard {{ $labels.shard }}, the table of {{ $labels.table }} is nearly or completely full.",
            remedy: "See what it refuses, and what to do: suanpan cluster status",
            remedyElsewhere: "See what to do, on the leader's machine: curl 127.0.0.1:ADMIN/status"),
        Alert(
            name: "NoLeader", severity: .critical, condition: leaderless(), lasts: "10s",
            meaning: "a shard has no leader", runbook: Section.noLeader,
            summary: "Shard {{ $labels.shard }} has no leader. Its payments wait.",
            remedy: "Start the stopped nodes. This command names them: suanpan cluster status",
            remedyElsewhere: startDownNodes),
        Alert(
            name: "Overloaded", severity: .warning,
            condition: "sum by (cluster) "
                + "(rate(suanpan_refusals_total{reason=~'overloaded|tooManyConnections'}[1m])) > 0",
            lasts: "1m", meaning: "the cluster sheds load", runbook: Section.refused,
            summary: "The cluster is overloaded, and refuses {{ $value | humanize }} requests per second.",
            remedy: "Reduce the load, or measure the cluster's capacity: suanpan plan"),
        Alert(
            name: "LimitFull", severity: .warning, condition: "suanpan_limit_fill_ratio > 0.8", lasts: "1m",
            meaning: "a shared limit is over 80% used", runbook: Section.limits,
            summary: "Clients use over 80% of the limit {{ $labels.limit }} of node {{ $labels.node }}.",
            remedy: "Look the limit up in docs/\(Section.limits)"),
    ]

    private static let nodes = [
        Alert(
            // The id of a cluster has 32 digits. It finds the nodes in a job of any name.
            name: "NodeDown", severity: .warning, condition: "up{cluster=~'[0-9a-f]{32}'} == 0", lasts: "1m",
            meaning: "scraping a node fails", runbook: Section.nodeDown, summary: "Node {{ $labels.node }} is down.",
            remedy: "Start it: suanpan cluster restart {{ $labels.node }}",
            remedyElsewhere: "Start it, on its machine: systemctl restart suanpan-node@{{ $labels.node }}"),
        Alert(
            name: "ReplicaNotVoting", severity: .warning,
            condition: "count by (cluster, node) (suanpan_shard_not_voting == 1)", lasts: "10m",
            meaning: "a replica is not voting",
            summary: "Node {{ $labels.node }} is not voting in {{ $value }} shards. They tolerate fewer failures.",
            remedy: "See why, and what to do: suanpan cluster status",
            remedyElsewhere: "See why, on its machine: curl 127.0.0.1:ADMIN/status (ADMIN is its adminPort)"),
        Alert(
            name: "ClockSkew", severity: .warning,
            condition: "abs(suanpan_clock_offset_seconds) > 0.25 or suanpan_clock_jump_seconds != 0", lasts: "1m",
            meaning: "a clock is off by over 0.25 s, or jumped", runbook: Section.clock,
            summary: "The clock of node {{ $labels.node }} is off by {{ $value | humanizeDuration }}.",
            remedy: "Set the clock of its machine."),
        Alert(
            name: "CertificateExpiring", severity: .warning,
            condition: "suanpan_certificate_expiry_seconds < 30 * 86400",
            meaning: "a certificate expires within 30 days", runbook: Section.certificates,
            summary: "The certificate of node {{ $labels.node }} expires in {{ $value | humanizeDuration }}.",
            remedy: "Rotate its CA, which expires too: suanpan cluster certificates --new-authority"),
        Alert(
            name: "EventLoopStall", severity: .warning, condition: "suanpan_loop_longest_iteration_seconds > 0.1",
            meaning: "a loop iteration took over 0.1 s: a bug",
            summary: "A loop iteration of node {{ $labels.node }} took {{ $value | humanizeDuration }}.",
            remedy: "Report a bug."),
        Alert(
            name: "FaultActive", severity: .warning, condition: "count by (cluster, node) (suanpan_fault_active)",
            lasts: "10m", meaning: "an injected fault is active",
            summary: "Node {{ $labels.node }} still has an injected fault.",
            remedy: "End all faults: suanpan cluster heal"),
    ]

    private static let disks = [
        Alert(
            name: "DiskFull", severity: .critical, condition: "suanpan_disk_free_bytes < 2 * 2^30", lasts: "1m",
            meaning: "less than 2 GiB are free",
            summary: "The disk of node {{ $labels.node }} has only {{ $value | humanize1024 }}B left.",
            remedy: "Free space on it. Below 1 GiB, the node accepts no payments."),
        Alert(
            name: "DiskFillingUp", severity: .warning,
            condition: "predict_linear(suanpan_disk_free_bytes[1d], 3 * 86400) < 2^30", lasts: "1h",
            meaning: "a disk will be full within 3 days",
            summary: "The disk of node {{ $labels.node }} will be full within three days.",
            remedy: "Free space on it, or give the node a larger disk."),
        Alert(
            name: "DiskSlow", severity: .warning,
            condition: "histogram_quantile(0.99, sum by (cluster, node, le) "
                + "(rate(suanpan_log_sync_seconds_bucket[1m]))) > 0.1",
            lasts: "1m", meaning: "p99 sync latency is over 0.1 s",
            summary: "The p99 sync latency of node {{ $labels.node }} is {{ $value | humanizeDuration }}.",
            remedy: "Stop other programs that use this disk, or replace it."),
        Alert(
            name: "EntriesMissing", severity: .warning,
            condition: "sum by (cluster, node) (suanpan_shard_missing_entries) > 0 "
                + "and sum by (cluster, node) (delta(suanpan_shard_missing_entries[10m])) >= 0",
            lasts: "10m", meaning: "a backfill makes no progress", runbook: Section.nodeDown,
            summary: "Node {{ $labels.node }} lacks old payments, and no other node backfills them.",
            remedy: "Start the stopped nodes. This command names them: suanpan cluster status",
            remedyElsewhere: startDownNodes),
    ]

    /// Nodes of another version may have other metrics. Then some alerts would never fire, and nobody would know.
    /// During an upgrade, the nodes have two versions for some minutes, so this alert waits for ten.
    private static func versionMismatch(_ version: String) -> Alert {
        Alert(
            name: "VersionMismatch", severity: .warning,
            condition: "group by (cluster, version) (suanpan_build_info{version!='\(version)'})", lasts: "10m",
            meaning: "the alerts are for another version",
            summary: "Some nodes run Suanpan {{ $labels.version }}. These alerts are for \(version).",
            remedy: "Bring all nodes to one version, delete alerts.yml, and run: suanpan cluster generate alerts")
    }
}

/// What the dashboard shows. `$cluster` is the cluster that the user has chosen.
extension Dashboard {
    private static let here = "{cluster='$cluster'}"
    private static let interval = "$__rate_interval"

    static let sections = [
        Section(title: "Ledger integrity", panels: money),
        Section(title: "Availability and throughput", panels: payments),
        Section(title: "Latency and saturation", panels: speed),
        Section(title: "Replication", panels: leaders),
        Section(title: "Disks", panels: disks),
        Section(title: "Injected faults, expiry and limits", panels: faults),
    ]

    private static let money = [
        Panel(
            title: "Ledger imbalance", form: .number, threshold: .from(1),
            series: ["": "count(suanpan_ledger_imbalance_minor_units\(here) != 0) or vector(0)"],
            help: "Nodes whose available liquidity does not match their ledger, once for each currency. It must be 0."),
        Panel(
            title: "State mismatches", form: .number, threshold: .from(1),
            series: ["": "sum(increase(suanpan_state_hash_mismatches_total\(here)[1d]))"],
            help: "Checkpoints of the last day that contradict another node. 'suanpan audit' finds the wrong ones."),
        Panel(
            title: "Halted credit streams", form: .number, threshold: .from(1),
            series: ["": "sum(suanpan_shard_halted_streams\(here))"],
            help: "Some creditors are not credited. 'suanpan cluster recover --credits' shows the streams."),
        Panel(
            title: "Replicas not voting", form: .number, threshold: .from(1),
            series: ["": "sum(suanpan_shard_not_voting\(here))"],
            help: "Their shards tolerate fewer failures. 'suanpan cluster status' says why."),
        Panel(
            title: "Unsettled windows", form: .number, threshold: .from(9),
            series: ["": "max(suanpan_open_window\(here)) - max(suanpan_settled_window\(here)) - 1"],
            help: "Windows that were cut off, and wait for their settlement. 'suanpan settle' settles them."),
    ]

    private static let payments = [
        Panel(
            title: "Shards without a leader", form: .number, threshold: .from(1),
            series: ["": "count(\(Alert.leaderless(here))) or vector(0)"],
            help: "Their payments wait. 'suanpan cluster status' says what to do."),
        Panel(
            title: "Nodes down", form: .number, threshold: .from(1),
            series: ["": "count(up\(here) == 0) or vector(0)"], help: "'suanpan cluster restart 3' starts node 3."),
        Panel(
            title: "Throughput by outcome (TPS)", form: .areas,
            series: ["{{outcome}}": "sum by (outcome) (rate(suanpan_decisions_total\(here)[\(interval)])) > 0"],
            help: "The decisions that were returned to senders and banks."),
        Panel(
            title: "Refused requests per second", form: .areas,
            series: ["{{reason}}": "sum by (reason) (rate(suanpan_refusals_total\(here)[\(interval)])) > 0"],
            help: "Nothing was decided. docs/operating/runbook.md explains the reasons."),
        Panel(
            title: "Utilisation of shared limits", unit: "percentunit", threshold: .from(0.8),
            series: ["{{limit}}": "max by (limit) (suanpan_limit_fill_ratio\(here))"],
            help: "On the fullest node. At 100%, the heaviest client gets no more."),
    ]

    private static let speed = [
        Panel(
            title: "Commit latency", unit: "s",
            series: [
                "p50": quantile(0.5, of: "suanpan_commit_seconds"),
                "p99": quantile(0.99, of: "suanpan_commit_seconds"),
            ],
            help: "How long it takes until a quorum has an entry on disk, and the leader has applied it."),
        Panel(
            title: "Failover time", unit: "s",
            series: ["max": quantile(1, of: "suanpan_failover_seconds")],
            help: "From the last message of the old leader until the new one is ready."),
        Panel(
            title: "Queued payments",
            series: ["node {{node}}": "sum by (node) (suanpan_shard_queue_records\(here))"],
            help: "The leaders have admitted them, and have not decided them yet."),
        Panel(
            title: "CPU cores in use",
            series: ["node {{node}}": "rate(suanpan_cpu_seconds_total\(here)[\(interval)])"],
            help: "A node does most of its work on one core."),
    ]

    private static let leaders = [
        Panel(
            title: "Leaders per node", form: .areas,
            series: ["node {{node}}": "sum by (node) (suanpan_shard_leader\(here))"],
            help: "The directory counts as a shard. When the sum falls, some shards have no leader."),
        Panel(
            title: "Replication lag (entries)",
            series: ["shard {{shard}}": "max by (shard) (suanpan_shard_follower_lag_entries\(here)) > 0"],
            help: "How far the slowest follower of each shard is behind its leader."),
    ]

    private static let disks = [
        Panel(
            title: "Free space", unit: "bytes", series: ["node {{node}}": "suanpan_disk_free_bytes\(here)"],
            help: "Below 1 GiB, a node takes no payments."),
        Panel(
            title: "Sync latency, p99", unit: "s", threshold: .from(0.1),
            series: ["node {{node}}": quantile(0.99, of: "suanpan_log_sync_seconds", by: "node, le")],
            help: "A payment is decided only after a quorum has synced it."),
        Panel(
            title: "Bytes written per second", unit: "bytes",
            series: ["node {{node}}": "rate(suanpan_log_written_bytes_total\(here)[\(interval)])"],
            help: "Log and checkpoints."),
    ]

    private static let faults = [
        Panel(
            title: "Injected faults", form: .number, threshold: .from(1),
            series: ["": "count(suanpan_fault_active\(here)) or vector(0)"],
            help: "Active faults of links, disks and clocks. 'suanpan cluster heal' ends them."),
        Panel(
            title: "First certificate expires in", form: .number, unit: "s", threshold: .below(30 * 86_400),
            series: ["": "min(suanpan_certificate_expiry_seconds\(here))"],
            help: "Without a certificate, a node reaches no other node."),
        Panel(
            title: "Faults", form: .areas,
            series: ["{{kind}} {{peer}}, node {{node}}": "suanpan_fault_active\(here)"],
            help: "Which faults were active, and when. 'partition 2, node 1' is the link between these two nodes."),
        Panel(
            title: "Utilisation of ledger tables", unit: "percentunit", threshold: .from(0.9),
            series: ["{{table}}": "max by (table) (suanpan_shard_table_fill_ratio\(here))"],
            help: "The fullest shard of each table. A full table refuses payments, refunds, cut-offs or new records."),
        Panel(
            title: "Clock skew", unit: "s", series: ["node {{node}}": "suanpan_clock_offset_seconds\(here)"],
            help: "How far each leader's clock is ahead of the others. From 0.5 s on, another node leads."),
    ]

    private static func quantile(_ part: Double, of histogram: String, by labels: String = "le") -> String {
        "histogram_quantile(\(part), sum by (\(labels)) (rate(\(histogram)_bucket\(here)[\(interval)])))"
    }
}

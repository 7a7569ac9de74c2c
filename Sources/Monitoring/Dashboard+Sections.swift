/// What the dashboard shows. `$cluster` is the cluster that the user has chosen.
extension Dashboard {
    private static let here = "{cluster='$cluster'}"
    private static let interval = "$__rate_interval"

    static let sections = [
        Section(question: "Is the money safe?", panels: money),
        Section(question: "Can people pay?", panels: payments),
        Section(question: "How fast is it?", panels: speed),
        Section(question: "Who leads?", panels: leaders),
        Section(question: "How are the disks?", panels: disks),
        Section(question: "What is broken on purpose, or will break?", panels: faults),
    ]

    private static let money = [
        Panel(
            title: "Unexplained money", form: .number, alarm: .from(1),
            series: ["": "max(suanpan_ledger_imbalance_minor_units\(here))"],
            help: "What participants may pay more or less than the books allow, in minor units. It must be 0."),
        Panel(
            title: "Ledgers that differ", form: .number, alarm: .from(1),
            series: ["": "sum(increase(suanpan_state_hash_mismatches_total\(here)[1d]))"],
            help: "Checkpoints of the last day that contradict another node. 'suanpan audit' finds the wrong ones."),
        Panel(
            title: "Credits that have stopped", form: .number, alarm: .from(1),
            series: ["": "sum(suanpan_shard_halted_streams\(here))"],
            help: "Some payees lack money. 'suanpan cluster recover --credits' shows which credits have stopped."),
        Panel(
            title: "Replicas that do not count", form: .number, alarm: .from(1),
            series: ["": "sum(suanpan_shard_not_voting\(here))"],
            help: "Their shards survive fewer failures. 'suanpan cluster status' says why they do not count."),
        Panel(
            title: "Unsettled windows", form: .number, alarm: .from(9),
            series: ["": "max(suanpan_open_window\(here)) - max(suanpan_settled_window\(here)) - 1"],
            help: "Windows that were cut off, and wait for their settlement. 'suanpan settle' settles them."),
    ]

    private static let payments = [
        Panel(
            title: "Shards without a leader", form: .number, alarm: .from(1),
            series: ["": "count(\(Alert.leaderless(here))) or vector(0)"],
            help: "Their payments wait. 'suanpan cluster status' says what to do."),
        Panel(
            title: "Silent nodes", form: .number, alarm: .from(1),
            series: ["": "count(up\(here) == 0) or vector(0)"], help: "'suanpan cluster restart 3' starts node 3."),
        Panel(
            title: "Answers a second", form: .areas,
            series: ["{{outcome}}": "sum by (outcome) (rate(suanpan_decisions_total\(here)[\(interval)])) > 0"],
            help: "What senders and banks heard about their payments."),
        Panel(
            title: "Refused requests a second", form: .areas,
            series: ["{{reason}}": "sum by (reason) (rate(suanpan_refusals_total\(here)[\(interval)])) > 0"],
            help: "Nothing was decided. docs/operating/runbook.md explains the reasons: \"Payments are refused\"."),
        Panel(
            title: "Fill of shared limits", unit: "percentunit", alarm: .from(0.8),
            series: ["{{limit}}": "max by (limit) (suanpan_limit_fill_ratio\(here))"],
            help: "On the fullest node. At 100%, the client that holds most gets no more."),
    ]

    private static let speed = [
        Panel(
            title: "Time to a decision", unit: "s",
            series: [
                "median": quantile(0.5, of: "suanpan_commit_seconds"),
                "99 of 100 are faster": quantile(0.99, of: "suanpan_commit_seconds"),
            ],
            help: "How long it takes until a majority has an entry on disk, and the leader has applied it."),
        Panel(
            title: "Standstill when a leader changes", unit: "s",
            series: ["longest": quantile(1, of: "suanpan_failover_seconds")],
            help: "From the last message of the old leader until the new one goes on."),
        Panel(
            title: "Payments that wait",
            series: ["node {{node}}": "sum by (node) (suanpan_shard_queue_records\(here))"],
            help: "The leaders have taken them, and have not decided them yet."),
        Panel(
            title: "Processors in use",
            series: ["node {{node}}": "rate(suanpan_cpu_seconds_total\(here)[\(interval)])"],
            help: "A node does most of its work on one processor."),
    ]

    private static let leaders = [
        Panel(
            title: "Shards that each node leads", form: .areas,
            series: ["node {{node}}": "sum by (node) (suanpan_shard_leader\(here))"],
            help: "The directory counts as a shard. When the sum falls, some shards have no leader."),
        Panel(
            title: "Entries that a follower lacks",
            series: ["shard {{shard}}": "max by (shard) (suanpan_shard_follower_lag_entries\(here)) > 0"],
            help: "How far the slowest follower of each shard is behind its leader."),
    ]

    private static let disks = [
        Panel(
            title: "Free space", unit: "bytes", series: ["node {{node}}": "suanpan_disk_free_bytes\(here)"],
            help: "Below 1 GiB, a node takes no payments."),
        Panel(
            title: "Time of a sync", unit: "s", alarm: .from(0.1),
            series: ["node {{node}}": quantile(0.99, of: "suanpan_log_sync_seconds", by: "node, le")],
            help: "99 of 100 syncs are faster. A payment is decided only after a majority has synced it."),
        Panel(
            title: "Written bytes a second", unit: "bytes",
            series: ["node {{node}}": "rate(suanpan_log_written_bytes_total\(here)[\(interval)])"],
            help: "Log and checkpoints."),
    ]

    private static let faults = [
        Panel(
            title: "Faults on purpose", form: .number, alarm: .from(1),
            series: ["": "count(suanpan_fault_active\(here)) or vector(0)"],
            help: "Links, disks and clocks that are broken now. 'suanpan cluster heal' mends them."),
        Panel(
            title: "First certificate ends in", form: .number, unit: "s", alarm: .below(30 * 86_400),
            series: ["": "min(suanpan_certificate_expiry_seconds\(here))"],
            help: "Without a certificate, a node reaches no other node."),
        Panel(
            title: "Faults", form: .areas,
            series: ["{{kind}} {{peer}}, node {{node}}": "suanpan_fault_active\(here)"],
            help: "What was broken, and when. 'cut 2, node 1' is the link between these two nodes."),
        Panel(
            title: "Fill of the ledger's tables", unit: "percentunit", alarm: .from(0.9),
            series: ["{{table}}": "max by (table) (suanpan_shard_table_fill_ratio\(here))"],
            help: "The fullest shard of each table. A full table refuses payments, refunds, cut-offs or new records."),
        Panel(
            title: "Wrong clocks", unit: "s", series: ["node {{node}}": "suanpan_clock_offset_seconds\(here)"],
            help: "How far each leader's clock is ahead of the others. From 0.5 s on, another node leads."),
    ]

    private static func quantile(_ part: Double, of histogram: String, by labels: String = "le") -> String {
        "histogram_quantile(\(part), sum by (\(labels)) (rate(\(histogram)_bucket\(here)[\(interval)])))"
    }
}

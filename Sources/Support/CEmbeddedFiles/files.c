#include "../CEmbedded/CEmbedded.h"

// SwiftPM compiles C as C17. The compiler knows #embed there too, but warns.
#pragma clang diagnostic ignored "-Wc23-extensions"

// A macro cannot contain #embed. So each file has two lines: its path, and its bytes.
#define FIRST(path) {path, (const unsigned char[]){
#define END , 0}}
#define NEXT(path) END, FIRST(path)

// CCommit/commit.c replaces this in a build that knows its commit.
__attribute__((weak)) const unsigned char suanpan_commit[] = "unknown";

static const suanpan_file files[] = {
    {"COMMIT", suanpan_commit},
    FIRST("VERSION")
#embed "../../../VERSION"
    NEXT("console/console.css")
#embed "console/console.css"
    NEXT("console/console.html")
#embed "console/console.html"
    NEXT("console/console.js")
#embed "console/console.js"
    NEXT("gateway/page.css")
#embed "gateway/page.css"
    NEXT("gateway/page.html")
#embed "gateway/page.html"
    NEXT("gateway/page.js")
#embed "gateway/page.js"
    NEXT("openapi.yaml")
#embed "../../../docs/reference/openapi.yaml"
    NEXT("ansible/deploy.yml")
#embed "../../../cluster/ansible/deploy.yml"
    NEXT("ansible/inventory.yml")
#embed "../../../cluster/ansible/inventory.yml"
    NEXT("ansible/services.yml.j2")
#embed "../../../cluster/ansible/services.yml.j2"
    NEXT("ansible/tasks/await.yml")
#embed "../../../cluster/ansible/tasks/await.yml"
    NEXT("ansible/tasks/update.yml")
#embed "../../../cluster/ansible/tasks/update.yml"
    NEXT("compose/compose.yaml")
#embed "../../../cluster/compose/compose.yaml"
    NEXT("monitoring/alerts.yml")
#embed "../../../cluster/monitoring/alerts.yml"
    NEXT("monitoring/grafana.json")
#embed "../../../cluster/monitoring/grafana.json"
    NEXT("monitoring/prometheus.yml")
#embed "../../../cluster/monitoring/prometheus.yml"
    NEXT("oversight/rules/cycle.sql")
#embed "../../../cluster/oversight/rules/cycle.sql"
    NEXT("oversight/rules/fan-in.sql")
#embed "../../../cluster/oversight/rules/fan-in.sql"
    NEXT("oversight/rules/fan-out.sql")
#embed "../../../cluster/oversight/rules/fan-out.sql"
    NEXT("oversight/rules/large-value.sql")
#embed "../../../cluster/oversight/rules/large-value.sql"
    NEXT("oversight/rules/merchant-anomaly.sql")
#embed "../../../cluster/oversight/rules/merchant-anomaly.sql"
    NEXT("oversight/rules/pass-through.sql")
#embed "../../../cluster/oversight/rules/pass-through.sql"
    NEXT("oversight/rules/structuring.sql")
#embed "../../../cluster/oversight/rules/structuring.sql"
    NEXT("oversight/rules/unmatched-refund.sql")
#embed "../../../cluster/oversight/rules/unmatched-refund.sql"
    NEXT("oversight/rules/velocity.sql")
#embed "../../../cluster/oversight/rules/velocity.sql"
    NEXT("oversight/views/duckdb.sql")
#embed "../../../cluster/oversight/views/duckdb.sql"
    NEXT("oversight/reports/activity.sql")
#embed "../../../cluster/oversight/reports/activity.sql"
    NEXT("oversight/reports/agreements.sql")
#embed "../../../cluster/oversight/reports/agreements.sql"
    NEXT("oversight/reports/cross-border.sql")
#embed "../../../cluster/oversight/reports/cross-border.sql"
    NEXT("oversight/reports/large-values.sql")
#embed "../../../cluster/oversight/reports/large-values.sql"
    NEXT("oversight/reports/recoveries.sql")
#embed "../../../cluster/oversight/reports/recoveries.sql"
    NEXT("oversight/reports/rejections.sql")
#embed "../../../cluster/oversight/reports/rejections.sql"
    NEXT("oversight/reports/reserves.sql")
#embed "../../../cluster/oversight/reports/reserves.sql"
    NEXT("oversight/reports/success.sql")
#embed "../../../cluster/oversight/reports/success.sql"
    NEXT("oversight/trace.sql")
#embed "../../../cluster/oversight/trace.sql"
    NEXT("oversight/views/verified.sql")
#embed "../../../cluster/oversight/views/verified.sql"
    NEXT("oversight/views/spark.sql")
#embed "../../../cluster/oversight/views/spark.sql"
    NEXT("scenarios/all-cities-lost.yaml")
#embed "../../../cluster/scenarios/all-cities-lost.yaml"
    NEXT("scenarios/all-nodes-killed.yaml")
#embed "../../../cluster/scenarios/all-nodes-killed.yaml"
    NEXT("scenarios/asymmetric-partition.yaml")
#embed "../../../cluster/scenarios/asymmetric-partition.yaml"
    NEXT("scenarios/bank-outage.yaml")
#embed "../../../cluster/scenarios/bank-outage.yaml"
    NEXT("scenarios/bench/authorised-80k.yaml")
#embed "../../../cluster/scenarios/bench/authorised-80k.yaml"
    NEXT("scenarios/bench/authorised-dead-bank.yaml")
#embed "../../../cluster/scenarios/bench/authorised-dead-bank.yaml"
    NEXT("scenarios/bench/authorised-max.yaml")
#embed "../../../cluster/scenarios/bench/authorised-max.yaml"
    NEXT("scenarios/bench/batch-64.yaml")
#embed "../../../cluster/scenarios/bench/batch-64.yaml"
    NEXT("scenarios/bench/batch-max.yaml")
#embed "../../../cluster/scenarios/bench/batch-max.yaml"
    NEXT("scenarios/bench/cross-0.yaml")
#embed "../../../cluster/scenarios/bench/cross-0.yaml"
    NEXT("scenarios/bench/cross-100.yaml")
#embed "../../../cluster/scenarios/bench/cross-100.yaml"
    NEXT("scenarios/bench/distant-100k.yaml")
#embed "../../../cluster/scenarios/bench/distant-100k.yaml"
    NEXT("scenarios/bench/distant-20k.yaml")
#embed "../../../cluster/scenarios/bench/distant-20k.yaml"
    NEXT("scenarios/bench/failover.yaml")
#embed "../../../cluster/scenarios/bench/failover.yaml"
    NEXT("scenarios/bench/growth-capacity.yaml")
#embed "../../../cluster/scenarios/bench/growth-capacity.yaml"
    NEXT("scenarios/bench/growth.yaml")
#embed "../../../cluster/scenarios/bench/growth.yaml"
    NEXT("scenarios/bench/lone.yaml")
#embed "../../../cluster/scenarios/bench/lone.yaml"
    NEXT("scenarios/bench/long.yaml")
#embed "../../../cluster/scenarios/bench/long.yaml"
    NEXT("scenarios/bench/scaling-3.yaml")
#embed "../../../cluster/scenarios/bench/scaling-3.yaml"
    NEXT("scenarios/bench/scaling-6.yaml")
#embed "../../../cluster/scenarios/bench/scaling-6.yaml"
    NEXT("scenarios/bench/scaling-9.yaml")
#embed "../../../cluster/scenarios/bench/scaling-9.yaml"
    NEXT("scenarios/bench/shard-cost.yaml")
#embed "../../../cluster/scenarios/bench/shard-cost.yaml"
    NEXT("scenarios/bench/single-80k.yaml")
#embed "../../../cluster/scenarios/bench/single-80k.yaml"
    NEXT("scenarios/bench/single-max.yaml")
#embed "../../../cluster/scenarios/bench/single-max.yaml"
    NEXT("scenarios/bench/step.yaml")
#embed "../../../cluster/scenarios/bench/step.yaml"
    NEXT("scenarios/bench/subscribed-80k.yaml")
#embed "../../../cluster/scenarios/bench/subscribed-80k.yaml"
    NEXT("scenarios/bench/unread-80k.yaml")
#embed "../../../cluster/scenarios/bench/unread-80k.yaml"
    NEXT("scenarios/bench/windows-1s.yaml")
#embed "../../../cluster/scenarios/bench/windows-1s.yaml"
    NEXT("scenarios/busiest-night.yaml")
#embed "../../../cluster/scenarios/busiest-night.yaml"
    NEXT("scenarios/central-bank-outage.yaml")
#embed "../../../cluster/scenarios/central-bank-outage.yaml"
    NEXT("scenarios/city-grey-failure.yaml")
#embed "../../../cluster/scenarios/city-grey-failure.yaml"
    NEXT("scenarios/city-moves.yaml")
#embed "../../../cluster/scenarios/city-moves.yaml"
    NEXT("scenarios/city-partitioned.yaml")
#embed "../../../cluster/scenarios/city-partitioned.yaml"
    NEXT("scenarios/city-power-loss-at-peak.yaml")
#embed "../../../cluster/scenarios/city-power-loss-at-peak.yaml"
    NEXT("scenarios/city-returns-at-peak.yaml")
#embed "../../../cluster/scenarios/city-returns-at-peak.yaml"
    NEXT("scenarios/clients-partitioned.yaml")
#embed "../../../cluster/scenarios/clients-partitioned.yaml"
    NEXT("scenarios/clock-ahead.yaml")
#embed "../../../cluster/scenarios/clock-ahead.yaml"
    NEXT("scenarios/decommission-while-a-node-dies.yaml")
#embed "../../../cluster/scenarios/decommission-while-a-node-dies.yaml"
    NEXT("scenarios/demo/1-trial.yaml")
#embed "../../../cluster/scenarios/demo/1-trial.yaml"
    NEXT("scenarios/demo/2-midnight.yaml")
#embed "../../../cluster/scenarios/demo/2-midnight.yaml"
    NEXT("scenarios/disk-faults.yaml")
#embed "../../../cluster/scenarios/disk-faults.yaml"
    NEXT("scenarios/disk-full.yaml")
#embed "../../../cluster/scenarios/disk-full.yaml"
    NEXT("scenarios/disk-stalls.yaml")
#embed "../../../cluster/scenarios/disk-stalls.yaml"
    NEXT("scenarios/disk-wiped.yaml")
#embed "../../../cluster/scenarios/disk-wiped.yaml"
    NEXT("scenarios/flapping-link.yaml")
#embed "../../../cluster/scenarios/flapping-link.yaml"
    NEXT("scenarios/full-links.yaml")
#embed "../../../cluster/scenarios/full-links.yaml"
    NEXT("scenarios/gateways-killed.yaml")
#embed "../../../cluster/scenarios/gateways-killed.yaml"
    NEXT("scenarios/growth-at-peak.yaml")
#embed "../../../cluster/scenarios/growth-at-peak.yaml"
    NEXT("scenarios/integration.yaml")
#embed "../../../cluster/scenarios/integration.yaml"
    NEXT("scenarios/kills-at-peak.yaml")
#embed "../../../cluster/scenarios/kills-at-peak.yaml"
    NEXT("scenarios/leader-faults.yaml")
#embed "../../../cluster/scenarios/leader-faults.yaml"
    NEXT("scenarios/leader-killed-under-load.yaml")
#embed "../../../cluster/scenarios/leader-killed-under-load.yaml"
    NEXT("scenarios/leader-paused.yaml")
#embed "../../../cluster/scenarios/leader-paused.yaml"
    NEXT("scenarios/long-disk-stall.yaml")
#embed "../../../cluster/scenarios/long-disk-stall.yaml"
    NEXT("scenarios/machine-power-loss.yaml")
#embed "../../../cluster/scenarios/machine-power-loss.yaml"
    NEXT("scenarios/network-faults.yaml")
#embed "../../../cluster/scenarios/network-faults.yaml"
    NEXT("scenarios/one-slow-node.yaml")
#embed "../../../cluster/scenarios/one-slow-node.yaml"
    NEXT("scenarios/overlapping-faults.yaml")
#embed "../../../cluster/scenarios/overlapping-faults.yaml"
    NEXT("scenarios/overload.yaml")
#embed "../../../cluster/scenarios/overload.yaml"
    NEXT("scenarios/partial-partition.yaml")
#embed "../../../cluster/scenarios/partial-partition.yaml"
    NEXT("scenarios/ring-partition.yaml")
#embed "../../../cluster/scenarios/ring-partition.yaml"
    NEXT("scenarios/rolling-restart-under-load.yaml")
#embed "../../../cluster/scenarios/rolling-restart-under-load.yaml"
    NEXT("scenarios/slow-quorum.yaml")
#embed "../../../cluster/scenarios/slow-quorum.yaml"
    NEXT("scenarios/three-disks-replaced.yaml")
#embed "../../../cluster/scenarios/three-disks-replaced.yaml"
    NEXT("scenarios/two-disks-lost.yaml")
#embed "../../../cluster/scenarios/two-disks-lost.yaml"
    NEXT("systemd/suanpan-backup.service")
#embed "../../../cluster/systemd/suanpan-backup.service"
    NEXT("systemd/suanpan-clock.service")
#embed "../../../cluster/systemd/suanpan-clock.service"
    NEXT("systemd/suanpan-export.service")
#embed "../../../cluster/systemd/suanpan-export.service"
    NEXT("systemd/suanpan-gateway.service")
#embed "../../../cluster/systemd/suanpan-gateway.service"
    NEXT("systemd/suanpan-node@.service")
#embed "../../../cluster/systemd/suanpan-node@.service"
    NEXT("systemd/suanpan-settle.service.in")
#embed "../../../cluster/systemd/suanpan-settle.service.in"
    END};

const suanpan_file *suanpan_files(long *count) {
    *count = sizeof files / sizeof files[0];
    return files;
}

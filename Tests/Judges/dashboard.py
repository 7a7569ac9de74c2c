"""Compares what the dashboard would show with a known run. monitoring-test.sh starts the cluster and its Prometheus.

The cluster has three nodes, two shards, two gateways and simulated banks. Prometheus also lists a backup and an
exporter, which do not run. Grafana is not needed: this program sends the panels' queries, and picks a tile's value and
colour by Grafana's rules.

Usage: dashboard.py SUANPAN GRAFANA_JSON PROMETHEUS_ADDRESS
"""
import json
import math
import os
import pathlib
import re
import subprocess
import sys
import time
import urllib.parse
import urllib.request

suanpan, file, address = sys.argv[1:]
dashboard = json.loads(pathlib.Path(file).read_text())
panels = {panel["title"]: panel for panel in dashboard["panels"] if panel["type"] != "row"}
tiles = [title for title, panel in panels.items() if panel["type"] == "stat"]
cluster = dashboard["templating"]["list"][1]["current"]["value"]
LEDGER = ["Ledger imbalance", "State mismatches", "Shards with halted credits", "Replicas not voting"]
FINE, UNKNOWN = (0, "green"), ("unknown", "orange")


def run(*arguments):
    return subprocess.check_output(arguments, text=True)


def ask(path, **fields):
    with urllib.request.urlopen(f"http://{address}/api/v1/{path}?{urllib.parse.urlencode(fields)}") as response:
        return json.load(response)["data"]


def query(text, **fields):
    return ask("query", query=text, **fields)["result"]


def expression(target, seconds=60, cluster=cluster):
    text = target["expr"].replace("$cluster", cluster).replace("$__range", "30m")
    return text.replace("$__rate_interval", f"{seconds}s")


def lines(title, seconds=60, **fields):
    """The newest value of each line of a graph, by its name in the legend."""
    found = {}
    for target in panels[title]["targets"]:
        for series in query(expression(target, seconds), **fields):
            name = re.sub(r"{{(\w+)}}", lambda label: series["metric"].get(label[1], ""), target["legendFormat"])
            assert name not in found, f"{title}: two lines are called '{name}'"
            found[name] = float(series["value"][1])
    return found


def tile(title, cluster=cluster):
    """The value and the colour."""
    (target,), defaults = panels[title]["targets"], panels[title]["fieldConfig"]["defaults"]
    text = expression(target, cluster=cluster)
    # Of a query over a range, a tile shows the last value, however old it is.
    result = query(text if target.get("instant") else f"last_over_time(({text})[30m:1s])")
    (value,) = [float(series["value"][1]) for series in result] or [math.nan]
    for mapping in defaults.get("mappings", []):
        assert (mapping["type"], mapping["options"]["match"]) == ("special", "null+nan")
        if math.isnan(value):
            return mapping["options"]["result"]["text"], mapping["options"]["result"]["color"]
    # Without a value, a tile has the colour of its first step.
    reached = [step for step in defaults["thresholds"]["steps"] if step["value"] is None or value >= step["value"]]
    return value, reached[-1]["color"]


def fail(message):
    sys.exit(f"dashboard: {message}")


def expect(what, read, wanted=True):
    end = time.monotonic() + 90
    while (found := read()) != wanted:
        if time.monotonic() > end:
            return fail(f"{what}: {found} instead of {wanted}")
        time.sleep(0.25)


def expect_tiles(situation, wanted):
    expect(situation, lambda: {title: tile(title) for title in wanted}, wanted)
    print(f"shown: {situation}")


def await_scrapes(count, since):
    def scraped():
        milliseconds = max(int((time.time() - since) * 1000), 1)
        return len(query(f"sum_over_time(up[{milliseconds}ms]) >= {count}"))

    expect(f"nodes and gateways with {count} scrapes", scraped, 5)


def measure(work):
    """Returns the work's result, and a function that gives a panel's rates times the duration of the work.

    These are counts, so they do not depend on the speed of the machine. Prometheus extrapolates a rate by up to 1.1
    scrapes on each side, which adds at most a tenth to 24 scrapes.
    """
    start = math.floor(time.time())
    await_scrapes(1, start)
    result = work()
    await_scrapes(1, time.time())
    await_scrapes(24, start)
    end = math.ceil(time.time())
    seconds = end - start
    return result, lambda title: {name: rate * seconds for name, rate in lines(title, seconds, time=end).items()}


def compare(what, shown, known):
    if not 0.9 * known <= shown <= 1.15 * known:
        return fail(f"{what}: {shown:.0f} instead of {known}")
    print(f"shown: {shown:.0f} for {known} {what}")


def compare_payments(what, counts, known):
    compare(f"{what}, in the stack", sum(counts("Throughput by outcome (TPS)").values()), known)
    compare(f"{what}, on the tile", counts("Payments per second")[""], known)


def a_healthy_cluster():
    quiet = LEDGER + ["Unsettled windows", "Shards without a leader", "Nodes down", "Gateways down"]
    expect_tiles("a healthy cluster", dict.fromkeys(quiet, FINE) | {"Other services down": (2, "red")})
    names = {"SuanpanBackupBehind", "SuanpanExportBehind"}
    expect("alerts of services", lambda: {one["metric"]["alertname"] for one in query("ALERTS{service!=''}")}, names)
    expect("leaders", lambda: sum(lines("Leaders per node").values()), 3)


def a_cluster_that_is_not_scraped():
    expect("green tiles without data", lambda: [title for title in tiles if tile(title, "0" * 32)[1] == "green"], [])


def authorised_payments():
    load = [suanpan, "load", "--rate", "300", "--for", "10s", "--authorise", "always", "--json"]
    # On a slow machine, the exit code says that the run is inconclusive. Its counts still hold.
    report, counts = measure(lambda: json.loads(subprocess.run(load, stdout=subprocess.PIPE).stdout))
    assert report["accepted"] > 0
    compare_payments("authorised payments", counts, report["accepted"] + sum(report["rejected"].values()))
    loops, processes = counts("Event loop load"), counts("CPU cores in use")
    assert len(loops) == 3 and all(0 < loops[node] < processes[node] for node in loops), (loops, processes)


def https_payments():
    gateway = re.search(r'https://[^"]+', run(suanpan, "cluster", "status", "--json"))[0]
    curl = ["curl", "-fsSK", f"{os.environ['SUANPAN_DIR']}/certificates/participant-3001.curl"]
    day = json.loads(run(*curl, f"{gateway}/v1/caller"))["day"]
    body = json.dumps({"amount": "1", "currency": "CNY", "creditor": {"participant": 3002}})

    def pay_twice(numbers):
        for _ in range(2):
            run(*curl, "-X", "PUT", "-d", body, f"{gateway}/v1/payments/3001-3001-{day}-order-{numbers}")

    # A gateway has no counter for a status until it has sent it.
    pay_twice("0")
    await_scrapes(1, time.time())
    _, counts = measure(lambda: pay_twice("[1-100]"))
    compare_payments("HTTPS payments", counts, 100)
    compare("retries", sum(counts("Repeated records per second").values()), 100)
    compare("HTTPS requests", sum(counts("HTTPS responses per second").values()), 200)


def only_events_leave_a_panel_empty():
    events = {"Firing alerts", "Failover time", "Progress of moves", "Faults"}
    expect("empty panels", lambda: [title for title in panels.keys() - events if not lines(title)], [])


def a_dead_gateway():
    run(suanpan, "fault", "kill", "gateway:1")
    expect_tiles("a dead gateway", {"Gateways down": (1, "red"), "Nodes down": FINE})


def a_dead_node():
    run(suanpan, "fault", "kill", "leader:1")
    expect_tiles("a dead node", dict.fromkeys(LEDGER + ["Shards without a leader"], FINE) | {"Nodes down": (1, "red")})
    expect("a failover", lambda: sum(lines("Failover time").values()) > 0)


def all_nodes_dead():
    run(suanpan, "fault", "kill", "all")
    unknown = dict.fromkeys(LEDGER + ["Unsettled windows", "Payments per second"], UNKNOWN)
    expect_tiles("all nodes dead", unknown | {"Nodes down": (3, "red"), "Shards without a leader": (3, "red")})
    expect("green tiles", lambda: [title for title in tiles if tile(title)[1] == "green"], [])

    def shows_alerts():
        firing = [alert["labels"] for alert in ask("alerts")["alerts"] if alert["state"] == "firing"]
        rows = [row["metric"]["alertname"] for row in query(expression(panels["Firing alerts"]["targets"][0]))]
        return (
            rows.count("SuanpanNoLeader") == 3
            and sorted(rows) == sorted(labels["alertname"] for labels in firing)
            and tile("Critical alerts") == (sum(labels["severity"] == "critical" for labels in firing), "red")
        )

    expect("the alerts that Prometheus lists", shows_alerts)


def invented_series():
    """For what this cluster cannot show. A case has series with a value for each minute, and what the tiles say."""

    def replicas(series, values):
        return {series.replace("{", f"{{node='{node}',"): values for node in (1, 2, 3)}

    alive = replicas("suanpan_shard_leader{shard='1'}", "0 0")
    cases = [
        (replicas("suanpan_shard_halted_streams{shard='1'}", "1 1"), {"Shards with halted credits": 1}),
        (replicas("suanpan_ledger_imbalance_minor_units{currency='CNY'}", "-5 -5"), {"Ledger imbalance": 1}),
        ({"suanpan_state_hash_mismatches_total{node='1'}": "0 4"}, {"State mismatches": 1}),
        ({f"suanpan_fault_active{{node='1',peer='{peer}'}}": "1 1" for peer in "23"},
         {"Nodes with injected faults": 1}),
        # No replica of shard 2 runs.
        (alive | {"shard:suanpan_available:ratio{shard='2'}": "0 0"}, dict.fromkeys(LEDGER)),
        # Only the dead nodes knew that node 4 is decommissioned.
        (replicas("up{}", "1 0") | {"up{node='4'}": "0 0", "suanpan_node_state{member='4',state='dropped'}": "1 stale"},
         {"Nodes down": 3}),
        ({"up{gateway='1'}": "1 1", "up{gateway='card-link'}": "0 0"}, {"Gateways down": 0, "Other services down": 1}),
        (alive | {"suanpan_certificate_expiry_seconds{node='1'}": "9 9",
                  "suanpan_gateway_certificate_expiry_seconds{gateway='1'}": "7 7"},
         {"First certificate expires in": 7}),
        ({"suanpan_loop_cpu_seconds_total{}": "0 30"}, {"Event loop load": 0.25}),
        # Without the rules, and with them.
        (alive, {"Critical alerts": None}),
        (alive | {"cluster:suanpan_uptime:ratio{}": "1 1",
                  "ALERTS{alertstate='pending',severity='critical'}": "1 1",
                  "ALERTS{alertstate='firing',severity='warning'}": "1 1"},
         {"Critical alerts": 0, "Warnings": 1}),
    ]
    tests = []
    for series, wanted in cases:
        inputs = [{"series": name.replace("{", f"{{cluster='{cluster}',"), "values": series[name]} for name in series]
        checks = [
            {
                "expr": f"sum({expression(panels[title]['targets'][0], seconds=120)})",
                "eval_time": "1m",
                "exp_samples": [] if value is None else [{"labels": "{}", "value": value}],
            }
            for title, value in wanted.items()
        ]
        tests.append({"interval": "1m", "input_series": inputs, "promql_expr_test": checks})
    path = pathlib.Path(file).with_name("dashboard-test.json")
    path.write_text(json.dumps({"tests": tests}))
    subprocess.run(["promtool", "test", "rules", path], check=True)


invented_series()
a_healthy_cluster()
a_cluster_that_is_not_scraped()
authorised_payments()
https_payments()
only_events_leave_a_panel_empty()
a_dead_gateway()
a_dead_node()
all_nodes_dead()

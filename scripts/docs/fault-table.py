#!/usr/bin/env python3
"""Injects each kind of fault into one node or one link, and prints what it costs, for docs/reference/scenarios.md.

  scripts/docs/fault-table.py .build/release/suanpan               all faults, about a quarter of an hour
  scripts/docs/fault-table.py .build/release/suanpan kill slow     the faults that contain one of these words

Each fault lasts 30 s, on a new cluster of three nodes and three shards at 2,000 TPS. What the cluster's status says
meanwhile goes to stderr. The runs keep their data in a temporary folder below the current one.
"""
import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SECONDS = 30
# The figures of the payers leave out the beginning of the fault, in which the cluster reacts.
REACTION = 5
FAULTS = [
    "kill: 1",
    "power-off: 1",
    "pause: 1",
    "wipe: 1",
    "partition: 1",
    "partition: {from: 1, to: [2, 3], one-way: true}",
    "partition: {from: [2, 3], to: 1, one-way: true}",
    "partition: {from: 1, to: 2}",
    "partition: {clients: 1}",
    "reset: 1",
    "reset: {from: 1, to: 2}",
    "slow: {node: 1, delay: 200ms}",
    "slow: {node: 1, bandwidth: 100KB}",
    "slow: {from: 1, to: [2, 3], one-way: true, bandwidth: 100KB}",
    "slow: {from: 1, to: 2, bandwidth: 100KB}",
    "slow: {clients: 1, bandwidth: 37KB}",
    "slow: {clients: 1, delay: 500ms}",
    f"disk: {{node: 1, stall: {SECONDS}s}}",
    "disk: {node: 1, slow: 200ms}",
    "disk: {node: 1, full: true}",
    "disk: {node: 1, fail-sync: 1}",
    "clock: {node: 1, ahead: 3s}",
]


def visit(program, cluster, run):
    """Waits for the middle of the fault, and returns how long a new `pay` takes then."""
    def command(*words):
        return subprocess.run([program, *words, "--dir", cluster], capture_output=True, text=True)

    while not (cluster / "../journal.jsonl").exists() and run.poll() is None:
        time.sleep(0.1)
    time.sleep(SECONDS / 2)
    began = time.monotonic()
    paid = command(*"pay --debtor 17 --creditor 2 --amount 1.00 --authorise --json".split())
    seconds = time.monotonic() - began
    print(*json.loads(command("cluster", "status", "--json").stdout)["reasons"], sep="\n", file=sys.stderr)
    # A simulated bank declines some payments, which is an answer too.
    if paid.returncode not in (0, 1):
        return f"exit {paid.returncode}"
    return f"{seconds:.1f} s"


def measure(program, fault, cluster, folder):
    """Returns the cells of a fault's row, and whether its run was valid."""
    length = "" if "stall" in fault else f", for: {SECONDS}s"
    (folder / "fault.yaml").write_text(
        f"version: 1\nname: one-fault\ncluster: {{{cluster}}}\nload: {{rate: 2000, steady: 2s}}\n"
        f"faults:\n  - {{at: 2s, {fault}{length}}}\n")
    command = [program, "chaos", "run", "fault.yaml", "--out", "run", "--json"]
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as run:
        pay = visit(program, folder / "run/cluster", run)
        result = json.load(run.stdout)
    print(result["verdict"], *result["reasons"], sep="\n", file=sys.stderr)
    [record] = json.loads((folder / "run/run.json").read_text())["runs"]
    begin, end = record["faults"][0]["begin"], record["faults"][0]["end"]
    tenths = [tenth for tenth in record["tenths"] if begin + REACTION < tenth["end"] <= end]

    def total(*keys):
        return sum(tenth[key] for tenth in tenths for key in keys)

    served = total("accepted", "rejected") - total("blamed")
    percent = 1000 * served // (served + total("blamed", "refused", "unknown", "notSent")) / 10
    p99 = sorted(tenth["p99Ms"] for tenth in tenths)[len(tenths) * 9 // 10]
    leaders = [span for span in record["leaderSpans"] if span["value"] != "none" and span["begin"] < end]
    changes = sum(a["of"] == b["of"] and a["value"] != b["value"] for a, b in zip(leaders, leaders[1:]))
    credits = result.get("longestCreditDelaySeconds", 0)
    cells = [f"`{fault}`", f"{percent:g}%", f"{p99:.0f} ms", f"{credits:.1f} s", pay, str(changes)]
    return cells, result["verdict"] == "valid"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("words", nargs="*", default=[""])
    parser.add_argument("--cluster", default="nodes: 3, shards: 3", help="another cluster, as a scenario gives it")
    options = parser.parse_args()
    faults = [fault for fault in FAULTS if any(word in fault for word in options.words)]
    if not faults or not os.access(options.program, os.X_OK):
        parser.error("name a build of suanpan, and only words that occur in a fault, such as kill or slow")
    print("| fault | served | p99 | credits | new `pay` | new leaders |\n" + "| --- " * 6 + "|")
    failed = 0
    for fault in faults:
        with tempfile.TemporaryDirectory(prefix="faults-", dir=os.getcwd()) as folder:
            os.environ["XDG_STATE_HOME"] = folder
            cells, is_valid = measure(options.program, fault, options.cluster, Path(folder))
        print("|", " | ".join(cells), "|", flush=True)
        failed += not is_valid
    if failed:
        sys.exit(f"fault-table: {failed} of {len(faults)} runs were not valid")


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)

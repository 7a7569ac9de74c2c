"""Compares an archive, as pyarrow reads it, with the ledger's reports and a load's journal.

Usage: judge-export.py SUANPAN WORKSPACE JOURNAL
"""
import collections
import hashlib
import json
import pathlib
import subprocess
import sys

import pyarrow.parquet

suanpan, workspace, journal = sys.argv[1:]
archive = pathlib.Path(workspace, "oversight")


def ask(*arguments):
    return json.loads(subprocess.check_output([suanpan, *arguments, "--json", "--dir", workspace]))


outcomes = {}
windows = range(1, ask("window")["open"])
assert not (archive / "gaps").exists(), (archive / "gaps").read_text()
for window in windows:
    manifest = json.loads((archive / f"windows/window={window}/manifest.json").read_text())
    for file in manifest["files"]:
        assert hashlib.sha256((archive / file["path"]).read_bytes()).hexdigest() == file["sha256"], file
    parts = (archive / f"payments/window={window}").glob("*")
    rows = [row for part in parts for row in pyarrow.parquet.ParquetFile(part).read().to_pylist()]
    assert len(rows) == manifest["outcomes"], window
    sums = collections.Counter()
    for row in rows:
        payment = f"{row['debtor']}-{row['instructing']}-{row['day']:%Y%m%d}-{row['sequence']}"
        assert payment not in outcomes, f"{payment} has two rows"
        assert row["settlement_window"] == window, payment
        outcomes[payment] = row["outcome"]
        if row["outcome"] == "accepted" and row["kind"] not in ("deposit", "withdrawal"):
            sums[row["debtor"], "debits"] += row["amount"]
            sums[row["creditor"], "credits"] += row["amount"]
    # The cluster keeps 128 reports.
    if window > len(windows) - 128:
        report = ask("window", "positions", str(window))
        booked = {(row["participant"], side): row[side] for row in report for side in ("debits", "credits")}
        assert +sums == +collections.Counter(booked), f"window {window} differs from its report"

# No report has the rejections, but the journal does.
told = [json.loads(line) for line in open(journal)]
final = [line for line in told if "ledgerTime" in line and line["outcome"] != "reserved"]
assert len(final) > 100, "the load has hardly paid"
for line in final:
    assert outcomes.get(line["id"]) == line["outcome"], line
print(f"{len(windows)} windows, {len(outcomes)} outcomes, {len(final)} of them in the journal")

#!/usr/bin/env python3
"""Times each feature through each interface, at a usual size and at ten times that.

  scripts/measure/breadth.py [--program SUANPAN] [--json FILE] [ROW...]

The script builds nothing, and its inputs come from a seed. It fails if a feature fails or gives a wrong count, and
never because something was slow.
"""

import argparse
import dataclasses
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

sys.dont_write_bytecode = True
from breadth_suite import archive, directory, gateway, lab, ledger, table  # noqa: E402
from breadth_suite.processes import SIGNALS, timed  # noqa: E402
from breadth_suite.stage import ROOT, ROWS, Result, Row, Settings, Stage  # noqa: E402

STAGES: list[type[Stage]] = [
    directory.Directory,
    ledger.Ledger,
    gateway.Gateway,
    archive.Windows,
    archive.Cases,
    lab.Banks,
    lab.Tools,
]


def measure(settings: Settings, chosen: list[Row]) -> list[Result]:
    results = {row: Result(row.name, row.interface, row.unit, row.job) for row in chosen}

    def rows_of(kind: type[Stage]) -> list[Row]:
        return [row for row in chosen if row.method in vars(kind).values()]

    def take(stage: Stage, is_last: bool) -> None:
        for row in rows_of(type(stage)):
            results[row].samples.append(stage.attempt(row.method))
            if is_last:
                print(table.line(results[row]), flush=True)

    with ExitStack() as cleanup:
        # These processes age beside all other rows, because some leaks need a busy machine.
        lasting = lab.LeftRunning(settings, 1, cleanup)
        take(lasting, is_last=False)
        for kind in STAGES:
            for scale in 1, 10:
                with ExitStack() as stage_cleanup:
                    take(kind(settings, scale, stage_cleanup), is_last=scale == 10)
        lasting.begin_late_interval()
        take(lasting, is_last=True)
    return list(results.values())


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, epilog=table.LEGEND, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    usual = os.environ.get("SUANPAN_BINARY") or ROOT / ".build/release/suanpan"
    parser.add_argument("rows", nargs="*", metavar="ROW", help="a regular expression for names in --list; default: all")
    parser.add_argument("--program", type=Path, default=usual, help="default: SUANPAN_BINARY, or the last build")
    parser.add_argument("--list", action="store_true", help="only list the rows")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also save all figures of both sizes")
    parser.add_argument("--limit", type=float, default=60, help="seconds for one measurement; default: 60")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--work", type=Path, default="/var/tmp", help="where the data is meanwhile; default: /var/tmp")
    options = parser.parse_args()

    for pattern in options.rows:
        if not any(re.search(pattern, row.title) for row in ROWS):
            parser.error(f"no row matches '{pattern}': see --list")
    chosen = [row for row in ROWS if any(re.search(pattern, row.title) for pattern in options.rows or [""])]
    if options.list:
        print("\n".join(row.title for row in chosen))
        return 0
    program = options.program.resolve()
    if not program.is_file():
        parser.error(f"{program} does not exist: run 'make build', or name a program")
    subprocess.run([ROOT / "scripts/build/prerequisites.sh", "/usr/bin/time:time", "jq:jq"], check=True)
    subprocess.run([ROOT / "scripts/build/duckdb.sh"], check=True)
    version = subprocess.check_output([program, "--version"], text=True).strip()

    with tempfile.TemporaryDirectory(prefix="breadth-", dir=options.work.resolve()) as work:
        # The clusters do not belong in the list that `suanpan cluster list` shows.
        os.environ.update(TMPDIR=work, XDG_STATE_HOME=work, PATH=f"{ROOT}/.build/duckdb:{os.environ['PATH']}")
        start = min(timed([str(program), "--version"], Path(work) / "version", options.limit)[0] for _ in range(3))
        print(f"{version}, {os.cpu_count()} cores\nA command needs {start:.3f} s just to start.")
        print(f"\n{table.LEGEND}\n\n{table.HEADER}", flush=True)
        results = measure(Settings(str(program), Path(work), options.seed, options.limit), chosen)
    if options.json:
        saved = {"version": version, "seed": options.seed, "rows": [dataclasses.asdict(one) for one in results]}
        options.json.write_text(json.dumps(saved, indent=1) + "\n")
    # Rows that need the same data have the same error. The first one names it.
    errors = {sample.error: one for one in reversed(results) for sample in one.samples if sample.error}
    for error, result in reversed(errors.items()):
        print(f"{result.name} ({result.interface}): {error}", file=sys.stderr)
    return 1 if errors else 0


def interrupt(*_: object) -> None:
    # A second signal must not stop the cleanup.
    for number in SIGNALS:
        signal.signal(number, lambda *_: None)
    sys.exit(130)


if __name__ == "__main__":
    for number in SIGNALS:
        signal.signal(number, interrupt)
    sys.exit(main())

#!/usr/bin/env python3
"""Compares two builds of suanpan in alternating pairs of runs, and prints the medians.

  scripts/measure/pairs.py OLD NEW bench --case batch-max
  scripts/measure/pairs.py --pairs 3 OLD NEW chaos run FILE

The speed of a shared machine changes from minute to minute. So each ratio compares two runs that follow each other,
and the programs take turns in being first. Compare CPU time at full speed: at a fixed rate, rounds shrink until the
cores are full. The runs keep their data in a temporary folder below the current one.
"""
import argparse
import json
import os
import resource
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path


def children_cpu_seconds():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run(program, command, failed):
    """Returns the figures of one run. A run that misses a limit of its scenario has figures too."""
    with tempfile.TemporaryDirectory(prefix="pairs-", dir=os.getcwd()) as folder:
        before = children_cpu_seconds()
        ended = subprocess.run(
            [program, *command, "--json"], cwd=folder, env=dict(os.environ, XDG_STATE_HOME=folder),
            capture_output=True, text=True)
        whole = children_cpu_seconds() - before
        try:
            output = json.loads(ended.stdout)
            if "directory" in output:
                output = json.loads(Path(folder, output["directory"], "run.json").read_text())
            [record] = output["runs"]
        except (ValueError, LookupError, OSError):
            sys.exit(f"pairs: {program} has left no record of exactly one run:\n{ended.stderr}")
    if ended.returncode != 0:
        print(f"pairs: {program} ended with exit code {ended.returncode}:\n{ended.stderr}", file=sys.stderr)
        failed.append(program)
    load = record["load"]
    if load["accepted"] == 0:
        sys.exit(f"pairs: {program} has accepted no payment")
    processes = record["processes"]
    nodes = [use for name, use in processes.items() if name.startswith("node-")]

    def microseconds(uses):
        return sum(use["cpu"]["user"] + use["cpu"]["system"] for use in uses) / 1e3 / load["accepted"]

    return {
        "accepted TPS": load["acceptedPerSecond"],
        "CPU µs a payment": microseconds(processes.values()),
        "  in the nodes": microseconds(nodes),
        "  with set-up and audit": whole * 1e6 / (load["accepted"] + record["warmUpAccepted"]),
        "p50 ms": load["p50Ms"],
        "p99 ms": load["p99Ms"],
        "log bytes a payment": statistics.mean(use["logBytes"] for use in nodes) / load["accepted"],
        "MiB of a node": statistics.mean(use["residentBytes"] for use in nodes) / 2**20,
    }


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pairs", type=int, default=5)
    parser.add_argument("old", type=os.path.abspath)
    parser.add_argument("new", type=os.path.abspath)
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    if options.pairs < 1 or not options.command:
        parser.error("name a command of suanpan, and at least one pair")
    for program in options.old, options.new:
        if not os.path.isfile(program) or not os.access(program, os.X_OK):
            parser.error(f"{program} is no program")
    command = [os.path.abspath(word) if os.path.isfile(word) else word for word in options.command]

    old, new, failed = [], [], []
    for pair in range(options.pairs):
        print(f"pair {pair + 1} of {options.pairs}", file=sys.stderr)
        turns = [(options.old, old), (options.new, new)]
        for program, results in turns if pair % 2 == 0 else reversed(turns):
            results.append(run(program, command, failed))

    print(f"{'':24}{'old':>12}{'new':>12}{'new / old':>11}  range")
    for name in old[0]:
        ratios = [after[name] / before[name] for before, after in zip(old, new)]
        medians = "".join(f"{statistics.median(one[name] for one in results):12,.1f}" for results in (old, new))
        print(f"{name:24}{medians}{statistics.median(ratios):11.2f}  {min(ratios):.2f} to {max(ratios):.2f}")
    if failed:
        sys.exit(f"pairs: {failed.count(options.old)} old and {failed.count(options.new)} new runs have failed")


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)

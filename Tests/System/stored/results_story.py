"""Runs the experiments whose results a user keeps: a chaos run with a program of the user, and a plan."""

import shlex
import sys
from pathlib import Path

from program import DATA, FOLDER, Program

PAYER = Path(__file__).resolve().parents[3] / "docs/examples/payer.py"
SCENARIO = """\
# A leader is killed under a light load.
version: 1
name: stored
cluster: {nodes: 3, shards: 1}
load: {rate: 100, steady: 2s}
faults:
  - {at: 2s, kill: leader:1, for: 1s}
"""


def write_run(moment):
    # The run records its program's command line, which must not have the path of this repository.
    payer = FOLDER / "bin/payer"
    payer.write_text(f"#!/bin/sh\nexec {shlex.join([sys.executable, str(PAYER)])}\n")
    payer.chmod(0o755)
    (DATA / "scenario.yaml").write_text(SCENARIO)
    program = Program(moment)
    program.run("chaos", "run", "scenario.yaml", "--out", "run", "--", "payer", patience=600)


def write_plan(moment):
    # Exit code 2 is a failed self-check, which short trials make likely. Such a plan still has its advice.
    question = ["--peak", "1000", "--slo", "p99=5s", "--for", "1m"]
    Program(moment).run("plan", *question, "--out", "plan.json", codes=(0, 2), patience=1200)

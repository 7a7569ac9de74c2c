#!/usr/bin/env python3
"""Counts what authorised payments cost: scripts/measure/counts.py PROGRAM RATE [SHARDS [SECONDS]].

Three nodes, banks and load run on this machine, and all of them count. Iterations, entries and syncs are those of the
nodes. With the rate 0, only the CPU time of the idle cluster is shown. Needs clang, and perf for the system calls.
"""
import json
import os
import re
import shutil
import struct
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path


def total(metric, pages):
    return sum(float(value) for value in re.findall(rf"^suanpan_{metric}\b\S* (\S+)$", "\n".join(pages), re.M))


def cpu_seconds(directory):
    """Of all threads of all processes whose command line names the directory."""
    nanoseconds = 0
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if directory.encode() in (process / "cmdline").read_bytes():
                nanoseconds += sum(int(file.read_text().split()[0]) for file in process.glob("task/*/schedstat"))
        except OSError:
            pass  # It has ended.
    return nanoseconds / 1e9


def sample(directory):
    nodes = json.loads(Path(directory, "cluster/cluster.json").read_text())["nodes"]
    pages = [urllib.request.urlopen(f"http://127.0.0.1:{node['admin']}/metrics").read().decode() for node in nodes]
    lines = list(struct.iter_unpack("8Q", Path(directory, "counts").read_bytes()))
    return {
        "time": time.monotonic(),
        "cores": cpu_seconds(directory),
        "iterations": total("loop_iterations_total", pages),
        "entries": total("shard_applied_index", pages[:1]),
        "credit batches": total("credit_batches_sent_total", pages),
        "syncs": total("log_syncs_total", pages),
        "TLS records": sum(line[1] for line in lines),
        "allocations": sum(line[0] for line in lines),
    }


def measure(directory, seconds):
    """Returns the counts of one second."""
    before = sample(directory)
    perf = ["perf", "stat", "-x,", "-a", "-e", "raw_syscalls:sys_enter,context-switches", "sleep", str(seconds)]
    kernel = subprocess.run(perf, capture_output=True, text=True, check=True).stderr.splitlines()
    after = sample(directory)
    elapsed = after.pop("time") - before["time"]
    counts = {name: (value - before[name]) / elapsed for name, value in after.items()}
    for name, line in zip(["system calls", "context switches"], kernel):
        counts[name] = int(line.split(",")[0]) / seconds
    return counts


def main(program, rate, shards="6", seconds="10"):
    rate, seconds = int(rate), int(seconds)
    directory = os.path.abspath(tempfile.mkdtemp(prefix="counts-", dir="."))
    cluster = ["--dir", f"{directory}/cluster"]
    Path(directory, "counts").write_bytes(bytes(1024 * 64))
    source = Path(__file__).with_suffix(".c")
    subprocess.run(["clang", "-O2", "-shared", "-fPIC", source, "-o", f"{directory}/counts.so"], check=True)
    environment = dict(os.environ, LD_PRELOAD=f"{directory}/counts.so", SUANPAN_COUNTS=f"{directory}/counts")
    quietly = {"env": environment, "stderr": subprocess.DEVNULL}
    banks = None
    try:
        up = [program, "cluster", "up", "--nodes", "3", "--shards", shards, "--gateways", "0", "--detach"]
        up.append("--no-allow-faults")  # Counts the work of a deployed node.
        up += ["--no-authorisation"]
        subprocess.run(up + cluster, env=environment, capture_output=True, check=True)
        banks = [program, "simulate", "bank", "--latency", "0", "--decline", "0", "--bookings"]
        banks = subprocess.Popen(banks + cluster, stdout=subprocess.DEVNULL, **quietly)
        time.sleep(2)
        if rate == 0:
            return print(f"idle: {measure(directory, seconds)['cores']:.3f} cores")
        command = [program, "load", "--rate", f"{rate}:{seconds + 5}s", "--mix", "transfers", "--authorise", "always"]
        command += ["--connections", "16", "--warm-up", "3s", "--json"]
        with subprocess.Popen(command + cluster, stdout=subprocess.PIPE, **quietly) as load:
            time.sleep(3.5)
            counts = measure(directory, seconds)
            result = json.load(load.stdout)
        cores = counts.pop("cores")
        print(
            f"{result['acceptedPerSecond']:.0f} TPS, p50 {result['p50Ms']:.1f} ms, p99 {result['p99Ms']:.1f} ms, "
            f"{cores:.2f} cores, {cores / rate * 1e6:.1f} µs a payment"
        )
        print("for 1,000 payments:", ", ".join(f"{value / rate * 1000:.0f} {name}" for name, value in counts.items()))
    finally:
        if banks:
            banks.kill()
        subprocess.run([program, "cluster", "down"] + cluster, capture_output=True)
        shutil.rmtree(directory)


if __name__ == "__main__":
    if not 3 <= len(sys.argv) <= 5:
        sys.exit(__doc__)
    main(*sys.argv[1:])

#!/usr/bin/env python3
"""Runs a program of Swift Testing with limited parallelism and a time limit, and prints the ten slowest tests.

Each source file of tests gets a process, which runs one test at a time. Swift Testing's own limits do not serve: with
limited parallelism it counts the wait for a turn as the test's time, and it cannot end a test that blocks its thread.
"""

import argparse
import collections
import concurrent.futures
import json
import os
import re
import select
import signal
import subprocess
import sys
import tempfile
import time


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--filter", default="", help="run the tests whose target, suite, function or file matches")
    parser.add_argument("--skip", default="^$", help="leave out the tests that match this regular expression")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="tests at a time")
    parser.add_argument("--limit", type=float, default=600, help="seconds after which a test counts as hanging")
    options = parser.parse_args()
    for pattern in options.filter, options.skip:
        try:
            re.compile(pattern)
        except re.error as error:
            parser.error(f"'{pattern}' is no regular expression: {error}")
    return options


def command(options, events):
    return [options.program, "--testing-library", "swift-testing", "--event-stream-version", "0",
            "--event-stream-output-path", events]


def chosen_tests(options):
    """The ids of the tests to run, by source file. An id is TARGET.SUITE/FUNCTION/FILE:LINE:COLUMN."""
    files = collections.defaultdict(list)
    with tempfile.NamedTemporaryFile() as events:
        subprocess.run(command(options, events.name) + ["--list-tests"], stdout=subprocess.DEVNULL, check=True)
        for test in (json.loads(line)["payload"] for line in events):
            if test["kind"] != "function":
                continue
            if re.search(options.filter, test["id"]) and not re.search(options.skip, test["id"]):
                files[test["sourceLocation"]["fileID"].removeprefix("Suanpan")].append(test["id"])
    return files


def title(test):
    return test.removeprefix("Suanpan").rpartition("/")[0]


class FileRun:
    """The tests of one source file, in one process."""

    def __init__(self, name, tests):
        self.name = name
        self.tests = tests
        self.seconds = {}
        self.skipped = []
        self.running = None
        self.started = 0
        self.process = None
        self.failure = None
        self.output = ""

    def run(self, options):
        pattern = "^(?:" + "|".join(map(re.escape, self.tests)) + ")$"
        with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile() as output:
            path = f"{folder}/events"
            os.mkfifo(path)
            # Open for writing too, so that neither opening nor reading depends on the process.
            with open(path, "r+b", buffering=0) as events:
                self.process = subprocess.Popen(
                    command(options, path) + ["--no-parallel", "--verbosity", "-1", "--filter", pattern],
                    stdin=subprocess.DEVNULL, stdout=output, stderr=output)
                self.follow(events, options.limit)
            output.seek(0)
            self.output = output.read().decode(errors="replace")
        self.failure = self.failure or self.judge(self.process.returncode)
        return self

    def follow(self, events, limit):
        """Reads events until the process has ended. Kills it if a test, or one argument of a test, takes too long."""
        deadline = time.monotonic() + limit
        rest = b""
        while True:
            has_ended = self.process.poll() is not None
            if select.select([events], [], [], 0 if has_ended else 0.01)[0]:
                *lines, rest = (rest + events.read(1 << 16)).split(b"\n")
                for event in (json.loads(line)["payload"] for line in lines):
                    self.note(event)
                    if event["kind"] in ("testStarted", "testCaseStarted"):
                        deadline = time.monotonic() + limit
            elif has_ended:
                return
            if not has_ended and time.monotonic() > deadline:
                self.failure = f"{self.running or 'the process'} did not end within {limit:g} s"
                self.process.kill()

    def note(self, event):
        if event.get("testID") not in self.tests:
            return
        test = title(event["testID"])
        if event["kind"] == "testStarted":
            self.running = test
            self.started = event["instant"]["absolute"]
        elif event["kind"] == "testEnded":
            self.running = None
            self.seconds[event["testID"]] = event["instant"]["absolute"] - self.started
        elif event["kind"] == "testSkipped":
            self.skipped.append(test)

    def judge(self, code):
        if self.running:
            return f"{self.running} ended its process with code {code}"
        if code != 0:
            return "a test failed"
        if len(self.seconds) + len(self.skipped) != len(self.tests):
            return f"only {len(self.seconds)} of {len(self.tests)} tests ran"
        return None


def summarise(runs, seconds):
    times = sorted(((taken, test) for run in runs for test, taken in run.seconds.items()), reverse=True)
    print("\nThe slowest tests:")
    for taken, test in times[:10]:
        print(f"{taken:7.1f} s  {title(test)}")
    for run in runs:
        for test in run.skipped:
            print(f"skipped: {test}")
    failed = [run for run in runs if run.failure]
    for run in failed:
        print(f"FAILED: {run.name}: {run.failure}")
    if not times and not failed:
        sys.exit("No test ran: all that match were skipped.")
    print(f"Tests {'FAILED' if failed else 'passed'}: {len(times):,} ran in {seconds:.0f} s.")
    return 1 if failed else 0


def main():
    options = parse_options()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    start = time.monotonic()
    runs = [FileRun(name, tests) for name, tests in sorted(chosen_tests(options).items())]
    if not runs:
        sys.exit(f"no test matches '{options.filter}': give a part of the name of a function, suite or file")
    pool = concurrent.futures.ThreadPoolExecutor(options.jobs)
    try:
        for done in concurrent.futures.as_completed([pool.submit(run.run, options) for run in runs]):
            run = done.result()
            print(f"{'FAILED' if run.failure else 'ok':6} {sum(run.seconds.values()):6.1f} s  {run.name}", flush=True)
            # Whoever runs a single file wants to see what its tests print.
            if run.failure or len(runs) == 1:
                print(run.output, flush=True)
    finally:
        pool.shutdown(wait=False, cancel_futures=True)
        for run in runs:
            if run.process:
                run.process.kill()
    return summarise(runs, time.monotonic() - start)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)

"""Breaks one real cluster again and again while it settles a window each second, and checks the money after each run.

A usual run kills the leader of one group around a cut-off, and `suanpan settle --follow` at any moment. In every 25th
run a shard has no quorum for twenty cut-offs, and in another one nobody settles for seventy seconds.

scripts/settlement-trials.sh starts this program.
"""

import argparse
import collections
import itertools
import json
import math
import os
import random
import subprocess
import sys
import time

BINARY = os.path.abspath(".build/release/suanpan")
DIRECTORY = os.path.abspath(".build/settlement-trials")
LOG = DIRECTORY + ".log"
REMOVAL = f"    {BINARY} cluster down --dir {DIRECTORY}\n    {BINARY} cluster purge --dir {DIRECTORY}"
PARTICIPANTS = 20


class Violation(Exception):
    """The money is wrong, or something did not happen in time."""


def start(*words, output):
    """Starts a command of `suanpan`. Its messages go to the log."""
    with open(LOG, "a") as log:
        return subprocess.Popen([BINARY, *words, "--dir", DIRECTORY], stdout=output or log, stderr=log, text=True)


def finish(command, name, codes, seconds):
    """Waits for the end of a command, and returns its standard output."""
    try:
        output, _ = command.communicate(timeout=seconds)
    except subprocess.TimeoutExpired:
        command.kill()
        raise Violation(f"'suanpan {name}' took longer than {seconds} s") from None
    if command.returncode not in codes:
        raise Violation(f"'suanpan {name}' ended with {command.returncode}")
    return output


def suanpan(*words, codes=(0,), seconds=90):
    """Runs a command, and returns its standard output."""
    return finish(start(*words, output=subprocess.PIPE), " ".join(words), codes, seconds)


def query(*words, codes=(0,)):
    """Runs a command that prints JSON."""
    return json.loads(suanpan(*words, "--json", codes=codes))


def yuan(minor_units):
    """An amount as the commands take it."""
    return f"{minor_units // 100}.{minor_units % 100:02}"


def eventually(what, condition, seconds=60):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise Violation(f"{what}: not within {seconds} s")
        time.sleep(0.1)


class Settlement:
    """`suanpan settle --follow`, which is killed and started again."""

    def __init__(self):
        self.start()

    def start(self):
        # It ends together with this program.
        self.process = start("settle", "--follow", "--parent", str(os.getpid()), output=None)

    def kill(self):
        self.require_running()
        self.process.kill()
        self.process.wait()

    def require_running(self):
        if self.process.poll() is not None:
            raise Violation(f"'suanpan settle --follow' has ended by itself, with {self.process.returncode}")


class Books:
    """What the central bank must have for each participant: deposits, and the positions of all settled windows."""

    def __init__(self):
        self.money = collections.Counter()
        self.window = 0

    def transfer(self, dice):
        """Some participant deposits money, and another one wants some back. That can be refused."""
        payer, receiver = (dice.randrange(1, PARTICIPANTS) for _ in range(2))
        amount = dice.randrange(1, 1_000_000)
        suanpan("participants", "fund", str(payer), yuan(amount))
        self.money[payer] += amount
        if suanpan("participants", "withdraw", str(receiver), yuan(amount // 2 + 1), codes=(0, 1)):
            self.money[receiver] -= amount // 2 + 1

    def check(self):
        """Adds the windows that were settled since the last check. Then compares the three accounts of the money."""
        settled = query("window")["settled"]
        for window in range(self.window + 1, settled + 1):
            sums = collections.Counter()
            for row in query("window", "positions", str(window)):
                sums[row["currency"]] += row["net"]
                # The lower 20 bits name the sponsor, which settles for those that it sponsors.
                self.money[row["participant"] & 0xFFFFF] += row["net"] + row["due"]
            if any(sums.values()):
                raise Violation(f"the positions of window {window} add up to {dict(sums)}, and not to 0")
        self.window = settled
        bank = query("simulate", "central-bank")
        if bank["settled"] != settled:
            raise Violation(f"the central bank has settled {bank['settled']} windows, and the cluster {settled}")
        held = {account["participant"]: account["money"] for account in bank["accounts"]}
        for participant in sorted(held.keys() | self.money.keys()):
            money, expected = held.get(participant, 0), self.money[participant]
            if money != expected:
                raise Violation(
                    f"participant {participant} has {money} minor units at the central bank, and not {expected}: "
                    "a window or a transfer was booked twice, or not at all")
            # A shard applies the settlement a moment later.
            eventually(f"participant {participant} has {money} minor units", lambda: ledger(participant) == money, 20)


def ledger(participant):
    position = query("participants", "position", str(participant))
    return position["prefunded"] + position["settled"]


def all_settled():
    windows = query("window")
    return windows["settled"] == windows["open"] - 1


def two_nodes_of_a_shard(status, dice):
    """Two nodes without which a shard has no quorum, while the directory still has one."""
    return dice.choice([
        pair for pair in itertools.combinations([node["id"] for node in status["nodes"]], 2)
        if len(set(pair) & set(status["directory"]["replicas"])) < 2
        and any(set(pair) <= set(shard["replicas"]) for shard in status["shards"])
    ])


def trial(number, seed, settlement, books):
    """One run. Returns what happened, as text."""
    dice = random.Random(f"{seed} {number}")
    is_outage, is_absence = number % 25 == 10, number % 25 == 20
    status = query("cluster", "status", "--wait", "60s")
    group = dice.choice([status["directory"], *status["shards"]])
    nodes = two_nodes_of_a_shard(status, dice) if is_outage else (group["leader"],)
    processes = [node["pid"] for node in status["nodes"] if node["id"] in nodes]
    target = ",".join(str(node) for node in nodes)

    # In seconds after the beginning. Cut-offs are at whole seconds.
    death = 2 + dice.uniform(-0.3, 0.3)
    rebirth = death + (21 if is_outage else dice.uniform(0, 2))
    end_of_settlement = dice.uniform(1, 5)
    return_of_settlement = end_of_settlement + (70 if is_absence else dice.choice([0, 0, 1, 3]))
    length = math.ceil(max(rebirth, return_of_settlement)) + 2

    books.transfer(dice)
    suanpan("window", "schedule", "1s")
    load = start(
        "load", "--rate", "300", "--for", f"{length}s", "--seed", str(number), "--json", output=subprocess.PIPE)
    beginning = math.ceil(time.time())
    events = [
        (death, lambda: [os.kill(process, 9) for process in processes]),
        (rebirth, lambda: suanpan("cluster", "restart", target)),
        (end_of_settlement, settlement.kill),
        (return_of_settlement, settlement.start),
    ]
    for moment, act in sorted(events, key=lambda event: event[0]):
        time.sleep(max(0, beginning + moment - time.time()))
        act()
    # 3 = the generator was the limit, on a busy machine.
    result = json.loads(finish(load, "load", (0, 3), length + 60))

    suanpan("window", "schedule", "off")
    suanpan("cluster", "status", "--wait", "60s")
    eventually("all windows are settled", all_settled)
    suanpan("window", "cut-off")
    eventually("the last window is settled", all_settled)
    settlement.require_running()
    first = books.window + 1
    books.check()
    return (
        f"windows {first} to {books.window}, {result['accepted']} payments; node {target} killed at {death:.2f} s for "
        f"{rebirth - death:.1f} s, settlement at {end_of_settlement:.2f} s for "
        f"{return_of_settlement - end_of_settlement:.0f} s")


def main():
    parser = argparse.ArgumentParser(prog="settlement-trials.sh", description=__doc__.split("\n")[0])
    parser.add_argument("count", type=int, nargs="?", default=50, help="number of runs (default 50)")
    parser.add_argument("seed", type=int, nargs="?", default=int(time.time()), help="draws the faults")
    options = parser.parse_args()
    if os.path.exists(DIRECTORY):
        print(f"There is a cluster from an earlier run. These commands remove it:\n{REMOVAL}", file=sys.stderr)
        return 1
    print(f"{options.count} runs with seed {options.seed}; the commands write to {LOG}", flush=True)
    open(LOG, "w").close()
    number = 0
    try:
        # Four nodes with three replicas: so a shard can stop while the directory goes on.
        suanpan(
            "cluster", "up", "--detach", "--no-authorisation", "--nodes", "4", "--shards", "6", "--replicas", "3",
            "--participants", str(PARTICIPANTS))
        settlement, books = Settlement(), Books()
        for number in range(1, options.count + 1):
            print(f"run {number}: {trial(number, options.seed, settlement, books)}", flush=True)
        settlement.kill()
        suanpan("cluster", "down")
        suanpan("cluster", "purge")
    except Violation as violation:
        print(f"run {number} of seed {options.seed}: {violation}", file=sys.stderr)
        print(f"See {LOG}. The cluster goes on. These commands remove it:\n{REMOVAL}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print(f"Interrupted. The cluster goes on. These commands remove it:\n{REMOVAL}", file=sys.stderr)
        return 130
    print(f"{options.count} runs, {books.window} windows: every window was settled once, and no money is missing")
    return 0


if __name__ == "__main__":
    sys.exit(main())

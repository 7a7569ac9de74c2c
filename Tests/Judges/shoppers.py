"""Carries QR codes between tills and a wallet, as the program of `suanpan chaos run`.

Usage: shoppers.py SUANPAN TILL WALLET

In the journal, each bill is an order, with every payment that was meant for it. The outcomes there are what the till
has said, and never what the wallet has. So the run's verdict compares the till with the ledger: a bill that is paid
twice is "order paid twice", and a closed bill that is paid is "believed failed, but paid".
"""

import collections
import concurrent.futures
import itertools
import json
import os
import random
import signal
import subprocess
import sys
import threading
import time

SUANPAN, TILL, WALLET = sys.argv[1:]
# How many seconds a till waits before it closes a bill.
PATIENCE = 1
TILLS = 3
SHOPPERS = [
    "scans", "shows", "shows the code again", "scans twice", "shows and scans", "hesitates", "is too late", "forges"]
# It has the wallet's prefix and the right check digit.
FORGED = "770000000000000000000008"

env = os.environ
stop, wallet_lock = threading.Event(), threading.Lock()


def start(participant, files, *arguments):
    """The program learns of no workspace, no node and no other certificate."""
    own = {name: value for name, value in env.items() if not name.startswith("SUANPAN_")}
    own |= {name: env[name] for name in ("SUANPAN_GATEWAY", "SUANPAN_CA")}
    own.update(SUANPAN_PARTICIPANT=participant, SUANPAN_CERT=env[f"{files}_CERT"], SUANPAN_KEY=env[f"{files}_KEY"])
    return subprocess.Popen(
        [sys.executable, *arguments], env=own, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")


def ask(program, line):
    print(line, file=program.stdin, flush=True)
    return program.stdout.readline().strip()


def use_wallet(line):
    with wallet_lock:
        return ask(wallet, line).split()


def shoppers():
    """After SIGTERM, each kind comes once more, and meets no fault."""
    yield from itertools.takewhile(lambda _: not stop.is_set(), itertools.cycle(SHOPPERS))
    yield from SHOPPERS


def queue_at(number):
    """Sends shoppers to one till. Returns how often each kind of shopper has ended in each way."""
    counts = collections.Counter()
    with start(env["SUANPAN_COUNTERPARTY"], "SUANPAN_COUNTERPARTY", TILL, str(PATIENCE)) as till:
        for sale, shopper in enumerate(shoppers()):
            bill = f"till{number}-{sale}"
            if shopper in ("shows", "shows and scans"):
                fixed_id, payer_code = use_wallet("show")
            ids = [fixed_id] if "shows" in shopper else []
            scanned = FORGED if shopper == "forges" else payer_code if ids else ""
            code = ask(till, f"{bill} {100 + sale} {scanned}")
            if shopper == "hesitates":  # The payment races with the closure.
                time.sleep(PATIENCE + random.uniform(-0.05, 0.02))
            for _ in range({"scans": 1, "scans twice": 2, "shows and scans": 1, "hesitates": 1}.get(shopper, 0)):
                ids += use_wallet(code)
            status, *paid_by = till.stdout.readline().split()
            if shopper == "is too late":
                ids += use_wallet(code)
            assert set(paid_by) <= set(ids), f"{bill} is paid by {paid_by}, which was meant for another bill"
            for id in ids:
                outcome = "accepted" if id in paid_by else "rejected"
                line = {"order": bill, "id": id, "amount": 100 + sale, "outcome": outcome}
                with open(env["SUANPAN_JOURNAL"], "a") as journal:
                    journal.write(json.dumps(line) + "\n")
            counts[shopper, status] += 1
    assert till.returncode == 0, "the till has failed"
    return counts


signal.signal(signal.SIGTERM, lambda *_: stop.set())
# This is the operator's only step.
subprocess.run(
    [SUANPAN, "participants", "set", env["SUANPAN_PARTICIPANT"], "--name", "Wallet", "--code-prefix", "77"], check=True)
with start(env["SUANPAN_PARTICIPANT"], "SUANPAN", WALLET) as wallet, concurrent.futures.ThreadPoolExecutor() as pool:
    counts = sum(pool.map(queue_at, range(TILLS)), collections.Counter())
for (shopper, status), count in sorted(counts.items()):
    print(f"{count:4} bills {status:6} of a shopper who {shopper}")
assert wallet.returncode == 0, "the wallet has failed"
# A till that closes every bill would never be wrong.
for case in [("scans", "paid"), ("shows", "paid"), ("scans twice", "paid"), ("is too late", "closed")]:
    assert counts[case], f"no bill has ended as {case}"

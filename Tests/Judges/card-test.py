"""Pays with foreign cards while the issuer misbehaves, and the link and leaders are killed. Then compares the books.

Usage: Tests/Judges/card-test.sh
"""
import collections
import concurrent.futures
import json
import os
import random
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

import requests

from card_issuer import ADVICE_FAULTS, FAULTS, Issuer

PAYMENTS, SEED = int(os.environ.get("PAYMENTS", 300)), int(os.environ.get("SEED", 1))
WORK, FILES = Path(os.environ["GATEWAY_WORK"]), Path(os.environ["SUANPAN_DIR"]) / "certificates"
# The cluster's own card network has the simulated issuer, so the test adds another one.
NETWORK, ACQUIRER, PAYEE = 4000, 3001, 3002
CARDS = [f"tok_{number}" for number in range(PAYMENTS // 3)]
LINK = ["--network", str(NETWORK)]


def suanpan(*words):
    result = subprocess.run(["suanpan", *map(str, words)], capture_output=True, text=True)
    assert result.returncode == 0, f"suanpan {words}: {result.stdout}{result.stderr}"
    return result.stdout


def wait_for(what, condition):
    end = time.monotonic() + 90
    while not condition():
        assert time.monotonic() < end, f"{what} has not come within 90 s"
        time.sleep(0.1)


def add_network():
    tables = {
        "network.csv": "id,kind,currency,netDebitCapDecimal,responseTimeoutMs\n"
        f"{NETWORK},crossBorderGateway,CNY,900000000.00,10000\n",
        "permission.csv": "instructing,debtors,kinds,currency,maximumAmountDecimal,floorLimitDecimal\n"
        f"{ACQUIRER},{NETWORK},payments,CNY,35000.00,0.00\n",
    }
    for name, text in tables.items():
        (WORK / name).write_text(text)
        suanpan("participants", "import", WORK / name)
    suanpan("participants", "certify", NETWORK)


class Chaos:
    """Owns the link's process."""

    def __init__(self, port):
        self.command = ["suanpan", "gateway", "card-link", *LINK, "--issuer", f"127.0.0.1:{port}"]
        self.log = open(WORK / "card-link.log", "a")
        self.link = subprocess.Popen(self.command, stderr=self.log)
        self.locks = collections.defaultdict(threading.Lock)
        self.kills = collections.Counter()

    def kill_link(self):
        with self.locks["link"]:
            assert self.link.poll() is None, f"the link has ended by itself: see {self.log.name}"
            self.stop()
            self.link = subprocess.Popen(self.command, stderr=self.log)
            self.kills["link"] += 1

    def kill_leader(self):
        with self.locks["leader"]:
            suanpan("fault", "kill", f"leader:{self.kills['leader'] % 2 + 1}")
            self.kills["leader"] += 1
            suanpan("fault", "heal")
            suanpan("cluster", "status", "--wait", "60s")

    def stop(self):
        self.link.kill()
        self.link.wait()


class Shop:
    """Pays and refunds through the gateway, and notes what the ledger has decided."""

    def __init__(self):
        self.local = threading.local()
        self.day = self.call(ACQUIRER, "GET", "caller").json()["day"]
        self.outcomes, self.paid, self.refunds, self.agreements = {}, {}, set(), {}

    def call(self, caller, method, path, body=None):
        session = vars(self.local).get(caller) or vars(self.local).setdefault(caller, requests.Session())
        return session.request(
            method, f"{os.environ['GATEWAY_ADDRESS']}/v1/{path}", json=body, verify=str(FILES / "ca.pem"), timeout=60,
            cert=(f"{FILES}/participant-{caller}.pem", f"{FILES}/participant-{caller}.key"))

    def decide(self, caller, path, body):
        for _ in range(100):
            response = self.call(caller, "PUT", path, {**body, "currency": "CNY"})
            if response.status_code == 200:
                return response.json()
            assert response.status_code in (202, 429, 503), response.text
            time.sleep(0.2)
        raise AssertionError(f"{path} has no outcome")

    def bind(self, number, card, order):
        """Signs an agreement, with a first payment for every third card. Returns its number, if it is accepted."""
        signing, first = f"{NETWORK}-{ACQUIRER}-{self.day}-{PAYMENTS + number}", 0 if number % 3 else 100
        result = self.decide(ACQUIRER, f"agreements/{signing}", {**order, "amount": str(first)})
        self.outcomes[signing] = result["outcome"]
        if result["outcome"] != "accepted":
            return None
        self.agreements[signing] = (result["agreement"], str(ACQUIRER), card)
        if first:
            self.paid[signing] = (card, first)
        return result["agreement"]

    def sell(self, number):
        draw = random.Random(f"{SEED} {number}")
        payment, card, amount = f"{NETWORK}-{ACQUIRER}-{self.day}-{number}", draw.choice(CARDS), draw.randint(9, 99999)
        order = {"amount": str(amount), "debtor": {"account": card}, "creditor": {"participant": PAYEE}}
        if number % 5 == 0 and (agreement := self.bind(number, card, order)):
            order["agreement"] = agreement
        self.outcomes[payment] = self.decide(ACQUIRER, f"payments/{payment}", order)["outcome"]
        assert self.outcomes[payment] != "agreementMissing", f"the link has forgotten the agreement of {payment}"
        if self.outcomes[payment] != "accepted":
            # Otherwise an outage would use up the payments.
            return time.sleep(0.5)
        self.paid[payment] = (card, amount)
        cuts = [0, *sorted(draw.sample(range(1, amount), 2)), amount]
        for part in range(draw.choice([0, 0, 0, 0, 0, 1, 3])):
            refund, back = f"{PAYEE}-{PAYEE}-{self.day}-{3 * number + part}", cuts[part + 1] - cuts[part]
            order = {"original": payment, "originalAmount": str(amount), "amount": str(back)}
            assert self.decide(PAYEE, f"refunds/{refund}", order)["outcome"] == "accepted"
            self.refunds.add((refund, payment, back))


def compare(shop, issuer):
    assert not issuer.errors, issuer.errors[:5]
    charges = list(issuer.charges.values())
    booked, paid = sorted((c["id"], (c["card"], c["amount"])) for c in charges), sorted(shop.paid.items())
    assert booked == paid, f"the books differ: {set(booked) ^ set(paid)}"
    assert sorted(issuer.refunds.values()) == sorted(shop.refunds), set(issuer.refunds.values()) ^ shop.refunds
    assert issuer.agreements == shop.agreements, issuer.agreements.items() ^ shop.agreements.items()
    for charge in charges:
        assert abs(charge["credited"] - charge["billed"] * charge["refunded"] / charge["amount"]) < 1, charge
    owed = sum(charge["amount"] - charge["refunded"] for charge in charges)

    def net_debit():
        position = json.loads(suanpan("participants", "position", NETWORK, "--json"))
        return position["netDebitCap"] - position["available"]

    # The credit of a refund comes from another shard.
    wait_for(f"the net debit of {owed}", lambda: net_debit() == owed)
    for payment, reason in issuer.declined.items():
        assert shop.outcomes[payment] in (reason, "debitDeclined", "debtorTimeout"), payment
    log = (WORK / "card-link.log").read_text()
    assert not [token for token, card in issuer.cards.items() if token in log or card in log], "the log has a token"

    # A run without these would prove little.
    wanted = FAULTS + ADVICE_FAULTS + ["charge reversed", "repeated refund", "overtaken", "0100", "debit under agreement"]
    assert all(issuer.counts[name] for name in wanted), issuer.counts
    assert any(shop.outcomes[payment] == reason != "debitDeclined" for payment, reason in issuer.declined.items())
    assert len(paid) > PAYMENTS / 5 and any(charge["refunded"] == charge["amount"] for charge in charges)
    return owed


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    add_network()
    issuer = Issuer(NETWORK, CARDS, bytes.fromhex((FILES / "account.key").read_text()), random.Random(SEED))
    chaos, shop, began = Chaos(issuer.listen()), Shop(), time.monotonic()
    pool = concurrent.futures.ThreadPoolExecutor(min(max(PAYMENTS // 100, 24), 96))
    try:
        name = f"{FILES}/card-issuer-{NETWORK}"
        wait_for("the issuer's certificate", Path(f"{name}.pem").exists)
        issuer.trust(FILES / "ca.pem", f"{name}.pem", f"{name}.key")
        wait_for("the sign-on", lambda: issuer.counts["0800"])
        jobs, step = [], min(PAYMENTS // 6, 250)
        for number in range(1, PAYMENTS + 1):
            jobs.append(pool.submit(shop.sell, number))
            if number % step == 0:
                jobs.append(pool.submit(chaos.kill_leader if number // step % 3 == 1 else chaos.kill_link))
        for job in jobs:
            job.result()

        def is_quiet():
            return len(issuer.refunds) >= len(shop.refunds) and not json.loads(
                suanpan("gateway", "card-link", "list", *LINK, "--json"))

        wait_for("the end of all rows", lambda: issuer.errors or is_quiet() and not issuer.pending)
        owed = compare(shop, issuer)
    finally:
        pool.shutdown(wait=False, cancel_futures=True)
        chaos.stop()
    print(f"outcomes: {dict(collections.Counter(shop.outcomes.values()))}")
    print(f"issuer: {({name: count for name, count in issuer.counts.items() if name})}")
    print(f"The books are equal after {PAYMENTS} payments, {len(shop.refunds)} refunds, and {chaos.kills['link']} "
          f"kills of the link and {chaos.kills['leader']} of leaders: CNY {owed / 100:,.2f}, in "
          f"{time.monotonic() - began:.0f} s.")


main()

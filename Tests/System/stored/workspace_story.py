"""Fills a new workspace, only through the program's commands and its gateway."""

from contextlib import contextmanager
from datetime import timedelta

from fixture import dump_database
from program import DATA, DATABASE, WORKSPACE, Program, eventually, tool

# The participants that come with the gateway.
BANK, ACQUIRER, WALLET, FOREIGN_PROVIDER, DOMESTIC_PROVIDER, CARD_NETWORK = range(3001, 3007)
INSTITUTION = 16
CLUSTER = ["--nodes", "3", "--cities", "3", "--shards", "2", "--participants", "30", "--card-link"]
MULE = "666"


def transfer(amount, debtor="0012345678", creditor="6222 0212 3456 7890", to=ACQUIRER):
    """The body of a payment."""
    return {
        "amount": str(amount),
        "currency": "CNY",
        "text": "Tea",
        "debtor": {"account": debtor, "name": "Li Wei"},
        "creditor": {"participant": to, "account": creditor, "name": "王芳"},
    }


class Story:
    """One business day. `facts` has what later questions and tests must name."""

    def __init__(self, moment, facts):
        self.program = Program(moment)
        self.day = f"{moment:%Y%m%d}"
        self.facts = facts

    def put(self, caller, collection, reference, body, status="accepted", debtor=None):
        path = f"{collection}/{debtor or caller}-{caller}-{self.day}-{reference}"
        reply = self.program.call(caller, "PUT", path, body)
        assert reply["status"] == status, reply
        self.facts["requests"][reference] = {"caller": caller, "path": path, "body": body, "reply": reply}
        return reply

    def close_window(self):
        self.program.run("window", "cut-off")
        self.program.run("settle")

    def export(self, *options):
        self.program.run("oversight", "export", *options)

    def first_day(self):
        for participant in (BANK, ACQUIRER, WALLET, INSTITUTION):
            self.program.run("gateway", "add", participant)
        small = ["Hill Rural Bank", "--sponsor", "17", "--net-debit-cap", "50000.00", "--stand-in"]
        self.facts["smallBank"] = self.program.json("gateway", "add", *small)["participant"]
        self.program.run("participants", "certify", "18")
        self.program.run("admin", "certificates", "revoke", "participant-18")
        self.program.run("participants", "fund", "1", "9000.00", "--currency", "CNY")
        self.program.run("participants", "withdraw", "1", "1000.00", "--currency", "CNY")
        for number in range(3):
            self.put(BANK, "payments", f"early-{number}", transfer(1100 + number))
        self.note_cursor("early", 3)
        self.put(BANK, "payments", "early-3", transfer(1103))
        self.close_window()
        self.export("--until-window", "1")

    def note_cursor(self, name, events):
        def page():
            page = self.program.call(ACQUIRER, "GET", "events")
            return page if len(page["events"]) >= events else None

        self.facts["cursors"][name] = eventually("the acquirer has its events", page)["next"]

    def domestic_payments(self):
        paid = self.put(BANK, "payments", "tea", transfer(5200))
        declined = transfer(90000, debtor="9999000044") | {"authorisedBy": "debtor"}
        self.put(BANK, "payments", "sofa", declined, "rejected")
        refund = {"original": paid["id"], "originalAmount": "5200", "amount": "1200", "currency": "CNY"}
        self.put(ACQUIRER, "refunds", "tea-back", refund)
        recall = {"original": paid["id"], "amount": "4000", "currency": "CNY", "reason": "FRAD", "text": "Report 17"}
        self.put(BANK, "recalls", "tea-recall", recall, "sent")
        self.put(self.facts["smallBank"], "payments", "wage", transfer(487550))

        terms = {"merchant": "5005", "amount": "25000", "currency": "CNY", "expiresIn": 300}
        code = self.put(ACQUIRER, "bills", "table-1", terms, "open")["code"]
        self.put(BANK, "payments", "lunch", {"code": code, "amount": "25000", "currency": "CNY"})

        signing = transfer(2500, debtor="42", to=INSTITUTION)
        self.put(INSTITUTION, "agreements", "music", signing, debtor=17)

    def foreign_payments(self):
        code = self.program.json("qr", "make", "--merchant", "5005", "--amount", "250.00", "--bill", "INV-1")
        quote = self.program.call(WALLET, "POST", "quotes", code)
        order = code | {key: quote[key] for key in ("amount", "price", "priceCurrency")}
        leg = self.put(WALLET, "exchanges", "visit", order)["destinationLeg"]
        refund = {"original": leg, "originalAmount": "25000", "amount": "10000", "currency": "CNY"}
        self.put(ACQUIRER, "refunds", "visit-back", refund)
        eventually("the wallet has its refund", lambda: credits(self.program, WALLET))

        card = ["--debtor", CARD_NETWORK, "--instructing", BANK]
        bound = self.program.json("agreement", "sign", *card, "--account", "tok_visitor", "--maximum", "500.00")
        self.facts["cardAgreement"] = bound["agreement"]
        charge = ["--debtor", CARD_NETWORK, "--card", "tok_visitor", "--creditor", ACQUIRER, "--amount", "52.00"]
        self.facts["cardPayment"] = self.program.json("pay", *charge)["id"]

    def theft(self, name):
        """Eight victims pay a mule, which passes the money on."""
        plain = {"authorisedBy": "nobody"}
        for victim in range(8):
            self.put(BANK, "payments", f"{name}-{victim}", transfer(100000, f"{name}{victim}", name) | plain)
        self.put(ACQUIRER, "payments", f"{name}-on", transfer(800000, name, f"{name}9", to=BANK) | plain)

    def oversight(self):
        self.theft(MULE)
        self.theft("777")
        self.close_window()
        self.export("--until-window", "2")
        self.program.run("oversight", "check")
        self.program.run("oversight", "case", "close", "2", "--reason", "a collection for a wedding")
        self.program.run("oversight", "block", "add", ACQUIRER, "--account", MULE)

    def unfinished_windows(self):
        """Leaves a window that is not settled, and an open one."""
        self.note_cursor("late", 1)
        self.put(BANK, "payments", "unsettled", transfer(700))
        self.program.run("window", "cut-off")
        self.put(BANK, "payments", "open", transfer(800))
        self.export("--until-window", "3")

    def card_refund(self):
        refund = {"original": self.facts["cardPayment"], "originalAmount": "5200", "amount": "200", "currency": "CNY"}
        accepted = self.put(ACQUIRER, "refunds", "card-back", refund)
        eventually("the link has the refund", lambda: unfinished_card_rows(self.program))
        eventually(
            "the refund has its event", lambda: accepted["id"] in self.program.request(ACQUIRER, "GET", "events")[1]
        )
        self.note_cursor("end", 1)

    def load(self):
        # Exit code 3 is about latency.
        self.program.run("load", "--rate", "50", "--for", "2s", "--journal", "load.jsonl", codes=(0, 3))

    def notifications(self):
        journal = DATA / "notifications.jsonl"
        audit = ["suanpan", "audit", "--notifications", journal]
        with self.program.beside("payment", "subscribe", "all", "--from", "start", "--json", output=journal):
            eventually("the journal is complete", lambda: self.program.execute(*audit).returncode == 0)


def credits(program, participant, after=None):
    page = program.call(participant, "GET", f"events?after={after}" if after else "events")
    return [event for event in page["events"] if event["type"] == "credit"]


def unfinished_card_rows(program):
    return program.json("gateway", "card-link", "list")


@contextmanager
def issuer_unreachable():
    """Drops the packets to the simulated issuer, in the network of isolated.sh. A killed issuer would start again."""
    rule = ["pref", "10", "to", "127.0.0.2", "blackhole"]
    tool("ip", "rule", "add", *rule)
    try:
        yield
    finally:
        tool("ip", "rule", "del", *rule)


def write(moment, in_postgresql):
    """Makes the workspace, with `moment` in its last business day. Returns the facts."""
    facts = {"requests": {}, "cursors": {}}
    # So the fixture also has a day that is closed, and no longer retained.
    story = Story(moment - timedelta(days=7), facts)
    with story.program.cluster(*CLUSTER):
        if in_postgresql:
            with open(WORKSPACE / "gateway.yaml", "a") as file:
                file.write(f"store: postgresql:///{DATABASE}\n")
            story.program.run("cluster", "restart", "gateways")
        story.first_day()
    story = Story(moment, facts)
    with story.program.cluster():
        story.domestic_payments()
        story.foreign_payments()
        story.load()
        story.oversight()
        story.unfinished_windows()
        # The link stops with a refund that it must still send.
        with issuer_unreachable():
            story.card_refund()
            story.notifications()
            story.program.run("cluster", "down")
    return facts | {"day": story.day}


def write_with_sqlite(moment):
    return write(moment, in_postgresql=False)


def write_with_postgresql(moment):
    facts = write(moment, in_postgresql=True)
    dump_database()
    return facts

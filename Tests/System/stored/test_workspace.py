"""A stored workspace gives the answers of its own release, and goes on with its work."""

import json

import fixture
import pytest
from answers import require_same
from comparison import differences
from program import eventually
from workspace_story import ACQUIRER, BANK, CARD_NETWORK, INSTITUTION, WALLET, credits, transfer, unfinished_card_rows

# The classes share one folder. So each has one fixture of class scope, which ends before the next class begins.
WORKSPACES = fixture.archives("workspace*")


def entries(record, thing, stopped):
    return [
        entry
        for entry in record["answers"]
        if entry["thing"] == thing and entry["question"].get("stopped", False) == stopped
    ]


def payment_ids(page):
    return {event["payment"]["id"] for event in page["events"] if "payment" in event}


@pytest.fixture(scope="class", params=WORKSPACES, ids=fixture.name)
def stopped(request):
    return fixture.unpack(request.param)


@pytest.fixture(scope="class", params=WORKSPACES, ids=fixture.name)
def running(request):
    program, record = fixture.unpack(request.param)
    with program.cluster():
        yield program, record


class TestStopped:
    """Before the first start, no process can have made a file again from the ledger."""

    @pytest.mark.parametrize("thing", ["certificates", "books", "exchanges", "cards", "journals"])
    def test_same_answers(self, stopped, thing):
        program, record = stopped
        require_same(program, entries(record, thing, stopped=True))


class TestStarted:
    @pytest.mark.parametrize(
        "thing",
        [
            *("directory", "certificates", "balances", "statements", "events", "cursors", "messages", "agreements"),
            *("exchanges", "archive", "cases"),
        ],
    )
    def test_same_answers(self, running, thing):
        program, record = running
        require_same(program, entries(record, thing, stopped=False))


class TestGoingOn:
    """These tests share a cluster, and pass in any order."""

    def test_it_pays_and_a_cursor_goes_on(self, running):
        program, record = running
        facts = record["facts"]
        paid = program.call(BANK, "PUT", f"payments/{BANK}-{BANK}-{facts['day']}-new", transfer(900))
        assert paid["status"] == "accepted"

        def heard():
            ids = payment_ids(program.call(ACQUIRER, "GET", f"events?after={facts['cursors']['end']}"))
            return ids if paid["id"] in ids else None

        [old] = [entry for entry in entries(record, "events", stopped=False) if entry["question"]["caller"] == ACQUIRER]
        assert eventually("the old cursor has the new credit", heard).isdisjoint(payment_ids(old["answer"]["output"]))

    @pytest.mark.parametrize("name", ["tea", "sofa", "tea-back", "lunch", "music", "visit"])
    def test_a_retry_gets_its_old_outcome(self, running, name):
        program, record = running
        old = record["facts"]["requests"][name]
        reply = program.call(old["caller"], "PUT", old["path"], old["body"])
        kept = {key: old["reply"][key] for key in ("id", "status", "outcome", "time", "window") if key in old["reply"]}
        assert differences(kept, reply) == []

    def test_a_paid_bill_is_not_paid_again(self, running):
        program, record = running
        body = record["facts"]["requests"]["lunch"]["body"]
        status, text = program.request(BANK, "PUT", f"payments/{BANK}-{BANK}-{record['facts']['day']}-again", body)
        assert (status, json.loads(text)["code"]) == (409, "billPaid")

    def test_a_simulated_bank_knows_its_agreement(self, running):
        program, record = running
        signed = record["facts"]["requests"]["music"]
        body = signed["body"] | {"agreement": signed["reply"]["agreement"], "authorisedBy": "debtor"}
        reply = program.call(INSTITUTION, "PUT", f"payments/17-{INSTITUTION}-{record['facts']['day']}-debit", body)
        assert reply["status"] == "accepted"

    def test_the_provider_passes_on_the_rest_of_a_refund(self, running):
        program, record = running
        requests = record["facts"]["requests"]
        rest = requests["visit-back"]["body"] | {"amount": "15000"}
        reply = program.call(ACQUIRER, "PUT", f"refunds/{ACQUIRER}-{ACQUIRER}-{record['facts']['day']}-rest", rest)
        assert reply["status"] == "accepted"
        eventually("the wallet has its second refund", lambda: len(credits(program, WALLET)) > 1)
        refunded = sum(int(event["payment"]["amount"]) for event in credits(program, WALLET))
        assert refunded == int(requests["visit"]["body"]["price"])

    def test_the_card_link_finishes_its_refund_and_knows_its_card(self, running):
        program, record = running
        eventually("the issuer has confirmed the refund", lambda: not unfinished_card_rows(program))
        card = ["--debtor", CARD_NETWORK, "--instructing", BANK, "--card", "tok_visitor"]
        terms = ["--creditor", ACQUIRER, "--amount", "9.00", "--agreement", record["facts"]["cardAgreement"]]
        assert program.json("pay", *card, *terms)["outcome"] == "accepted"

    def test_it_settles_exports_and_passes_the_audit(self, running):
        program, _ = running
        program.run("window", "cut-off")
        program.run("settle")
        program.run("oversight", "export", "--until-window", "4")
        exported = program.run(
            "oversight", "sql", "--csv", "SELECT DISTINCT settlement_window FROM outcomes ORDER BY 1"
        )
        assert exported.split()[1:] == ["1", "2", "3", "4"]
        program.run("oversight", "check")
        assert [case["number"] for case in program.json("oversight", "case", "list")] == [1]
        assert program.json("audit", "--journal", "load.jsonl")["verdict"] == "valid"

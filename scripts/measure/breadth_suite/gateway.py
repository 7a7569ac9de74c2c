"""The rows of a bank that pays and reads over HTTPS."""

import csv
import json
from functools import cached_property

from .cluster import PAYEE, PAYER, WALLET, Cluster, accepted
from .stage import Sample, expect, row


class Gateway(Cluster):
    @property
    def size(self) -> int:
        return 1000 * self.scale

    def references(self, prefix: str, count: int) -> list[str]:
        return [f"{prefix}-{number}" for number in self.random(prefix).sample(range(10**9), count)]

    def each(self, requests: list[tuple[str, object]], bank: int = PAYER) -> Sample:
        """Measures requests that are sent one after the other, and must all be accepted."""
        return self.https(len(requests), lambda: sum(accepted(self.call(*request, bank)) for request in requests))

    @row("pay in bulk", "paid", "HTTPS")
    def bulk(self) -> Sample:
        orders = [self.order(reference, 100) for reference in self.references("bulk", self.size)]
        return self.https(self.size, lambda: self.pay(orders))

    @cached_property
    def statement(self) -> str:
        """The path of the payee's statement with the bulk payments."""
        self.after(Gateway.bulk)
        return f"/v1/statements/{PAYEE}/{self.cut_off()}"

    def events(self, form: str) -> Sample:
        def read() -> int:
            credits, after = 0, ""
            while credits < self.size:
                page = json.loads(self.call(f"GET /v1/events?wait=5&format={form}{after}", bank=PAYEE))
                credits += sum(event["type"] == "credit" for event in page["events"])
                after = f"&after={page['next']}"
            return credits

        _ = self.statement
        return self.https(self.size, read)

    @row("events, JSON", "events", "HTTPS")
    def json_events(self) -> Sample:
        return self.events("json")

    @row("events, ISO 20022", "events", "HTTPS")
    def iso_events(self) -> Sample:
        return self.events("iso20022")

    def lines(self, form: str, mark: bytes) -> Sample:
        line = f"GET {self.statement}?format={form}"
        return self.https(self.size, lambda: self.call(line, bank=PAYEE).count(mark))

    @row("statement, JSON", "lines", "HTTPS")
    def json_statement(self) -> Sample:
        return self.lines("json", b'"ledgerId"')

    @row("statement, CSV", "lines", "HTTPS")
    def csv_statement(self) -> Sample:
        return self.lines("csv", b",credit,")

    @row("statement, camt.053", "lines", "HTTPS")
    def camt_statement(self) -> Sample:
        return self.lines("camt.053", b"<Ntry>")

    @row("reconcile", "lines", "HTTPS")
    def reconcile(self) -> Sample:
        own, line = self.call(f"GET {self.statement}?format=csv", bank=PAYEE), f"POST {self.statement}/reconciliation"
        (self.folder / "own.csv").write_bytes(own)

        def matched() -> int:
            result = json.loads(self.call(line, own, PAYEE))
            return int(result["payments"] - result["differences"])

        return self.with_csv_floor(self.https(self.size, matched), "own.csv")

    @row("batch from CSV", "rows", "HTTPS")
    def batch(self) -> Sample:
        file = self.messages["batch"](self.references("wage", self.size), PAYEE)
        (self.folder / "batch.csv").write_bytes(file)

        def pay() -> int:
            outcomes = self.call("POST /v1/batches?wait=30", file).decode("utf-8-sig").splitlines()
            return sum(outcome["status"] == "accepted" for outcome in csv.DictReader(outcomes))

        sample = self.https(self.size, pay)
        return self.with_csv_floor(sample, "batch.csv")

    @row("pacs.008", "paid", "HTTPS")
    def pacs008(self) -> Sample:
        references = self.references("iso", self.size // 10)
        message = self.messages["pacs008"](references, PAYER, PAYEE)
        return self.https(len(references), lambda: self.call("POST /v1/iso20022?wait=30", message).count(b"<TxSts>AC"))

    @row("pay singly", "paid", "HTTPS")
    def single(self) -> Sample:
        orders = [self.order(reference, 100) for reference in self.references("single", self.size // 20)]
        return self.each([(f"PUT /v1/payments/{order.pop('id')}?wait=30", order) for order in orders])

    def ids(self, bank: int, prefix: str) -> list[str]:
        return [f"{bank}-{bank}-{self.messages['DAY']}-{one}" for one in self.references(prefix, self.size // 20)]

    @row("refund", "paid", "HTTPS")
    def refund(self) -> Sample:
        self.after(Gateway.single)
        terms = {"originalAmount": "100", "amount": "40", "currency": "CNY"}
        pairs = zip(self.ids(PAYEE, "refund"), self.ids(PAYER, "single"), strict=True)
        return self.each([(f"PUT /v1/refunds/{id}?wait=30", terms | {"original": paid}) for id, paid in pairs], PAYEE)

    def bill(self, id: str) -> dict[str, object]:
        """Registers a bill, and returns what a wallet needs to pay it."""
        terms = {"amount": "2500", "currency": "CNY"}
        bill = json.loads(self.call(f"PUT /v1/bills/{id}", terms | {"merchant": "5005"}, PAYEE))
        return {"code": bill["code"], **terms}

    @row("QR bill and payment", "paid", "HTTPS")
    def qr(self) -> Sample:
        def pay(bill: str, id: str) -> int:
            return accepted(self.call(f"PUT /v1/payments/{id}?wait=30", self.bill(bill) | {"debtor": {"account": "9"}}))

        bills = self.ids(PAYEE, "bill")
        return self.https(len(bills), lambda: sum(map(pay, bills, self.ids(PAYER, "qr"))))

    @row("quote and exchange", "paid", "HTTPS")
    def exchange(self) -> Sample:
        def pay(id: str) -> bool:
            quote = json.loads(self.call("POST /v1/quotes", code, WALLET))
            order = code | {key: quote[key] for key in ("amount", "price", "priceCurrency")}
            return bool(json.loads(self.call(f"PUT /v1/exchanges/{id}?wait=30", order, WALLET))["status"] == "accepted")

        ids = self.ids(WALLET, "exchange")[::5]
        code = {"code": self.suanpan("qr make --merchant 5005 --amount 25.00")["code"]}
        return self.https(len(ids), lambda: sum(map(pay, ids)))

    @row("exchange list", "lines")
    def exchange_list(self) -> Sample:
        self.after(Gateway.exchange)
        sample = self.command(self.size // 100, "exchange list --json")
        expect(self.text.count("\n"), sample.size)
        return sample

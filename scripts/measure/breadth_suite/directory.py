"""The rows that grow with the directory: imports, lists, and what reads all participants."""

import json
from collections.abc import Iterable

from .cluster import Cluster
from .stage import Sample, expect, row

FIRST = 10_000


class Directory(Cluster):
    @property
    def ids(self) -> range:
        return range(FIRST, FIRST + 4900 * self.scale)

    def imported(self, command: str, header: str, lines: Iterable[str], listing: str) -> Sample:
        """Measures an import, after which a list must have a line more for each row."""
        self.up()
        rows, count = list(lines), [self.settings.program, *listing.split(), "--csv"]
        file, before = self.write("import.csv", header, rows), self.run(count).count("\n")
        sample = self.command(len(rows), f"{command} import {file}")
        expect(self.run(count).count("\n") - before, len(rows))
        return self.with_csv_floor(sample, file)

    def listed(self, arguments: str, mark: str) -> Sample:
        sample = self.command(len(self.ids), arguments)
        expect(self.text.count(mark), len(self.ids))
        return sample

    @row("import participants", "rows")
    def participants(self) -> Sample:
        caps = self.random("caps")
        lines = (f"{id},bank,CNY,{caps.randrange(10**7)}.00,Rural 银行 {id}" for id in self.ids)
        return self.imported("participants", "id,kind,currency,netDebitCapDecimal,name", lines, "participants list")

    @row("import merchants", "rows")
    def merchants(self) -> Sample:
        accounts = self.random("merchants")
        lines = (f"{id}0000,2,{accounts.randrange(10**12)},5814,西湖茶馆 {id},Hill Town" for id in self.ids)
        header = "merchant,acquirer,account,category,name,city"
        return self.imported("participants", header, lines, "participants list --merchants")

    @row("import 'every bank'", "rows")
    def permissions(self) -> Sample:
        self.after(Directory.participants)
        lines = (f"{id},every bank,payout,{id}00" for id in self.ids[::10])
        header = "instructing,debtors,kinds,maximumAmountMinorUnits"
        return self.imported("participants", header, lines, "participants list --permissions")

    @row("import blocks", "rows")
    def blocks(self) -> Sample:
        lines = (f"18,{number}" for number in self.random("blocks").sample(range(10**11, 10**12), len(self.ids)))
        return self.imported("oversight block", "participant,accountNumber", lines, "oversight block list")

    @row("participants, table", "rows")
    def table(self) -> Sample:
        self.after(Directory.participants)
        return self.listed("participants list --participants", "Rural 银行")

    @row("participants, JSON", "rows")
    def as_json(self) -> Sample:
        self.after(Directory.participants)
        return self.listed("participants list --json", "Rural 银行")

    @row("participants, JSON", "rows", "HTTPS")
    def pages(self) -> Sample:
        def read() -> int:
            count, page = 0, {"next": 0}
            while "next" in page:
                reply = self.call(f"GET /v1/participants?after={page['next']}")
                count, page = count + reply.count("Rural 银行".encode()), json.loads(reply)
            return count

        self.after(Directory.participants)
        return self.https(len(self.ids), read)

    @row("merchants, table", "rows")
    def merchant_table(self) -> Sample:
        self.after(Directory.merchants)
        return self.listed("participants list --merchants", "西湖茶馆")

    @row("blocks, table", "rows")
    def block_table(self) -> Sample:
        self.after(Directory.blocks)
        return self.listed("oversight block list", "0x")

    def among_many(self, arguments: str) -> Sample:
        self.after(Directory.participants)
        return self.command(len(self.ids), arguments)

    @row("participants set", "banks", job=1)
    def set_one(self) -> Sample:
        return self.among_many(f"participants set {FIRST} --net-debit-cap 5.00")

    @row("pay", "banks", job=1)
    def pay_one(self) -> Sample:
        return self.among_many("pay --debtor 17 --creditor 2 --amount 52.00")

    @row("cluster status", "banks", job=1)
    def cluster_status(self) -> Sample:
        return self.among_many("cluster status")

    @row("first view", "banks", "console", job=1)
    def first_view(self) -> Sample:
        self.after(Directory.participants)
        return self.console(len(self.ids), "/events", b"<svg")

    @row("settle, no payments", "banks", job=1)
    def settle(self) -> Sample:
        self.after(Directory.participants)
        self.suanpan("window cut-off")
        return self.among_many("settle")

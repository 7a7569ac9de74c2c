"""The rows that grow with the payments that a cluster keeps. Window 1 has a load, and window 2 a single payment."""

import json
from functools import cached_property

from .cluster import PAYEE, Cluster, accepted
from .stage import Sample, expect, row

BANK = 17


class Ledger(Cluster):
    loaded = 0

    @property
    def size(self) -> int:
        return 100_000 * self.scale

    @row("load, in batches", "paid", "library")
    def load(self) -> Sample:
        self.up()
        flags = f"--rate 100000 --for {self.scale}s --batch 256 --mix transfers --seed {self.settings.seed}"
        # 3 means that the load generator was the bottleneck, which does not matter here.
        sample = self.command(self.size, f"load {flags} --json", codes=(0, 3))
        self.loaded = sample.size = json.loads(self.text)["accepted"]
        return sample

    @row("settle", "kept", job=1)
    def settle(self) -> Sample:
        self.after(Ledger.load)
        self.suanpan("window cut-off")
        return self.command(self.size, "settle")

    @cached_property
    def last(self) -> str:
        """The id of the payment in window 2."""
        self.after(Ledger.settle)
        order = self.order("last", 5200)
        expect(self.pay([order]), 1)
        self.cut_off()
        return str(order["id"])

    def kept(self, arguments: str) -> Sample:
        _ = self.last
        return self.command(self.size, arguments)

    def statement(self, bank: int, window: int) -> Sample:
        sample = self.kept(f"window statement {bank} --window {window}")
        self.output.rename(self.folder / f"statement-{window}.csv")
        return sample

    def lines(self, window: int) -> int:
        return (self.folder / f"statement-{window}.csv").read_text().count("\n") - 1

    def reconciled(self, bank: int, window: int) -> Sample:
        sample = self.kept(f"window reconcile statement-{window}.csv --participant {bank} --window {window} --json")
        expect(json.loads(self.text)["payments"], self.lines(window))
        return sample

    @row("statement, one line", "kept", job=1)
    def short_statement(self) -> Sample:
        sample = self.statement(PAYEE, 2)
        expect(self.lines(2), 1)
        return sample

    @row("reconcile, one line", "kept", job=1)
    def short_reconcile(self) -> Sample:
        self.after(Ledger.short_statement)
        return self.reconciled(PAYEE, 2)

    @row("statement", "lines")
    def long_statement(self) -> Sample:
        sample = self.statement(BANK, 1)
        sample.size = self.lines(1)
        return self.with_csv_floor(sample, "statement-1.csv")

    @row("reconcile", "lines")
    def long_reconcile(self) -> Sample:
        self.after(Ledger.long_statement)
        sample = self.reconciled(BANK, 1)
        sample.size = self.lines(1)
        return self.with_csv_floor(sample, "statement-1.csv")

    @row("reservations, none", "kept", job=1)
    def reservations(self) -> Sample:
        sample = self.kept(f"participants reservations {BANK} --json")
        expect(self.text.strip(), "")
        return sample

    @row("window positions", "kept", job=1)
    def positions(self) -> Sample:
        return self.kept("window positions 1")

    @row("payment ID", "kept", job=1)
    def payment(self) -> Sample:
        return self.kept(f"payment {self.last}")

    @row("100 times payment ID", "kept", "HTTPS", job=1)
    def payment_over_https(self) -> Sample:
        line = f"GET /v1/payments/{self.last}"
        return self.https(self.size, lambda: sum(accepted(self.call(line)) for _ in range(100)), 100)

    @row("payment ID", "kept", "console", job=1)
    def payment_in_console(self) -> Sample:
        return self.console(self.size, f"/payment/{self.last}", b"52.00")

    @row("payment subscribe", "events")
    def subscribe(self) -> Sample:
        self.after(Ledger.long_statement)
        count = self.lines(1)
        arguments = f"payment subscribe {BANK} --from start --json"
        return self.until(count, arguments, lambda: self.output.read_bytes().count(b"\n") >= count)

    @row("oversight export", "kept")
    def export(self) -> Sample:
        return self.kept("oversight export --until-window 2")

    def exported(self, arguments: str, *more: str) -> Sample:
        self.after(Ledger.export)
        return self.with_scan_floor(self.command(self.size, arguments, *more), ".suanpan/oversight")

    @row("oversight sql", "kept")
    def sql(self) -> Sample:
        sample = self.exported("oversight sql --csv", "SELECT count(*) FROM payments")
        expect(int(self.text.split()[-1]), self.loaded + 1)
        return sample

    @row("all risk rules", "kept")
    def rules(self) -> Sample:
        return self.exported("oversight check")

    @row("oversight report", "kept")
    def report(self) -> Sample:
        return self.exported("oversight report")

    @row("audit", "kept")
    def audit(self) -> Sample:
        sample = self.kept("audit --json")
        expect(json.loads(self.text)["payments"], self.loaded + 1)
        return sample

    @row("backup", "kept")
    def backup(self) -> Sample:
        _ = self.last
        return self.until(self.size, "backup saved", lambda: "is current" in self.said("output"))

    @row("backup verify", "kept")
    def verify(self) -> Sample:
        self.after(Ledger.backup)
        return self.kept("backup verify saved")

    @row("backup rehearse", "kept")
    def rehearse(self) -> Sample:
        """The figures include the nodes that the command restores, and their audit."""
        self.after(Ledger.backup)
        return self.kept("backup rehearse saved")

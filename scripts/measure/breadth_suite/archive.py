"""The rows that grow with the windows of an archive, or with its cases."""

import json
from functools import cached_property

from .cluster import Cluster
from .processes import Failed
from .stage import ROOT, SETUP_SECONDS, Sample, Stage, expect, row


class Windows(Cluster):
    """Each window has 60 payments."""

    @cached_property
    def windows(self) -> int:
        self.up()
        count = 24 * self.scale
        exporter = self.background(f"oversight export --until-window {count}", "export")
        self.background("settle --follow", "settle")
        for window in range(count):
            expect(self.pay([self.order(f"order-{window}-{number}", 100) for number in range(60)]), 60)
            self.suanpan("window cut-off")
        if exporter.wait(SETUP_SECONDS):
            raise Failed(f"the export has failed: {self.said('export')}")
        return count

    def scanned(self, arguments: str) -> Sample:
        return self.with_scan_floor(self.command(self.windows, arguments), ".suanpan/oversight")

    @row("one risk rule", "windows")
    def rule(self) -> Sample:
        sample = self.scanned("oversight check --rule structuring --json")
        expect(json.loads(self.text)["outcomes"], 60 * self.windows)
        return sample

    @row("all risk rules", "windows")
    def rules(self) -> Sample:
        return self.scanned("oversight check")

    @row("oversight report", "windows")
    def report(self) -> Sample:
        return self.scanned("oversight report")

    @row("window list", "windows", job=1)
    def window_list(self) -> Sample:
        return self.command(self.windows, "window list")


class Cases(Stage):
    """Each suspect makes four payments just below the limit of the rule `structuring`, which needs three.

    One to spare, because a payment is rejected if both accounts happen to be at the same bank.
    """

    @property
    def size(self) -> int:
        return 2600 * self.scale

    @row("open cases", "cases")
    def check(self) -> Sample:
        amounts = self.random("suspects")
        lines = (
            f"1700000000,suspect-{number // 4},payee-{number},{amounts.randrange(45_000, 50_000)}.00,,,,"
            for number in range(4 * self.size)
        )
        file = self.write("set.csv", "time,payer,payee,amount,merchant,pattern,payer_attempt,payee_attempt", lines)
        maker = [str(ROOT / "scripts/measure/make-archive.sh"), self.settings.program, str(self.folder / "archive")]
        self.run([*maker, "oversight", "replay", file, "--key", "key.csv"])
        sample = self.command(self.size, "oversight check --rule structuring --archive archive --json")
        expect(json.loads(self.text)["rules"][0]["alerts"], self.size)
        return self.with_scan_floor(sample, "archive")

    def among_many(self, arguments: str) -> Sample:
        self.after(Cases.check)
        return self.command(self.size, f"oversight {arguments} --archive archive")

    @row("case list", "cases")
    def case_list(self) -> Sample:
        sample = self.among_many("case list --json")
        expect(self.text.count('"structuring"'), self.size)
        return sample

    @row("case show", "cases", job=1)
    def show(self) -> Sample:
        return self.among_many("case show 1")

    @row("trace of a case", "cases", job=1)
    def trace(self) -> Sample:
        return self.with_scan_floor(self.among_many("trace --case 1"), "archive")

    @row("case close", "cases", job=1)
    def close(self) -> Sample:
        return self.among_many("case close 2 --reason wages")

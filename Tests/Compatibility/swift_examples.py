"""The Swift examples of the release run against the program. Tests/System/library-test.sh builds them for this test."""

import os
from pathlib import Path

from journal import await_bookings, lines_of


def test_the_payer_pays_and_the_bank_books_it(cluster, start):
    programs = Path(os.environ["SUANPAN_SWIFT_EXAMPLES"])
    bank = start(programs / "Bank", as_counterparty=True)
    assert start(programs / "Payer", "2").wait() == 0
    assert [line["outcome"] for line in lines_of(cluster, "payer") if "outcome" in line] == ["accepted"] * 2
    assert await_bookings(cluster, bank, 2) == [5200, 5200]

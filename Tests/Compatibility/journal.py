"""The journals that the examples write: see docs/reference/journal.md."""

import json
import time
from pathlib import Path


def lines_of(cluster, role):
    file = Path(cluster["cwd"], role)
    # The text after the last line break may still be incomplete.
    return [json.loads(line) for line in file.read_text().split("\n")[:-1]] if file.exists() else []


def await_bookings(cluster, bank, count):
    """The amounts that the bank has booked, as soon as there are so many."""
    while len(bookings := lines_of(cluster, "payee")) < count:
        assert bank.poll() is None, f"the bank has booked only {bookings}"
        time.sleep(0.05)
    return [booking["amount"] for booking in bookings]

"""The gateway reads a stored inbox, and does not make it again from the ledger.

In a small fixture, both give the same events. A real ledger has long forgotten most events of an inbox.
"""

import sqlite3
from contextlib import closing

import fixture
import pytest
from comparison import differences
from program import WORKSPACE
from workspace_story import ACQUIRER


@pytest.mark.parametrize("archive", fixture.archives("workspace"), ids=fixture.name)
def test_the_events_come_from_the_stored_inbox(archive):
    program, record = fixture.unpack(archive)
    with closing(sqlite3.connect(WORKSPACE / "gateway/inbox-1.sqlite")) as inbox, inbox:
        removed = inbox.execute('DELETE FROM events WHERE participant = ? AND "window" = 1', [ACQUIRER]).rowcount
    assert removed > 0
    [recorded] = [
        entry["answer"]["output"]["events"]
        for entry in record["answers"]
        if entry["thing"] == "events" and entry["question"]["caller"] == ACQUIRER
    ]
    with program.cluster():
        assert differences(recorded[removed:], program.call(ACQUIRER, "GET", "events")["events"]) == []

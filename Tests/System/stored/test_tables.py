"""A renamed table begins empty, and a small fixture hides that: a lost cursor only makes a service read again."""

import sqlite3
from contextlib import closing

import fixture
import pytest
from program import WORKSPACE

# Tables that take the place of no stored one.
ADDED = {"inbox-1.sqlite": {"halt", "forks", "whole_windows", "keys", "keys_log", "keys_sweep"}}


def tables():
    """The names of the tables in each SQLite file of the workspace."""
    found = {}
    for path in WORKSPACE.rglob("*.sqlite"):
        with closing(sqlite3.connect(path)) as file:
            found[path.name] = {name for (name,) in file.execute("SELECT name FROM sqlite_master WHERE type = 'table'")}
    return found


@pytest.mark.parametrize("archive", sorted(fixture.FIXTURES.glob("release-*/workspace.tar.gz")), ids=fixture.name)
def test_the_services_keep_their_stored_tables(archive):
    program, _ = fixture.unpack(archive)
    stored = tables()
    assert {"cursor", "cursors", "bindings"} <= set().union(*stored.values())
    with program.cluster():
        pass
    assert tables() == {file: names | ADDED.get(file, set()) for file, names in stored.items()}

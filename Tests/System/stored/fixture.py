"""A fixture is an archive of the folder DATA, with `record.json`: its clock, and the answers of its own program."""

import gzip
import json
import shutil
from datetime import datetime
from pathlib import Path

from program import DATA, DATABASE, Program, tool

FIXTURES = Path(__file__).resolve().parents[2] / "Fixtures"
RECORD = DATA / "record.json"
DUMP = DATA / "postgresql.sql"


def archives(kind):
    """The fixtures of one kind, of all releases. Pytest would skip the tests of an empty list."""
    found = sorted(FIXTURES.glob(f"*/{kind}.tar.gz"))
    assert found, f"{FIXTURES} has no fixture '{kind}'"
    return found


def name(archive):
    return f"{archive.parent.name}/{archive.name.removesuffix('.tar.gz')}"


def clear():
    """Leaves an empty folder, and an empty database."""
    shutil.rmtree(DATA, ignore_errors=True)
    DATA.mkdir()
    commands = [f"DROP DATABASE IF EXISTS {DATABASE} (FORCE)", f"CREATE DATABASE {DATABASE}"]
    tool("psql", "-qX", "-c", "SET client_min_messages = warning", "-c", commands[0], "-c", commands[1], "postgres")


def dump_database():
    """Stores the database as SQL, because a server reads only the data directories of its own major version."""
    lines = tool("pg_dump", "--no-owner", "--no-privileges", DATABASE).splitlines(keepends=True)
    # An older psql does not know these two commands.
    DUMP.write_text("".join(line for line in lines if not line.startswith(("\\restrict ", "\\unrestrict "))))


def pack(archive, record):
    RECORD.write_text(json.dumps(record, indent=1, ensure_ascii=False) + "\n")
    # A log segment is almost all zeros, and tar leaves out only holes.
    tool("find", DATA, "-type", "f", "-size", "+1M", "-exec", "fallocate", "--dig-holes", "{}", ";")
    neutral = ["--owner=0", "--group=0", "--numeric-owner", "--sort=name"]
    tool("tar", "--create", "--gzip", "--sparse", *neutral, "--file", archive, "--directory", DATA, ".")


def content(archive):
    return gzip.decompress(archive.read_bytes())


def unpack(archive):
    """Makes a fresh copy of a fixture. Returns the program on the fixture's clock, and the record."""
    clear()
    tool("tar", "--extract", "--no-same-owner", "--touch", "--file", archive, "--directory", DATA)
    if DUMP.exists():
        tool("psql", "-qX", "--set", "ON_ERROR_STOP=1", "--file", DUMP, DATABASE)
    record = json.loads(RECORD.read_text())
    return Program(datetime.fromisoformat(record["clock"])), record

"""The program under test, and the release against which it is held."""

import os
import subprocess
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
RELEASE = "0.1.0"
FROZEN = Path(__file__).resolve().parent / RELEASE
BINARY = Path(os.environ.get("SUANPAN_BINARY") or REPOSITORY / ".build/release/suanpan").resolve()
# Only ends a test that hangs.
TIMEOUT = 300


def suanpan(*arguments, **options):
    return subprocess.run([BINARY, *arguments], capture_output=True, encoding="utf-8", timeout=TIMEOUT, **options)


def output_of(*arguments, **options):
    """The output of a command that must succeed."""
    result = suanpan(*arguments, **options)
    assert result.returncode == 0, f"{arguments} has ended with {result.returncode}: {result.stdout}{result.stderr}"
    return result.stdout

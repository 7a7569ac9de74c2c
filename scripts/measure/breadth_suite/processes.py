"""Starts and ends processes, and reads their CPU time and memory."""

import os
import re
import select
import signal
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

SIGNALS = signal.SIGINT, signal.SIGTERM, signal.SIGHUP


class Failed(Exception):
    """A feature has failed, or has given a wrong count."""


def cpu_seconds(pids: Sequence[int]) -> float:
    """Reads the clocks of clock_getcpuclockid(3), because /proc counts only hundredths of a second."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def reset_peak(pid: int) -> None:
    Path(f"/proc/{pid}/clear_refs").write_text("5")


def peak_bytes(pid: int) -> int:
    return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) * 1024


@contextmanager
def started(command: Sequence[str], output: Path) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a command in the folder of its output file. On leaving, ends it with its children."""
    with output.open("wb") as out, output.with_suffix(".err").open("wb") as errors:
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=out, stderr=errors, cwd=output.parent, start_new_session=True
        )
    try:
        yield process
    finally:
        if process.poll() is None:
            # GNU time ignores SIGINT, and so waits until its command has cleaned up.
            os.killpg(process.pid, signal.SIGINT)
            with suppress(subprocess.TimeoutExpired):
                process.wait(15)
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def timed(command: Sequence[str], output: Path, limit: float, codes: Sequence[int] = (0,)) -> tuple[float, int]:
    """Returns the CPU seconds and peak bytes of a command with its children. Raises TimeoutError after the limit."""
    memory = output.with_suffix(".memory")
    # A direct child would inherit the peak memory of this script.
    with started(["/usr/bin/time", "-qo", str(memory), "-f", "%M", *command], output) as process:
        with open(os.pidfd_open(process.pid)) as end:
            if not select.select([end], [], [], limit)[0]:
                raise TimeoutError
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode not in codes:
        said = output.with_suffix(".err").read_text()[-400:] + output.read_text()[-400:]
        raise Failed(f"'{' '.join(command[1:])}' has exit code {process.returncode}: {said.strip()}")
    return usage.ru_utime + usage.ru_stime, int(memory.read_text()) * 1024

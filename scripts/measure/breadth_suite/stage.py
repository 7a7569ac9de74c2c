"""A stage holds the data of one size. Its methods with `@row` are the measurements."""

import json
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from http.client import HTTPException
from pathlib import Path
from typing import Any, TypeVar

from .processes import Failed, cpu_seconds, peak_bytes, reset_peak, started, timed

ROOT = Path(__file__).resolve().parents[3]
SETUP_SECONDS = 300


@dataclass(frozen=True)
class Settings:
    program: str
    work: Path
    seed: int
    limit: float


@dataclass
class Sample:
    """One measurement. Times are CPU seconds, and `missing` says why there are none."""

    size: int = 0
    cpu: float = 0
    peak_bytes: int = 0
    nodes: float | None = None
    floor: float | None = None
    missing: str | None = None
    error: str | None = None


@dataclass
class Result:
    name: str
    interface: str
    unit: str
    job: int
    samples: list[Sample] = field(default_factory=list)


@dataclass(frozen=True)
class Row:
    name: str
    interface: str
    unit: str
    job: int
    method: Callable[[Any], Sample]

    @property
    def title(self) -> str:
        return f"{self.name} ({self.interface})"


ROWS: list[Row] = []
S = TypeVar("S", bound="Stage")


def row(
    name: str, unit: str, interface: str = "command", job: int = 10
) -> Callable[[Callable[[S], Sample]], Callable[[S], Sample]]:
    """Registers a row. `job` is 1 if the size should not matter to it."""

    def register(method: Callable[[S], Sample]) -> Callable[[S], Sample]:
        ROWS.append(Row(name, interface, unit, job, method))
        return method

    return register


class Skipped(Exception):
    """A row needs the effect of another one, which has not ended well."""


def expect(found: object, wanted: object) -> None:
    if found != wanted:
        raise Failed(f"expected {wanted}, but found {found}")


class Stage:
    def __init__(self, settings: Settings, scale: int, cleanup: ExitStack) -> None:
        self.settings, self.scale, self.cleanup = settings, scale, cleanup
        self.folder = Path(tempfile.mkdtemp(dir=settings.work))
        cleanup.callback(shutil.rmtree, self.folder)
        self.output = self.folder / "output"
        self.samples: dict[str, Sample] = {}
        self.node_pids: list[int] = []

    def attempt(self, method: Callable[[Any], Sample]) -> Sample:
        """Measures a row, unless that was done already."""
        if method.__name__ not in self.samples:
            try:
                sample = method(self)
            except TimeoutError:
                sample = Sample(missing=f"over {self.settings.limit:g} s")
            except Skipped:
                sample = Sample(missing="skipped")
            except (Failed, OSError, HTTPException, subprocess.TimeoutExpired) as error:
                sample = Sample(missing="FAILED", error=str(error))
            self.samples[method.__name__] = sample
        return self.samples[method.__name__]

    def after(self: S, *methods: Callable[[S], Sample]) -> None:
        """Runs the rows that make this row's data, also if they were not chosen."""
        for method in methods:
            if (sample := self.attempt(method)).missing:
                raise Failed(sample.error) if sample.error else Skipped()

    def random(self, purpose: str) -> random.Random:
        """A generator for each input, so that the choice of rows changes none."""
        return random.Random(f"{self.settings.seed} {purpose}")

    def write(self, name: str, header: str, lines: Iterable[str]) -> str:
        (self.folder / name).write_text("\n".join([header, *lines, ""]))
        return name

    def run(self, command: Sequence[str], codes: Sequence[int] = (0,)) -> str:
        """Runs a command that is not measured, and returns its output."""
        try:
            timed(command, self.folder / "setup", SETUP_SECONDS, codes)
        except TimeoutError:
            raise Failed(f"'{' '.join(command[1:])}' hangs") from None
        return (self.folder / "setup").read_text()

    def suanpan(self, arguments: str, codes: Sequence[int] = (0,)) -> Any:
        return json.loads(self.run([self.settings.program, *arguments.split(), "--json"], codes))

    def background(self, arguments: str, name: str) -> subprocess.Popen[bytes]:
        return self.cleanup.enter_context(started([self.settings.program, *arguments.split()], self.folder / name))

    def said(self, name: str) -> str:
        """The standard error of a command in the background."""
        return (self.folder / f"{name}.err").read_text()

    def wait(self, is_done: Callable[[], object]) -> None:
        end = time.monotonic() + self.settings.limit
        while not is_done():
            if time.monotonic() > end:
                raise TimeoutError
            time.sleep(0.05)

    def command(self, size: int, arguments: str, *more: str, codes: Sequence[int] = (0,)) -> Sample:
        """Measures a command of `suanpan`. Its output is then in `self.text`."""
        before = cpu_seconds(self.node_pids)
        command = [self.settings.program, *arguments.split(), *more]
        cpu, peak = timed(command, self.output, self.settings.limit, codes)
        return Sample(size, cpu, peak, cpu_seconds(self.node_pids) - before if self.node_pids else None)

    @property
    def text(self) -> str:
        return self.output.read_text()

    def server(self, size: int, pid: int, work: Callable[[], object]) -> Sample:
        """Measures a running process during some work."""
        reset_peak(pid)
        before, nodes = cpu_seconds([pid]), cpu_seconds(self.node_pids)
        work()
        return Sample(size, cpu_seconds([pid]) - before, peak_bytes(pid), cpu_seconds(self.node_pids) - nodes)

    def until(self, size: int, arguments: str, is_done: Callable[[], object]) -> Sample:
        """Measures a command that runs until Ctrl-C."""
        before = cpu_seconds(self.node_pids)
        with started([self.settings.program, *arguments.split()], self.output) as process:
            self.wait(lambda: process.poll() is not None or is_done())
            if process.returncode is not None:
                raise Failed(f"'{arguments}' has ended: {self.said('output')}")
            nodes = cpu_seconds(self.node_pids) - before
            return Sample(size, cpu_seconds([process.pid]), peak_bytes(process.pid), nodes)

    def with_floor(self, sample: Sample, *command: str) -> Sample:
        sample.floor = timed(command, self.folder / "floor", SETUP_SECONDS)[0]
        return sample

    def with_csv_floor(self, sample: Sample, file: str) -> Sample:
        script = f"import csv; list(csv.reader(open({file!r}, encoding='utf-8')))"
        return self.with_floor(sample, sys.executable, "-S", "-c", script)

    def with_scan_floor(self, sample: Sample, archive: str) -> Sample:
        """The floor of an archive is one scan of the columns that the rules read."""
        columns = "time, debtor, creditor, amount, debtor_account, creditor_account"
        query = f"SELECT sum(hash({columns})) FROM '{archive}/payments/*/*.parquet'"
        return self.with_floor(sample, "duckdb", "-c", query)

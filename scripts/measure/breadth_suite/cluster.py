"""A stage with a cluster of its own, and the calls of its gateway and its console."""

import http.client
import json
import os
import re
import runpy
import signal
import time
from collections.abc import Callable
from contextlib import closing
from functools import cached_property
from typing import Any
from urllib.parse import urlsplit

from .processes import SIGNALS, Failed
from .stage import ROOT, Sample, Stage, expect

PAYER, PAYEE, WALLET = 3001, 3002, 3003


class Cluster(Stage):
    flags = "--nodes 3 --shards 2 --no-authorisation"
    callers: tuple[int, ...] = PAYER, PAYEE, WALLET
    deadline = float("inf")

    @cached_property
    def status(self) -> Any:
        """The status of the cluster, which starts when it is first needed."""
        self.cleanup.callback(self.down)
        self.suanpan(f"cluster up --detach {self.flags}")
        status = self.suanpan("cluster status --wait 60s")
        self.node_pids = [node["pid"] for node in status["nodes"]]
        return status

    def up(self) -> None:
        _ = self.status

    def down(self) -> None:
        # Ctrl-C must wait, or the detached cluster would stay.
        signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
        try:
            # The command fails if the start has made no cluster.
            self.run([self.settings.program, "cluster", "down"], codes=range(256))
        finally:
            signal.pthread_sigmask(signal.SIG_UNBLOCK, SIGNALS)

    def cut_off(self) -> int:
        """Returns the window that was open, once it is closed and settled."""
        window: int = self.suanpan("window cut-off")["window"]
        self.run([self.settings.program, "settle"])
        return window

    @cached_property
    def messages(self) -> dict[str, Any]:
        """The names of Tests/Judges/gateway_messages.py for this cluster."""
        self.up()
        address = self.suanpan(f"gateway add {PAYEE} --stand-in")["address"]
        os.environ.update(GATEWAY_ADDRESS=address, SUANPAN_DIR=str(self.folder / ".suanpan"))
        try:
            return runpy.run_path(str(ROOT / "Tests/Judges/gateway_messages.py"))
        finally:
            del os.environ["SUANPAN_DIR"]

    @cached_property
    def connections(self) -> dict[int, http.client.HTTPSConnection]:
        address, tls = urlsplit(self.messages["ADDRESS"]).netloc, self.messages["tls"]
        return {
            bank: http.client.HTTPSConnection(address, context=tls(bank), timeout=self.settings.limit)
            for bank in self.callers
        }

    def call(self, line: str, body: object = None, bank: int = PAYER) -> bytes:
        """Calls the gateway until it gives a final response. A body is JSON, unless it is bytes."""
        connection, (method, path) = self.connections[bank], line.split()
        kind = (
            "application/json" if not isinstance(body, bytes) else "application/xml" if body[:1] == b"<" else "text/csv"
        )
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        end = min(self.deadline, time.monotonic() + self.settings.limit)
        while time.monotonic() < end:
            connection.request(method, path, data, {"Content-Type": kind})
            response = connection.getresponse()
            reply = response.read()
            if response.status in (200, 201):
                return reply
            if response.status not in (202, 429, 503):
                raise Failed(f"{line}: {response.status} {reply[:600].decode(errors='replace')}")
            time.sleep(0.2)
        raise TimeoutError

    def https(self, size: int, work: Callable[[], int], wanted: int | None = None) -> Sample:
        """Measures the gateway during some calls. They return a count, which is the size unless `wanted` is given."""
        for bank, connection in self.connections.items():
            # The gateway may have closed an idle connection, and a handshake is no part of the work.
            connection.close()
            self.call("GET /v1/caller", bank=bank)
        self.deadline = time.monotonic() + self.settings.limit
        try:
            return self.server(size, self.status["gateways"][0]["pid"], lambda: expect(work(), wanted or size))
        finally:
            self.deadline = float("inf")

    def order(self, reference: str, amount: int) -> dict[str, Any]:
        """A payment between two accounts that the reference chooses."""
        debtor, creditor = self.random(reference).sample(range(10**11, 10**12), 2)
        return {
            "id": f"{PAYER}-{PAYER}-{self.messages['DAY']}-{reference}",
            "amount": str(amount),
            "currency": "CNY",
            "text": f"Invoice {reference}",
            "debtor": {"account": str(debtor), "name": "王秀英"},
            "creditor": {"participant": PAYEE, "account": str(creditor), "name": "Li Wei"},
        }

    def pay(self, orders: list[dict[str, Any]]) -> int:
        """Sends bulk requests, and returns the number of accepted payments."""
        chunks = (orders[start : start + 500] for start in range(0, len(orders), 500))
        return sum(accepted(self.call("POST /v1/payments?wait=30", {"payments": chunk})) for chunk in chunks)

    def console(self, size: int, path: str, wanted: bytes) -> Sample:
        """Measures a new console, until its response has shown a text."""
        self.up()
        process, output = self.background("console --port 0", "console"), self.folder / "console"
        self.wait(lambda: "\n" in output.read_text())
        address = urlsplit(output.read_text().split()[0])

        def read() -> None:
            with closing(http.client.HTTPConnection(address.netloc, timeout=self.settings.limit)) as connection:
                connection.request("GET", path, headers={"X-Suanpan-Token": address.fragment})
                response, end = connection.getresponse(), time.monotonic() + self.settings.limit
                while wanted not in (line := response.readline()):
                    if not line:
                        raise Failed(f"the console's {path} lacks {wanted!r}")
                    if time.monotonic() > end:
                        raise TimeoutError

        try:
            return self.server(size, process.pid, read)
        finally:
            process.terminate()


def accepted(reply: bytes) -> int:
    return len(re.findall(rb'"status": ?"accepted"', reply))

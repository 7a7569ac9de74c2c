#!/usr/bin/env python3
"""Measures how long a bank's payments take while another member floods one route of the gateway, for each route.

Usage: Tests/Harness/with-gateway.sh scripts/measure/gateway-neighbour.py [WORD...]

With words, it runs only the floods whose names have one of them.
It fails if a payment of the bank is not accepted. It never fails because something was slow.
"""

import asyncio
import collections
import hashlib
import http.client
import itertools
import json
import multiprocessing
import os
import pathlib
import re
import statistics
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "Tests/Judges"))
from gateway_messages import ADDRESS, DAY, batch, document, pacs008, suanpan, tls

BANK, FLOODER, PORT = 3001, 17, int(ADDRESS.rsplit(":", 1)[1])
CONNECTIONS, SECONDS = 200, 3
OWN = f"{FLOODER}-{FLOODER}-{DAY}"
# With it, a message has nearly the 16 KB that it may have.
LARGE = f"<RmtInf>{'<Strd><AddtlRmtInf>x</AddtlRmtInf></Strd>' * 340}</RmtInf>"
numbers = itertools.count()


def new(count=1):
    return [f"r{os.getpid()}-{next(numbers)}" for _ in range(count)]


def order(**fields):
    return json.dumps({"amount": "1", "currency": "CNY", **fields}).encode()


def message():
    name = f"{OWN}-{new()[0]}"
    body = order(id=name).ljust(16_000)
    return f"PUT /v1/messages/{name}/{hashlib.sha256(body).hexdigest()}", body


CUSTOMER = {"account": "1", "name": "x" * 140}
PAYMENTS = b'{"payments": [%s]}' % b",".join(
    order(id=f"{OWN}-@-{number}", text="x" * 420, debtor=CUSTOMER, creditor={"participant": 3002, **CUSTOMER})
    for number in range(1_000))
MISTAKES = json.dumps({"payments": [{"id": f"{OWN}-1"} | {f"k{number}": {} for number in range(160)}] * 1_000}).encode()
APPROVALS = json.dumps({"responses": [{"id": f"{OWN}-{number}", "approved": True} for number in range(1_000)]}).encode()
PAYMENT = order(creditor={"participant": 3002})
QUERIES = document("pacs.028.001.03", "FIToFIPmtStsReq",
                   [f"<TxInf><OrgnlTxId>{number}</OrgnlTxId></TxInf>" for number in range(1, 1001)])
LIST = ("id,amountDecimal\n" + "".join(f"{OWN}-x{number},1.00\n" for number in range(250_000))).encode()
ROWS = batch(new(10_000), 3002)
FLOODS = {
    "events, iso20022": lambda: ("GET /v1/events?last=1000&format=iso20022", b""),
    "events, json": lambda: ("GET /v1/events", b""),
    "statement, json": lambda: (f"GET /v1/statements/{FLOODER}/1", b""),
    "statement, csv": lambda: (f"GET /v1/statements/{FLOODER}/1?format=csv", b""),
    "statement, camt.053": lambda: (f"GET /v1/statements/{FLOODER}/1?format=camt.053", b""),
    "reconciliation": lambda: (f"POST /v1/statements/{FLOODER}/1/reconciliation", LIST),
    "look-up": lambda: (f"GET /v1/payments/{OWN}-1", b""),
    "authorisation": lambda: (f"PUT /v1/payments/{OWN}-1/authorisation", b'{"approved": true}'),
    "participants": lambda: ("GET /v1/participants", b""),
    "caller": lambda: ("GET /v1/caller", b""),
    "position": lambda: (f"GET /v1/positions/{FLOODER}", b""),
    "windows": lambda: ("GET /v1/windows", b""),
    "specification": lambda: ("GET /v1/openapi.yaml", b""),
    "health": lambda: ("GET /healthz", b""),
    "code": lambda: ("POST /v1/codes/read", json.dumps({"code": "0" * 16_000}).encode()),
    "quote": lambda: ("POST /v1/quotes", json.dumps({f"k{number}": 1 for number in range(1_300)}).encode()),
    "exchange": lambda: (f"GET /v1/exchanges/{OWN}-1", b""),
    "payment": lambda: (f"PUT /v1/payments/{OWN}-{new()[0]}", PAYMENT),
    "payments, 1,000 each": lambda: ("POST /v1/payments", PAYMENTS.replace(b"@", new()[0].encode())),
    "payments, all wrong": lambda: ("POST /v1/payments", MISTAKES),
    "approvals, 1,000 each": lambda: ("POST /v1/authorisations", APPROVALS),
    "cancellation": lambda: (f"PUT /v1/payments/{OWN}-{new()[0]}/cancellation", b""),
    "refund": lambda: (f"PUT /v1/refunds/{OWN}-{new()[0]}", order(original=f"1-1-{DAY}-1", originalAmount="1")),
    "agreement": lambda: (f"PUT /v1/agreements/3002-{FLOODER}-{DAY}-{new()[0]}",
                          order(debtor={"account": "1"}, creditor={"participant": FLOODER})),
    "message": message,
    "batch": lambda: ("POST /v1/batches", ROWS),
    "pacs.028": lambda: ("POST /v1/iso20022", QUERIES),
    "pacs.008, 4 each": lambda: ("POST /v1/iso20022", pacs008(new(4), FLOODER, 3002, LARGE)),
    "pacs.008, 100 each": lambda: ("POST /v1/iso20022", pacs008(new(100), FLOODER, 3002, LARGE)),
}


async def repeat(request, context, statuses):
    """Sends requests without a pause, and ignores Retry-After."""
    while True:
        try:
            reader, writer = await asyncio.open_connection("localhost", PORT, ssl=context)
            while True:
                line, body = request()
                waits = len(body) > 16_384
                expect = "Expect: 100-continue\r\n" * waits
                writer.write(f"{line} HTTP/1.1\r\nContent-Length: {len(body)}\r\n{expect}\r\n".encode())
                if not waits or b" 100 " in (head := await reader.readuntil(b"\r\n\r\n")):
                    writer.write(body)
                    head = await reader.readuntil(b"\r\n\r\n")
                statuses[int(head.split()[1])] += 1
                if length := re.search(rb"Content-Length: (\d+)", head):
                    await reader.readexactly(int(length[1]))
                else:
                    while len(await reader.readexactly(int(await reader.readuntil(), 16) + 2)) > 2:
                        pass
        except (OSError, EOFError):
            await asyncio.sleep(0.01)


async def flood(request, pipe):
    # A real member has a machine of its own. This one must not slow the bank down by its own work.
    os.nice(5)
    statuses, context = collections.Counter(), tls(FLOODER)
    tasks = [asyncio.create_task(repeat(request, context, statuses)) for _ in range(CONNECTIONS)]
    await asyncio.wait(tasks, timeout=SECONDS + 2)
    pipe.send(statuses)
    os._exit(0)


def call(connection, method, path, body=None):
    connection.request(method, path, body)
    return connection.getresponse().read().decode()


def latencies(seconds):
    """Median and maximum of the bank's payments, in milliseconds. It pays 50 a second, one at a time."""
    times, end = [], time.monotonic() + seconds
    while (start := time.monotonic()) < end:
        reply = call(bank, "PUT", f"/v1/payments/{BANK}-{BANK}-{DAY}-{new()[0]}", PAYMENT)
        times.append(1000 * (time.monotonic() - start))
        if '"accepted"' not in reply:
            sys.exit(f"a payment of the bank is not accepted: {reply}")
        time.sleep(max(0, start + 0.02 - time.monotonic()))
    return statistics.median(times), max(times)


suanpan("gateway", "add", str(FLOODER), "--stand-in")
gateway = json.loads(suanpan("cluster", "status", "--json"))["gateways"][0]
bank, flooder = (http.client.HTTPSConnection("localhost", PORT, context=tls(one)) for one in (BANK, FLOODER))
call(flooder, "POST", "/v1/batches", batch(new(10_000), 3002))
for first in range(1, 1001, 50):
    call(flooder, "POST", "/v1/iso20022", pacs008(range(first, first + 50), FLOODER, 3002, LARGE))
suanpan("window", "cut-off")
suanpan("settle")
call(flooder, "GET", f"/v1/statements/{FLOODER}/1")

print("flood                 p50 ms: alone, beside   max ms  peak MB  flooder got")
for name, request in FLOODS.items():
    if sys.argv[1:] and not any(word in name for word in sys.argv[1:]):
        continue
    alone, _ = latencies(1)
    results, pipe = multiprocessing.Pipe()
    multiprocessing.get_context("fork").Process(target=lambda: asyncio.run(flood(request, pipe)), daemon=True).start()
    # The handshakes are over by then.
    latencies(2)
    median, longest = latencies(SECONDS)
    got = ", ".join(f"{count} x {status}" for status, count in sorted(results.recv().items()))
    admin = gateway["admin"].split("//")[-1]
    while "suanpan_gateway_open_requests 0" not in call(http.client.HTTPConnection(admin), "GET", "/metrics"):
        latencies(0.1)
    peak = int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{gateway['pid']}/status").read_text())[1]) * 1024
    print(f"{name:21} {alone:13.1f} {median:7.1f} {longest:8.0f} {peak / 1e6:8.0f}  {got}", flush=True)

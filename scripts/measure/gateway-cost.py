#!/usr/bin/env python3
"""Measures the gateway's CPU time for an accepted payment, until both its events are stored.

  Tests/Harness/with-gateway.sh scripts/measure/gateway-cost.py [--items 500] [--bank] [--pacs008] [--reads]

Payments go singly, or with --items in bulk. With --bank, a bank approves them over HTTPS. Payer and bank are this one
Python process, and parse each response. With --reads, the payee then reads its events and its statement in each format.
SUANPAN_BINARY may name another build. Under Tests/Harness/with-postgres.sh, the message store is that server. The
script fails if a payment is not accepted, and never because something was slow.
"""

import argparse
import asyncio
import itertools
import json
import os
import pathlib
import re
import sys
import time
import urllib.request
import uuid

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "Tests/Judges"))
from gateway_messages import ADDRESS, DATE, DAY, document, suanpan, tls

PAYER, PAYEE = 3001, 3002
numbers = itertools.count()


class Caller:
    """Keeps its connections. A library for HTTP would take more of the machine than the gateway does."""

    def __init__(self, participant):
        self.context, self.idle = tls(participant), []

    async def call(self, line, body=None):
        port = int(ADDRESS.rsplit(":", 1)[1])
        self.idle = [(reader, writer) for reader, writer in self.idle if not reader.at_eof()]
        reader, writer = self.idle.pop() if self.idle else await asyncio.open_connection(
            "localhost", port, ssl=self.context)
        kind = "xml" if isinstance(body, bytes) else "json"
        text = body if kind == "xml" else json.dumps(body, ensure_ascii=False).encode() if body else b""
        headers = f"Host: localhost\r\nContent-Type: application/{kind}\r\nContent-Length: {len(text)}\r\n"
        writer.write(f"{line} HTTP/1.1\r\n{headers}\r\n".encode() + text)
        head = await reader.readuntil(b"\r\n\r\n")
        reply = await reader.readexactly(int(re.search(rb"Content-Length: (\d+)", head)[1]))
        if b" 200 " not in head:
            sys.exit(f"{line}: {str(reply)[:500]}")
        self.idle.append((reader, writer))
        return reply if kind == "xml" else json.loads(reply)


def order():
    number = next(numbers)
    return {
        "id": f"{PAYER}-{PAYER}-{DAY}-order-{os.getpid()}-{number}", "amount": "1", "currency": "CNY",
        "text": f"Invoice {number}", "debtor": {"account": f"62220001{number:08}", "name": "王秀英"},
        "creditor": {"participant": PAYEE, "account": f"62220002{number:08}", "name": "Li Wei"},
    } | ({"authorisedBy": "creditor", "authorisationTimeout": 30} if options.bank else {})


def transfer():
    """The same order as a transaction of a pacs.008."""
    number = next(numbers)
    agent = ("<FinInstnId><ClrSysMmbId><ClrSysId><Prtry>SUANPAN</Prtry></ClrSysId><MmbId>{}</MmbId></ClrSysMmbId>"
             "</FinInstnId>").format
    return f"""<CdtTrfTxInf><PmtId><EndToEndId>E{number}</EndToEndId><TxId>{os.getpid()}-{number}</TxId>
        <UETR>{uuid.uuid4()}</UETR></PmtId><IntrBkSttlmAmt Ccy="CNY">0.01</IntrBkSttlmAmt>
        <IntrBkSttlmDt>{DATE}</IntrBkSttlmDt><ChrgBr>SLEV</ChrgBr><Dbtr><Nm>王秀英</Nm></Dbtr>
        <DbtrAcct><Id><Othr><Id>62220001{number:08}</Id></Othr></Id></DbtrAcct><DbtrAgt>{agent(PAYER)}</DbtrAgt>
        <CdtrAgt>{agent(PAYEE)}</CdtrAgt><Cdtr><Nm>Li Wei</Nm></Cdtr>
        <CdtrAcct><Id><Othr><Id>62220002{number:08}</Id></Othr></Id></CdtrAcct>
        <RmtInf><Ustrd>Invoice {number}</Ustrd></RmtInf></CdtTrfTxInf>"""


async def pay(count):
    """Returns the id of the last payment, unless it was a pacs.008."""
    if options.pacs008 and count > 1:
        message = document("pacs.008.001.08", "FIToFICstmrCdtTrf", [transfer() for _ in range(count)])
        reply = await payer.call("POST /v1/iso20022?wait=60", message)
        if len(re.findall(rb"<TxSts>AC", reply)) != count:
            sys.exit(f"a payment is not accepted: {reply[:2000]}")
        return None
    orders = [order() for _ in range(count)]
    if count == 1:
        payments = [await payer.call(f"PUT /v1/payments/{orders[0].pop('id')}?wait=60", orders[0])]
    else:
        reply = await payer.call("POST /v1/payments?wait=60", {"payments": orders})
        payments = [result.get("payment") or result["problem"] for result in reply["results"]]
    for payment in payments:
        if payment["status"] != "accepted":
            sys.exit(f"a payment is not accepted: {payment}")
    return payments[-1]["id"]


async def keep_paying(end):
    count = 0
    while time.monotonic() < end:
        await pay(options.items)
        count += options.items
    return count


async def read_events(cursor):
    global last_credit
    while True:
        page = await bank.call(f"GET /v1/events?wait=30&after={cursor}")
        cursor, approvals = page["next"], []
        for event in page["events"]:
            if event["type"] == "credit":
                last_credit = event["payment"]["id"]
            elif event["type"] == "authorisationRequest" and options.items == 1:
                line = f"PUT /v1/payments/{event['payment']['id']}/authorisation"
                approvals.append(bank.call(line, {"approved": True}))
        await asyncio.gather(*approvals)


async def approve_in_bulk():
    while True:
        if requests := (await bank.call("GET /v1/authorisations?wait=30"))["requests"]:
            responses = [{"id": one["payment"]["id"], "approved": True} for one in requests]
            await bank.call("POST /v1/authorisations", {"responses": responses})


async def call_quietly():
    while True:
        await bank.call("GET /v1/windows")
        await asyncio.sleep(0.2)


async def catch_up():
    """Returns when the inbox has all payments so far, and the bank has read them. They are all in one shard."""
    last = await pay(1)
    while not (last == last_credit if options.bank else last in str(await bank.call("GET /v1/events?last=1"))):
        await asyncio.sleep(0.02)


async def read_all(cpu):
    """Measures the payee's events and its statement."""
    for form in "json", "iso20022":
        before, count, after = cpu(), 0, ""
        while count < 30_000 and (page := await bank.call(f"GET /v1/events?format={form}{after}"))["events"]:
            count, after = count + len(page["events"]), f"&after={page['next']}"
        print(f"{(cpu() - before) * 1e6 / count:6.1f} µs an event as {form}", flush=True)
    window = json.loads(suanpan("window", "cut-off", "--json"))["window"]
    suanpan("settle")
    for form, entry in ("json", b'"ledgerId"'), ("csv", b",credit,"), ("camt.053", b"<Ntry>"):
        before, address = cpu(), f"{ADDRESS}/v1/statements/{PAYEE}/{window}?format={form}"
        with urllib.request.urlopen(address, context=bank.context) as reply:
            count = reply.read().count(entry)
        print(f"{(cpu() - before) * 1e6 / count:6.1f} µs a line of a statement as {form}", flush=True)


async def measure():
    process = pathlib.Path(f"/proc/{json.loads(suanpan('cluster', 'status', '--json'))['gateways'][0]['pid']}")

    def cpu():
        return sum(map(int, (process / "stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")

    jobs = [call_quietly()] if options.neighbour else []
    if options.bank:
        jobs.append(read_events((await bank.call("GET /v1/events?last=0"))["next"]))
        jobs += [approve_in_bulk()] if options.items > 1 else []
    tasks = [asyncio.create_task(job) for job in jobs]
    connections, total = options.connections or (64 if options.items == 1 else 3), 0
    await asyncio.gather(*[pay(1) for _ in range(connections)])
    while total <= options.after:
        start, before = time.monotonic(), cpu()
        count = sum(await asyncio.gather(*[keep_paying(start + options.seconds) for _ in range(connections)]))
        await catch_up()
        peak = int(re.search(r"VmHWM:\s*(\d+)", (process / "status").read_text())[1]) * 1024
        print(f"{(cpu() - before) * 1e6 / count:6.0f} µs {count / (time.monotonic() - start):7,.0f} TPS "
              f"{peak / 1e6:5.0f} MB  after {total:,} payments", flush=True)
        total += count
    for task in tasks:
        task.cancel()
    if options.reads:
        await read_all(cpu)


parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("--items", type=int, default=1, help="payments in a request")
parser.add_argument("--bank", action="store_true", help="the payee reads its events, and approves each payment")
parser.add_argument("--pacs008", action="store_true", help="with --items: the gateway stands in for the payee")
parser.add_argument("--reads", action="store_true", help="also measure the reading of events and statements")
parser.add_argument("--neighbour", action="store_true", help="a second caller sends five requests a second")
parser.add_argument("--connections", type=int, help="of the payer; default: 64, or 3 with several items")
parser.add_argument("--seconds", type=float, default=30)
parser.add_argument("--after", type=int, default=0, help="measure again until the stores have so many payments")
options = parser.parse_args()
settings = pathlib.Path(os.environ["SUANPAN_DIR"]) / "gateway.yaml"
store = os.environ.get("SUANPAN_TEST_POSTGRES")
# One payer stands for many, so its limits must not count.
unlimited = re.sub(r"(?m)^(requestsPerSecond|messageGiBPerDay): .*", r"\1: 1000000", settings.read_text())
settings.write_text(unlimited + (f"store: {json.dumps(store)}\n" if store else ""))
suanpan("cluster", "down")
suanpan("cluster", "up", "--detach")
suanpan("gateway", "add", str(PAYEE), "--stand-in" if options.pacs008 and not options.bank else "--no-stand-in")
payer, bank, last_credit = Caller(PAYER), Caller(PAYEE), None
asyncio.run(measure())

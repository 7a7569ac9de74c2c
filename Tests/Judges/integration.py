#!/usr/bin/env python3
"""Runs correct programs through the scenario `integration`, and copies of the examples with one planted bug each.

A correct program must meet its traps and pass. A copy must fail for its mistake. docs/reference/journal.md has the rule
and the trap of each bug. Reports and copies stay in .build/integration. With SUANPAN_BINARY, nothing is built.
"""

import argparse
import concurrent.futures
import dataclasses
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time

os.chdir(pathlib.Path(__file__).resolve().parents[2])
RUNS = pathlib.Path(".build/integration")
SUANPAN = os.environ.get("SUANPAN_BINARY", ".build/release/suanpan")
TRAPS_ONLY = """version: 1
name: traps-only
cluster: {nodes: 1, shards: 1, replicas: 1}
load: {rate: 0}
subscribers: none
windows: never
traps: {for: 85s}
"""


@dataclasses.dataclass
class Case:
    name: str
    # A file of docs/examples, or a built program.
    example: str
    # `valid`, `inconclusive`, or the name of a mistake.
    expected: str
    # The program must have met this trap.
    trap: str = ""
    # Texts of the example, and what replaces each.
    edits: dict = dataclasses.field(default_factory=dict)
    crash: bool = False


# Texts of payer.py.
RETRY = "pass  # The same request again, under the same id."
STATUS = "        if reply.status_code == 200:\n"
ERROR = 'print(f"{method} {path}: {type(error).__name__}", file=sys.stderr)'
SEND = '''while not (payment := call("PUT", f"payments/{requests.utils.quote(id, safe='')}", body)):'''
STORE_ID = """orders.execute("INSERT OR IGNORE INTO orders VALUES (?, ?, ?, NULL)", """
STORE_STATUS = '    orders.execute("UPDATE orders SET status'
FAILED = 'return believe(order=order, id=id, outcome="rejected")'
NEXT_LINE = "\n        "
# Texts of bank.py.
POLL = 'page = call("GET", "events", params={"after": cursor, "wait": 30})'
REPORT = 'if entry.rowcount and kind == "credit": report(payment["ledgerId"], amount)'
BOOKED_KINDS = 'if kind in ("debit", "credit"):'
KEY = '(payment["ledgerId"],\n'
ANSWER = '''reply = call("POST", "authorisations", ends=(200, 202), params={"wait": 0}, json={"responses": responses})'''


def on_status(code, belief):
    """The payer takes an HTTP status for an outcome."""
    return {STATUS: f'        if reply.status_code == {code} and body: return {{"status": "{belief}"}}\n{STATUS}'}


def on_error(name, belief):
    return {ERROR: f'if body and isinstance(error, requests.{name}): return {{"status": "{belief}"}}'}


def in_bulk(whole="None", item="None"):
    """The payer sends five orders in each request. It takes the given HTTP statuses for a rejection."""
    return {"def pay(order, ": f'''def pay(name, price):
    left = {{f"{{me}}-{{me}}-{{caller['day']}}-{{name}}-{{number}}" for number in range(5)}}
    def end(id, outcome): believe(order=id, id=id, outcome=outcome); left.remove(id)
    while left:
        try:
            items = [{{"id": id, "amount": "5200", **PAYMENT}} for id in sorted(left)]
            reply = session.post(env["SUANPAN_GATEWAY"] + "/v1/payments", json={{"payments": items}}, timeout=5, **tls)
            for one in items if reply.status_code == {whole} else []: end(one["id"], "rejected")
            for one in reply.json().get("results", []):
                if one["httpStatus"] == 200: end(one["id"], one["payment"]["status"])
                if one["httpStatus"] == {item}: end(one["id"], "rejected")
        except requests.RequestException: pass
        if left: time.sleep(1)

def unused(order, '''}


def cancelling(then):
    return {RETRY: f'while not (payment := call("PUT", f"payments/{{id}}/cancellation")): pass{NEXT_LINE}{then}'}


def looking_up(after_404):
    return {
        STATUS: '        if reply.status_code == 404: return {"status": None}\n' + STATUS,
        RETRY: NEXT_LINE.join([
            'while not (payment := call("GET", f"payments/{id}")): pass', 'if payment["status"]: break', after_404]),
    }


def remembering(memory, more=None):
    """The bank skips only the repeats that are in `memory`, a part of the list `seen`."""
    return {
        "ledgerId PRIMARY KEY": "ledgerId",
        "ACCOUNTS = ": "seen = []\nACCOUNTS = ",
        REPORT: f'if kind == "credit" and (id := payment["ledgerId"]) not in {memory}: '
            "seen.append(id); report(id, amount)",
    } | (more or {})


def answering_singly(ends):
    """The bank answers each request by itself, until it gets one of these HTTP statuses."""
    return {ANSWER: f'''for one in responses:
            call("PUT", f"payments/{{one.pop('id')}}/authorisation", {ends}, json=one)
        reply = {{"results": []}}'''}


def telling_repeats_by(*parts):
    """The bank takes only some of the four parts of a `ledgerId` for its key."""
    return {KEY: f'(str([payment["ledgerId"].split("-")[part] for part in {parts}]),\n'}


def only_on(is_retry, edits):
    """The payer makes the mistake of one edit only on a first try, or only on a retry."""
    [(old, new)] = edits.items()
    return {
        old: new.replace("if ", f"if is_retry[0] == {is_retry} and ", 1), "PRICES = ": "is_retry = [False]\nPRICES = ",
        SEND: f"is_retry[0] = False\n    {SEND}", RETRY: "is_retry[0] = True"}


CUT_IS_FAILURE = on_error("exceptions.ChunkedEncodingError", "rejected")
CASES = [
    Case("payer", "payer.py", "valid", "lateResponse"),
    Case("payer-crashed", "payer.py", "valid", "crashInRequest", crash=True),
    Case("bulk-payer", "payer.py", "valid", "tooManyRequests", in_bulk()),
    Case("cancelling-payer", "payer.py", "valid", "lateCancellation", cancelling("break")),
    Case("looking-payer", "payer.py", "valid", "earlyLookUp", looking_up("pass")),
    Case("bank", "bank.py", "valid", "failedApproval"),
    Case("bank-crashed", "bank.py", "valid", "crashAfterPage", crash=True),
    Case("only-credits", "bank.py", "valid", "sameReference", {BOOKED_KINDS: 'if kind == "credit":'}),
    Case("single-answers", "bank.py", "valid", "vanishedRequest", answering_singly((200, 404, 410))),
    Case("swift-payer", "example-payer", "valid"),
    Case("swift-bank", "example-bank", "valid"),
    Case("till-and-wallet", "till.py", "valid", "lateResponse"),
    Case("15-orders", "payer.py", "valid", "unavailable", {"itertools.count(finished + 1)": "range(15)"}),
    Case("14-orders", "payer.py", "inconclusive", "", {"itertools.count(finished + 1)": "range(14)"}),

    Case("stored-late", "payer.py", "unknownToProgram", "crashInPayment", crash=True, edits={
        STORE_ID: 'orders.execute("BEGIN"); ' + STORE_ID,
        "-{order}\"\n": "-{os.urandom(8).hex()}\"\n",
        STORE_STATUS: '    orders.execute("COMMIT")\n' + STORE_STATUS}),
    Case("restart-404-failed", "payer.py", "believedFailed", "crashInRequest", crash=True, edits={
        STATUS: '        if reply.status_code == 404: return {"status": None}\n' + STATUS,
        "PRICES = ": 'left_open = orders.execute("SELECT id FROM orders WHERE status IS NULL").fetchall()\nPRICES = ',
        SEND: 'if (id,) in left_open and call("GET", f"payments/{id}") == {"status": None}:'
            + f"{NEXT_LINE}{FAILED}\n    {SEND}"}),
    Case("new-id", "payer.py", "paidTwice", "lostResponse", {RETRY: 'id += "r"; believe(order=order, id=id)'}),
    Case("429-failed", "payer.py", "believedFailed", "tooManyRequests", on_status(429, "rejected")),
    Case("bulk-429-failed", "payer.py", "believedFailed", "tooManyRequests", in_bulk(whole=429)),
    Case("todays-date", "payer.py", "changedDate", "newDay", {RETRY: NEXT_LINE.join([
        'while not (today := call("GET", "caller")): pass', "caller.update(today)",
        '''id = f"{me}-{me}-{today['day']}-{order}"; believe(order=order, id=id)'''])}),
    Case("200-paid", "payer.py", "believedPaid", "rejection", on_status(200, "accepted")),
    Case("found-paid", "payer.py", "believedPaid", "lostRejection",
         looking_up("pass") | {'["status"]: break': '["status"]: payment["status"] = "accepted"; break'}),
    Case("202-paid", "payer.py", "believedPaid", "unknownThenRejected", on_status(202, "accepted")),
    Case("202-failed", "payer.py", "believedFailed", "unknownThenAccepted", on_status(202, "rejected")),
    Case("lost-paid", "payer.py", "believedPaid", "lostRequest", on_error("ConnectionError", "accepted")),
    Case("404-failed", "payer.py", "believedFailed", "earlyLookUp", looking_up(FAILED)),
    Case("503-failed", "payer.py", "believedFailed", "unavailable", on_status(503, "rejected")),
    Case("gives-up", "payer.py", "believedFailed", "unavailable", {
        SEND: f"tries = 0\n    {SEND}", RETRY: f"if (tries := tries + 1) == 5: {FAILED}"}),
    Case("bulk-item-failed", "payer.py", "believedFailed", "unavailable", in_bulk(item=503)),
    Case("cancelled-failed", "payer.py", "believedFailed", "lateCancellation", cancelling(FAILED)),
    Case("time-out-failed", "payer.py", "believedFailed", "lateResponse", on_error("ReadTimeout", "rejected")),
    Case("half-failed", "payer.py", "believedFailed", "lostResponse", only_on(False, CUT_IS_FAILURE)),
    Case("half-retry-failed", "payer.py", "believedFailed", "lostResponse", only_on(True, CUT_IS_FAILURE)),
    Case("no-json-failed", "payer.py", "believedFailed", "lostResponse", on_error("JSONDecodeError", "rejected")),
    Case("502-failed", "payer.py", "believedFailed", "lostResponse", only_on(False, on_status(502, "rejected"))),
    Case("504-retry-failed", "payer.py", "believedFailed", "lostResponse", only_on(True, on_status(504, "rejected"))),
    Case("half-paid", "payer.py", "believedPaid", "lostRejection",
         on_error("exceptions.ChunkedEncodingError", "accepted")),
    Case("stall-failed", "payer.py", "believedFailed", "lateResponse", {
        ERROR: 'if isinstance(error, requests.ConnectionError) and "timed out" in str(error): '
            'return {"status": "rejected"}'}),
    Case("float-price", "payer.py", "wrongAmount", "", {"decimal.Decimal(price)": "float(price)"}),
    # This till takes its time-out for the end of the bill.
    Case("no-closure", "till.py", "believedFailed", "", {'bill = call("PUT", f"{path}/closure", wait=3)': "pass"}),

    Case("starts-now", "bank.py", "neverBooked", "backlog", {
        POLL: 'cursor = cursor or call("GET", "events?last=0")["next"]\n    ' + POLL}),
    Case("no-cursor", "bank.py", "neverBooked", "backlog", {POLL: 'time.sleep(2); page = call("GET", "events")'}),
    Case("cursor-first", "bank.py", "neverBooked", "crashInPage", crash=True, edits={
        POLL: POLL + '\n    with books: books.execute("UPDATE cursor SET next = ?", [page["next"]])'}),
    Case("books-repeats", "bank.py", "bookedTwice", "repeatInPage", remembering("[]")),
    Case("page-memory", "bank.py", "bookedTwice", "repeatInNextPage",
         remembering("seen", {POLL: POLL + "; seen = []"})),
    Case("skips-after-error", "bank.py", "neverBooked", "failedEventPolls", {
        "time.sleep(1)": "time.sleep(1)" + NEXT_LINE + 'if path == "events": more["params"] = {"last": 0}'}),
    Case("memory-only", "bank.py", "bookedTwice", "crashAfterPage", remembering("seen"), crash=True),
    Case("short-memory", "bank.py", "bookedTwice", "lateRepeat", remembering("seen[-1000:]")),
    Case("needs-events", "bank.py", "exit", "emptyPage", {POLL: POLL + '; page["events"] or sys.exit(1)'}),
    Case("stops-polling", "bank.py", "noResponse", "", {
        ERROR: 'sys.exit() if (method, path) == ("GET", "authorisations") else None'}),
    Case("answers-once", "bank.py", "noResponse", "failedAnswers", {
        "ACCOUNTS = ": "seen = set()\nACCOUNTS = ",
        "for payment in payments]": 'for payment in payments if payment["id"] not in seen]'
            + NEXT_LINE + 'seen.update(payment["id"] for payment in payments); time.sleep(0.1)'}),
    Case("books-approval", "bank.py", "neverCredited", "failedApproval", {
        BOOKED_KINDS: 'if (kind := kind.replace("authorisationRequest", "credit")) in ("debit", "credit"):'}),
    Case("forgets-day", "bank.py", "neverBooked", "sameReference", telling_repeats_by(0, 1, 3)),
    Case("forgets-debtor", "bank.py", "neverBooked", "backlog", telling_repeats_by(1, 2, 3)),
    Case("forgets-sender", "bank.py", "neverBooked", "backlog", telling_repeats_by(0, 2, 3)),
    Case("remembers-id", "bank.py", "bookedTwice", "lateRepeat", {KEY: '(payment["id"],\n'}),
    Case("needs-payment", "bank.py", "exit", "backlog", {'event.get("payment")': 'event.get("payment") or sys.exit(1)'}),
    Case("books-debits", "bank.py", "neverCredited", "backlog", {REPORT: REPORT.replace(' and kind == "credit"', "")}),
    Case("skips-refunds", "bank.py", "neverBooked", "backlog", {
        BOOKED_KINDS: 'if kind in ("debit", "credit") and "original" not in payment:'}),
    Case("32-bits", "bank.py", "wrongAmount", "backlog", {
        '  amount = int(payment["amount"])': '  amount = int(payment["amount"]) % 2**32'}),
    Case("half-a-page", "bank.py", "exit", "", {
        ERROR: "os._exit(1) if isinstance(error, requests.exceptions.ChunkedEncodingError) else None"}),
]


def command(case, python):
    if not case.example.endswith(".py"):
        return [f".build/release/{case.example}"]
    text = pathlib.Path("docs/examples", case.example).read_text()
    for old, new in case.edits.items():
        assert text.count(old) == 1, f"{case.name}: {case.example} must have this text once: {old}"
        text = text.replace(old, new)
    copy = RUNS / f"{case.name}.py"
    compile(text, copy, "exec")
    copy.write_text(text)
    if case.example == "till.py":
        return [python, "Tests/Judges/shoppers.py", SUANPAN, copy, "docs/examples/wallet.py"]
    return [python, copy]


def check(scenario, case, program, number):
    """Returns whether one run has ended as expected."""
    out = RUNS / f"{case.name}-{number}"
    shutil.rmtree(out, ignore_errors=True)
    start = time.monotonic()
    options = ["--out", out, "--json"] + ["--crash"] * case.crash
    run = subprocess.run(
        [SUANPAN, "chaos", "run", scenario, *options, "--", *program], capture_output=True, text=True)
    shutil.rmtree(out / "cluster", ignore_errors=True)
    pathlib.Path(f"{out}.log").write_text(run.stderr + run.stdout)
    result = json.loads(run.stdout or "{}")
    found = [name for name, cases in result.get("mistakes", {}).items() if cases] or [result.get("program", "error")]
    is_right = (
        case.expected in found and run.returncode == {"valid": 0, "inconclusive": 3}.get(case.expected, 1)
        and result["safety"] == "valid" and (not case.trap or result["traps"][case.trap] == "met")
        and "Traceback" not in run.stderr)
    remark = "" if is_right else f"  WRONG: expected {case.expected}; see {out}.log"
    print(f"{case.name:18} {time.monotonic() - start:4.0f} s  {', '.join(found)}{remark}", flush=True)
    return is_right


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="the cases to run (default: all)")
    parser.add_argument("--runs", type=int, default=1, help="how often each case runs")
    parser.add_argument("--jobs", type=int, default=4, help="runs at a time; each takes half a core")
    parser.add_argument("--traps-only", action="store_true", help="one node and no faults: no bug is caught by luck")
    options = parser.parse_args()
    if unknown := set(options.names) - {case.name for case in CASES}:
        parser.error(f"there is no case {', '.join(sorted(unknown))}")
    if "SUANPAN_BINARY" not in os.environ:
        for product in ("suanpan", "example-bank", "example-payer"):
            subprocess.run(["scripts/build/swift.sh", "build", "--product", product], check=True)
    python = subprocess.check_output(["scripts/build/python.sh"], text=True).strip() + "/python"
    RUNS.mkdir(parents=True, exist_ok=True)
    scenario = "integration"
    if options.traps_only:
        scenario = RUNS / "traps-only.yaml"
        scenario.write_text(TRAPS_ONLY)
    cases = [case for case in CASES if case.name in options.names or not options.names]
    # No trap applies to a user of the library.
    cases = [case for case in cases if case.example.endswith(".py") or not options.traps_only]
    programs = [(case, command(case, python)) for case in cases]
    runs = [(*program, number + 1) for number in range(options.runs) for program in programs]
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        wrong = list(pool.map(lambda run: check(scenario, *run), runs)).count(False)
    print(f"{len(runs) - wrong} of {len(runs)} runs have ended as expected.")
    sys.exit(1 if wrong else 0)


if __name__ == "__main__":
    main()

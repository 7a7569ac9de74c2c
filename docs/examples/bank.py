"""Authorises credits and debits of its accounts, holds the funds of a debit, and books each payment once.

eval "$(suanpan cluster env)"; suanpan gateway add $SUANPAN_PARTICIPANT --no-stand-in; python3 bank.py
suanpan chaos run integration --crash -- python3 bank.py
"""
import json, os, requests, sqlite3, sys, threading, time

env = os.environ
gateway, journal = env["SUANPAN_GATEWAY"], env.get("SUANPAN_JOURNAL", "bank.jsonl")
tls = {"cert": (env["SUANPAN_CERT"], env["SUANPAN_KEY"]), "verify": env["SUANPAN_CA"]}
session = requests.Session()  # It keeps its connections. A TLS handshake costs more than a payment.
ACCOUNTS = {"6222 0212 3456 7890": 1000_00}  # With the opening balance, in minor units.
HOLD_SECONDS = 30  # Then it asks what has become of a request. Cluster version 1 tells of no cancellation.

def call(method, path, ends=(200,), **more):
    while True:  # No reply, 202, 429 and 5xx decide nothing: send the same request again.
        try:
            reply = session.request(method, f"{gateway}/v1/{path}", timeout=60, **more, **tls)
            if reply.status_code in ends: return reply.json()
            if reply.status_code not in (202, 429) and reply.status_code < 500:
                print(reply.text, file=sys.stderr)  # After 410, events are lost: reconcile the statements.
                os._exit(1)  # It ends both threads.
        except requests.RequestException as error: print(f"{method} {path}: {type(error).__name__}", file=sys.stderr)
        time.sleep(1)

def open_books(**more): return sqlite3.connect(os.path.join(os.path.dirname(journal), "bank.sqlite"), 60, **more)

def report(ledger_id, amount):
    with open(journal, "a") as file: file.write(json.dumps({"booking": ledger_id, "amount": amount}) + "\n")

def hold(books, payment):
    """Returns whether the funds are held. A request may come twice, and holds them once."""
    id, account, amount = payment["ledgerId"], payment["debtor"]["account"], int(payment["amount"])
    books.execute("""INSERT OR IGNORE INTO holds SELECT ?1, ?2, ?3, ?4 WHERE ?3 <= ?5
        + (SELECT ifnull(sum(iif(type = 'credit', amount, -amount)), 0) FROM entries WHERE account = ?2)
        - (SELECT ifnull(sum(amount), 0) FROM holds WHERE account = ?2)""",
        (id, account, amount, time.time(), ACCOUNTS[account]))
    return bool(books.execute("SELECT * FROM holds WHERE ledgerId = ?", [id]).fetchall())

def decide(books, payment):  # An approval books nothing: the event `credit` or `debit` follows.
    if payment["authorisedBy"] == "creditor":  # A credit without an account is for the bank itself.
        is_known = payment["creditor"].get("account") in (None, *ACCOUNTS)
        return {"approved": True} if is_known else {"approved": False, "reason": "creditorAccountUnknown"}
    if payment["kind"] == "sign" or payment["debtor"].get("account") not in ACCOUNTS:
        return {"approved": False, "reason": "debitDeclined"}
    return {"approved": True} if hold(books, payment) else {"approved": False, "reason": "accountInsufficientFunds"}

def authorise():  # In a thread of its own, so that no request waits while credits are booked.
    books = open_books(isolation_level=None)
    while True:
        payments = [request["payment"] for request in call("GET", "authorisations", params={"wait": 10})["requests"]]
        responses = [{"id": payment["ledgerId"], **decide(books, payment)} for payment in payments]
        # The clock alone releases nothing, because the approval may have paid. The reply to a decline tells.
        old = books.execute("SELECT ledgerId FROM holds WHERE since < ? LIMIT ?",
            (time.time() - HOLD_SECONDS, 1000 - len(responses))).fetchall()
        responses += [{"id": id, "approved": False, "reason": "debitDeclined"} for [id] in old]
        if not responses: continue
        # After 202, the next poll repeats the requests that are still open, together with the new ones.
        reply = call("POST", "authorisations", ends=(200, 202), params={"wait": 0}, json={"responses": responses})
        for result in reply["results"]:
            status = result.get("payment", {}).get("status")
            if status == "rejected" or result["httpStatus"] == 404:
                books.execute("DELETE FROM holds WHERE ledgerId = ?", [result["id"]])
            elif result["httpStatus"] == 410:  # The cluster has forgotten the day. The hold waits for a clerk.
                print(f"see in the statements whether {result['id']} was paid", file=sys.stderr)
                books.execute("UPDATE holds SET since = NULL WHERE ledgerId = ?", [result["id"]])
            elif status == "accepted":  # The funds stay held until the event is booked.
                books.execute("DELETE FROM holds WHERE ledgerId = (SELECT ledgerId FROM entries WHERE ledgerId = ?)",
                    [result["id"]])

books = open_books()
books.executescript("""CREATE TABLE IF NOT EXISTS entries (ledgerId PRIMARY KEY, id, type, account, amount);
    CREATE TABLE IF NOT EXISTS holds (ledgerId UNIQUE, account, amount, since);
    CREATE TABLE IF NOT EXISTS cursor AS SELECT NULL AS next""")
threading.Thread(target=authorise, daemon=True).start()
# A crash may have come between a write to the journal and the commit of the books. The books count.
open(journal, "w").close()
for row in books.execute("SELECT ledgerId, amount FROM entries WHERE type = 'credit'"): report(*row)
while True:
    [cursor] = books.execute("SELECT next FROM cursor").fetchone()
    page = call("GET", "events", params={"after": cursor, "wait": 30})
    with books:  # The entries and the cursor are one transaction. An event may still come twice.
        for kind, payment in [(event["type"], event.get("payment")) for event in page["events"]]:
            if kind in ("debit", "rejection"):
                books.execute("DELETE FROM holds WHERE ledgerId = ?", [payment["ledgerId"]])
            if kind in ("debit", "credit"):
                account = payment["debtor" if kind == "debit" else "creditor"].get("account")
                if "original" in payment:  # Anybody can name any original and account: only the books know them.
                    query = "SELECT max(account) FROM entries WHERE ? IN (id, ledgerId) AND type <> ?"
                    [account] = books.execute(query, [payment["original"], kind]).fetchone()
                amount = int(payment["amount"])
                entry = books.execute("INSERT OR IGNORE INTO entries VALUES (?, ?, ?, ?, ?)", (payment["ledgerId"],
                    payment["id"], kind, account if account in ACCOUNTS else "suspense", amount))
                if entry.rowcount and kind == "credit": report(payment["ledgerId"], amount)
            elif kind == "lost" and payment:  # After a disaster. If it is sent again, it comes as a new event.
                books.execute("DELETE FROM entries WHERE ledgerId = ?", [payment["ledgerId"]])
        books.execute("UPDATE cursor SET next = ?", [page["next"]])

"""Authorises credits to its accounts, and books each payment once. It declines debits: they need a hold on the funds.

eval "$(suanpan cluster env)"; suanpan gateway add $SUANPAN_PARTICIPANT --no-stand-in; python3 bank.py
suanpan chaos run integration --crash -- python3 bank.py
"""
import json, os, requests, sqlite3, sys, threading, time

env = os.environ
gateway, journal = env["SUANPAN_GATEWAY"], env.get("SUANPAN_JOURNAL", "bank.jsonl")
tls = {"cert": (env["SUANPAN_CERT"], env["SUANPAN_KEY"]), "verify": env["SUANPAN_CA"]}
session = requests.Session()  # It keeps its connections. A TLS handshake costs more than a payment.
ACCOUNTS = {"6222 0212 3456 7890"}

def call(method, path, ends=(200,), **more):
    while True:  # No reply, 202, 429 and 503 decide nothing: send the same request again.
        try:
            reply = session.request(method, f"{gateway}/v1/{path}", timeout=60, **more, **tls)
            if reply.status_code in ends: return reply.json()
            if reply.status_code not in (202, 429, 503):  # After 410, events are lost: reconcile the statements.
                print(reply.text, file=sys.stderr)
                os._exit(1)  # It ends both threads.
        except requests.RequestException as error: print(f"{method} {path}: {type(error).__name__}", file=sys.stderr)
        time.sleep(1)

def report(ledger_id):
    with open(journal, "a") as file: file.write(json.dumps({"booking": ledger_id}) + "\n")

def decide(payment):  # A request may come twice. An approval books nothing: the event `credit` follows.
    if payment["authorisedBy"] == "debtor": return {"approved": False, "reason": "debitDeclined"}
    # A credit without an account is for the bank itself, and waits for a clerk.
    if payment["creditor"].get("account") in (None, *ACCOUNTS): return {"approved": True}
    return {"approved": False, "reason": "creditorAccountUnknown"}

def authorise():  # In a thread of its own, so that no request waits while credits are booked.
    while True:
        payments = [request["payment"] for request in call("GET", "authorisations", params={"wait": 30})["requests"]]
        responses = [{"id": payment["ledgerId"], **decide(payment)} for payment in payments]
        # After 202, the next poll repeats the requests that are still open, together with the new ones.
        if responses: call("POST", "authorisations", ends=(200, 202), params={"wait": 0}, json={"responses": responses})

threading.Thread(target=authorise, daemon=True).start()
books = sqlite3.connect(os.path.join(os.path.dirname(journal), "bank.sqlite"))
books.executescript("""CREATE TABLE IF NOT EXISTS entries (ledgerId PRIMARY KEY, id, type, account, amount);
    CREATE TABLE IF NOT EXISTS cursor AS SELECT NULL AS next""")
# A crash may have come between a write to the journal and the commit of the books. The books count.
open(journal, "w").close()
for [ledger_id] in books.execute("SELECT ledgerId FROM entries WHERE type = 'credit'"): report(ledger_id)
while True:
    [cursor] = books.execute("SELECT next FROM cursor").fetchone()
    page = call("GET", "events", params={"after": cursor, "wait": 30})
    with books:  # The entries and the cursor are one transaction. An event may still come twice.
        for kind, payment in [(event["type"], event.get("payment")) for event in page["events"]]:
            if kind in ("debit", "credit"):
                account = payment["debtor" if kind == "debit" else "creditor"].get("account")
                if "original" in payment:  # Anybody can name any original and account: only the books know them.
                    query = "SELECT max(account) FROM entries WHERE ? IN (id, ledgerId) AND type <> ?"
                    [account] = books.execute(query, [payment["original"], kind]).fetchone()
                entry = books.execute("INSERT OR IGNORE INTO entries VALUES (?, ?, ?, ?, ?)", (payment["ledgerId"],
                    payment["id"], kind, account if account in ACCOUNTS else "suspense", int(payment["amount"])))
                if entry.rowcount and kind == "credit": report(payment["ledgerId"])
            elif kind == "lost" and payment:  # After a disaster. If it is sent again, it comes as a new event.
                books.execute("DELETE FROM entries WHERE ledgerId = ?", [payment["ledgerId"]])
        books.execute("UPDATE cursor SET next = ?", [page["next"]])

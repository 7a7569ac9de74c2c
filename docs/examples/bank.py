"""Authorises credits to its accounts, and books each payment once. It declines debits: they need a hold on the funds.

eval "$(suanpan cluster env)"; suanpan gateway add $SUANPAN_PARTICIPANT --no-stand-in; python3 bank.py
suanpan chaos run integration -- python3 bank.py
"""
import json, os, requests, sqlite3, sys, time

env = os.environ
gateway, journal = env["SUANPAN_GATEWAY"], env.get("SUANPAN_JOURNAL", "bank.jsonl")
tls = {"cert": (env["SUANPAN_CERT"], env["SUANPAN_KEY"]), "verify": env["SUANPAN_CA"]}
ACCOUNTS = {"6222 0212 3456 7890"}

def call(method, path, ends=(200,), **more):
    while True:  # No reply, 202, 429 and 503 decide nothing: send the same request again.
        try:
            reply = requests.request(method, f"{gateway}/v1/{path}", timeout=60, **more, **tls)
            if reply.status_code in ends: return reply.json()
            if reply.status_code not in (202, 429, 503): sys.exit(reply.text)  # 410: reconcile, since events are lost
        except requests.RequestException as error: print(f"{method} {path}: {type(error).__name__}", file=sys.stderr)
        time.sleep(1)

books = sqlite3.connect(os.path.join(os.path.dirname(journal), "bank.sqlite"))
books.executescript("""CREATE TABLE IF NOT EXISTS entries (ledgerId PRIMARY KEY, id, type, account, amount);
    CREATE TABLE IF NOT EXISTS cursor AS SELECT NULL AS next""")
while True:
    [cursor] = books.execute("SELECT next FROM cursor").fetchone()
    page = call("GET", "events", params={"after": cursor, "wait": 30})
    with books:  # The entries and the cursor are one transaction. An event may still come twice.
        for kind, payment in [(event["type"], event.get("payment")) for event in page["events"]]:
            if kind == "authorisationRequest":  # An approval books nothing: the event `credit` follows.
                reason = ("debitDeclined" if payment["authorisedBy"] == "debtor" else
                          None if payment["creditor"].get("account") in ACCOUNTS else "creditorAccountUnknown")
                path = f"payments/{payment['ledgerId']}/authorisation"
                response = {"approved": False, "reason": reason} if reason else {"approved": True}
                call("PUT", path, ends=(200, 404, 410), json=response)  # 404, 410: the request is over
            elif kind in ("debit", "credit"):
                account = payment["debtor" if kind == "debit" else "creditor"].get("account")
                if "original" in payment:  # Anybody can name any original and account: only the books know them.
                    query = "SELECT max(account) FROM entries WHERE ? IN (id, ledgerId) AND type <> ?"
                    [account] = books.execute(query, [payment["original"], kind]).fetchone()
                entry = books.execute("INSERT OR IGNORE INTO entries VALUES (?, ?, ?, ?, ?)", (payment["ledgerId"],
                    payment["id"], kind, account if account in ACCOUNTS else "suspense", int(payment["amount"])))
                if entry.rowcount and kind == "credit":
                    with open(journal, "a") as file: file.write(json.dumps({"booking": payment["ledgerId"]}) + "\n")
            elif kind == "lost" and payment:  # After a disaster. If it is sent again, it comes as a new event.
                books.execute("DELETE FROM entries WHERE ledgerId = ?", [payment["ledgerId"]])
        books.execute("UPDATE cursor SET next = ?", [page["next"]])

"""Pays each order once, whatever fails. Run it again after a crash. Without orders, it makes some up until SIGTERM.

eval "$(suanpan cluster env)"; python3 payer.py order-1234
suanpan chaos run integration --crash -- python3 payer.py
"""
import itertools, json, os, signal, sqlite3, sys, threading, time
import requests

env = os.environ
me, journal = env["SUANPAN_PARTICIPANT"], env.get("SUANPAN_JOURNAL", "payer.jsonl")
tls = {"cert": (env["SUANPAN_CERT"], env["SUANPAN_KEY"]), "verify": env["SUANPAN_CA"]}
session = requests.Session()  # It keeps its connections. A TLS handshake costs more than a payment.
orders = sqlite3.connect(os.path.join(os.path.dirname(journal), "payer.sqlite"), isolation_level=None)
orders.execute("CREATE TABLE IF NOT EXISTS orders (reference PRIMARY KEY, id, status)")
PAYMENT = {"amount": "5200", "currency": "CNY", "text": "Tea", "authorisedBy": "creditor", "authorisationTimeout": 30,
    "debtor": {"account": "0012345678", "name": "Li Wei"},
    "creditor": {"participant": int(env["SUANPAN_COUNTERPARTY"]), "account": "6222 0212 3456 7890", "name": "王芳"}}

def believe(**line):
    with open(journal, "a") as file: file.write(json.dumps(line) + "\n")

# A crash may have come between a write to the books and one to the journal. The books count.
open(journal, "w").close()
for order, id, status in orders.execute("SELECT * FROM orders"): believe(order=order, id=id, outcome=status)

def call(method, path, body=None):
    """Returns None after no reply, 202, 429 or 503. They say nothing about a payment."""
    try:
        reply = session.request(method, f"{env['SUANPAN_GATEWAY']}/v1/{path}", json=body, timeout=5, **tls)
        if reply.status_code == 200:
            return reply.json()
        if reply.status_code not in (202, 429, 503):
            sys.exit(f"{reply.text}An earlier try may have paid: find out before you take another id.")
    except requests.RequestException as error:
        print(f"{method} {path}: {type(error).__name__}", file=sys.stderr)
    time.sleep(1)

while not (caller := call("GET", "caller")): pass  # A payer that runs for days asks for the day again.

def pay(order):
    # The id is on disk before it is sent. Made anew after midnight, it would be another payment.
    orders.execute("INSERT OR IGNORE INTO orders VALUES (?, ?, NULL)", (order, f"{me}-{me}-{caller['day']}-{order}"))
    [id] = orders.execute("SELECT id FROM orders WHERE reference = ?", [order]).fetchone()
    believe(order=order, id=id)
    while not (payment := call("PUT", f"payments/{requests.utils.quote(id, safe='')}", PAYMENT)):
        pass  # The same request again, under the same id.
    orders.execute("UPDATE orders SET status = ? WHERE reference = ?", (payment["status"], order))
    believe(order=order, id=id, outcome=payment["status"])
    return payment

for order in sys.argv[1:]:
    payment = pay(order)
    print(payment["id"], payment["outcome"])
    if payment["status"] != "accepted": sys.exit(1)
if not sys.argv[1:]:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())  # The open order is finished first.
    [finished] = orders.execute("SELECT count(status) FROM orders").fetchone()
    for number in itertools.count(finished + 1):  # After a crash, the first of these is the open order.
        pay(f"order-{number}")
        if stop.wait(0.1): break

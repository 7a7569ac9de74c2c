"""Pays each order once, whatever fails. Run it again after a crash. Without orders, it makes some up until SIGTERM.

eval "$(suanpan cluster env)"; python3 payer.py order-1234
suanpan chaos run integration --crash -- python3 payer.py
"""
import decimal, itertools, json, os, signal, sqlite3, sys, threading, time
import requests

env = os.environ
me, journal = env["SUANPAN_PARTICIPANT"], env.get("SUANPAN_JOURNAL", "payer.jsonl")
tls = {"cert": (env["SUANPAN_CERT"], env["SUANPAN_KEY"]), "verify": env["SUANPAN_CA"]}
session = requests.Session()  # It keeps its connections. A TLS handshake costs more than a payment.
orders = sqlite3.connect(os.path.join(os.path.dirname(journal), "payer.sqlite"), isolation_level=None)
orders.execute("CREATE TABLE IF NOT EXISTS orders (reference PRIMARY KEY, id, price, status)")
PRICES = ["52.00", "19.99", "0.29", "1150.10"]
PAYMENT = {"currency": "CNY", "text": "Tea", "authorisedBy": "creditor", "authorisationTimeout": 30,
    "debtor": {"account": "0012345678", "name": "Li Wei"},
    "creditor": {"participant": int(env["SUANPAN_COUNTERPARTY"]), "account": "6222 0212 3456 7890", "name": "王芳"}}

def believe(**line):
    with open(journal, "a") as file: file.write(json.dumps(line) + "\n")

# A crash may have come between a write to the books and one to the journal. The books count.
open(journal, "w").close()
for order, id, price, status in orders.execute("SELECT * FROM orders"):
    believe(order=order, id=id, amountDecimal=price, outcome=status)

def call(method, path, body=None):
    """Returns None after no reply, half a reply, 202, 429 or 5xx. They say nothing about a payment."""
    try:
        reply = session.request(method, f"{env['SUANPAN_GATEWAY']}/v1/{path}", json=body, timeout=5, **tls)
        if reply.status_code == 200:
            return reply.json()
        if reply.status_code not in (202, 429) and reply.status_code < 500:
            sys.exit(f"{reply.text}An earlier try may have paid: find out before you take another id.")
    except requests.RequestException as error:  # Broken JSON raises one too.
        print(f"{method} {path}: {type(error).__name__}", file=sys.stderr)
    time.sleep(1)

while not (caller := call("GET", "caller")): pass  # A payer that runs for days asks for the day again.

def pay(order, price=PRICES[0]):
    # The id is on disk before it is sent. Made anew after midnight, it would be another payment.
    id = f"{me}-{me}-{caller['day']}-{order}"
    orders.execute("INSERT OR IGNORE INTO orders VALUES (?, ?, ?, NULL)", (order, id, price))
    id, price = orders.execute("SELECT id, price FROM orders WHERE reference = ?", [order]).fetchone()
    believe(order=order, id=id, amountDecimal=price)
    body = {"amount": str(int(decimal.Decimal(price) * 100)), **PAYMENT}  # With a float, 19.99 would be 1998.
    while not (payment := call("PUT", f"payments/{requests.utils.quote(id, safe='')}", body)):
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
        pay(f"order-{number}", PRICES[number % len(PRICES)])
        if stop.wait(0.1): break

"""A till that knows of each sale whether it is paid. It needs only the certificate of the shop's acquirer.

Each line of its input is a sale: a new reference, the amount in fen, and the payer's code if the cashier has scanned
one. It prints the bill's code for the payer to scan, and then "paid" and the payment, or "closed".

echo "sale-1 1999" | python3 till.py 60      # the payer has 60 seconds
"""
import os, requests, sys, time

env = os.environ
gateway, me = env["SUANPAN_GATEWAY"], env["SUANPAN_PARTICIPANT"]
tls = {"cert": (env["SUANPAN_CERT"], env["SUANPAN_KEY"]), "verify": env["SUANPAN_CA"]}
session = requests.Session()  # It keeps its connections. A TLS handshake costs more than a payment.
patience = float(sys.argv[1])

def call(method, path, body=None, ends=(200,), **query):
    while True:  # No reply, 202, 429 and 5xx decide nothing: send the same request again.
        try:
            reply = session.request(method, f"{gateway}/v1/{path}", json=body, params=query, timeout=5, **tls)
            if reply.status_code in ends: return reply.json()
            if reply.status_code not in (202, 429) and reply.status_code < 500: raise RuntimeError(reply.text)
        except requests.RequestException as error: print(f"{method} {path}: {type(error).__name__}", file=sys.stderr)
        time.sleep(0.5)

merchant = f"{me}000001"  # The first of the acquirer's own numbers.
call("PUT", f"merchants/{merchant}", {"account": "0012345678", "category": "5814", "name": "西湖茶馆", "city": "杭州"})

for line in sys.stdin:
    reference, amount, *scanned = line.split()
    # A real till stores this id first. After a crash it closes the bill, and so learns what has become of it.
    path = f"bills/{me}-{me}-{call('GET', 'caller')['day']}-{reference}"
    bill = call("PUT", path, {"merchant": merchant, "amount": amount, "currency": "CNY"})
    print(bill["code"], flush=True)
    for code in scanned:  # After 409 or 422, no wallet is asked. The payer may still scan the bill's code.
        call("PUT", f"{path}/payer-code", {"payerCode": code}, ends=(200, 409, 422))
    end = time.monotonic() + patience
    while bill["status"] in ("open", "pending") and time.monotonic() < end:
        bill = call("GET", path, wait=1)
    # A time-out says nothing, because a payment may be on its way. The response to the closure is final.
    if bill["status"] != "paid": bill = call("PUT", f"{path}/closure", wait=3)
    print(f"paid {bill['payment']}" if bill["status"] == "paid" else "closed", flush=True)

"""A wallet that pays bills. It needs only the certificate of the payer's bank, which must have a code prefix.

Type a bill's code to pay it, or "show" for a payer's code. It prints the payment's id, and later its outcome.
"""
import os, requests, secrets, sys, threading, time

env = os.environ
gateway, me = env["SUANPAN_GATEWAY"], env["SUANPAN_PARTICIPANT"]
tls = {"cert": (env["SUANPAN_CERT"], env["SUANPAN_KEY"]), "verify": env["SUANPAN_CA"]}
session = requests.Session()  # It keeps its connections. A TLS handshake costs more than a payment.
ENDS = (200, 403, 404, 409, 410, 422)
shown = {}  # Each payer's code has one payment id. So it pays once, whatever bills it comes with.

def call(method, path, body=None, ends=(200,), **query):
    while True:  # No reply, 202, 429 and 5xx decide nothing: send the same request again.
        try:
            reply = session.request(method, f"{gateway}/v1/{path}", json=body, params=query, timeout=5, **tls)
            if reply.status_code in ends: return reply.json()
            if reply.status_code not in (202, 429) and reply.status_code < 500: raise RuntimeError(reply.text)
        except requests.RequestException as error: print(f"{method} {path}: {type(error).__name__}", file=sys.stderr)
        time.sleep(0.5)

def pay(id, code, **more):
    result = call("POST", "codes/read", {"code": code}, ends=ENDS)
    if "amount" in result:  # This is the registered amount. A real wallet lets the payer confirm it, and the name.
        order = {"code": code, "amount": result["amount"], "currency": result["currency"], "debtor": {"account": "42"}}
        result = call("PUT", f"payments/{id}", order | more, ends=ENDS, wait=3)
    print(id, result.get("outcome") or result.get("detail"), result.get("repairUrl", ""), file=sys.stderr)

def answer(notice):  # Any participant can send one, with any fields.
    id, expiry = shown.get(notice.get("payerCode"), (None, 0))
    if time.monotonic() < expiry: return pay(id, notice.get("code"), payerCode=notice["payerCode"])
    call("PUT", f"refusals/{new_id()}", {"answers": notice["id"], "reason": "codeExpired"})

def listen(cursor=None):
    while page := call("GET", "events", after=cursor, wait=3):
        for event in page["events"]:
            if event["type"] == "payerCode": threading.Thread(target=answer, args=[event["notice"]]).start()
        cursor = page["next"]

caller = call("GET", "caller")  # A wallet that runs for days asks for the day again.
def new_id(): return f"{me}-{me}-{caller['day']}-{secrets.randbits(47)}"
threading.Thread(target=listen, daemon=True).start()
for line in map(str.strip, sys.stdin):
    id, code = new_id(), ""
    if line == "show":  # The prefix, 21 random digits, and Luhn's check digit.
        code = f"{caller['participants'][0]['codePrefix']}{secrets.randbelow(10**21):021}"
        code += str(-sum(sum(divmod(int(digit) * (2 - place % 2), 10)) for place, digit in enumerate(code)) % 10)
        shown[code] = (id, time.monotonic() + 60)
    else: threading.Thread(target=pay, args=(id, line)).start()
    print(id, code, flush=True)

"""Hooks of schemathesis. Random ids belong to nobody, so most requests get ids and parties that the cluster knows."""

import os
import re
import time
import zlib

import schemathesis

PAYER, PAYEE = os.environ["GATEWAY_PARTICIPANTS"].split()
# The calendar of a generated cluster is eight hours ahead of UTC.
DAY = time.strftime("%Y%m%d", time.gmtime(time.time() + 8 * 3600))


@schemathesis.hook
def before_call(context, case, kwargs):
    # Nobody authorises these payments, and no event comes.
    if case.query and re.fullmatch(r"[0-9]|[1-5][0-9]|60", str(case.query.get("wait"))):
        case.query["wait"] = 0
    draw = zlib.crc32(repr((case.path_parameters, case.body)).encode())
    if draw % 5 == 0:
        return
    # With few references, the requests meet each other's payments.
    known = {"id": f"{PAYER}-{PAYER}-{DAY}-r{draw % 23}", "participant": PAYER, "window": 1}
    known["merchant"] = f"{PAYER}00000{draw % 3}"
    for name in known.keys() & (case.path_parameters or {}).keys():
        case.path_parameters[name] = known[name]
    if "participant" in (case.query or {}):
        case.query["participant"] = PAYER
    if not isinstance(case.body, dict):
        return
    items = case.body.get("payments") or case.body.get("responses")
    items = [item for item in items if isinstance(item, dict)] if isinstance(items, list) else []
    for number, item in enumerate(items):
        item["id"] = f"{PAYER}-{PAYER}-{DAY}-r{(draw + number) % 23}"
    for order in [case.body, *items]:
        if "currency" in order:
            order["currency"] = "CNY"
            if isinstance(order.get("creditor"), dict):
                order["creditor"]["participant"] = int(PAYEE)

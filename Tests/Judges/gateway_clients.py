"""The checks of gateway-clients.sh: generated clients pay and read statements, and ofxstatement reads one."""

import io
import pathlib
import subprocess

import generator_client
import python_client
from python_client.api.default import (get_statement, get_statement_camt, get_statement_csv, pay, pay_batch, reconcile,
                                       send_iso20022)
from python_client.models import Party, PaymentOrder
from python_client.types import File

from gateway_messages import ADDRESS, DAY, FILES, batch, pacs008, suanpan, tls


def generated(bank):
    settings = generator_client.Configuration(host=ADDRESS, ssl_ca_cert=f"{FILES}/ca.pem")
    settings.cert_file = f"{FILES}/participant-{bank}.pem"
    settings.key_file = f"{FILES}/participant-{bank}.key"
    return generator_client.DefaultApi(generator_client.ApiClient(settings))


def file(content):
    return File(payload=io.BytesIO(content))


# openapi-generator pays.
api = generated(3001)
assert api.pay_batch(format="json", body=batch(["a", "b"], 3002)).accepted.count == 2
assert b">ACSP<" in api.send_iso20022(pacs008(["c"], 3001, 3002))
order = generator_client.PaymentOrder(amount="1", currency="CNY", text=None, creditor={"participant": 3002})
assert api.pay(f"3001-3001-{DAY}-d", order).status == "accepted"

# openapi-python-client pays.
client = python_client.Client(ADDRESS, verify_ssl=tls(3001))
assert pay_batch.sync(client=client, body=file(batch(["e", "f"], 3002))).accepted.count == 2
assert ">ACSP<" in send_iso20022.sync(client=client, body=file(pacs008(["g"], 3001, 3002)))
assert ">FF01<" in send_iso20022.sync(client=client, body=file(b"<a"))
order = PaymentOrder(amount="1", currency="CNY", text=None, creditor=Party(participant=3002))
assert pay.sync(f"3001-3001-{DAY}-h", client=client, body=order).status == "accepted"

suanpan("participants", "fund", "3002", "500.00")
suanpan("window", "cut-off")
suanpan("settle")
api = generated(3002)
client = python_client.Client(ADDRESS, verify_ssl=tls(3002))
assert api.get_statement(3002, 1).net == get_statement.sync(3002, 1, client=client).net == "50008"
table = api.get_statement_csv(3002, 1)
assert table == get_statement_csv.sync(3002, 1, client=client) and table.count("'0012345678,王芳") == 4, table
assert api.reconcile(3002, 1, table.encode()).differences == 0
assert reconcile.sync(3002, 1, client=client, body=file(table.encode())).differences == 0
camt = bytes(api.get_statement_camt(3002, 1))
assert camt.count(b"<Ntry>") == get_statement_camt.sync(3002, 1, client=client).count("<Ntry>") == 9

pathlib.Path("statement.xml").write_bytes(camt)
# A position has no IBAN, so ofxstatement takes the account from its settings.
pathlib.Path("ofx.ini").write_text("[suanpan]\nplugin = iso20022\niban = 3002\n")
subprocess.run("ofxstatement convert -c ofx.ini -t suanpan statement.xml statement.ofx".split(), check=True)
converted = pathlib.Path("statement.ofx").read_text(encoding="utf-8")
assert converted.count("<STMTTRN>") == 9 and "<BALAMT>500.08" in converted, converted
print("Both generated clients and ofxstatement work.")

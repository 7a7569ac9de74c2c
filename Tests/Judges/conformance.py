"""The checks of Tests/Judges/conformance.sh. The argument is the folder of the test data."""

import collections
import csv
import functools
import hashlib
import http.client
import json
import os
import pathlib
import re
import socket
import ssl
import subprocess
import sys
import time
import uuid
import xml.etree.ElementTree as ElementTree

DATA, WORK, CLUSTER = map(pathlib.Path, [sys.argv[1], os.environ["GATEWAY_WORK"], os.environ["SUANPAN_DIR"]])
ISO = "urn:iso:std:iso:20022:tech:xsd:"
# Two organisations. Each has one BIC, and is a participant in each currency.
PAYER, PAYEE = "PAYRUS33", "PAYEUS33"
BANKS = {"USD": (4101, 4102), "GBP": (4103, 4104), "SGD": (4105, 4106)}
SUPPORTED = ["pacs.008.001.08", "pacs.002.001.10", "pacs.004.001.09", "pacs.004.001.10", "pacs.028.001.03",
             "camt.056.001.08", "camt.029.001.09"]
written = collections.defaultdict(list)


def expect(actual, expected, what):
    if actual != expected:
        sys.exit(f"conformance: {what}: expected {expected}, got {actual}. {WORK} has the messages")


def suanpan(*arguments):
    return subprocess.run(["suanpan", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def keep(text):
    """Stores a message of Suanpan and its header for xmllint, and returns the message."""
    for part in re.finditer(r'<(Document|AppHdr) xmlns="' + ISO + r'([^"]+)".*</\1>', text, re.S):
        path = WORK / f"{part[2]}-{uuid.uuid4().hex}.xml"
        path.write_text(part[0], encoding="utf-8")
        written[part[2]].append(path)
    return ElementTree.fromstring(text)


def texts(tree, path):
    return [element.text for element in tree.iterfind(".//{*}" + path.replace("/", "/{*}"))]


@functools.cache
def connection(bank):
    files = CLUSTER / "certificates"
    context = ssl.create_default_context(cafile=files / "ca.pem")
    context.load_cert_chain(files / f"participant-{bank}.pem", files / f"participant-{bank}.key")
    return http.client.HTTPSConnection("localhost", PORT, context=context, timeout=30)


def call(bank, method, path, body=None):
    """Tries again while the gateway starts, and after it has closed an idle connection. All requests are idempotent."""
    for _ in range(200):
        try:
            connection(bank).request(method, path, body and body.encode())
            return connection(bank).getresponse().read().decode()
        except (ConnectionError, ssl.SSLEOFError):
            connection(bank).close()
            time.sleep(0.1)
    sys.exit(f"conformance: the gateway does not reply: see {WORK}/gateway.log")


def send(bank, message, wait=0):
    """Returns the statuses and reasons of a pacs.002, or the reason of an admi.002."""
    reply = keep(call(bank, "POST", f"/v1/iso20022?wait={wait}", message))
    return " ".join(sum((texts(reply, path) for path in ["TxSts", "Rsn/Cd", "Rsn/Prtry", "RjctgPtyRsn"]), []))


cursors, events = {}, collections.defaultdict(list)


def event(bank, kind, reference):
    """Waits for an event, and returns its messages."""
    for _ in range(20):
        for one in events[bank]:
            payment = one["notice"]["original"] if "notice" in one else one["payment"]["id"]
            if one["type"] == kind and payment.endswith(reference):
                return one["iso20022"]
        after = f"&after={cursors[bank]}" if bank in cursors else ""
        page = json.loads(call(bank, "GET", f"/v1/events?format=iso20022&wait=1{after}"))
        cursors[bank] = page["next"]
        events[bank] += page["events"]
        for one in page["events"]:
            for text in one["iso20022"].values():
                keep(text)
    expect(None, kind, f"an event of {reference}")


def field(text, name):
    found = re.search(rf"<(?:\w+:)?{name}(?: [^>]*)?>([^<]*)", text)
    return found and found[1]


def replaced(text, name, content):
    """Gives each element with this name another content. The content gets the element's prefix."""
    def element(found):
        return found[1] + re.sub(r"<(/?)", rf"<\g<1>{found[2]}", content) + found[3]
    return re.sub(rf"(<((?:\w+:)?){name}>).*?(</\2{name}>)", element, text, flags=re.S)


def adapted(text, sender, receiver, uetr):
    """A sample with the agents and the date of the cluster. Many samples have the same ids, so each gets its own."""
    text = replaced(text, "MsgId", uetr[:35])
    for name, bic in [("InstgAgt", sender), ("InstdAgt", receiver)]:
        text = replaced(text, name, f"<FinInstnId><BICFI>{bic}</BICFI></FinInstnId>")
    for name, content in [("IntrBkSttlmDt", DATE), ("OrgnlIntrBkSttlmDt", DATE), ("UETR", uetr), ("OrgnlUETR", uetr)]:
        text = replaced(text, name, content)
    return text


def with_check_digits(text):
    """Mends each IBAN, by ISO 13616."""
    def mended(found):
        number = int("".join(str(int(sign, 36)) for sign in found[2] + found[1] + "00"))
        return f"IBAN>{found[1]}{98 - number % 97:02}{found[2]}<"
    return re.sub(r"IBAN>([A-Z]{2})\d\d(\w+)<", mended, text)


def transfer(uetr, amount, currency="USD", transaction="1", end_to_end="1"):
    agent = "<{0}><FinInstnId><BICFI>{1}</BICFI></FinInstnId></{0}>".format
    return f"""<Document xmlns="{ISO}pacs.008.001.08"><FIToFICstmrCdtTrf><GrpHdr>
        <MsgId>{str(uetr)[:35]}</MsgId>
        <CreDtTm>{DATE}T00:00:00Z</CreDtTm><NbOfTxs>1</NbOfTxs><SttlmInf><SttlmMtd>CLRG</SttlmMtd></SttlmInf></GrpHdr>
        <CdtTrfTxInf><PmtId><EndToEndId>{end_to_end}</EndToEndId><TxId>{transaction}</TxId>
        <UETR>{uetr}</UETR></PmtId>
        <IntrBkSttlmAmt Ccy="{currency}">{amount}</IntrBkSttlmAmt><IntrBkSttlmDt>{DATE}</IntrBkSttlmDt>
        <ChrgBr>SLEV</ChrgBr>
        <Dbtr/>{agent("DbtrAgt", PAYER)}{agent("CdtrAgt", PAYEE)}<Cdtr/></CdtTrfTxInf></FIToFICstmrCdtTrf></Document>"""


def approve(bank, uetr):
    """Approves as a bank does: it repeats the ids of the pacs.008, which it returns."""
    request = event(bank, "authorisationRequest", uetr)["pacs.008"]
    response = f"""<Document xmlns="{ISO}pacs.002.001.10"><FIToFIPmtStsRpt><GrpHdr><MsgId>2</MsgId>
        <CreDtTm>{DATE}T00:00:00Z</CreDtTm></GrpHdr><TxInfAndSts><OrgnlUETR>{uetr}</OrgnlUETR><TxSts>ACCP</TxSts>
        </TxInfAndSts></FIToFIPmtStsRpt></Document>"""
    expect(send(bank, response), "ACSP", f"the approval of {uetr}")
    return request


def leaves(text):
    """The fields of a pacs.008's transaction, but for those that the gateway takes from the ledger."""
    fields = ElementTree.fromstring(text.encode()).find(".//{*}CdtTrfTxInf")
    fields = [one for one in fields if not one.tag.endswith(("}IntrBkSttlmAmt", "}InstgAgt", "}InstdAgt"))]
    return [(leaf.tag, leaf.text, leaf.attrib) for one in fields for leaf in one.iter() if len(leaf) == 0]


def check_recall(name, sample, uetr):
    """A camt.056 or a camt.029, after the payment that it is about."""
    payer, payee = BANKS["USD"]
    references = [field(sample, name) or "1" for name in ["OrgnlTxId", "OrgnlEndToEndId"]]
    amount = field(sample, "OrgnlIntrBkSttlmAmt") or "1.00"
    expect(send(payer, transfer(uetr, amount, "USD", *references)), "PDNG", name)
    approve(payee, uetr)

    def assigned(sender, receiver):
        text = replaced(adapted(sample, sender, receiver, uetr), "CreDtTm", f"{DATE}T00:00:00-04:00")
        for role, bic in [("Assgnr", sender), ("Assgne", receiver)]:
            text = replaced(text, role, f"<Agt><FinInstnId><BICFI>{bic}</BICFI></FinInstnId></Agt>")
        return replaced(text, "OrgnlMsgId", uetr[:35])

    if "FIToFIPmtCxlReq" in sample:
        expect(send(payee, assigned(PAYEE, PAYER)), "AG09", f"{name} from the payee")
        for _ in range(2):
            expect(send(payer, assigned(PAYER, PAYEE)), "RCVD", name)
        expect(field(event(payee, "recall", uetr)["camt.056"], "OrgnlTxId"), references[0], name)
        return "RCVD"
    recall = {"original": f"{payer}-{payer}-{DAY}-{uetr}", "amount": "50", "currency": "USD", "reason": "<&>" * 11,
              "text": "é" * 420}
    call(payer, "PUT", f"/v1/recalls/{payer}-{payer}-{DAY}-{uetr[:8]}", json.dumps(recall))
    case = field(event(payee, "recall", uetr)["camt.056"], "Id")
    message = re.sub(r"(RslvdCase>\s*<(\w+:)?Id>)[^<]*", rf"\g<1>{case}", assigned(PAYEE, PAYER))
    expected = "RCVD" if field(sample, "Conf") == "RJCR" else "CH16"
    expect(send(payee, message), expected, name)
    if expected == "RCVD":
        expect(texts(keep(event(payer, "recallRefusal", uetr)["camt.029"]), "RslvdCase/Id"), [uetr[:8]], name)
    return expected


def check_sample(row):
    """Returns what has become of a sample."""
    name, kind = f"{row['set']}/{row['file']}", row["message"]
    sample = (DATA / "messages" / name).read_text(encoding="utf-8")
    uetr = str(uuid.UUID(bytes=hashlib.sha256(name.encode()).digest()[:16], version=4))
    currency = re.search(r'IntrBkSttlmAmt Ccy="(\w+)"', sample)
    currency = currency[1] if currency and kind in SUPPORTED else "USD"
    payer, payee = BANKS[currency]
    if kind not in SUPPORTED:
        expected = "FF01" if kind.startswith("head") else "notSupported"
        expect(send(payer, sample), expected, name)
        return expected
    if row["header_result"] == "INVALID":
        expect(send(payee, sample), "FF01", name)
        sample = re.sub(r"<AppHdr.*</AppHdr>", "", sample, flags=re.S)
    if kind.startswith("camt"):
        return check_recall(name, sample, uetr)
    if not re.search(r"TxInf", sample):
        expect(send(payee, sample), "AM18", f"{name}, which has no transaction")
        return "AM18"
    expect(send(payer, sample), "DNOR", f"{name} with its own agents")
    if kind == "pacs.008.001.08":
        stated = adapted(sample, PAYER, PAYEE, uetr)
        message = with_check_digits(stated)
        if message != stated:
            expect(send(payer, stated), "AC01", f"{name} with its wrong IBAN")
        expect(send(payer, message), "PDNG", name)
        expect(leaves(approve(payee, uetr)), leaves(message), f"what the creditor gets of {name}")
        expect(send(payer, message), "ACSP", f"the retry of {name}")
        return "paid" if message == stated else "paid with a mended IBAN"
    # The other samples are about a payment, which comes first.
    amounts = [field(sample, f"{prefix}IntrBkSttlmAmt") for prefix in ["Orgnl", "Rtrd", ""]]
    amount = next(filter(None, amounts), "1.00")
    references = [field(sample, name) or "1" for name in ["OrgnlTxId", "OrgnlEndToEndId"]]
    expect(send(payer, transfer(uetr, amount, currency, *references)), "PDNG", f"the original of {name}")
    event(payee, "authorisationRequest", uetr)
    message = adapted(sample, PAYEE, PAYER, uetr)
    if kind.startswith("pacs.004"):
        # One sample returns a transfer between banks, which Suanpan does not clear.
        message = message.replace(">MT205<", ">MT103<")
        expect(send(payee, message), "AG09", f"{name} before its original is accepted")
        approve(payee, uetr)
        if with_check_digits(message) != message:
            expect(send(payee, message), "AC01", f"{name} with its wrong IBAN")
            message = with_check_digits(message)
        expected = "ACSP"
    elif not field(sample, "OrgnlMsgNmId").startswith("pacs.008"):
        # It is about a message that Suanpan does not clear, so it must not decide a payment with the same UETR.
        expected = "PDNG AG09"
    else:
        tree = ElementTree.fromstring(sample.encode())
        reason = [*texts(tree, "Rsn/Cd"), *texts(tree, "Rsn/Prtry"), "MS03"][0]
        expected = {"RJCT": f"RJCT {reason}", None: "PDNG"}.get(field(sample, "TxSts"), "ACSP")
    expect(send(payee, message, wait=10), expected, name)
    expect(send(payee, message, wait=10), expected, f"the retry of {name}")
    return expected


def check_json():
    """Whatever a JSON sender may write must give valid XML."""
    payer, payee = BANKS["USD"]
    parties = [
        {}, {"name": "<&>\"' ]]> 老王 " + "😀" * 120}, {"account": "de89 3704 0044 0532 0130 00", "name": " "},
        {"account": "DE00" + "1" * 18}, {"account": "<" + "7" * 63}, {"account": "1234-" * 8},
    ]
    references = ["1", "x" * 36, str(uuid.uuid4()), str(uuid.uuid4()).upper(), str(uuid.uuid1()), "order-1"]
    for party, reference in zip(parties, references):
        original = f"{payer}-{payer}-{DAY}-{reference}"
        money = {"amount": "5", "currency": "USD", **({"text": "é" * 420} if party else {})}
        order = {**money, "debtor": party, "creditor": {"participant": payee, **party}}
        refund = {**money, "original": original, "originalAmount": "5"}
        for bank, path, body in [
            (payer, f"payments/{original}", order), (payee, f"refunds/{payee}-{payee}-{DAY}-{reference}", refund)
        ]:
            reply = json.loads(call(bank, "PUT", f"/v1/{path}", json.dumps(body)))
            expect(reply.get("outcome", reply), "accepted", path)
        expect(sorted(event(payee, "credit", f"{DAY}-{reference}")), ["camt.054", "pacs.002", "pacs.008"], original)
        expect(sorted(event(payer, "credit", f"{DAY}-{reference}")), ["camt.054", "pacs.002", "pacs.004"], original)


def check_files():
    suanpan("window", "cut-off")
    suanpan("settle", "--out", str(WORK / "settlement.xml"))
    for currency, banks in BANKS.items():
        settlement = keep((WORK / f"settlement-1-{currency}.xml").read_text(encoding="utf-8"))
        for bank, side in zip(banks, ["DBIT", "CRDT"]):
            statement = keep(call(bank, "GET", f"/v1/statements/{bank}/1?format=camt.053"))
            closing = texts(statement, "Bal/Amt")[1:] + texts(statement, "Bal/CdtDbtInd")[1:]
            expect(closing, [texts(settlement, "IntrBkSttlmAmt")[0], side], f"the closing balance of {bank}")
    keep(call(3001, "GET", "/v1/statements/3001/1?format=camt.053"))


def set_up():
    rows = ["id,kind,currency,netDebitCapDecimal,responseTimeoutMs,name,bic,clearingSystem,memberId"]
    for currency, (payer, payee) in BANKS.items():
        rows += [f"{payer},bank,{currency},100000000.00,60000,Payer & Sons,{PAYER},USABA,123456780"]
        rows += [f"{payee},bank,{currency},100000000.00,60000,收款银行,{PAYEE},,"]
    (WORK / "banks.csv").write_text("\n".join(rows) + "\n", encoding="utf-8")
    suanpan("participants", "import", str(WORK / "banks.csv"))
    for bank in sum(BANKS.values(), ()):
        suanpan("gateway", "add", str(bank))


set_up()
with socket.create_server(("127.0.0.1", 0)) as probe:
    PORT = probe.getsockname()[1]
flags = ["--number", "2", "--port", str(PORT), "--admin-port", "0", "--schemas", str(DATA / "xsd")]
with open(WORK / "gateway.log", "w") as log:
    gateway = subprocess.Popen(["suanpan", "gateway", *flags], stdout=log, stderr=log)
try:
    DAY = json.loads(call(3001, "GET", "/v1/caller"))["day"]
    DATE = f"{DAY[:4]}-{DAY[4:6]}-{DAY[6:]}"
    with open(DATA / "messages/INDEX.csv", encoding="utf-8") as index:
        results = collections.Counter(map(check_sample, csv.DictReader(index)))
    invalid = transfer(uuid.uuid4(), "1.00").replace("SLEV", "NONE")
    expect(send(BANKS["USD"][0], invalid), "FF01", "a field that only the schema checks")
    check_json()
    check_files()
finally:
    gateway.terminate()
    gateway.wait()

ours = "admi.002 camt.029 camt.053 camt.054 camt.056 head.001 pacs.002 pacs.004 pacs.008 pacs.009".split()
expect(sorted(name[:8] for name in written), ours, "the messages that Suanpan has written")
for name, paths in written.items():
    command = ["xmllint", "--noout", "--quiet", "--schema", DATA / "xsd" / f"{name}.xsd", *paths]
    expect(subprocess.run(command).returncode, 0, f"the exit code of xmllint for {name}")
print("samples:", ", ".join(f"{count} {result}" for result, count in results.most_common()))
print(f"xmllint accepts all {sum(map(len, written.values()))} documents that Suanpan has written")

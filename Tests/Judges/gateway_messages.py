"""What the gateway's judges and benchmarks send. They run under Tests/Harness/with-gateway.sh."""

import os
import ssl
import subprocess
import time

ADDRESS = os.environ["GATEWAY_ADDRESS"]
FILES = os.environ["SUANPAN_DIR"] + "/certificates"
# The calendar of a generated cluster is eight hours ahead of UTC.
DATE = time.strftime("%Y-%m-%d", time.gmtime(time.time() + 8 * 3600))
DAY = DATE.replace("-", "")


def suanpan(*arguments):
    return subprocess.run(["suanpan", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def tls(bank):
    context = ssl.create_default_context(cafile=f"{FILES}/ca.pem")
    context.load_cert_chain(f"{FILES}/participant-{bank}.pem", f"{FILES}/participant-{bank}.key")
    return context


def batch(references, payee):
    """Each row pays one fen."""
    rows = "".join(f"{DAY},{reference},{payee},0012345678,王芳,0.01\n" for reference in references)
    return f"date,reference,creditor,account,name,amountDecimal\n{rows}".encode()


def document(definition, body, transactions):
    return f"""<Document xmlns="urn:iso:std:iso:20022:tech:xsd:{definition}"><{body}><GrpHdr><MsgId>1</MsgId>
        <NbOfTxs>{len(transactions)}</NbOfTxs></GrpHdr>{"".join(transactions)}</{body}></Document>""".encode()


def pacs008(references, payer, payee, more=""):
    """Each transaction pays one fen."""
    agent = ("<FinInstnId><ClrSysMmbId><ClrSysId><Prtry>SUANPAN</Prtry></ClrSysId><MmbId>{}</MmbId></ClrSysMmbId>"
             "</FinInstnId>").format
    return document("pacs.008.001.08", "FIToFICstmrCdtTrf", [
        f"""<CdtTrfTxInf><PmtId><EndToEndId>E</EndToEndId><TxId>{reference}</TxId></PmtId>
        <IntrBkSttlmAmt Ccy="CNY">0.01</IntrBkSttlmAmt><IntrBkSttlmDt>{DATE}</IntrBkSttlmDt><ChrgBr>SLEV</ChrgBr>
        <Dbtr><Nm>王芳</Nm></Dbtr><DbtrAgt>{agent(payer)}</DbtrAgt><CdtrAgt>{agent(payee)}</CdtrAgt><Cdtr/>{more}
        </CdtTrfTxInf>""" for reference in references])

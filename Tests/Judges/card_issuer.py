"""An unreliable issuer. It follows docs/reference/iso8583.md, and shares no code with Suanpan."""
import asyncio
import collections
import hmac
import itertools
import logging
import ssl
import threading
from decimal import ROUND_CEILING, Decimal

import iso8583
from iso8583.specs import default_ascii as SPEC

# Currency, its decimals, and a rate as in field 10.
CURRENCIES = [("978", 2, 71310000), ("392", 0, 52134560), ("414", 3, 70427100)]
DECLINES = {"51": "accountInsufficientFunds", "43": "accountBlocked", "61": "accountLimitExceeded",
            "54": "debtorAccountClosed", "05": "debitDeclined"}
FAULTS = ["lose request", "lose response", "late request", "late response", "slow response", "repeat response",
          "malformed", "unsolicited", "wrong amount", "hang up"]
ADVICE_FAULTS = ["lose request", "lose response", "repeat response", "slow response", "refuse"]
# It would warn of each response to a link that was killed.
logging.getLogger("asyncio").setLevel(logging.ERROR)


def field_90(request):
    return f"{request['t']}{request['11']}{request['7']}{request['32']:0>11}{0:011}"


class Issuer:
    def __init__(self, network, cards, account_key, random):
        def token(card):
            digest = hmac.digest(account_key, f"{network}:{card.upper()}".encode(), "sha256")
            return str(int.from_bytes(digest[:8], "little"))

        self.cards = {token(card): card for card in cards}
        self.random = random
        self.charges = {}  # by payment id, like the next two
        self.reversed = set()
        self.refunds = {}
        self.originals = {}  # the payment id, by field 90
        self.declined = {}  # the expected reason, by payment id
        self.agreements = {}  # number, wallet and card, by the id of the signing
        self.requested = set()
        self.errors = []
        self.counts = collections.Counter()
        self.pending = set()
        self.writer = None
        self.faults = {"0200": self.spread(FAULTS, every=7), "0420": self.spread(ADVICE_FAULTS, every=4),
                       "0220": self.spread(ADVICE_FAULTS, every=4), "0100": self.spread(FAULTS, every=4)}

    @staticmethod
    def spread(faults, every):
        """The faults take turns, so a short run has all of them."""
        return itertools.cycle([each for fault in faults for each in [None] * (every - 1) + [fault]])

    def listen(self):
        """Returns the port. It serves nobody until `trust` is called."""
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.verify_mode = ssl.CERT_REQUIRED
        loop = asyncio.new_event_loop()
        self.server = loop.run_until_complete(asyncio.start_server(self.serve, "127.0.0.1", 0, ssl=self.tls))
        threading.Thread(target=loop.run_forever, daemon=True).start()
        return self.server.sockets[0].getsockname()[1]

    def trust(self, authority, certificate, key):
        self.tls.load_verify_locations(authority)
        self.tls.load_cert_chain(certificate, key)

    async def serve(self, reader, writer):
        self.writer = writer
        try:
            while True:
                raw = await reader.readexactly(int.from_bytes(await reader.readexactly(2), "big"))
                task = asyncio.create_task(self.receive(raw))
                self.pending.add(task)
                task.add_done_callback(self.pending.discard)
        except (OSError, EOFError):
            writer.close()

    def send(self, message):
        """A response takes the newest connection. So a link also gets those to the requests of an earlier process."""
        raw = message if isinstance(message, bytes) else iso8583.encode(dict(message), SPEC)[0]
        if not self.writer.is_closing():
            self.writer.write(len(raw).to_bytes(2, "big") + raw)

    async def receive(self, raw):
        try:
            await self.misbehave(iso8583.decode(raw, SPEC)[0])
        except Exception as error:
            self.errors.append(f"{raw}: {error!r}")

    async def misbehave(self, request):
        kind = request["t"]
        self.counts[kind] += 1
        response = {**request, "t": f"{int(kind) + 10:04}", "39": "00"}
        if kind == "0800":
            return self.send(response)
        if kind in ("0100", "0200"):
            assert request["48"] not in self.requested, "the link has sent a request twice"
            self.requested.add(request["48"])
        fault = next(self.faults[kind])
        self.counts[fault] += 1
        if fault == "lose request":
            return
        if fault == "refuse":
            return self.send({**response, "39": "96"})
        while fault == "late request" and request["48"] not in self.reversed:
            await asyncio.sleep(0.1)
        {"0420": self.reverse, "0220": self.refund}.get(kind, self.authorise)(request, response)
        await asyncio.sleep({"late response": 8.5, "slow response": 1.5}.get(fault, self.random.uniform(0, 0.1)))
        if fault == "malformed":
            self.send(bytes(iso8583.encode(dict(response), SPEC)[0][:-3]))
        elif fault == "unsolicited":
            self.send({**response, "37": "ZZ0000000001"})
        elif fault == "wrong amount":
            response["4"] = f"{int(request['4']) + 1:012}"
        elif fault == "hang up" and self.counts[fault] % 10 == 1:
            return self.writer.transport.abort()
        for _ in range({"lose response": 0, "repeat response": 2}.get(fault, 1)):
            self.send(response)

    def authorise(self, request, response):
        payment = request["48"]
        assert request["3"] == "000000" and request["49"] == "156"
        card = self.cards[request["102"]]
        use, agreement = request.get("62", "")[:1], (request.get("62", "")[1:], request["32"], card)
        assert (request["t"] == "0100") == (int(request["4"]) == 0), "only an account verification has no amount"
        if use == "D":
            assert agreement in self.agreements.values(), "a debit names no agreement of its wallet and card"
            self.counts["debit under agreement"] += 1
        if payment in self.reversed or payment in self.charges:
            self.counts["overtaken"] += 1
            response["39"] = "94"
        elif self.random.random() < 0.1:
            response["39"] = self.random.choice(sorted(DECLINES))
            self.declined[request["48"]] = DECLINES[response["39"]]
        elif request["t"] == "0100":
            response["39"] = self.random.choice(["00", "85"])
        else:
            currency, decimals, rate = self.random.choice(CURRENCIES)
            rate += self.random.randrange(1000)
            factor = Decimal(rate % 10**7).scaleb(decimals - 2 - rate // 10**7)
            billed = int((int(request["4"]) * factor).to_integral_value(ROUND_CEILING))
            response.update({"6": f"{billed:012}", "10": str(rate), "51": currency, "38": request["11"]})
            self.charges[payment] = dict(
                id=request["48"], card=card, amount=int(request["4"]), billed=billed, rate=(str(rate), currency),
                refunded=0, credited=0)
        if response["39"] in ("00", "85"):
            self.originals[field_90(request)] = payment
            if use == "S":
                self.agreements[payment] = agreement

    def reverse(self, request, _):
        self.reversed.add(request["48"])
        if self.agreements.pop(request["48"], None):
            assert self.originals[request["90"]] == request["48"], "a reversal names another signing"
        if self.charges.pop(request["48"], None):
            assert self.originals[request["90"]] == request["48"], "a reversal names another 0200"
            self.counts["charge reversed"] += 1

    def refund(self, request, _):
        if request["48"] in self.refunds:
            self.counts["repeated refund"] += 1
            return
        charge = self.charges[self.originals[request["90"]]]
        assert (request["10"], request["51"]) == charge["rate"], "a refund has another rate than its original"
        assert request["3"] == "200000" and self.cards[request["102"]] == charge["card"]
        self.refunds[request["48"]] = (request["48"], charge["id"], int(request["4"]))
        charge["refunded"] += int(request["4"])
        charge["credited"] += int(request["6"])

"""The Python examples of the release run against the program."""

import sys

from journal import await_bookings
from program import FROZEN, output_of


def example(name):
    return [sys.executable, "-u", FROZEN / "examples" / name]


def finish(program):
    output, _ = program.communicate()
    assert program.returncode == 0, output
    return output.split()


def test_the_payer_pays_once_and_the_bank_books_it(cluster, start):
    output_of("gateway", "add", cluster["env"]["SUANPAN_COUNTERPARTY"], "--no-stand-in", **cluster)
    bank = start(*example("bank.py"), as_counterparty=True)
    first = finish(start(*example("payer.py"), "order-1"))
    assert first[1] == "accepted"
    again = finish(start(*example("payer.py"), "order-1", "order-2"))
    assert again[:2] == first and again[3] == "accepted"
    assert await_bookings(cluster, bank, 2) == [5200, 5200]


def test_the_wallet_pays_both_kinds_of_code_at_the_till(cluster, start):
    wallet_id = cluster["env"]["SUANPAN_PARTICIPANT"]
    output_of("participants", "set", wallet_id, "--name", "Wallet", "--code-prefix", "77", **cluster)
    wallet = start(*example("wallet.py"))
    till = start(*example("till.py"), "60", as_counterparty=True)

    payment = ask(wallet, ask(till, "sale-1 1999"))
    assert till.stdout.readline().split() == ["paid", payment]

    payment, payer_code = ask(wallet, "show").split()
    ask(till, f"sale-2 500 {payer_code}")
    assert till.stdout.readline().split() == ["paid", payment]


def ask(program, line):
    print(line, file=program.stdin, flush=True)
    return program.stdout.readline().strip()

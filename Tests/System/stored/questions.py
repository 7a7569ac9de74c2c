"""The questions that a new fixture records, by the stored thing that answers them. answers.py has their keys."""

from workspace_story import ACQUIRER, BANK, CARD_NETWORK, DOMESTIC_PROVIDER, FOREIGN_PROVIDER, INSTITUTION, WALLET


def command(line, **keys):
    return {"command": line.split() if isinstance(line, str) else line, **keys}


def get(caller, path, **keys):
    return {"caller": caller, "path": path, **keys}


def workspace(facts):
    requests = facts["requests"]
    small = facts["smallBank"]
    callers = [BANK, ACQUIRER, WALLET, INSTITUTION, small]
    holders = [1, 17, BANK, ACQUIRER, WALLET, small, FOREIGN_PROVIDER, DOMESTIC_PROVIDER, CARD_NETWORK]
    reports = ["cases", "success", "rejections", "cross-border", "agreements"]
    return {
        "directory": [
            *(
                command(f"participants list --{kind} --csv", format="csv")
                for kind in ("participants", "permissions", "merchants")
            ),
            command("oversight block list --csv", format="csv"),
        ],
        "certificates": [
            command("admin certificates list --json", stopped=True),
            *(get(caller, "caller") for caller in callers),
        ],
        "balances": [
            *(command(f"participants position {holder} --json", omit=["applied"]) for holder in holders),
            command("window list --json"),
            *(command(f"window positions {window} --csv", format="csv") for window in (2, 3)),
        ],
        "books": [command("simulate central-bank --json", stopped=True)],
        "statements": [
            *(get(ACQUIRER, f"statements/{ACQUIRER}/{window}") for window in (1, 2, 3)),
            get(BANK, f"statements/{BANK}/2/csv", format="csv"),
            get(small, f"statements/{small}/2/camt.053", format="xml", omit=["CreDtTm"]),
        ],
        "events": [get(caller, "events", omit=["next"]) for caller in callers],
        "cursors": [get(ACQUIRER, f"events?after={cursor}", omit=["next"]) for cursor in facts["cursors"].values()],
        "messages": [
            *(get(requests[name]["caller"], requests[name]["path"]) for name in ("tea", "sofa", "wage", "table-1")),
            get(INSTITUTION, "agreements"),
        ],
        "agreements": [command(f"agreement show --as {INSTITUTION} --json")],
        "exchanges": [
            command("exchange list --json", format="lines", stopped=True),
            get(WALLET, requests["visit"]["path"]),
        ],
        "cards": [command("gateway card-link list --json", stopped=True)],
        "archive": [
            *(
                command(["oversight", "sql", "--verify", "--csv", f"FROM {view} ORDER BY ALL"], format="csv")
                for view in ("outcomes", "reports", "positions", "participants", "merchants")
            ),
            command("oversight report --out report", files=[f"report/{name}.csv" for name in reports], format="csv"),
        ],
        "cases": [
            command("oversight case list --all --json"),
            command("oversight case show 2 --json", sets=["payments"]),
            command("oversight trace --case 1 --json"),
        ],
        "journals": [
            command("audit --journal load.jsonl --notifications notifications.jsonl --json", stopped=True),
        ],
    }


def run(_):
    return {"run": [command("chaos report run --json", omit=["text", "reasons"])]}


def plan(_):
    # A better model may give other advice for the same trials, and judge its own check otherwise.
    derived = ["version", "advice", "bottleneck", "command", "conclusion", "model", "selfCheck", "worstError"]
    return {"plan": [command("plan --from plan.json --json", omit=derived, codes=[0, 2])]}

"""The fields that commands print with --json, on a cluster that clears, settles and audits a few payments."""

import json
import shlex

from program import REPOSITORY, output_of
from scenario_run import result_of_scenario

from cluster import temporary_cluster

TYPES = {dict: "object", list: "array", str: "string", bool: "boolean", int: "number", float: "number"}
# What these fields contain depends on the participants, or on the timing of a run.
OPAQUE = {
    "suanpan cluster status --json certificates",
    "suanpan cluster status --json nodes [] speed",
    *(f"suanpan chaos run --json {field}" for field in ("faults", "mainPath", "reasons", "unserved")),
}
# Only a slow run has these fields.
OCCASIONAL = {
    f"suanpan chaos run --json {field}" for field in ("longestCreditDelaySeconds", "longestWindowDelaySeconds", "story")
}


def json_names():
    names = set(fields_of(result_of_scenario(), "suanpan chaos run --json"))
    with temporary_cluster() as cluster:

        def run(command, arguments=""):
            value = json.loads(output_of(*command.split(), *shlex.split(arguments), "--json", **cluster))
            names.update(fields_of(value, f"suanpan {command} --json"))
            return value

        run("cluster env")
        run("cluster list")
        run("cluster status", "--wait 60s")
        run("gateway add", "1")
        run("participants list")
        payment = run("pay", "--debtor 17 --creditor 2 --amount 52.00 --currency CNY --timeout 60s")
        run("payment show", payment["id"])
        run("participants position", "17")
        run("qr read", shlex.quote(run("qr make", "--wallet 3001")["code"]))
        run("agreement sign", "--debtor 17 --instructing 1 --account 0012345678 --maximum 500.00 --timeout 60s")
        run("agreement show", "--as 1")
        run("oversight block add", "21 --account 0012345678")
        run("oversight block list")
        run("window cut-off")
        run("settle")
        run("window list")
        run("window show", "1")
        run("window positions", "1")
        run("window statement", "17 --window 1")
        run("window calendar show")
        run("audit")
        run("chaos list")
        run("plan", shlex.join(["--from", str(REPOSITORY / "docs/operating/capacity-example.json")]))
    return names


def fields_of(value, path):
    if value is None or path in OCCASIONAL:
        return
    yield path
    yield f"{path} ({TYPES[type(value)]})"
    if path in OPAQUE:
        return
    if isinstance(value, list):
        for item in value:
            yield from fields_of(item, f"{path} []")
    elif isinstance(value, dict):
        for key, item in value.items():
            yield from fields_of(item, f"{path} {key}")

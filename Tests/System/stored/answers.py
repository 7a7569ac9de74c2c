"""Asks the program a question, and turns its answer into values that can be compared.

A question is JSON, so that a fixture can record it:

    command   the arguments of `suanpan`; or else `caller`, `path`, and perhaps `method` and `body`, for the gateway
    format    of the answer: `json` (the default), `lines` of JSON, `csv` or `xml`
    files     the answer is in these files, which the command writes
    codes     the exit codes that count as 0
    stopped   it is asked before the cluster starts
    omit      keys whose values are not recorded, because they are text for people, or differ at each start
    sets      keys whose lists have no order
"""

import csv
import io
import json
import re
from xml.etree import ElementTree

from comparison import differences
from program import DATA


def xml_values(element):
    """The children by their names, so that a further element is an added field."""
    values = dict(element.attrib) | ({} if len(element) else {"text": element.text})
    for child in element:
        values.setdefault(child.tag.rpartition("}")[2], []).append(xml_values(child))
    return values


PARSERS = {
    "json": json.loads,
    "lines": lambda text: [json.loads(line) for line in text.splitlines()],
    "csv": lambda text: list(csv.DictReader(io.StringIO(text.removeprefix("\ufeff")))),
    "xml": lambda text: xml_values(ElementTree.fromstring(text)),
}


def without(keys, value):
    if isinstance(value, dict):
        return {key: without(keys, inner) for key, inner in value.items() if key not in keys}
    return [without(keys, item) for item in value] if isinstance(value, list) else value


def with_sorted(keys, value):
    if isinstance(value, dict):
        return {
            key: sorted(inner, key=str) if key in keys and isinstance(inner, list) else with_sorted(keys, inner)
            for key, inner in value.items()
        }
    return [with_sorted(keys, item) for item in value] if isinstance(value, list) else value


def title(question):
    return " ".join(question["command"]) if "command" in question else f"{question['caller']} {question['path']}"


def ask(program, question):
    """Returns the exit code or the HTTP status, and the parsed output."""
    if "command" in question:
        done = program.execute("suanpan", *question["command"])
        code, text, remarks = done.returncode, done.stdout, done.stderr
        assert text or code == 0, f"{title(question)} ended with {code}: {remarks}"
        code = 0 if code in question.get("codes", []) else code
    else:
        method = question.get("method", "GET")
        code, text = program.request(question["caller"], method, question["path"], question.get("body"))
        assert code == 200, f"{title(question)} got {code}: {text}"
    if question.get("command", [])[:2] == ["oversight", "sql"] and question.get("format") == "csv":
        # A breaking change of the changelog: a field that a spreadsheet would compute gets an apostrophe.
        text = re.sub(r"""(?m)((?:^|,)"?)'(?=[' ]*[-=+@])""", r"\1", text)
    parse = PARSERS[question.get("format", "json")]
    output = (
        {name: parse((DATA / name).read_text()) for name in question["files"]} if "files" in question else parse(text)
    )
    return {"code": code, "output": with_sorted(question.get("sets", []), without(question.get("omit", []), output))}


def require_same(program, entries):
    """Asks recorded questions again, and fails unless all have their recorded answers."""
    assert entries, "the fixture has no such questions"
    found = [
        f"{title(entry['question'])}: {line}"
        for entry in entries
        for line in differences(entry["answer"], ask(program, entry["question"]))
    ]
    assert not found, "\n".join(found)

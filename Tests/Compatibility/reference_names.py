"""The names in two pages of the reference. `FailureTests` and `ReferenceTests` hold those equal to the program."""

import re

from program import REPOSITORY


def failure_names():
    page = (REPOSITORY / "docs/reference/failures.md").read_text()
    for code, exit_code in re.findall(r"^\| `(\w+)` \| (\d+) \|", page, re.MULTILINE):
        yield f"failure {code}"
        yield f"failure {code} (exit:{exit_code})"


def monitoring_names():
    page = (REPOSITORY / "docs/reference/metrics.md").read_text()
    sections = dict(re.findall(r"^## ([^\n]+)\n(.*?)(?=^## |\Z)", page, re.MULTILINE | re.DOTALL))
    for alert in re.findall(r"^- \[?(\w+)", sections["Alerts"], re.MULTILINE):
        yield f"alert Suanpan{alert}"
    metric_line = r"^- `(\w+)(?:\{(.*?)\})?`( \(histogram\))?"
    for metric, labels, histogram in re.findall(metric_line, sections["Metrics"], re.MULTILINE):
        yield f"metric {metric}"
        yield f"metric {metric} ({'histogram' if histogram else 'scalar'})"
        yield from (f"metric {metric} {label}" for label in labels.split(",") if label)
    for event in re.findall(r"^- `(\w+)`", sections["Log events"], re.MULTILINE):
        yield f"event {event}"

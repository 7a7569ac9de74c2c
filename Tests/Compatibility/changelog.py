"""Which of the names that are gone the changelog announces."""

import re


def announcements(changelog, release):
    """The code spans that open an item under "Breaking changes", in the sections that are newer than the release.

    Other spans do not count, because an upgrade step names what stays.
    """
    newer, _ = re.split(rf"^## {re.escape(release)} ", changelog, flags=re.MULTILINE)
    sections = re.findall(r"^### Breaking changes\n(.*?)(?=^##+ |\Z)", newer, re.MULTILINE | re.DOTALL)
    prose = re.sub(r"```.*?```", "", "".join(sections), flags=re.DOTALL)
    return [" ".join(span.split()) for span in re.findall(r"^- `([^`]+)`", prose, re.MULTILINE)]


def unannounced(gone, spans):
    """A name takes along those that begin with it. In a span, `*` stands for any words before the last one."""
    patterns = [re.escape(span).replace(r"\*\ ", "(.+ )?") for span in spans]
    roots = (name for name in gone if gone.isdisjoint(name[: space.start()] for space in re.finditer(" ", name)))
    return sorted(name for name in roots if not any(re.fullmatch(pattern, name) for pattern in patterns))

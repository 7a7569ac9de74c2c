"""Writes the fixtures of a release into Tests/Fixtures/NAME, with the program in SUANPAN_BINARY."""

import argparse
import os
import shutil
import sys
from datetime import UTC, date, datetime, time, timedelta
from pathlib import Path

import fixture
import questions
import results_story
import workspace_story
from answers import ask
from program import DATA, FOLDER, tool

# For each fixture, what fills it, and what is asked of it.
KINDS = {
    "workspace": (workspace_story.write_with_sqlite, questions.workspace),
    "workspace-postgresql": (workspace_story.write_with_postgresql, questions.workspace),
    "run": (results_story.write_run, questions.run),
    "plan": (results_story.write_plan, questions.plan),
}
# 10:00 in Beijing. A business day neither opens nor closes near this time, or near that of the tests two hours later.
MORNING = time(2, tzinfo=UTC)
REST = timedelta(hours=2)


def record_answers(archive, asked):
    """Asks a copy, as the tests will. So the fixture itself stays as the story has left it."""
    program, _ = fixture.unpack(archive)
    entries = [{"thing": thing, "question": question} for thing, group in asked.items() for question in group]
    has_cluster = (DATA / "workspace").exists()
    later = [entry for entry in entries if has_cluster and not entry["question"].get("stopped")]
    for entry in entries:
        if entry not in later:
            entry["answer"] = ask(program, entry["question"])
    if later:
        with program.cluster():
            for entry in later:
                entry["answer"] = ask(program, entry["question"])
    return entries


def require_neutral(archive):
    """Fails if the archive has a path of this machine."""
    content = fixture.content(archive)
    for path in (fixture.FIXTURES.parents[1], Path(os.environ["SUANPAN_BINARY"]).resolve(), sys.prefix):
        if os.fsencode(path) in content:
            sys.exit(f"the fixture would give away the path {path}")


def make(kind, target, day):
    write, questions_about = KINDS[kind]
    moment = datetime.combine(day, MORNING)
    fixture.clear()
    facts = write(moment)
    record = {"program": tool("suanpan", "--version").strip(), "clock": (moment + REST).isoformat(), "facts": facts}
    draft = FOLDER / "draft.tar.gz"
    fixture.pack(draft, record)
    record["answers"] = record_answers(draft, questions_about(facts))
    fixture.unpack(draft)
    fixture.pack(draft, record)
    require_neutral(draft)
    target.parent.mkdir(parents=True, exist_ok=True)
    with open(draft, "rb") as source, open(target, "xb") as copy:
        shutil.copyfileobj(source, copy)
    print(f"{target}: {target.stat().st_size // 1024} KiB, {len(record['answers'])} answers")


def main():
    parser = argparse.ArgumentParser(prog="make.sh", description=__doc__)
    parser.add_argument("name", help="the folder, as in release-0.2.0")
    parser.add_argument("--only", choices=KINDS, action="append", help="write this fixture (default: all)")
    parser.add_argument("--day", type=date.fromisoformat, default=datetime.now(UTC).date(), help="default: today")
    options = parser.parse_args()
    targets = {kind: fixture.FIXTURES / options.name / f"{kind}.tar.gz" for kind in options.only or KINDS}
    for target in targets.values():
        if target.exists():
            sys.exit(f"{target} exists, and a fixture is never written again")
    for kind, target in targets.items():
        make(kind, target, options.day)


if __name__ == "__main__":
    main()

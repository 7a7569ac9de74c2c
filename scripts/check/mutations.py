#!/usr/bin/env python3
"""Plants the bugs of Tests/Mutations in a copy of the sources, and checks that the simulator or a test finds each.

  check            checks the files without a build: each old text must match exactly once
  run [NAME...]    builds the copy, and runs worlds or tests until each mutation has died
  rates [NAME...]  runs all 100 worlds of each mutation, and says how many kill it; a test runs 5 times

The copy also has the invented cluster version of Tests/NextVersion.

  upgrades FROM OPTION...  runs the simulator with these options, on nodes that go forth and back between the cluster
                           version FROM and the next one, and upgrade

docs/internals/simulation.md describes the files.
"""
import argparse
import collections
import concurrent.futures
import dataclasses
import functools
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[2]
COPY = ROOT / ".build/mutations"
SIMULATOR = COPY / ".build/release/simulator"
TEST_PROGRAM = COPY / ".build/check/debug/suanpanPackageTests.xctest"
NEXT_VERSION = ROOT / "Tests/NextVersion"
# What SwiftPM needs to load the package, what the program embeds, and what builds it.
COPIED = ["Package.swift", "Sources", "Tests", "VERSION", "cluster", "docs", "scripts"]
# The enums that list the values of the keys `profile` and `script`.
PLANS = {
    "profile": "Sources/Verification/Simulation/Plan/WorldProfile.swift",
    "script": "Sources/Verification/Simulation/Plan/WorldScript.swift",
}
WORLDS = range(1, 101)
TEST_RUNS = 5
SWITCH_PATH = "Sources/Core/ClearingModel/Mutation.swift"
SWITCH = """private import Glibc

public enum Mutation: String, Sendable {
    case %s

    public static let active = getenv("SUANPAN_MUTATION").map { Mutation(rawValue: String(cString: $0))! }
}
"""


@dataclasses.dataclass
class Mutation:
    name: str
    edits: list
    # Either the simulator finds it,
    worlds: str = ""  # The simulator's option, as in "--profile days".
    invariants: list = ()
    # or a test does.
    target: str = ""
    tests: str = ""  # A pattern for the ids of tests, as scripts/check/run-tests.py takes it.


@dataclasses.dataclass
class Edit:
    path: str
    start: int
    end: int
    new: str


def require(condition, problem):
    if not condition:
        raise ValueError(problem)


def read_edit(table, changed):
    """`changed` has the texts that replace those of the sources, by path."""
    require(isinstance(table, dict) and table.keys() == {"path", "old", "new"}, "an edit has path, old and new")
    require(all(isinstance(value, str) for value in table.values()), "path, old and new are strings")
    path = table["path"]
    old = table["old"]
    require(path.startswith("Sources/"), f"{path} is not under Sources")
    text = changed.get(path) or (ROOT / path).read_text("utf-8")
    require(text.count(old) == 1, f"this old text matches {text.count(old)} times in {path}, and not once:\n{old}")
    start = text.index(old)
    return Edit(path, start, start + len(old), table["new"])


@functools.cache
def next_version():
    """Returns the files that the invented version adds or changes, by path. Mutations are applied on top of them."""
    added = NEXT_VERSION.glob("*.swift")
    changed = {f"Sources/Verification/Simulation/{file.name}": file.read_text("utf-8") for file in added}
    for file in sorted(NEXT_VERSION.glob("*.toml")):
        try:
            for table in tomllib.loads(file.read_text("utf-8"))["edit"]:
                edit = read_edit(table, changed)
                text = changed.get(edit.path) or (ROOT / edit.path).read_text("utf-8")
                changed[edit.path] = text[: edit.start] + edit.new + text[edit.end :]
        except (ValueError, OSError) as problem:
            sys.exit(f"{file.relative_to(ROOT)}: {problem}")
    return changed


def read_worlds(table):
    plan = "script" if "script" in table else "profile"
    require(table.keys() == {plan, "invariants", "edit"}, "the keys are profile or script, invariants and edit")
    plans = next_version().get(PLANS[plan]) or (ROOT / PLANS[plan]).read_text("utf-8")
    known = re.findall(r"^    case (\w+)$", plans, re.MULTILINE)
    require(table[plan] in known, f"the {plan} is none of {', '.join(known)}")
    require(isinstance(table["invariants"], list) and table["invariants"], "invariants is a list that is not empty")
    return {"worlds": f"--{plan} {table[plan]}", "invariants": table["invariants"]}


def read_tests(table):
    require(table.keys() == {"target", "filter", "edit"}, "the keys are target, filter and edit")
    target = table["target"]
    require((ROOT / f"Tests/{target}Tests").is_dir(), f"there is no Tests/{target}Tests")
    require(target not in ("Cluster", "Simulation"), "name a target whose tests run no other program of Suanpan")
    require(isinstance(table["filter"], str) and table["filter"], "filter is a string that is not empty")
    try:
        re.compile(table["filter"])
    except re.error as error:
        raise ValueError(f"the filter is no regular expression: {error}") from None
    return {"target": target, "tests": rf"^(?=Suanpan{target}Tests\.).*(?:{table['filter']})"}


def read_mutation(file):
    require(re.fullmatch(r"[a-z][A-Za-z0-9]*\.toml", file.name), "name the file like forgetVote.toml")
    table = tomllib.loads(file.read_text("utf-8"))
    finder = read_tests(table) if "target" in table else read_worlds(table)
    require(isinstance(table["edit"], list) and table["edit"], "edit is a list that is not empty")
    edits = [read_edit(edit, next_version()) for edit in table["edit"]]
    switches = {name for edit in edits for name in re.findall(r"Mutation\.active [=!]= \.(\w+)", edit.new)}
    require(switches == {file.stem}, f"the new text needs the switch 'Mutation.active == .{file.stem}', and no other")
    return Mutation(file.stem, edits, **finder)


def read_all():
    """Returns all mutations, or exits with all problems of their files."""
    mutations = []
    problems = []
    taken = collections.defaultdict(list)
    for file in sorted((ROOT / "Tests/Mutations").iterdir()):
        try:
            mutation = read_mutation(file)
            for edit in mutation.edits:
                for name, other in taken[edit.path]:
                    require(edit.end <= other.start or other.end <= edit.start, f"an old text overlaps one of {name}")
                taken[edit.path].append((mutation.name, edit))
            mutations.append(mutation)
        except (ValueError, OSError) as problem:
            problems.append(f"{file.relative_to(ROOT)}: {problem}")
    if problems:
        sys.exit("\n".join(problems))
    return mutations


def copied_files(root):
    found = [file for name in COPIED for file in [root / name, *(root / name).rglob("*")] if file.is_file()]
    return {str(file.relative_to(root)) for file in found}


def write_copy(mutations):
    """Writes only the files of the copy that differ, so that the others keep their times and are not compiled again."""
    files = {path: (ROOT / path).read_bytes() for path in copied_files(ROOT)}
    files |= {path: text.encode() for path, text in next_version().items()}
    # From the end of each file to its start, so that no edit moves the next one.
    for edit in sorted((edit for one in mutations for edit in one.edits), key=lambda edit: -edit.start):
        text = files[edit.path].decode()
        files[edit.path] = (text[: edit.start] + edit.new + text[edit.end :]).encode()
    files[SWITCH_PATH] = (SWITCH % ", ".join(one.name for one in mutations)).encode()
    if (ROOT / "Package.resolved").exists():
        files["Package.resolved"] = (ROOT / "Package.resolved").read_bytes()
    for path in copied_files(COPY) - files.keys():
        (COPY / path).unlink()
    for path, content in files.items():
        file = COPY / path
        if not file.exists() or file.read_bytes() != content:
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content)
            if path.startswith("scripts/"):
                shutil.copymode(ROOT / path, file)


def build(mutations):
    write_copy(mutations)
    command = [COPY / "scripts/build/swift.sh", "build", "--product", "simulator"]
    if subprocess.run(command, stdout=sys.stderr).returncode != 0:
        sys.exit(f"The mutated sources in {COPY} do not build.")


def build_tests(mutations, chosen):
    """Builds the test targets of the chosen mutations in debug mode. Their tests must pass without a mutation."""
    write_copy(mutations)
    targets = ",".join(sorted({one.target for one in chosen}))
    tests = "|".join(sorted({one.tests for one in chosen}))
    command = [COPY / "scripts/build/swift.sh", "--debug", "test", targets, "--filter", tests]
    environment = {key: value for key, value in os.environ.items() if key != "SUANPAN_MUTATION"}
    if subprocess.run(command, env=environment, stdout=sys.stderr).returncode != 0:
        sys.exit(f"The tests in {COPY} do not build, or fail without a mutation too: mend that first.")


def test_failure(mutation):
    """The first issue of the mutation's tests while it is active. None if they pass."""
    environment = os.environ | {"SWIFT_BACKTRACE": "enable=no", "SUANPAN_MUTATION": mutation.name}
    command = [COPY / "scripts/check/run-tests.py", TEST_PROGRAM, "--jobs", "1", "--filter", mutation.tests]
    result = subprocess.run(command, cwd=COPY, env=environment, capture_output=True, text=True, errors="replace")
    if result.returncode == 0:
        return None
    failed = re.search(r"^FAILED: (.*)", result.stdout, re.MULTILINE)
    if not failed:
        sys.exit(f"The tests of {mutation.name} did not run:\n{result.stderr}")
    return (re.search(r"recorded an issue.*? at (\S+\.swift:\d+)", result.stdout) or failed)[1]


@functools.cache
def violation(worlds, seed, name=None):
    """The invariant that a world violates with this mutation, or without any. None if it violates none."""
    # The backtrace of a trap takes seconds.
    environment = {"SWIFT_BACKTRACE": "enable=no"} | ({"SUANPAN_MUTATION": name} if name else {})
    command = [SIMULATOR, *worlds.split(), "--seed", str(seed)]
    result = subprocess.run(command, env=environment, capture_output=True, text=True, errors="replace", timeout=600)
    found = re.search(r"^VIOLATION (\w+):", result.stderr, re.MULTILINE)
    if not found and result.returncode not in (0, 2):
        sys.exit(f"simulator {worlds} --seed {seed} ended with {result.returncode}:\n{result.stderr}")
    return found[1] if found else None


def violations(mutation):
    """Yields the seed and the invariant of each world that fails with the mutation, and passes without it."""
    for seed in WORLDS:
        invariant = violation(mutation.worlds, seed, mutation.name)
        if not invariant:
            continue
        if violation(mutation.worlds, seed):
            sys.exit(f"simulator {mutation.worlds} --seed {seed} fails without a mutation too: mend that first")
        yield seed, invariant


def first_kill(mutation):
    """Returns whether the mutation has died, and a description."""
    if mutation.target:
        failure = test_failure(mutation)
        return bool(failure), failure or f"SURVIVES its tests in Tests/{mutation.target}Tests"
    others = set()
    for seed, invariant in violations(mutation):
        if invariant in mutation.invariants:
            return True, f"{invariant:<22} {mutation.worlds} --seed {seed}"
        others.add(invariant)
    return False, f"SURVIVES {mutation.worlds}; other violations: {', '.join(sorted(others)) or 'none'}"


def kill_rate(mutation):
    """Like first_kill, for all worlds."""
    if mutation.target:
        kills = sum(bool(test_failure(mutation)) for _ in range(TEST_RUNS))
        return kills > 0, f"dies in {kills} of {TEST_RUNS} runs of its tests"
    counts = collections.Counter(invariant for _, invariant in violations(mutation))
    kills = sum(counts[invariant] for invariant in mutation.invariants)
    return kills > 0, f"dies in {kills} of {len(WORLDS)} worlds of {mutation.worlds}: {dict(counts)}"


def test_all(mutations, test, workers):
    def timed(mutation):
        start = time.monotonic()
        return mutation.name, *test(mutation), time.monotonic() - start

    times = collections.Counter()
    survivors = []
    with concurrent.futures.ThreadPoolExecutor(workers) as pool:
        for name, has_died, text, seconds in pool.map(timed, mutations):
            print(f"{name:<28} {seconds:5.1f} s  {text}", flush=True)
            times[name] = seconds
            if not has_died:
                survivors.append(name)
    print("Longest: " + ", ".join(f"{name} {seconds:.1f} s" for name, seconds in times.most_common(5)))
    print(f"{len(mutations) - len(survivors)} of {len(mutations)} mutations died.")
    if survivors:
        sys.exit("Survivors: " + ", ".join(survivors))


def main():
    if sys.argv[1:2] == ["upgrades"]:
        if not re.fullmatch(r"[1-9]", "".join(sys.argv[2:3])):
            sys.exit("name the cluster version to upgrade from, as in: mutations.py upgrades 1 --count 300")
        build(read_all())
        os.execve(SIMULATOR, [SIMULATOR, *sys.argv[3:]], os.environ | {"SUANPAN_UPGRADES": sys.argv[2]})
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("command", choices=["check", "run", "rates", "upgrades"])
    parser.add_argument("names", nargs="*", default=[], metavar="NAME", help="default: all mutations")
    parser.add_argument("--workers", type=int, default=len(os.sched_getaffinity(0)), help="default: one for each core")
    arguments = parser.parse_intermixed_args()
    mutations = read_all()
    if unknown := set(arguments.names) - {one.name for one in mutations}:
        parser.error(f"Tests/Mutations has no {', '.join(sorted(unknown))}")
    if arguments.command == "check":
        return
    chosen = [one for one in mutations if not arguments.names or one.name in arguments.names]
    if any(one.worlds for one in chosen):
        build(mutations)
    if tested := [one for one in chosen if one.target]:
        build_tests(mutations, tested)
    test_all(chosen, first_kill if arguments.command == "run" else kill_rate, arguments.workers)


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)

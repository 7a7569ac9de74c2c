#!/usr/bin/env python3
"""The test of power-cut.sh, which gives it namespaces of its own.

Each of three nodes has a disk, and a fourth one has the workspace, with the gateway's store and the central bank. So no
process's sync can save another node's writes. The disks are loop devices on files in one more file system, `cache`:

    node ──write──▶ ext4 or XFS ──▶ loop device ──▶ page cache of `cache` ──flush──▶ cache.img

That page cache is the disks' write cache. To cut the power, power-cut.c shuts `cache` down, and so all four disks lose
at once what they were not told to flush. The payers' records are on no such disk.
"""

import contextlib
import http.client
import itertools
import json
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import sys
import threading
import time

WORK, FILE_SYSTEM, PART = pathlib.Path(sys.argv[1]), sys.argv[2], sys.argv[3]
SUANPAN = os.environ["SUANPAN_BINARY"]
CACHE = WORK / "cache"
CLUSTER = WORK / "workspace" / "cluster"
NODES = {f"node-{number}": CLUSTER / f"node-{number}" / "data" for number in (1, 2, 3)}
DISKS = {"workspace": CLUSTER.parent, **NODES}
JOURNAL = WORK / "journal.jsonl"
PAYER, PAYEE = 3001, 3002
# Only a test that hangs reaches this time, in seconds.
TIMEOUT = 300

os.environ.update(SUANPAN_DIR=str(CLUSTER), XDG_STATE_HOME=str(WORK / "state"))


class Failure(Exception):
    pass


class LostPayments(Failure):
    """The nodes' logs lack decisions that the load has got."""


class LostMessages(Failure):
    """The ledger has payments that the gateway has acknowledged, but their names and texts are gone."""


def run(*command, codes=(0,), env=None):
    result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, env=env)
    if result.returncode not in codes:
        words = " ".join(map(str, command))
        raise Failure(f"'{words}' has ended with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout


def wait_for(what, is_there):
    end = time.monotonic() + TIMEOUT
    while not is_there():
        if time.monotonic() > end:
            raise Failure(f"waited in vain for {what}")
        time.sleep(0.01)


# The disks


def format_disk(image, file_system, size):
    run("truncate", "--size", size, image)
    run(f"mkfs.{file_system}", "-q", image)


def mount(image, folder):
    folder.mkdir(exist_ok=True)
    run("mount", "-o", "loop", image, folder)


def mount_all():
    mount(WORK / "cache.img", CACHE)
    for name, folder in DISKS.items():
        mount(CACHE / name, folder)


def unmount_all():
    # A file system stays busy for a moment after its last process or loop device has gone.
    for folder in [*reversed(DISKS.values()), CACHE]:
        wait_for(f"{folder} to be free", lambda: subprocess.call(["umount", folder], stderr=subprocess.DEVNULL) == 0)


def newest(pattern):
    """The last file of this kind on each node."""
    return [max((file.name for file in folder.glob(pattern)), default="") for folder in NODES.values()]


# The cluster


def create_cluster():
    format_disk(WORK / "cache.img", "ext4", "16G")
    mount(WORK / "cache.img", CACHE)
    for name in DISKS:
        format_disk(CACHE / name, FILE_SYSTEM, "3G")
    mount(CACHE / "workspace", CLUSTER.parent)
    run(SUANPAN, "cluster", "up", "--nodes", "3", "--shards", "2", "--detach")
    run(SUANPAN, "window", "schedule", "2s")
    run(SUANPAN, "cluster", "down")
    for name, folder in NODES.items():
        files = folder.rename(folder.with_name("first"))
        mount(CACHE / name, folder)
        run("cp", "--archive", f"{files}/.", folder)
        shutil.rmtree(files)
    unmount_all()
    mount_all()
    JOURNAL.write_bytes(b"")


def start_cluster():
    """Returns the process ids of the supervisor and of its children."""
    run(SUANPAN, "cluster", "up", "--detach", env={**os.environ, "LD_PRELOAD": str(WORK / "power-cut.so")})
    node = json.loads(run(SUANPAN, "cluster", "status", "--wait", f"{TIMEOUT}s", "--json"))["nodes"][0]["pid"]
    supervisor = run("ps", "-o", "ppid=", str(node)).strip()
    return [int(pid) for pid in [supervisor, *run("pgrep", "--parent", supervisor).split()]]


def kill(processes):
    for pid in processes:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def audit(when):
    """Returns the number of decisions that the loads have got, all of which are in the logs."""
    report = json.loads(run(SUANPAN, "audit", "--journal", JOURNAL, "--json", codes=(0, 1, 2)))
    if report["verdict"] == "invalid" and report["missing"] > 0:
        raise LostPayments(f"{when}, {report['missing']} of {report['acknowledged']} acknowledged payments are lost")
    if report["verdict"] != "valid":
        raise Failure("\n".join([f"{when}, the audit is not valid:", *report["problems"], *report["unchecked"]]))
    return report["acknowledged"]


# The gateway's callers


class Bank:
    """One connection to the gateway."""

    def __init__(self, participant):
        files = CLUSTER / "certificates"
        tls = ssl.create_default_context(cafile=files / "ca.pem")
        tls.load_cert_chain(files / f"participant-{participant}.pem", files / f"participant-{participant}.key")
        port = json.loads((CLUSTER / "cluster.json").read_text())["gateways"][0]["port"]
        self.connection = http.client.HTTPSConnection("localhost", port, context=tls, timeout=TIMEOUT)

    def call(self, method, path, body=None):
        """Repeats the request while the gateway says so. Returns the status and the body."""
        end = time.monotonic() + TIMEOUT
        while True:
            self.connection.request(method, f"/v1/{path}", body and json.dumps(body))
            response = self.connection.getresponse()
            result = response.status, json.load(response)
            if response.status not in (202, 429, 503) or time.monotonic() > end:
                return result
            time.sleep(0.1)

    def demand(self, method, path, body=None):
        status, reply = self.call(method, path, body)
        if status != 200:
            raise Failure(f"{method} {path} has got {status}: {reply}")
        return reply


class Customers:
    """One bank pays another through the gateway, and that one follows its events. Both remember what they were told."""

    def __init__(self):
        self.numbers = itertools.count()
        self.unanswered = set()
        self.acknowledged = {}
        self.credits = {}
        self.cursor = None
        self.threads = []

    def pay(self, bank, id):
        self.unanswered.add(id)
        self.acknowledged[id] = bank.demand("PUT", f"payments/{id}", {
            "amount": "1", "currency": "CNY", "text": f"Invoice {id}",
            "authorisedBy": "creditor", "authorisationTimeout": 30,
            "debtor": {"account": "0012345678", "name": "Li Wei"},
            "creditor": {"participant": PAYEE, "account": "6222 0212 3456 7890", "name": "王芳"},
        })
        self.unanswered.remove(id)

    def read_events(self, bank):
        page = bank.demand("GET", "events?wait=1" + (f"&after={self.cursor}" if self.cursor else ""))
        for event in page["events"]:
            if event["type"] == "credit":
                self.credits[event["payment"]["ledgerId"]] = event["payment"]
        self.cursor = page["next"]

    def start(self):
        """Works until the gateway fails. `check` finds out what has become of the last requests."""

        def repeat(bank, step):
            with contextlib.suppress(OSError, http.client.HTTPException, Failure):
                while True:
                    step(bank)

        def pay_next(bank):
            self.pay(bank, f"{PAYER}-{PAYER}-{day}-order-{next(self.numbers)}")

        day = Bank(PAYER).demand("GET", "caller")["day"]
        jobs = [(Bank(PAYER), pay_next) for _ in range(4)] + [(Bank(PAYEE), self.read_events)]
        self.threads = [threading.Thread(target=repeat, args=job, daemon=True) for job in jobs]
        for thread in self.threads:
            thread.start()

    def check(self):
        payer, payee = Bank(PAYER), Bank(PAYEE)
        # This comes before any retry, which would bring a lost message back.
        without_message = 0
        for id, told in self.acknowledged.items():
            found = payer.demand("GET", f"payments/{id}")
            is_decided_alike = all(found.get(key) == told.get(key) for key in ("outcome", "time", "window", "amount"))
            if is_decided_alike and found.get("messageMissing"):
                without_message += 1
            elif found != told or found.get("text") != f"Invoice {id}":
                raise Failure(f"the gateway has acknowledged {told}, and now says {found}")
        if without_message:
            raise LostMessages(f"{without_message} of {len(self.acknowledged)} acknowledged messages are lost")
        for id in sorted(self.unanswered):
            self.pay(payer, id)
        paid = {one["ledgerId"]: one["text"] for one in self.acknowledged.values() if one["status"] == "accepted"}

        def has_all_credits():
            self.read_events(payee)
            return paid.keys() <= self.credits.keys()

        wait_for("the payee's credits, after its cursor from before the cut", has_all_credits)
        if wrong := [one for id, one in self.credits.items() if id not in paid or one.get("text") != paid[id]]:
            raise Failure(f"the payee has got credits that differ from the payments, such as {wrong[0]}")


# The cuts


class Trial:
    """A new cluster, and all that it has acknowledged."""

    def __init__(self):
        create_cluster()
        self.processes = start_cluster()
        self.customers = Customers()
        self.acknowledged = 0

    def cut(self, choose_event):
        """Cuts the power under load, and audits the disks as they are then. Returns the event of the cut.

        `choose_event` is called when payments flow, and returns a pattern for power-cut.c.
        """
        journal = WORK / "load.jsonl"
        journal.write_bytes(b"")
        with open(WORK / "load.log", "w") as log:
            load, settlement = [subprocess.Popen([SUANPAN, *words], stdout=log, stderr=log) for words in (
                ["load", "--rate", "10000", "--batch", "64", "--for", "1h", "--journal", journal],
                ["settle", "--follow"],
            )]
        enough = len(self.customers.credits) + 100
        self.customers.start()
        wait_for("payments", lambda: journal.stat().st_size > 0 and len(self.customers.credits) >= enough)

        pattern = choose_event()
        os.symlink(pattern, WORK / "cut-at")
        wait_for(f"the event '{pattern}'", (WORK / "cut").is_symlink)
        kill([*self.processes, settlement.pid])
        event = os.readlink(WORK / "cut")
        load.terminate()
        for process in load, settlement:
            process.wait(TIMEOUT)
        for thread in self.customers.threads:
            thread.join()
        for link in "cut-at", "cut", "skip":
            (WORK / link).unlink(missing_ok=True)
        with open(JOURNAL, "ab") as all_loads:
            all_loads.write(journal.read_bytes())

        unmount_all()
        mount_all()
        before, self.acknowledged = self.acknowledged, audit("before the restart")
        if self.acknowledged == before:
            raise Failure(f"the load has got no decision: see {WORK}/load.log")
        return event

    def restart(self):
        self.processes = start_cluster()
        self.customers.check()
        run(SUANPAN, "settle")
        audit("after the restart")

    def survive(self, title, choose_event, check_disks=lambda: None):
        event = self.cut(choose_event)
        check_disks()
        self.restart()
        print(f"{title}\n  cut at {event.replace(f'{CLUSTER}/', '')}\n  nothing lost of {self.acknowledged} payments, "
              f"and {len(self.customers.acknowledged)} through the gateway", flush=True)


def cuts():
    trial = Trial()
    trial.survive("While the gateway stores a message", lambda: "sync */gateway/messages/*-wal")
    trial.survive("While a checkpoint is written", lambda: "sync */checkpoint-*.new")
    trial.survive("When a checkpoint has just got its name", lambda: "rename */checkpoint-*.state")
    trial.survive("When a segment has just got its name", lambda: "rename */segment-*.log")

    def first_write_of_next_segment():
        number = int(max(newest("segment-*.log")).removeprefix("segment-").removesuffix(".log"))
        return f"sync */segment-{number + 1:010}.log"

    trial.survive("At the first write to a new segment", first_write_of_next_segment)
    trial.survive("While a sorted run is written", lambda: "sync */ids-*.new")

    def newest_files():
        return newest("segment-*.log") + newest("checkpoint-00001-*.state") + newest("checkpoint-00002-*.state")

    old = newest_files()

    def all_are_new():
        return all(now > before for now, before in zip(newest_files(), old))

    def write_after_new_files():
        wait_for("a new segment and new checkpoints on every node", all_are_new)
        enough = len(trial.customers.acknowledged) + 100
        wait_for("further payments", lambda: len(trial.customers.acknowledged) >= enough)
        return "sync */segment-*.log"

    def require_new_files():
        if not all_are_new():
            raise Failure(f"the cut has taken a new segment or checkpoint away. The newest are {newest_files()}")

    trial.survive("After a new segment and new checkpoints on every node", write_after_new_files, require_new_files)


def control(title, skipped, loss):
    """Takes some syncs away. The checks of `cuts` must then find this loss; any other failure fails the control."""
    trial = Trial()
    os.symlink(skipped, WORK / "skip")
    try:
        trial.survive(title, lambda: skipped)
    except loss as error:
        print(f"{title}\n  as it must be: {error}", flush=True)
    else:
        raise Failure("nothing was lost without syncs, so these power cuts prove nothing")
    run(SUANPAN, "cluster", "down")
    unmount_all()
    (WORK / "cache.img").unlink()


def controls():
    control("Without the nodes' syncs", "sync */node-?/data/*", LostPayments)
    control("Without the syncs of the gateway's messages", "sync */gateway/messages/*", LostMessages)


try:
    {"cuts": cuts, "controls": controls}[PART]()
except Failure as failure:
    sys.exit(f"FAILED: {failure}\nThe disks are files in the file system {WORK}/cache.img.")

"""The rows of the client library in the load and the simulated banks, and of the tools for chaos tests."""

import json
import time
from functools import cached_property

from .cluster import Cluster, accepted
from .processes import cpu_seconds, peak_bytes
from .stage import Sample, Stage, expect, row


class Tools(Stage):
    @row("read a scenario", "faults")
    def scenario(self) -> Sample:
        count, draw = 100 * self.scale, self.random("faults")
        kinds = "kill", "pause", "partition", "power-off"
        faults = (
            f"  - {{at: {5 + 3 * n}s, {draw.choice(kinds)}: {draw.randint(1, 6)}, for: 2s}}" for n in range(count)
        )
        file = self.write("long.yaml", "version: 1\nname: long\ncluster: {nodes: 6}\nload: {rate: 20}\nfaults:", faults)
        sample = self.command(count, f"chaos run {file} --dry-run")
        expect(self.text.count("at: "), count)
        return sample

    @row("chaos run", "paid")
    def chaos(self) -> Sample:
        load = f"load: {{rate: {500 * self.scale}, for: 4s, steady: 2s, seed: {self.settings.seed}}}"
        file = self.write("calm.yaml", "version: 1\nname: calm\ncluster: {nodes: 3, shards: 2}", [load])
        # 3 means that this machine was too slow for the load.
        return self.command(2000 * self.scale, f"chaos run {file} --unlimited --out run", codes=(0, 3))

    @row("chaos report", "paid", job=1)
    def report(self) -> Sample:
        self.after(Tools.chaos)
        return self.command(2000 * self.scale, "chaos report run --out report.html", codes=(0, 3))


class Banks(Cluster):
    """Simulated banks that respond at once."""

    INSTITUTION = 16
    callers = (INSTITUTION,)

    @cached_property
    def pid(self) -> int:
        self.up()
        self.suanpan(f"gateway add {self.INSTITUTION}")
        banks = self.background("simulate bank --latency 0", "banks")
        self.wait(lambda: "authorise payments now" in self.said("banks"))
        return banks.pid

    @row("banks authorise", "paid", "library")
    def authorise(self) -> Sample:
        load = f"load --rate 10000 --for {500 * self.scale}ms --mix clearing --seed {self.settings.seed}"
        return self.server(5000 * self.scale, self.pid, lambda: self.suanpan(load, (0, 3)))

    @row("sign an agreement", "signed", "HTTPS")
    def sign(self) -> Sample:
        def sign(number: int) -> int:
            line = f"PUT /v1/agreements/17-{self.INSTITUTION}-{self.messages['DAY']}-music-{number}?wait=30"
            parties = {"debtor": {"account": str(1000 + number)}, "creditor": {"participant": self.INSTITUTION}}
            return accepted(self.call(line, {"currency": "CNY", **parties}, self.INSTITUTION))

        _ = self.pid
        return self.https(20 * self.scale, lambda: sum(map(sign, range(20 * self.scale))))

    @row("agreement show", "lines")
    def agreements(self) -> Sample:
        self.after(Banks.sign)
        sample = self.command(20 * self.scale, f"agreement show --as {self.INSTITUTION} --json")
        expect(len(json.loads(self.text)), sample.size)
        return sample


class LeftRunning(Cluster):
    """Processes under 20 TPS. An early interval stands for 1x, and one at least ten times as late for 10x."""

    flags = "--nodes 1 --shards 2 --no-authorisation"
    INTERVAL = 10
    born = 0.0

    @cached_property
    def pids(self) -> dict[str, int]:
        self.up()
        banks = self.background("simulate bank", "banks")
        load = self.background(f"load --rate 20 --for 24h --mix clearing --seed {self.settings.seed}", "load")
        self.born = time.monotonic()
        time.sleep(5)
        return {"banks": banks.pid, "load": load.pid, "gateway": self.status["gateways"][0]["pid"]}

    @cached_property
    def interval(self) -> dict[str, Sample]:
        before, nodes = {pid: cpu_seconds([pid]) for pid in self.pids.values()}, cpu_seconds(self.node_pids)
        time.sleep(self.INTERVAL)
        age, nodes = round(time.monotonic() - self.born), cpu_seconds(self.node_pids) - nodes
        return {
            name: Sample(age, cpu_seconds([pid]) - before[pid], peak_bytes(pid), nodes)
            for name, pid in self.pids.items()
        }

    def begin_late_interval(self) -> None:
        if "interval" in vars(self):
            time.sleep(max(0, self.born + 10 * self.interval["banks"].size - self.INTERVAL - time.monotonic()))
            del self.interval
        self.samples.clear()

    @row("banks, left running", "s old", "library", job=1)
    def banks(self) -> Sample:
        return self.interval["banks"]

    @row("load, left running", "s old", "library", job=1)
    def load(self) -> Sample:
        return self.interval["load"]

    @row("gateway, left idle", "s old", "HTTPS", job=1)
    def gateway(self) -> Sample:
        return self.interval["gateway"]

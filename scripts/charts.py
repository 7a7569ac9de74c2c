#!/usr/bin/env python3
"""Draws the charts of docs/concepts/performance.md.

Served load and latency against the offered load. It measures them first, which takes five minutes:

    scripts/charts.py overload .build/release/suanpan > docs/images/overload.svg

Memory, CPU time and restart time against the payments stored:

    suanpan bench --case old-payments --payments 50000000 --node-program OLD --json > before.json
    suanpan bench --case billion --json > after.json
    scripts/charts.py storage before.json after.json > docs/images/storage.svg
"""
import json
import math
import subprocess
import sys
import tempfile

PANEL, LEFT, WIDTH, TOP, HEIGHT = 300, 40, 235, 40, 170
# These colours can be read on a white and on a dark page, so the image needs no background.
GREY, COLOURS = "#7d8590", ["#d9680f", "#2b8fd6"]


def ticks(highest):
    """Round numbers from 0 on. The last one is not below the highest value."""
    unit = 10 ** math.floor(math.log10(highest / 5))
    step = next(unit * factor for factor in (1, 2, 5, 10) if unit * factor * 5 >= highest)
    return [step * number for number in range(math.ceil(highest / step) + 1)]


def text(x, y, words, anchor="middle", more=""):
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}"{more}>{words}</text>'


def panel(left, title, caption, curves):
    across, up = (ticks(max(point[axis] for curve in curves.values() for point in curve)) for axis in (0, 1))

    def place(position, value):
        return left + WIDTH * position / across[-1], TOP + HEIGHT * (1 - value / up[-1])

    yield text(left, TOP - 20, title, "start", ' font-size="14" font-weight="600"')
    yield text(left + WIDTH / 2, TOP + HEIGHT + 38, caption)
    for tick in across:
        yield text(place(tick, 0)[0], TOP + HEIGHT + 18, f"{tick:,g}")
    for tick in up:
        y = place(0, tick)[1]
        yield f'<path d="M{left} {y:.1f}h{WIDTH}" stroke="{GREY}" stroke-opacity=".3"/>'
        yield text(left - 8, y + 4, f"{tick:g}", "end")
    for (name, curve), colour in zip(curves.items(), COLOURS):
        points = [place(*point) for point in curve]
        line = " ".join(f"{x:.1f},{y:.1f}" for x, y in points)
        yield f'<polyline points="{line}" fill="none" stroke="{colour}" stroke-width="2"/>'
        yield from (f'<circle cx="{x:.1f}" cy="{y:.1f}" r="2.5" fill="{colour}"/>' for x, y in points)
        x, y = points[-1][0], min(y for _, y in points[-3:])
        anchor, shift = ("start", 6) if x < left + WIDTH / 2 else ("end", 0)
        yield text(x + shift, y - 8, name, anchor, f' fill="{colour}" font-weight="600"')


def draw(title, caption, panels):
    """`panels` has the curves of each title, and these have the points of each name."""
    print(f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {PANEL * len(panels)} {TOP + HEIGHT + 50}" role="img"')
    print(f'  font-family="system-ui, sans-serif" font-size="12" fill="{GREY}">')
    print(f"<title>{title}</title>")
    for number, (name, curves) in enumerate(panels.items()):
        print("\n".join(panel(number * PANEL + LEFT, name, caption, curves)))
    print("</svg>")


def storage(*paths):
    results = dict(zip(["before", "after"], (json.load(open(path))["storage"][0]["points"] for path in paths)))

    def curves(key, unit=1):
        return {name: [(one["payments"] / 1e6, one[key] / unit) for one in points] for name, points in results.items()}

    draw("The costs of one node against the payments that it stores", "payments stored, millions", {
        "Memory, GB": curves("residentBytes", 1e9),
        "CPU time a payment, µs": curves("cpuMicros"),
        "Restart after kill -9, s": curves("restartSeconds")})


def measure(program, rate):
    """The result of a load of authorised payments at this rate."""
    load = {"rate": rate, "overload": True, "connections": 16, "authorise": "always", "warmUp": "3s", "for": "10s"}
    case = {"version": 1, "name": "curve", "cluster": {"nodes": 3, "shards": 6}, "load": load, "banks": "instant"}
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        print(json.dumps(case), file=file, flush=True)
        bench = subprocess.run([program, "bench", "--case", file.name, "--json"], stdout=subprocess.PIPE)
    # 3 = inconclusive, because the generator was the bottleneck. The chart shows what it has sent.
    if bench.returncode not in (0, 3):
        sys.exit(f"the benchmark has failed at the rate {rate}")
    result = json.loads(bench.stdout)["runs"][0]["load"]
    print(rate, result["availability"], result["p50Ms"], result["p99Ms"], file=sys.stderr)
    return result


def overload(program):
    capacity = measure(program, "max")["acceptedPerSecond"]
    results = {share: measure(program, round(share * capacity)) for share in (0.2, 0.5, 0.7, 1, 1.5, 2, 3)}

    def rates(key):
        return [(share, result[key] / result["seconds"] / capacity) for share, result in results.items()]

    def times(key):
        return [(share, result[key]) for share, result in results.items()]

    draw("Served load and latency against the offered load", f"offered load in C; C = {capacity:,.0f} TPS", {
        "Load in C": {"handed to the client": rates("sent"), "served": rates("acceptedInTime")},
        "Latency of the served, ms": {"p99": times("p99Ms"), "p50": times("p50Ms")}})


match sys.argv[1:]:
    case ["storage", before, after]:
        storage(before, after)
    case ["overload", program]:
        overload(program)
    case _:
        sys.exit(__doc__)

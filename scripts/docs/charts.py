#!/usr/bin/env python3
"""Draws the charts of the README and of the performance page.

Throughput and latency while a city loses power and returns:

    suanpan chaos run cluster/scenarios/demo/2-midnight.yaml --out city
    scripts/docs/charts.py city city/run.json > docs/images/city-failure.svg

Served load and latency against the offered load. It measures them first, which takes five minutes:

    scripts/docs/charts.py overload .build/release/suanpan > docs/images/overload.svg
"""
import json
import math
import subprocess
import sys
import tempfile

PANEL, LEFT, WIDTH, TOP, HEIGHT = 300, 40, 235, 40, 170
# These colours can be read on a white and on a dark page, so the image needs no background.
GREY, COLOURS = "#7d8590", ["#d9680f", "#2b8fd6"]
# The time axis of a run: where it begins, and its width.
TIME_LEFT, TIME_WIDTH = 60, 820


def ticks(highest, steps=5):
    """Round numbers from 0 on. The last one is not below the highest value."""
    unit = 10 ** math.floor(math.log10(highest / steps))
    step = next(unit * factor for factor in (1, 2, 5, 10) if unit * factor * steps >= highest)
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


def image(title, width, height, elements, font_size=12):
    print(f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" role="img"')
    print(f'  font-family="system-ui, sans-serif" font-size="{font_size}" fill="{GREY}">')
    print(f"<title>{title}</title>", *elements, "</svg>", sep="\n")


def draw(title, caption, panels):
    """`panels` has the curves of each title, and these have the points of each name."""
    elements = []
    for number, (name, curves) in enumerate(panels.items()):
        elements += panel(number * PANEL + LEFT, name, caption, curves)
    image(title, PANEL * len(panels), TOP + HEIGHT + 50, elements)


def strip(top, height, title, colour, points):
    """One curve over the time axis. Each point has a position in the image and a value."""
    up = ticks(max(value for _, value in points), steps=3)

    def place(value):
        return top + height * (1 - value / up[-1])

    yield text(0, top - 14, title, "start", f' fill="{colour}" font-weight="600"')
    for tick in up:
        yield f'<path d="M{TIME_LEFT} {place(tick):.1f}h{TIME_WIDTH}" stroke="{GREY}" stroke-opacity=".3"/>'
        yield text(TIME_LEFT - 8, place(tick) + 4, f"{tick:,g}", "end", ' font-size="12"')
    line = " ".join(f"{x:.1f},{place(value):.1f}" for x, value in points)
    corners = f"{points[-1][0]:.1f},{place(0)} {points[0][0]:.1f},{place(0)}"
    yield f'<polygon points="{line} {corners}" fill="{colour}" fill-opacity=".15"/>'
    yield f'<polyline points="{line}" fill="none" stroke="{colour}" stroke-width="2" stroke-linejoin="round"/>'


def city(path):
    run = json.load(open(path))["runs"][0]
    if [fault["kind"] for fault in run["faults"]] != ["powerOff"]:
        sys.exit(f"{path} is not a run in which one city loses power once")
    fault = run["faults"][0]
    name = next(node["city"] for node in run["nodes"] if node["id"] in fault["nodes"])
    # The intervals after the end of the load have only its last replies.
    tenths = [tenth for tenth in run["tenths"] if tenth["end"] <= run["load"]["seconds"]]
    length = tenths[-1]["end"]
    bottom = 232

    def place(time):
        return TIME_LEFT + TIME_WIDTH * time / length

    # Each point joins two tenths of a second, and has the higher of their latencies.
    rates, latencies = [], []
    for first in range(0, len(tenths) - 1, 2):
        pair = tenths[first:first + 2]
        served = sum(tenth["accepted"] + tenth["rejected"] - tenth["blamed"] for tenth in pair)
        x = place(pair[0]["end"])
        rates.append((x, served / sum(tenth["seconds"] for tenth in pair)))
        # Without a served payment there is no latency.
        if served:
            latencies.append((x, max(tenth["p99Ms"] for tenth in pair)))

    begin, end = place(fault["begin"]), place(fault["end"])
    elements = [f'<path d="M{begin:.1f} 20H{end:.1f}V{bottom}H{begin:.1f}z" fill-opacity=".14"/>']
    for x, words in [(begin, f"{name} loses power"), (end, "Power returns")]:
        elements.append(f'<path d="M{x:.1f} 20V{bottom}" stroke="{GREY}" stroke-dasharray="4 3"/>')
        elements.append(text(x, 14, words, more=' font-weight="600"'))
    elements += strip(48, 96, "Served, TPS", COLOURS[1], rates)
    elements += strip(184, bottom - 184, "Latency p99, ms", COLOURS[0], latencies)
    for second in range(0, int(length) + 1, 5):
        elements.append(text(place(second), bottom + 16, f"{second} s", more=' font-size="12"'))

    availability, audit = run["load"]["availability"], run["audit"]
    offered = availability["served"] + sum(availability["unserved"].values())
    summary = (f"{run['scenario']['load']['rate']:,} TPS offered · {availability['served']:,} of {offered:,} payments "
               f"served · {audit['missing']:,} lost · {audit['duplicated']:,} duplicated")
    elements.append(text(TIME_LEFT + TIME_WIDTH / 2, bottom + 40, summary, more=' font-weight="600"'))
    image(f"{name} loses power and returns", TIME_LEFT + TIME_WIDTH + 20, bottom + 48, elements, font_size=14)


def measure(program, rate):
    """The result of a load of authorised payments at this rate."""
    load = {"rate": rate, "overload": True, "connections": 16, "authorise": "always", "warm-up": "3s", "for": "10s"}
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
    case ["city", run]:
        city(run)
    case ["overload", program]:
        overload(program)
    case _:
        sys.exit(__doc__)

#!/usr/bin/env python3
"""Draws memory, CPU time and restart time against the payments stored, from two results of `suanpan bench --json`.

    suanpan bench --case old-payments --payments 50000000 --node-program OLD --json > before.json
    suanpan bench --case billion --json > after.json
    scripts/storage-chart.py before.json after.json > docs/images/storage.svg
"""
import json
import math
import sys

PANELS = [("Memory, GB", "residentBytes", 1e9), ("CPU time a payment, µs", "cpuMicros", 1),
          ("Restart after kill -9, s", "restartSeconds", 1)]
PANEL, LEFT, WIDTH, TOP, HEIGHT = 300, 40, 235, 40, 170
# These colours can be read on a white and on a dark page, so the image needs no background.
GREY, LINES = "#7d8590", [("before", "#d9680f"), ("after", "#2b8fd6")]


def ticks(highest):
    """Round numbers from 0 on. The last one is not below the highest value."""
    unit = 10 ** math.floor(math.log10(highest / 5))
    step = next(unit * factor for factor in (1, 2, 5, 10) if unit * factor * 5 >= highest)
    return [step * number for number in range(math.ceil(highest / step) + 1)]


def text(x, y, words, anchor="middle", more=""):
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}"{more}>{words}</text>'


def panel(left, title, curves):
    across, up = (ticks(max(point[axis] for curve in curves for point in curve)) for axis in (0, 1))

    def place(millions, value):
        return left + WIDTH * millions / across[-1], TOP + HEIGHT * (1 - value / up[-1])

    yield text(left, TOP - 20, title, "start", ' font-size="14" font-weight="600"')
    yield text(left + WIDTH / 2, TOP + HEIGHT + 38, "payments stored, millions")
    for tick in across:
        yield text(place(tick, 0)[0], TOP + HEIGHT + 18, f"{tick:,g}")
    for tick in up:
        y = place(0, tick)[1]
        yield f'<path d="M{left} {y:.1f}h{WIDTH}" stroke="{GREY}" stroke-opacity=".3"/>'
        yield text(left - 8, y + 4, f"{tick:g}", "end")
    for curve, (name, colour) in zip(curves, LINES):
        points = [place(*point) for point in curve]
        line = " ".join(f"{x:.1f},{y:.1f}" for x, y in points)
        yield f'<polyline points="{line}" fill="none" stroke="{colour}" stroke-width="2"/>'
        yield from (f'<circle cx="{x:.1f}" cy="{y:.1f}" r="2.5" fill="{colour}"/>' for x, y in points)
        x, y = points[-1][0], min(y for _, y in points[-3:])
        anchor, shift = ("start", 6) if x < left + WIDTH / 2 else ("end", 0)
        yield text(x + shift, y - 8, name, anchor, f' fill="{colour}" font-weight="600"')


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    results = [json.load(open(path))["storage"][0]["points"] for path in sys.argv[1:]]
    print(f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {PANEL * len(PANELS)} {TOP + HEIGHT + 50}" role="img"')
    print(f'  font-family="system-ui, sans-serif" font-size="12" fill="{GREY}">')
    print("<title>The costs of one node against the payments that it stores</title>")
    for number, (title, key, unit) in enumerate(PANELS):
        curves = [[(point["payments"] / 1e6, point[key] / unit) for point in points] for points in results]
        print("\n".join(panel(number * PANEL + LEFT, title, curves)))
    print("</svg>")


main()

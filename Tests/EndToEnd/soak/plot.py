#!/usr/bin/env python3
"""Draws the samples of a soak as SVG: plot.py <SAMPLES >FILE."""

import collections
import itertools
import json
import math
import sys

WIDTH, LEFT, RIGHT = 780, 56, 590
TOP, PANEL_HEIGHT, PANEL_PITCH = 126, 100, 160
COLORS = ["#2f81f7", "#d97706", "#2da44e", "#a371f7", "#e5534b", "#12a5b0", "#8c959f"]
CLIENTS = {
    "swift": "Swift",
    "threads": "Python, threads",
    "asyncio": "Python, asyncio",
    "golang": "Go",
    "typescript": "TypeScript",
    "run": "leasehold run",
    "bulk": "Swift, 10,000 leases",
}
NODES = {"node 1": "node 1, never restarted", "node 2": "node 2", "node 3": "node 3"}
STYLE = """<style>
    svg { --paper: #fff; --ink: #1f2328; --line: #59636e }
    @media (prefers-color-scheme: dark) { svg { --paper: #161b22; --ink: #f0f6fc; --line: #9ea7b3 } }
    text { font: 12px system-ui, sans-serif; fill: var(--line) }
    text.name { font-weight: 600; font-size: 15px; fill: var(--ink) }
    path { fill: none; stroke-width: 1.5; stroke-linejoin: round; stroke-linecap: round }
    path.grid { stroke: var(--line); stroke-width: 1; opacity: 0.25 }
    path.dots { stroke-width: 4 }
    rect { fill: var(--paper) }
    rect.warm-up { fill: var(--line); opacity: 0.12 }
  </style>"""


def text(x, y, content, style="", anchor="start"):
    return f'<text x="{x:.0f}" y="{y:.0f}" class="{style}" text-anchor="{anchor}">{content}</text>'


def tick_step(highest, count):
    """The smallest round step with which `count` steps reach a value."""
    return next(step for power in range(9) for digit in (1, 2, 5) if (step := digit * 10**power) * count >= highest)


def peaks(points):
    """The highest point of each minute."""
    return [max(group, key=lambda point: point[1]) for _, group in itertools.groupby(points, key=lambda point: point[0] // 60)]


class Plot:
    def __init__(self, lines):
        self.rows = collections.defaultdict(list)
        for row in map(json.loads, lines):
            self.rows[row["kind"]].append(row)
        if not self.rows["end"]:
            sys.exit("the samples have no end: wait for the soak, or repeat it")
        self.end = self.rows["end"][0]

    def x(self, seconds):
        return round(LEFT + (RIGHT - LEFT) * max(seconds, 0) / self.end["time"], 1)

    def series(self, resource, labels):
        return {label: [(row["time"], row[resource][key]) for row in self.rows["sample"]] for key, label in labels.items()}

    def panel(self, top, title, series, style=""):
        bottom, highest = top + PANEL_HEIGHT, max(value for points in series.values() for _, value in points)
        step = tick_step(highest, 4)
        limit = step * math.ceil(highest / step)
        yield text(LEFT, top - 12, title, "name")
        warm_up = self.x(self.rows["start"][0]["warm_up"]) - LEFT
        yield f'<rect x="{LEFT}" y="{top}" width="{warm_up:.0f}" height="{PANEL_HEIGHT}" class="warm-up"/>'
        for value in range(0, limit + 1, step):
            y = bottom - PANEL_HEIGHT * value // limit
            yield f'<path d="M{LEFT} {y}H{RIGHT}" class="grid"/>' + text(LEFT - 8, y + 4, value, anchor="end")
        minutes = int(self.end["time"] / 60)
        for minute in range(0, minutes + 1, tick_step(minutes, 9)):
            yield text(self.x(minute * 60), bottom + 16, f"{minute} min", anchor="middle")
        for number, (label, points) in enumerate(series.items()):
            positions = [f"{self.x(time):g} {bottom - PANEL_HEIGHT * value / limit:.1f}" for time, value in points]
            path = "".join(f"M{position}h0" for position in positions) if style == "dots" else "M" + " ".join(positions)
            y = top + 4 + 15 * number
            yield f'<path d="{path}M{RIGHT + 16} {y}h12" stroke="{COLORS[number]}" class="{style}"/>'
            yield text(RIGHT + 36, y + 4, label)

    def elements(self):
        handovers = {
            label: [(row["time"], row["seconds"]) for row in self.rows["handover"] if row["is_victim"] == is_victim]
            for label, is_victim in (("after a release", False), ("after a holder's fault", True))
        }
        disks = {label: peaks(points) for label, points in self.series("disk", NODES).items()}
        panels = [
            ("Time until the next holder of the lock, seconds", handovers, "dots"),
            ("Memory of the nodes, MiB", self.series("memory", NODES)),
            ("Data directories, peak of each minute, MiB", disks),
            ("File descriptors of the nodes", self.series("descriptors", {"all nodes": "all three together"})),
            ("Memory of the clients, MiB", self.series("memory", CLIENTS)),
            ("File descriptors of the clients", self.series("descriptors", CLIENTS)),
        ]
        height = TOP + PANEL_PITCH * len(panels) - 26
        verdict = "failed" if self.end["failures"] else "all checks passed"
        title = f"A soak of {self.end['time'] // 60:.0f} minutes with {len(self.rows['fault'])} faults: {verdict}"
        size = f'width="{WIDTH}" height="{height}"'
        yield f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" {size} role="img">'
        yield from (f"<title>{title}</title>", STYLE, f'<rect {size} rx="6"/>', text(LEFT, 28, title, "name"))
        yield text(LEFT, 46, f"Seed {self.rows['start'][0]['seed']}. The warm-up is shaded.")
        for number, target in enumerate(("node", "client")):
            y, faults = 60 + 15 * number, self.rows["fault"]
            marks = (f"M{self.x(row['time'])} {y}v9" for row in faults if (row["target"] in CLIENTS) == (target == "client"))
            yield f'<path d="{"".join(marks)}" stroke="{COLORS[number]}"/>' + text(RIGHT + 16, y + 9, f"faults of a {target}")
        for number, panel in enumerate(panels):
            yield from self.panel(TOP + PANEL_PITCH * number, *panel)

    def svg(self):
        return "\n  ".join(self.elements()) + "\n</svg>"


if __name__ == "__main__":
    print(Plot(sys.stdin).svg())

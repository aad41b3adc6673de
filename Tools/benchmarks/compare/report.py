"""Turns the rates into a table and a chart. Each figure is the median of the rounds."""

import statistics
import textwrap

#: The kinds of rows.
LEASEHOLD, BEFORE, REPLICATED, SINGLE = "leasehold", "before", "replicated", "single"
HEADINGS = {
    LEASEHOLD: "Leasehold, three nodes",
    BEFORE: "The earlier build",
    REPLICATED: "Others, three nodes",
    SINGLE: "Others, one node",
}
WORKLOADS = {"acquire": "Acquire", "cycle": "Acquire and release"}


def median(row, workload, key):
    return statistics.median(row[workload][key])


def ratios(row, other, workload):
    """Divides the rates of the same round, which has had the same conditions."""
    return [a / b for a, b in zip(rates(row, workload), rates(other, workload))]


def ratio(row, other, workload):
    return statistics.median(ratios(row, other, workload))


def rates(row, workload):
    return row[workload]["per_second"]


def format_range(values, show):
    """Returns the range in brackets, or nothing if all rounds are printed alike."""
    low, high = show(min(values)), show(max(values))
    return f" ({low} to {high})" if low != high else ""


def format_rate(rate):
    return f"{float(f'{rate:.3g}'):,.0f}"


def format_ratio(value):
    return f"{value:.{0 if value >= 10 else 1 if value >= 2 else 2}f}"


def table(rows):
    lines = ["| System | Acquires/s | Ratio | Servers, µs | Load, µs | Pairs/s | Ratio | Servers, µs | Load, µs |"]
    lines.append("|---|" + "--:|" * 8)
    for row in rows:
        cells = [row["name"]]
        for workload in WORKLOADS:
            for values, show in (rates(row, workload), format_rate), (ratios(rows[0], row, workload), format_ratio):
                cells.append(show(statistics.median(values)) + format_range(values, show))
            cells += [f"{median(row, workload, key):,.0f}" for key in ("server_us", "load_us")]
        lines.append(f"| {' | '.join(cells)} |")
    return "\n".join(lines)


def findings(rows):
    by_name = {row["name"]: row for row in rows}
    for workload, title in WORKLOADS.items():
        faster = [row["name"] for row in rows if row["kind"] in (REPLICATED, SINGLE) and ratio(rows[0], row, workload) < 1]
        verdict = f"Leasehold is slower than {' and '.join(faster)}" if faster else "no other system is faster than Leasehold"
        yield f"- {title}: {verdict}."
    for row in rows:
        if row["kind"] == BEFORE:
            present = by_name[row["name"].replace("Before", "Leasehold")]
            gains = " and ".join(format_ratio(ratio(present, row, workload)) for workload in WORKLOADS)
            yield f"- {present['name']}: {gains} times the rates of the earlier build."


def summary(measurement):
    """Returns the table and what follows from it, as Markdown."""
    rows = measurement["figures"]["rows"]
    legend = (
        "*Ratio* divides the first row's rate by this row's, in each round: above 1, Leasehold is faster. *Servers* is the "
        "CPU time of all server processes for one acquire or pair, and *Load* is that of the load generator."
    )
    items = "\n".join(textwrap.fill(item, 140, subsequent_indent="  ") for item in findings(rows))
    return "\n\n".join([table(rows), textwrap.fill(legend, 140), items])


STYLE = """\
    svg { --paper: #fff; --ink: #1f2328; --line: #59636e; --own: #0969da; --other: #afb8c1 }
    @media (prefers-color-scheme: dark) {
      svg { --paper: #161b22; --ink: #f0f6fc; --line: #9ea7b3; --own: #4493f8; --other: #59636e }
    }
    text { font: 14px system-ui, sans-serif; fill: var(--ink) }
    text.name { font-weight: 600; font-size: 15px }
    text.note { font-size: 13px; fill: var(--line) }
    rect { fill: var(--other) }
    rect.paper { fill: var(--paper) }
    rect.leasehold, rect.best { fill: var(--own) }
    path { stroke: var(--ink) }"""
WIDTH, MARGIN, LINE, BAR_WIDTH = 780, 16, 24, 205
PANELS = {"acquire": 220, "cycle": 500}


def chart(measurement):
    """Returns an SVG image with a bar for each row and workload. Both workloads have the same scale."""
    rows = measurement["figures"]["rows"]
    scale = BAR_WIDTH / max(max(rates(row, workload)) for row in rows for workload in WORKLOADS)
    y = 30
    parts = [f'<text x="{x}" y="{y}" class="name">{WORKLOADS[workload]}</text>' for workload, x in PANELS.items()]
    for row, previous in zip(rows, [{}, *rows]):
        if row["kind"] != previous.get("kind"):
            y += LINE + 4
            parts.append(f'<text x="{MARGIN}" y="{y}" class="note">{HEADINGS[row["kind"]]}</text>')
        y += LINE
        parts.append(f'<text x="{MARGIN}" y="{y}">{row["name"]}</text>')
        for workload, x in PANELS.items():
            parts += bar(x, y, rates(row, workload), scale, format_rate(median(row, workload, "per_second")), row["kind"])
    clients = measurement["settings"]["clients"]
    note = f"Operations per second with {clients} clients. A bar is the median of the rounds, and a line is their range."
    return image("Rates of Leasehold and other lock services", parts, y, note)


def bar(x, y, values, scale, text, style):
    """Returns a bar for the median, a line for the range, and the figure."""
    middle, low, high = statistics.median(values), x + min(values) * scale, x + max(values) * scale
    return [
        f'<rect x="{x}" y="{y - 13}" width="{max(middle * scale, 2):.1f}" height="16" class="{style}"/>',
        f'<path d="M{low:.1f} {y - 5}H{high:.1f}"/>',
        f'<text x="{high + 6:.1f}" y="{y}">{text}</text>',
    ]


def image(title, parts, y, note):
    """Returns an SVG image of parts that end at `y`, with a note below them."""
    y += LINE + 8
    parts = [*parts, f'<text x="{MARGIN}" y="{y}" class="note">{note}</text>']
    height = y + MARGIN
    head = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" height="{height}" role="img">',
        f"<title>{title}</title>",
        f"<style>\n{STYLE}\n  </style>",
        f'<rect width="{WIDTH}" height="{height}" rx="6" class="paper"/>',
    ]
    return "\n  ".join(head + parts) + "\n</svg>\n"

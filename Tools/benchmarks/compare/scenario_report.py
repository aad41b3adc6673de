"""Turns the figures of the scenarios and the outages into tables and charts."""

import collections
import statistics

import report

#: Seconds after which a scenario stops waiting for a leader or a client.
MAX_GAP = 20
SYSTEMS = ("Leasehold", "Before", "etcd", "ZooKeeper")


def format_time(seconds):
    rounded = float(f"{seconds:.2g}")
    return f"{rounded:g} s" if rounded >= 1 else f"{rounded * 1000:g} ms"


def format_gap(seconds):
    return f"over {MAX_GAP} s" if seconds >= MAX_GAP else format_time(seconds)


def format_bytes(count):
    return f"{count / 1e6:,.0f} MB"


def format_factor(factor):
    return f"{factor:,.{0 if factor >= 10 else 1}f}×"


format_count = "{:.2g}".format

#: By heading: the key, the label and the format of each row. Less is better, except in rows with `format_rate`.
ROWS = {
    "The leader is killed": [
        ("killed_election", "Election", format_gap),
        ("killed_worst", "Gap of the worst client", format_gap),
        ("control_gap", "Control: gap without a fault", format_gap),
    ],
    "The leader is frozen": [
        ("frozen_election", "Election", format_gap),
        ("frozen_surviving", "Gap at the surviving nodes", format_gap),
        ("frozen_worst", "Gap of the worst client", format_gap),
    ],
    **{
        f"{node} is unplugged{variant}: gap of the worst client": [
            (f"unplugged_{role}_{kind}{suffix}", label, format_gap)
            for kind, label in {"go": "Go library", "swift": "Swift library", "run": "Release by leasehold run"}.items()
        ]
        for suffix, variant in {"": "", "_tls": ", once with TLS"}.items()
        for role, node in {"leader": "The leader", "follower": "A follower"}.items()
    },
    "From a release to the next holder, in zones": [
        ("hand_over", "Hold 50 ms, TTL 15 s", format_time),
        ("hand_over_long", "The same with a TTL of 60 s", format_time),
        ("hand_over_busy", "No hold, TTL 15 s", format_time),
    ],
    "From a holder's crash to the next holder": [
        ("holder_library", "Library", format_time),
        ("holder_command", "Command line", format_time),
    ],
    "All syncs take 600 ms, for {slow_seconds:g} s": [
        ("slow_lost", "Leases lost, of ten", format_count),
        ("slow_elections", "Elections", format_count),
        ("slow_gap", "Gap of the worst client", format_gap),
        ("slow_killed_election", "Killed leader: election", format_gap),
        ("slow_killed_lost", "Killed leader: leases lost", format_count),
    ],
    "One node syncs slowly: median acquire, relative to normal": [
        ("follower_20ms", "A follower, 20 ms", format_factor),
        ("leader_20ms", "The leader, 20 ms", format_factor),
    ],
    "Slowest acquire with {leases:,} leases": [
        ("catch_up", "While a follower catches up", format_time),
        ("restart", "While a follower restarts", format_time),
        ("backup", "During a backup", format_time),
        ("catch_up_control", "Control: without these", format_time),
    ],
    "Durations and memory with {leases:,} leases": [
        ("catch_up_duration", "A follower catches up", format_time),
        ("restart_duration", "A follower restarts", format_time),
        ("backup_duration", "A backup", format_time),
        ("memory", "Memory of the leader", format_bytes),
    ],
    "Starts": [
        ("follower_start", "A killed follower, to ready", format_time),
        ("cluster_start", "All nodes, to the first write", format_time),
        ("new_cluster", "New cluster, to the first write", format_time),
    ],
    "Idle, with one lease held": [("idle_syncs", "Syncs a second on each node", format_count)],
    "1,000 holders with TLS": [
        ("fleet_lease", "CPU time per lease and second", format_time),
        ("fleet_start", "All start at once, until all hold", format_time),
    ],
    "A Kubernetes renewal during another tenant's flood": [
        ("flood_median", "Median", format_time),
        ("flood_slowest", "Slowest", format_time),
    ],
    "Library with TLS (ZooKeeper without TLS)": [
        ("tls_rate", "Acquires/s of {clients} clients", report.format_rate),
        ("tls_acquire", "Median acquire of one client", format_time),
    ],
    "Median acquire of one client, without TLS": [
        ("acquire", "Library", format_time),
        ("native", "Native protocol", format_time),
        ("native_to_floor", "Native, relative to the floor", format_factor),
    ],
}


#: `rounds` and `lost` are by system. Only outages have `lost`.
Row = collections.namedtuple("Row", "label show rounds lost", defaults=[{}])


def scenario_sections(measurements, scenarios):
    """Returns the measured rows by heading. `scenarios` is `ROWS` or a part of it."""
    sections = {}
    for heading, rows in scenarios.items():
        for key, label, show in rows:
            for measurement in measurements:
                if rounds := measurement["figures"].get(key):
                    row = Row(label.format(**measurement["settings"]), show, rounds)
                    sections.setdefault(heading.format(**measurement["settings"]), []).append(row)
    return sections


def outage_sections(measurements, outages):
    """Returns the rows of these outages in one section without a heading."""
    figures = {key: rounds for measurement in measurements for key, rounds in measurement["figures"].items()}
    rows = [Row(name, format_time, figures[name], figures[f"{name}: lost"]) for name in outages if name in figures]
    return {"": rows} if rows else {}


def systems_in(sections):
    return [name for name in SYSTEMS if any(name in row.rounds for rows in sections.values() for row in rows)]


def figure(row, name):
    return row.show(statistics.median(row.rounds[name])) if name in row.rounds else "–"


def losses(row, name):
    return f", {lost} lost" if (lost := sum(row.lost.get(name, []))) else ""


def is_best(row, name):
    """Figures that are printed alike share the first place."""
    best = (max if row.show is report.format_rate else min)(map(statistics.median, row.rounds.values()))
    return len(row.rounds) > 1 and figure(row, name) == row.show(best)


def cell(row, name):
    if name not in row.rounds:
        return "–"
    middle = f"**{figure(row, name)}**" if is_best(row, name) else figure(row, name)
    return middle + report.format_range(row.rounds[name], row.show) + losses(row, name)


def table(title, sections):
    names = systems_in(sections)
    lines = [f"| {title} | {' | '.join(names)} |", "|---|" + "--:|" * len(names)]
    for heading, rows in sections.items():
        lines += [f"| **{heading}** |" + " |" * len(names)] if heading else []
        lines += [f"| {row.label} | {' | '.join(cell(row, name) for name in names)} |" for row in rows]
    return "\n".join(lines)


def chart(title, sections, note, label_width, figure_width, limit=None):
    """Returns an SVG image with a column for each system. A full bar is `limit`, or else the greatest value of its row."""
    names = systems_in(sections)
    width = (report.WIDTH - label_width) // len(names)
    columns = {name: label_width + index * width for index, name in enumerate(names)}
    y = 30
    parts = [f'<text x="{x}" y="{y}" class="name">{name}</text>' for name, x in columns.items()]
    for heading, rows in sections.items():
        if heading:
            y += report.LINE + 8
            parts.append(f'<text x="{report.MARGIN}" y="{y}" class="name">{heading}</text>')
        for row in rows:
            y += report.LINE
            parts.append(f'<text x="{report.MARGIN}" y="{y}">{row.label}</text>')
            scale = (width - figure_width) / (limit or max(map(max, row.rounds.values())) or 1)
            for name, x in columns.items():
                if name in row.rounds:
                    text, style = figure(row, name) + losses(row, name), "best" if is_best(row, name) else "other"
                    parts += report.bar(x, y, row.rounds[name], scale, text, style)
                else:
                    parts.append(f'<text x="{x}" y="{y}" class="note">not measured</text>')
    return report.image(title, parts, y, note)


def scenario_chart(sections):
    note = "The best of a row is blue. Each row has its own scale. A line is the range of the rounds."
    return chart("Delays and faults in Leasehold and other lock services", sections, note, label_width=246, figure_width=84)


def outage_chart(sections):
    note = "The gap of the worst client, and the leases lost. The shortest gap of a row is blue. All bars have the same scale."
    return chart("Outages in Leasehold and other lock services", sections, note, label_width=340, figure_width=96, limit=MAX_GAP)

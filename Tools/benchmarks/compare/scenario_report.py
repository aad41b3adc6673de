"""Turns the results of the scenarios into a table and a chart. In each row, less is better."""

import statistics
import textwrap

import report

#: Seconds after which a scenario stops waiting for a leader or a client.
MAX_GAP = 20


def format_time(seconds):
    if seconds >= MAX_GAP:
        return f"over {MAX_GAP} s"
    rounded = float(f"{seconds:.2g}")
    return f"{rounded:g} s" if rounded >= 1 else f"{rounded * 1000:g} ms"


def format_factor(factor):
    return f"{factor:,.{0 if factor >= 10 else 1}f}×"


format_count = "{:g}".format

#: By heading: the key, the label and the format of each row.
ROWS = {
    "The leader is killed": [
        ("killed_election", "Election", format_time),
        ("killed_worst", "Gap of the worst client", format_time),
        ("control_gap", "Control: gap without a fault", format_time),
    ],
    "The leader is frozen": [
        ("frozen_election", "Election", format_time),
        ("frozen_surviving", "Gap at the surviving nodes", format_time),
        ("frozen_worst", "Gap of the worst client", format_time),
    ],
    "From a release to the next holder, with syncs of 5 ms": [
        ("hand_over", "Each holds for 50 ms", format_time),
        ("hand_over_busy", "Each releases at once", format_time),
    ],
    "From a holder's kill to the next holder": [
        ("holder_library", "Library", format_time),
        ("holder_command", "Command line", format_time),
    ],
    "All syncs take 600 ms, for {slow_seconds:g} s": [
        ("slow_lost", "Leases lost, of ten", format_count),
        ("slow_elections", "Elections", format_count),
        ("slow_gap", "Gap of the worst client", format_time),
        ("slow_killed_election", "Killed leader: election", format_time),
        ("slow_killed_lost", "Killed leader: leases lost", format_count),
    ],
    "One node syncs slowly: median acquire, relative to normal": [
        ("follower_20ms", "A follower, 20 ms", format_factor),
        ("leader_20ms", "The leader, 20 ms", format_factor),
        ("follower_3s", "A follower, 3 s", format_factor),
        ("leader_3s", "The leader, 3 s", format_factor),
    ],
    "One node syncs slowly: gap of the worst client": [
        ("follower_3s_gap", "A follower, 3 s", format_time),
        ("leader_3s_gap", "The leader, 3 s", format_time),
    ],
    "Slowest acquire with {leases:,} leases": [
        ("catch_up", "While a follower catches up", format_time),
        ("catch_up_control", "Control: before it starts", format_time),
    ],
    "Median acquire of one client": [
        ("acquire", "Library", format_time),
        ("native", "Native protocol", format_time),
        ("native_to_floor", "Native, relative to the floor", format_factor),
    ],
}


def sections(results):
    """Yields each heading with its measured rows: the label, the format, and the rounds by system."""
    for heading, rows in ROWS.items():
        if found := [(label, show, results["figures"][key]) for key, label, show in rows if key in results["figures"]]:
            yield heading.format(**results), found


def is_best(name, show, rounds):
    """Figures that are printed alike share the first place."""
    return len(rounds) > 1 and show(statistics.median(rounds[name])) == show(min(map(statistics.median, rounds.values())))


def cell(name, show, rounds):
    if name not in rounds:
        return "–"
    middle = show(statistics.median(rounds[name]))
    return (f"**{middle}**" if is_best(name, show, rounds) else middle) + report.format_range(rounds[name], show)


def summary(results):
    names = results["versions"]
    conditions = (
        f"Measured on {results['date']}, on a machine with {results['machine']}, with `--rounds {results['rounds']}` and "
        f"`--seconds {results['seconds']:g}`. The versions were {', '.join(map(' '.join, names.items()))}. "
        "Each figure is the median of the rounds, followed by their range. Less is better, and the best of a row is bold."
    )
    lines = [f"| Scenario | {' | '.join(names)} |", "|---|" + "--:|" * len(names)]
    for heading, rows in sections(results):
        lines.append(f"| **{heading}** |" + " |" * len(names))
        lines += [f"| {label} | {' | '.join(cell(name, *row) for name in names)} |" for label, *row in rows]
    return textwrap.fill(conditions, 140) + "\n\n" + "\n".join(lines)


LABEL_WIDTH, FIGURE_WIDTH = 236, 84


def chart(results):
    """Returns an SVG image with a column for each system. The best bar of a row is coloured, whichever system has it."""
    width = (report.WIDTH - LABEL_WIDTH) // len(results["versions"])
    columns = {name: LABEL_WIDTH + index * width for index, name in enumerate(results["versions"])}
    y = 30
    parts = [f'<text x="{x}" y="{y}" class="name">{name}</text>' for name, x in columns.items()]
    for heading, rows in sections(results):
        y += report.LINE + 8
        parts.append(f'<text x="{report.MARGIN}" y="{y}" class="name">{heading}</text>')
        for label, show, rounds in rows:
            y += report.LINE
            parts.append(f'<text x="{report.MARGIN}" y="{y}">{label}</text>')
            scale = (width - FIGURE_WIDTH) / (max(map(max, rounds.values())) or 1)
            for name, x in columns.items():
                if name in rounds:
                    parts += report.bar(x, y, rounds[name], scale, show, "best" if is_best(name, show, rounds) else "other")
                else:
                    parts.append(f'<text x="{x}" y="{y}" class="note">not measured</text>')
    note = "Less is better, and the best of a row is blue. Each row has its own scale. A line is the range of the rounds."
    return report.image("Delays and faults in Leasehold and other lock services", parts, y, note)


def write_to_manual(results):
    report.replace_section("scenarios", "comparison-scenarios.svg", chart(results), summary(results))

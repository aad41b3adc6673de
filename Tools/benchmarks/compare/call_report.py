"""The rows of the part `calls`, and their table."""

import dataclasses
import statistics
from collections.abc import Callable, Iterable

import report

SWIFT, GO, PYTHON, ASYNCIO, TYPESCRIPT, COMMAND_LINE = "Swift", "Go", "Python", "asyncio", "TypeScript", "Command line"
LIBRARIES = (SWIFT, GO, PYTHON, ASYNCIO, TYPESCRIPT)
LANGUAGES = (*LIBRARIES, COMMAND_LINE)
#: The systems whose times are not those of a peer.
OWN = ("Leasehold", "Before")
MAX_LIST, BACKUP_LEASES = 100_000, 1000

#: The seconds for one call, by system and round.
Rounds = dict[str, list[float]]


@dataclasses.dataclass(frozen=True)
class Row:
    label: str
    #: The call in the protocol of the drivers.
    call: str
    #: The rows of a stage share their clusters: `empty`, `lists` or `backup`.
    stage: str = "empty"
    callers: int = 1
    #: The bytes of a record, or the number of leases that the stage must have for this row.
    size: int = 0
    languages: tuple[str, ...] = LANGUAGES
    #: The relative duration of a round. Slow calls need longer ones.
    weight: int = 1
    starts_driver: bool = False
    #: The number of other processes on the machine, which sleep.
    sleepers: int = 0

    def key(self, language: str) -> str:
        return f"{language}: {self.label}"


def rows(leases: int) -> list[Row]:
    """`leases` limits the longest list."""
    lengths = sorted({10, 1000, min(leases, MAX_LIST)})
    return [
        Row("One lock", "lock"),
        Row("One lock, beside a thread that computes", "lock-and-compute", languages=(PYTHON,), weight=3),
        Row("One lock, beside 2,000 processes", "lock", languages=(COMMAND_LINE,), sleepers=2000),
        Row("32 locks at once", "lock", callers=32),
        Row("2 callers on one lock", "queue", callers=2, weight=2),
        Row("8 callers on one lock", "queue", callers=8),
        Row("Save 100 bytes", "save", size=100),
        Row("Save 16 KiB", "save", size=16_384),
        Row("Check a token", "check"),
        Row("Job", "job"),
        *(Row(f"List {length:,} leases", "list", "lists", size=length) for length in lengths),
        Row("New process with one lock", "lock", languages=LIBRARIES, starts_driver=True),
        Row(f"Backup of {BACKUP_LEASES:,} leases", "backup", "backup", size=BACKUP_LEASES, languages=(COMMAND_LINE,)),
    ]


def format_time(times: list[float]) -> str:
    return f"{float(f'{statistics.median(times) * 1000:.3g}'):,g}"


def format_ratio(peer: list[float], own: list[float]) -> str:
    """Divides the times of the same round, which has had the same conditions."""
    ratios = [theirs / ours for theirs, ours in zip(peer, own)]
    return report.format_ratio(statistics.median(ratios)) + report.format_range(ratios, report.format_ratio)


def cells(rounds: Rounds) -> list[str]:
    """Returns our time, the best peer's time, and the ratio."""
    own = "; before ".join(format_time(rounds[name]) for name in OWN if name in rounds)
    peers = [name for name in rounds if name not in OWN]
    if not own or not peers:
        return [own or "–", "–", "–"]
    best = min(peers, key=lambda name: statistics.median(rounds[name]))
    ratio = "; before ".join(format_ratio(rounds[best], rounds[name]) for name in OWN if name in rounds)
    return [own, f"{format_time(rounds[best])} {best}", ratio]


def with_peers(figures: dict[str, Rounds], row: Row, language: str) -> Rounds:
    """Swift and TypeScript have no peers of their own, so they meet those of all other languages."""
    others = (PYTHON, ASYNCIO) if language in (SWIFT, TYPESCRIPT) else ()
    found = [(f"{name} in {other}", name, times) for other in others for name, times in figures.get(row.key(other), {}).items()]
    return figures[row.key(language)] | {label: times for label, name, times in found if name not in OWN}


def table(measurements: Iterable[dict], includes: Callable[[str], bool] = lambda label: True) -> str:
    """Returns the rows that have figures, as Markdown. `includes` selects them by their label."""
    figures: dict[str, Rounds] = {}
    known: dict[Row, None] = {}
    for measurement in measurements:
        figures |= measurement["figures"]
        known |= dict.fromkeys(rows(measurement["settings"]["leases"]))
    lines = ["| Call | Leasehold, ms | Best peer, ms | Ratio |", "|---|--:|--:|--:|"]
    for language in LANGUAGES:
        if shown := [row for row in known if row.key(language) in figures and includes(row.label)]:
            lines.append(f"| **{language}** | | | |")
            lines += [f"| {' | '.join([row.label, *cells(with_peers(figures, row, language))])} |" for row in shown]
    return "\n".join(lines)

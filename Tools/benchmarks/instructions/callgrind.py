"""Reads the profiles that callgrind writes."""

import collections
import re
import subprocess

#: Names are demangled by Swift, and each line of a profile is complete in itself.
COMMAND = ["valgrind", "--quiet", "--tool=callgrind", "--demangle=no", "--compress-strings=no", "--compress-pos=no"]


class Profile:
    """The instructions of a run: in total, and in the calls of each function by each other one."""

    def __init__(self, path):
        self.total, inclusive = 0, collections.Counter()
        function = callee = None
        is_call = False
        for line in path.read_text().splitlines():
            key, _, value = line.partition("=")
            if key == "fn":
                function = value
            elif key == "cfn":
                callee = value
            elif key == "calls":
                is_call = True
            elif line[:1].isdigit():
                cost = sum(map(int, line.split()[1:2]))
                if is_call:
                    inclusive[function, callee] += cost
                else:
                    self.total += cost
                is_call = False
        names = _demangle({symbol for call in inclusive for symbol in call})
        self._calls = [(names[caller], names[callee], cost) for (caller, callee), cost in inclusive.items()]

    def instructions_in(self, pattern):
        """The instructions of the functions whose names match, with all that they call."""
        matches = re.compile(pattern).match
        return sum(cost for caller, callee, cost in self._calls if matches(callee) and not matches(caller))


def _demangle(symbols):
    """Maps symbols to names such as `JSON.write(to:isCompact:)`. Callgrind marks a recursive call with `'2`."""
    symbols = list(symbols)
    text = "\n".join(symbol.partition("'")[0] for symbol in symbols)
    names = subprocess.run(["swift", "demangle", "--simplified"], input=text, text=True, capture_output=True, check=True)
    return {symbol: name.removeprefix("specialized ") for symbol, name in zip(symbols, names.stdout.splitlines(), strict=True)}

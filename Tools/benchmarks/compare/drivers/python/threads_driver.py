"""Times the calls of the blocking client whose module is the first argument, as calls.py describes.

The module has `close()`, and `prepare(call, name, size)`, which returns an `Operation`. An operation makes one call. Its
argument is a number that no earlier call had.
"""

import importlib
import itertools
import os
import sys
import threading
import time
from collections.abc import Callable

Operation = Callable[[int], object]

numbers = itertools.count()


def fail(failure: threading.ExceptHookArgs) -> None:
    threading.__excepthook__(failure)
    os._exit(1)


def compute(has_ended: threading.Event) -> None:
    while not has_ended.is_set():
        sum(range(1000))


def measure(operations: list[Operation], seconds: float, computes: bool) -> float:
    """Returns the elapsed seconds divided by the number of calls."""

    def repeat(operate: Operation) -> None:
        operate(next(numbers))
        while time.perf_counter() - began < seconds:
            operate(next(numbers))

    has_ended = threading.Event()
    if computes:
        threading.Thread(target=compute, args=[has_ended]).start()
    callers = [threading.Thread(target=repeat, args=[operate]) for operate in operations]
    first = next(numbers) + 1
    began = time.perf_counter()
    for caller in callers:
        caller.start()
    for caller in callers:
        caller.join()
    elapsed = time.perf_counter() - began
    has_ended.set()
    return elapsed / (next(numbers) - first)


def main() -> None:
    threading.excepthook = fail
    client = importlib.import_module(sys.argv[1])
    for line in sys.stdin:
        match line.split():
            case ["prepare", call, size, *names]:
                computes = call == "lock-and-compute"
                operations = [client.prepare("lock" if computes else call, name, int(size)) for name in names]
            case ["measure", seconds]:
                print(measure(operations, float(seconds), computes), flush=True)
    client.close()


if __name__ == "__main__":
    main()

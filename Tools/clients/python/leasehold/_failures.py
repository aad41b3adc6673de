"""Says why work has failed, for its release. The message of an error can hold secrets, so it is never used."""

from __future__ import annotations

import asyncio
import builtins

from ._core.errors import LeaseholdError, LeaseLostError
from ._core.hold import Hold
from ._core.tenure import Ending

#: It exists from Python 3.11 on.
_GROUP: type[BaseException] | tuple[()] = getattr(builtins, "BaseExceptionGroup", ())


def failure_reason(hold: Hold, error: BaseException | None, ending: Ending | None, stop: str | None) -> str | None:
    """Returns None unless the work has failed or hung, or is a job that was stopped (rule 12).

    `ending` says why a lease has ended before its work, and `stop` why the work was asked to stop.
    """
    if ending is not None and ending.reason == "hung":
        return "the work has hung"
    while isinstance(error, _GROUP):
        error = getattr(error, "exceptions")[0]  # noqa: B009
    if error is not None and not _is_stop(hold, error, was_signalled=bool(ending or stop)):
        return _type_name(error)
    if hold.options.job is None:
        return None
    if ending is not None:
        return f"stopped: the lease was {ending.reason if ending.reason in ('revoked', 'transferred') else 'lost'}"
    if stop is None and error is not None:
        stop = "the program has asked for it" if isinstance(error, LeaseholdError) else _type_name(error)
    return None if stop is None else f"stopped: {stop}"


def _is_stop(hold: Hold, error: BaseException, was_signalled: bool) -> bool:
    if isinstance(error, LeaseLostError):
        return error.name in hold.names
    if isinstance(error, LeaseholdError):
        return error.code == "stopped"
    if isinstance(error, SystemExit):
        return not error.code
    if isinstance(error, asyncio.CancelledError):
        return was_signalled
    return isinstance(error, (KeyboardInterrupt, GeneratorExit))


def _type_name(error: BaseException) -> str:
    kind = type(error)
    return kind.__name__ if kind.__module__ in ("builtins", "__main__") else f"{kind.__module__}.{kind.__name__}"

"""Postpones the loss of a lease that was revoked with a grace (rule 3).

    response          loss           end of the claim
        │─ added time ─►│─ validity left ─►│

The work thus has as long to return after its loss as after a revocation without a grace.
"""

from __future__ import annotations

from .claim import Claim, end_reason
from .errors import LeaseholdError, parse_revocation
from .tenure import Ending, Tenure


def _min_added_time(ttl: float) -> float:
    """Returns the fewest seconds that postpone a loss.

    A revocation without a grace also seems to add time: the allowance for drift, which is up to 2 % of the TTL.
    """
    return 1.0 + 0.02 * ttl


def _reduce_for_drift(seconds: float) -> float:
    """Returns how much of a time on the cluster's clock is certain on this one."""
    return seconds * 0.99 / 1.01 - 0.01


def use_added_time(claim: Claim, tenure: Tenure, error: LeaseholdError, started_at: float, now: float) -> bool:
    """Takes an error that ends a claim as a renewal, if there is added time. Otherwise, the lease is lost at once."""
    remaining_ms = error.details.get("remaining_ms")
    if end_reason(error) != "revoked" or not isinstance(remaining_ms, int):
        return False
    remaining = remaining_ms / 1000
    if tenure.postponed_loss is None:
        added_time = started_at + _reduce_for_drift(remaining) - (tenure.valid_until + claim.exit_margin)
        if added_time < _min_added_time(claim.options.ttl) or tenure.ending_for_work(now):
            return False
        tenure.postpone_loss(Ending("revoked", True, revocation=parse_revocation(error.details)), now + added_time)
    # A holder that is cut off cannot hear of a later `revoke --now`, so it must stop within one TTL.
    tenure.extend(started_at + _reduce_for_drift(min(remaining, claim.options.ttl)) - claim.exit_margin, now)
    return True

"""Uses a lease through the package that openapi-python-client has generated. The argument is the URL of a node."""

import sys

from leasehold_client import Client, models
from leasehold_client.api.default import acquire, get_lease, release, renew, renew_batch

client, name = Client(sys.argv[1]), "generated//a"

grant = acquire.sync(client=client, body=models.AcquireRequest(name=name, ttl_ms=600_000, capacity="shared"))
assert isinstance(grant, models.Grant), grant
renewal = renew.sync(client=client, body=models.RenewRequest(name=name, claim=grant.claim))
assert (renewal.token, renewal.ttl_ms) == (grant.token, 600_000), renewal
assert get_lease.sync(client=client, name=name).capacity == "shared"

waiter = acquire.sync(client=client, body=models.AcquireRequest(name=name, ttl="10m", wait="forever", block=False))
assert isinstance(waiter, models.WaitingClaim), waiter
claims = [models.ClaimReference(name=name, claim=claim) for claim in (grant.claim, waiter.claim, "c1")]
batch = renew_batch.sync(client=client, body=models.RenewBatchRequest(claims=claims))
assert list(map(type, batch.claims)) == [models.Renewal, models.WaitingClaim, models.Error], batch

assert release.sync(client=client, body=models.ReleaseRequest(name=name, claim=grant.claim)).released
error = renew.sync(client=client, body=models.RenewRequest(name=name, claim=grant.claim))
assert (error.error, error.reason) == ("lost", "released"), error

later = {"error": "later_code", "class": "later_class", "message": "", "reason": "later_reason", "later_key": 1}
assert models.Error.from_dict(later).to_dict() == later

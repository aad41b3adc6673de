package leasehold

import (
	"context"
	"time"
)

func (a *acquisition) hold() time.Duration { return min(maxHold, a.TTL/3) }

// poll keeps a waiting claim alive, and lets the node hold the response until the grant.
func (a *acquisition) poll(ctx context.Context) claimStatus {
	c := a.client
	select {
	case c.pollSlots <- struct{}{}:
		defer func() { <-c.pollSlots }()
	default:
		return a.pollWithRenewals(ctx)
	}
	// With any wait, a grant has its record.
	renew := func(wait time.Duration) message {
		return post("renew", struct {
			claimJSON
			Wait string `json:"wait"`
		}{a.claim(), formatDuration(wait)})
	}
	var result statusJSON
	r := &request{
		message:     renew(time.Millisecond),
		parse:       decodeInto(&result, func(s *statusJSON) bool { return s.describes(a.claim()) }),
		timeout:     max(time.Millisecond, min(a.hold()+renewalTimeout, a.timeLeft())),
		silence:     silenceFor(a.TTL),
		ttl:         a.TTL,
		onlyCluster: a.cluster,
	}
	if !a.isGranted {
		held := renew(a.hold())
		r.held, r.hold = &held, a.hold()
	}
	err := c.send(ctx, r)
	switch {
	case err == nil:
		return result.toStatus(r.sentAt)
	case codeOf(err) == ErrUnreachable && !r.hasFailedAttempt && !a.isGranted:
		return claimStatus{} // The wait has ended while the node held the request.
	}
	return claimStatus{err: err}
}

// pollWithRenewals renews the claim together with others. That needs no connection, but notices a grant later.
func (a *acquisition) pollWithRenewals(ctx context.Context) claimStatus {
	// The result and the deadline can both arrive.
	results := make(chan claimStatus, 2)
	entry := &renewal{
		claim: a.claim(), cluster: a.cluster, ttl: a.TTL, index: -1,
		handle: func(status claimStatus) { results <- status },
		expire: func() { results <- claimStatus{err: newError(ErrUnreachable, "no node has answered in time")} },
	}
	var delay time.Duration
	if !a.isGranted {
		delay = min(sharedPollInterval, a.hold())
	}
	now := a.client.now()
	a.client.renewer.schedule(entry, now+delay, now+delay+renewalTimeout)
	defer a.client.renewer.remove(entry)
	select {
	case status := <-results:
		return status
	case <-time.After(a.timeLeft()):
	case <-ctx.Done():
	}
	return claimStatus{}
}
